/** Finds the topics that a mirror or a restore writes, for commands and pages that show or explain their state. */

import { ErrorCode } from '#protocol/errors.js'
import { unique } from '../../base/lists.js'
import { COPY_WRITER_OPTION, type CopyWriter, parseCopyWriter } from '../../config/copy-writer.js'
import { abridged } from '../../runtime/text.js'
import { type ApiOutcome, Failure, shellWord } from '../failure.js'
import type { TopicPartition } from '../partitions.js'
import type { Transport } from '../transport.js'
import { topicValues } from './configs.js'

const STATES = { mirror: 'mirrored', promotion: 'half-promoted', restore: 'half-restored' } as const

export interface CopyState {
  readonly state: (typeof STATES)[CopyWriter['kind']]
  /** The name of the mirror. Null for a restore. */
  readonly mirror: string | null
}

/** Converts the value of a topic's option `ottla.copy.writer`. Returns undefined for an ordinary topic. */
export function toCopyState(value: string | null | undefined): CopyState | undefined {
  const writer = parseCopyWriter(value)
  if (writer === null) return undefined
  return { state: STATES[writer.kind], mirror: writer.kind === 'restore' ? null : writer.name }
}

/** Reads the states of the copies among `topics`. Topics whose options the user may not read are left out. */
export async function readCopyStates(transport: Transport, topics: readonly { readonly name: string }[]) {
  const states = new Map<string, CopyState>()
  for (const [topic, values] of await topicValues(transport, topics, [COPY_WRITER_OPTION])) {
    const state = toCopyState(values.get(COPY_WRITER_OPTION))
    if (state !== undefined) states.set(topic, state)
  }
  return states
}

/** Whether a read has the temporary error of a half-restored topic. It has no message, and other causes too. */
export function mayBeHalfRestored({ errorCode }: ApiOutcome): boolean {
  return errorCode === ErrorCode.REPLICA_NOT_AVAILABLE
}

/** Names the half-restored topics of these partitions. It sends no request for an empty list. */
export async function findHalfRestored(transport: Transport, failed: readonly TopicPartition[]): Promise<string[]> {
  const topics = unique(failed.map(({ topic }) => topic)).map(name => ({ name }))
  const states = await readCopyStates(transport, topics)
  return [...states].flatMap(([topic, { state }]) => (state === 'half-restored' ? topic : []))
}

/** Rejects with a final error if a read has failed because of a restore, which may take hours or never end. */
export async function expectNotHalfRestored(transport: Transport, failed: readonly TopicPartition[]): Promise<void> {
  const topics = await findHalfRestored(transport, failed)
  if (topics.length > 0) throw new Failure(`cannot read ${abridged(topics)}. ${HALF_RESTORED}`)
}

const HALF_RESTORED =
  'The restore is unfinished. If it no longer runs, repeat its ottla restore command, or delete the topic.'

/** Says what the state means for clients, and what ends it. */
export function explainCopy({ state, mirror }: CopyState): string {
  if (mirror === null) return `It cannot be read or written. ${HALF_RESTORED}`
  const cause = state === 'mirrored' ? `Only the mirror ${mirror} writes to it` : 'Its promotion is unfinished'
  return `${cause}. Producers are refused until this command completes: ${buildMirrorCommand('promote', mirror)}`
}

export function buildMirrorCommand(command: 'status' | 'promote', mirror: string): string {
  return `ottla mirror ${command} --name ${shellWord(mirror)}`
}
