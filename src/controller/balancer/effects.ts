/** The effects of the balancer. A round is a generator that yields a request and is resumed with its result. */
import type { DescribeLogDirsRequest } from '#protocol/messages/describe-log-dirs.js'
import type { Steps } from '../../base/slices.js'
import type { Command } from '../command.js'
import type { Reports } from './layout.js'

/** A request from the balancer to its driver. The driver returns the result in a `done` event. */
export type BalancerRequest =
  /** Runs a long computation in short time slices, so that it does not block the event loop. */
  | { readonly type: 'compute'; readonly work: Steps<unknown> }
  /** Sends DescribeLogDirs to nodes. */
  | { readonly type: 'describe'; readonly nodes: readonly number[]; readonly topics: DescribeLogDirsRequest['topics'] }
  /** Runs a controller command. The result is the committed command's response, or null if it was refused. */
  | { readonly type: 'write'; readonly command: Command<unknown> }

/** Sends AlterReplicaLogDirs. The next DescribeLogDirs shows whether that has worked. */
export interface Redirect {
  readonly type: 'redirect'
  readonly node: number
  readonly topic: string
  readonly partition: number
  readonly path: string
}

export interface LogLine {
  readonly type: 'log'
  readonly level: 'info' | 'warn'
  readonly fields: object
  readonly message: string
}

export type BalancerEffect = BalancerRequest | Redirect | LogLine

export type Round<Result = void> = Generator<BalancerRequest, Result, unknown>

export interface Described {
  readonly reports: Reports
  /** The error message for each node that did not report its directories. */
  readonly failures: ReadonlyMap<number, string>
}

export function* compute<Result>(work: Steps<Result>): Round<Result> {
  return (yield { type: 'compute', work }) as Result
}

export function* describe(nodes: readonly number[], topics: DescribeLogDirsRequest['topics']): Round<Described> {
  if (nodes.length === 0) return { reports: new Map(), failures: new Map() }
  return (yield { type: 'describe', nodes, topics }) as Described
}

export function* write<Response>(command: Command<Response>): Round<Response | null> {
  return (yield { type: 'write', command }) as Response | null
}
