import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import { AlterReplicaLogDirs } from '#protocol/messages/alter-replica-log-dirs.js'
import { DescribeLogDirs, type DescribeLogDirsRequest } from '#protocol/messages/describe-log-dirs.js'
import { sortedBy } from '../../base/lists.js'
import { inSlices } from '../../base/slices.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { MetadataDelta } from '../../metadata/delta.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { ControllerRequests } from '../controller-driver.js'
import { Balancer, type BalancerEvent } from './balancer.js'
import type { BalancerRequest, Described, Redirect } from './effects.js'
import { Journal, type MoveCounts } from './journal.js'
import type { DirectoryReport } from './layout.js'
import { readBalanceSettings } from './settings.js'

const SLICE_MS: Millis = 1
/** The pause between planning slices. It avoids delaying heartbeats, which take several event loop turns. */
const REST_MS: Millis = 2
/** The concurrency limit for full DescribeLogDirs listings. Decoding many at once would block the event loop. */
const LARGE_REQUESTS_MAX = 2

export interface BalancerDriverParts {
  readonly nodeId: number
  /** The active controller's metadata. `config` is the controller's configuration when the balancer starts. */
  readonly image: MetadataImage
  readonly config: BrokerConfig
  readonly controller: ControllerRequests
  /** The connections to the brokers. Their calls must have a timeout. The driver closes them when it stops. */
  readonly brokers: BrokerClients
  readonly counts: MoveCounts
  readonly clock: Clock
  readonly logger: Logger
}

/** Runs the balancer until the epoch of its controller ends. */
export class BalancerDriver {
  readonly #parts: BalancerDriverParts
  #config: BrokerConfig
  #balancer: Balancer | null
  #timer: Timer | null = null
  #timerAt: Millis = Number.POSITIVE_INFINITY
  #isClosed = false

  constructor(parts: BalancerDriverParts) {
    this.#parts = parts
    this.#config = parts.config
    this.#balancer = this.#create()
    this.#arm()
  }

  /** The running balancer, for metrics. Null after a failure, until the next balancer starts. */
  get balancer(): Pick<Balancer, 'journal' | 'runningMoves' | 'plannedMoves'> | null {
    return this.#balancer
  }

  replayed(delta: MetadataDelta, config: BrokerConfig): void {
    this.#config = config
    this.#step({ type: 'replayed', delta, config })
  }

  close(): void {
    this.#isClosed = true
    this.#balancer = null
    this.#timer?.cancel()
    this.#parts.brokers.close()
  }

  #create(): Balancer {
    const { nodeId, image, counts, clock } = this.#parts
    return new Balancer(nodeId, image, this.#config, new Journal(counts), clock.now())
  }

  #step(event: BalancerEvent): void {
    const { clock, logger } = this.#parts
    const balancer = this.#balancer
    if (balancer === null) return
    try {
      for (const effect of balancer.step(event, clock.now())) {
        if (effect.type === 'log') logger[effect.level](effect.fields, effect.message)
        else if (effect.type === 'redirect') this.#redirect(effect)
        else {
          this.#perform(effect, balancer).then(
            result => balancer === this.#balancer && this.#step({ type: 'done', result }),
            (error: unknown) => balancer === this.#balancer && this.#fail(error),
          )
        }
      }
      this.#arm()
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Drops the balancer after an unexpected error, to protect the controller, and schedules the start of a new one. */
  #fail(error: unknown): void {
    if (this.#isClosed) return
    const { clock, logger } = this.#parts
    logger.error({ err: error }, 'automatic balancing failed, and starts again later')
    this.#balancer = null
    this.#timer?.cancel()
    this.#timerAt = Number.POSITIVE_INFINITY
    this.#timer = clock.at(clock.now() + readBalanceSettings(this.#config).retryMs, () => {
      this.#balancer = this.#create()
      this.#arm()
    })
  }

  #arm(): void {
    const deadline = this.#balancer?.deadline ?? Number.POSITIVE_INFINITY
    // Keep the existing timer if it fires no later than `deadline`. It re-arms itself when it fires.
    if (deadline >= this.#timerAt) return
    this.#timer?.cancel()
    this.#timerAt = deadline
    this.#timer = this.#parts.clock.at(deadline, () => {
      this.#timerAt = Number.POSITIVE_INFINITY
      this.#step({ type: 'tick' })
    })
  }

  async #perform(request: BalancerRequest, balancer: Balancer): Promise<unknown> {
    const { clock, controller } = this.#parts
    if (request.type === 'describe') return this.#describe(request.nodes, request.topics)
    if (request.type === 'compute') {
      // Yield first, so that two computations do not run in the same turn of the event loop.
      await new Promise<void>(resolve => clock.soon(resolve))
      const isOver = () => balancer !== this.#balancer
      return inSlices(request.work, { clock, sliceMs: SLICE_MS, restMs: REST_MS, isOver })
    }
    try {
      return await controller.run(request.command)
    } catch (error) {
      const passing: readonly number[] = [ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT]
      if (error instanceof ApiError && passing.includes(error.code)) return null
      throw error
    }
  }

  async #describe(nodes: readonly number[], topics: DescribeLogDirsRequest['topics']): Promise<Described> {
    const reports: [number, readonly DirectoryReport[]][] = []
    const failures: [number, string][] = []
    const rest = nodes.values()
    const ask = async (): Promise<void> => {
      for (const node of rest) {
        try {
          const { errorCode, results } = await this.#parts.brokers.call(node, DescribeLogDirs, 1, { topics })
          if (errorCode === ErrorCode.NONE && results.length > 0) reports.push([node, results])
          else failures.push([node, refusalText(errorCode)])
        } catch (error) {
          failures.push([node, (error as Error).message])
        }
      }
    }
    await Promise.all(Array.from({ length: topics === null ? LARGE_REQUESTS_MAX : nodes.length }, ask))
    return { reports: new Map(sortedBy(reports, ([id]) => id)), failures: new Map(sortedBy(failures, ([id]) => id)) }
  }

  #redirect({ node, topic, partition, path }: Redirect): void {
    const { brokers, logger } = this.#parts
    const dirs = [{ path, topics: [{ name: topic, partitions: [partition] }] }]
    const warn = (problem: string): void => {
      if (!this.#isClosed)
        logger.warn({ node, topic, partition, path }, `cannot move a replica to a directory: ${problem}`)
    }
    brokers.call(node, AlterReplicaLogDirs, 1, { dirs }).then(
      ({ results }) => {
        const errorCode = results[0]?.partitions[0]?.errorCode ?? ErrorCode.NONE
        if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) warn('this node needs ALTER on the cluster')
        else if (errorCode !== ErrorCode.NONE) warn(errorName(errorCode))
      },
      (error: Error) => warn(error.message),
    )
  }
}

/** Explains why DescribeLogDirs failed. Before version 3, a denied request gets an empty response without an error. */
function refusalText(errorCode: number): string {
  const isDenied = errorCode === ErrorCode.NONE || errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED
  return isDenied ? 'this node needs DESCRIBE on the cluster' : errorName(errorCode)
}
