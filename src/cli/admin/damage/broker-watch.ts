import { ErrorCode } from '#protocol/errors.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { joinTags, type Tagged } from '#protocol/ottla/private-tag.js'
import {
  GUESSES_TAG,
  type Guess,
  LOSS_TAG,
  SCRUB_REQUEST_TAG,
  SCRUB_STATUS_TAG,
  type ScrubRequest,
  type ScrubStatus,
} from '#protocol/ottla/scrub-tag.js'
import { poll } from '../../../base/retry.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, Failure, hasCode } from '../../../kafka-client/failure.js'
import type { TopicPartition } from '../../../kafka-client/partitions.js'
import type { Damage, Repair } from '../../../tools/doctor/damage.js'

const POLL_MS = 200

/** Why the replicas of a broker, or some of them, were not checked. */
export interface Unchecked {
  readonly node: number
  readonly reason: 'down' | 'restarted' | 'unsupported' | 'refused' | 'offline-directory' | 'too-much-damage' | 'doubt'
  readonly message: string
}

/** Follows the scrubs and repairs of one broker, and reports on the partitions that `isWanted` selects. */
export class BrokerWatch {
  readonly node: number
  /** The repairs that the broker has finished since its first response. */
  readonly repairs: Repair[] = []
  /** The records without which the broker had gone on by itself before its first response. */
  earlierLosses: Repair[] = []
  /** How many finished repairs, of any topic, are missing from `repairs`. A response lists only the latest repairs. */
  unlistedRepairs = 0
  /** The guesses for the partition that the last request has named. */
  guesses: Guess[] = []
  /** Null before the first response. */
  status: ScrubStatus | null = null
  /** Once this is set, the broker gets no more requests, and `status` is out of date. */
  failure: Unchecked | null = null
  readonly #client: Client
  readonly #isWanted: (partition: TopicPartition) => boolean
  #offlineDirectories: string[] = []

  constructor(client: Client, node: number, isWanted: (partition: TopicPartition) => boolean) {
    this.node = node
    this.#client = client
    this.#isWanted = isWanted
  }

  get damaged(): Damage[] {
    return (this.status?.damaged ?? []).filter(this.#isWanted).map(one => ({ node: this.node, ...one }))
  }

  /** Whether the broker has finished an attempt to repair each damaged replica. */
  get hasTriedRepairs(): boolean {
    const hasTried = (one: Damage) => one.missing.length + one.unreachable.length > 0 || one.obstacle !== ''
    return this.failure !== null || this.damaged.every(hasTried)
  }

  get unchecked(): Unchecked[] {
    if (this.failure !== null) return [this.failure]
    const { damagedCount, damaged, doubts } = this.status!
    const unlisted = damagedCount - damaged.length
    return [
      ...this.#offlineDirectories.map(path => this.#describe('offline-directory', `cannot use its directory ${path}`)),
      ...doubts.map(phrase => this.#describe('doubt', phrase)),
      ...(unlisted > 0 ? [this.#describe('too-much-damage', `has ${unlisted} more damaged replicas`)] : []),
    ]
  }

  fail(reason: Unchecked['reason'], predicate: string): void {
    this.failure = this.#describe(reason, predicate)
  }

  /** Sends a request, and keeps the status in its response. Rejects only if the user lacks the permission. */
  async send(request: Pick<ScrubRequest, 'action'> & Partial<ScrubRequest>, more: Tagged = {}): Promise<void> {
    const response = await this.#ask(
      joinTags(SCRUB_REQUEST_TAG.write({ ranges: [], unreachable: [], ...request }), more),
    )
    this.guesses = GUESSES_TAG.read(response ?? {})?.guesses ?? []
    if (response !== null) this.#keep(SCRUB_STATUS_TAG.read(response))
  }

  /** Finds the log directories that are offline. A scrub skips their replicas without saying so. */
  async checkDirectories(): Promise<void> {
    const results = (await this.#ask({}))?.results ?? []
    this.#offlineDirectories = results.flatMap(({ errorCode, logDir }) => (errorCode === ErrorCode.NONE ? [] : logDir))
  }

  async #ask(tag: Tagged) {
    if (this.failure !== null) return null
    const send = () => this.#client.toBroker(this.node, DescribeLogDirs, { topics: [], ...tag })
    try {
      return await this.#client.retrying(async () => checked(await send(), `node ${this.node}`))
    } catch (error) {
      if (!(error instanceof Failure) || hasCode(error, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)) throw error
      if (hasCode(error, ErrorCode.NETWORK_EXCEPTION)) this.fail('down', `does not respond: ${error.message}`)
      else this.fail('refused', `refuses the request: ${error.message.replace(/^node \d+: |\.$/g, '')}`)
      return null
    }
  }

  #keep(status: ScrubStatus | null): void {
    const previous = this.status ?? status
    if (status === null) this.fail('unsupported', 'runs Kafka, which cannot scrub')
    else if (hasRestarted(previous!, status)) this.fail('restarted', 'has restarted meanwhile')
    else {
      const count = status.repairCount - previous!.repairCount
      const listed = status.repairs.slice(Math.max(0, status.repairs.length - count))
      this.repairs.push(...this.#select(listed))
      this.unlistedRepairs += count - listed.length
      if (this.status === null) this.earlierLosses = this.#select(status.repairs.filter(LOSS_TAG.isIn))
      this.status = status
    }
  }

  #select(repairs: ScrubStatus['repairs']): Repair[] {
    return repairs.filter(this.#isWanted).map(({ unknownTaggedFields: _, ...one }) => ({ node: this.node, ...one }))
  }

  #describe(reason: Unchecked['reason'], predicate: string): Unchecked {
    return { node: this.node, reason, message: `Node ${this.node} ${predicate}.` }
  }
}

/** Detects a broker restart. A restarted broker forgets the requested scrub, which would otherwise look finished. */
function hasRestarted(previous: ScrubStatus, next: ScrubStatus): boolean {
  const hasForgotten = previous.requested.isRunning && previous.requested.totalBytes > 0
  if (hasForgotten && next.requested.totalBytes === 0) return true
  return next.checkedBytes < previous.checkedBytes || next.repairCount < previous.repairCount
}

/** Reads the initial scrub status of each broker. Fenced brokers count as down. */
export async function watchBrokers(
  client: Client,
  nodes: readonly number[],
  isWanted: (partition: TopicPartition) => boolean,
): Promise<BrokerWatch[]> {
  const { brokers } = await client.metadata([])
  const watches = nodes.map(node => new BrokerWatch(client, node, isWanted))
  for (const watch of watches) if (!brokers.some(({ nodeId }) => nodeId === watch.node)) watch.fail('down', 'is down')
  await Promise.all(watches.map(watch => watch.send({ action: 'status' })))
  return watches
}

/** Reads the status of all brokers again and again, until `isDone` returns true. */
export async function pollBrokers(
  watches: readonly BrokerWatch[],
  isDone: () => boolean,
  of?: TopicPartition,
): Promise<void> {
  await poll(Infinity, POLL_MS, async () => {
    await Promise.all(watches.map(watch => watch.send({ action: 'status', ...of })))
    return isDone()
  })
}
