import { ErrorCode } from '#protocol/errors.js'
import { Metadata } from '#protocol/messages/metadata.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { allFinished } from '../../base/concurrency.js'
import { batches } from '../../base/lists.js'
import { withTimeout } from '../../runtime/node/real-time.js'
import type { Client } from '../client.js'
import { isCoordinatorRead } from '../connections.js'
import { type ApiOutcome, Failure, hasCode, isOutage, Status } from '../failure.js'
import { listFromLeader } from '../leader-requests.js'
import type { Offsets } from '../offsets.js'
import { byLeader, nameOf, type PartitionInfo } from '../partitions.js'
import { findHalfRestored, mayBeHalfRestored } from './copy-states.js'

const WAIT_MS = 3000
const PARTITIONS_PER_REQUEST = 2000
/** A Metadata request for the brokers alone. */
export const NO_TOPICS = { topics: [], allowAutoTopicCreation: false }

type Refused = PartitionInfo & ApiOutcome

/**
 * Reads from a cluster that may have failed nodes. Requests are not retried, and a broker that has timed out once is
 * skipped afterwards. A failed read returns null and adds an explanation to `gaps`.
 */
export class Survey {
  readonly client: Client
  /** The topics whose offsets were refused because their restore is unfinished. That is no failure, and no gap. */
  readonly halfRestored = new Set<string>()
  readonly #waitMs: number
  readonly #gaps = new Set<string>()
  /** The brokers that have not answered, each with the cause. */
  readonly #silent = new Map<number, string>()
  /** The brokers that respond, but whose group coordinators do not. */
  readonly #stuckCoordinators = new Set<number>()

  constructor(client: Client, waitMs = WAIT_MS) {
    this.client = client
    this.#waitMs = waitMs
  }

  /** Messages that tell the user which data could not be read. */
  get gaps(): string[] {
    return [...this.#gaps].sort()
  }

  addGap(sentence: string): void {
    this.#gaps.add(sentence)
  }

  get hasSilentBroker(): boolean {
    return this.#silent.size > 0
  }

  /** Why a silent broker has not answered, such as a refused login. */
  causeOfSilence(broker: number): string | undefined {
    return this.#silent.get(broker)
  }

  isSilent(broker: number): boolean {
    return this.#silent.has(broker)
  }

  /** Sends a request to a broker of the client's latest metadata. */
  ask<Q extends Fields, R extends Fields>(
    broker: number,
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R> | null> {
    return this.#visit(broker, api.name, () => this.client.toBroker(broker, api, request))
  }

  async #visit<T>(broker: number, apiName: string, send: () => Promise<T>): Promise<T | null> {
    const isForCoordinator = isCoordinatorRead(apiName)
    if (this.#silent.has(broker) || (isForCoordinator && this.#stuckCoordinators.has(broker))) return null
    try {
      let cause = ''
      const response = await awaitWithin(this.#waitMs, send(), ({ message }) => {
        cause = message
      })
      if (response !== null) return response

      if (isForCoordinator && (await this.#responds(broker))) {
        this.#stuckCoordinators.add(broker)
        this.addGap(`The groups on node ${broker} are unavailable: it may be waiting for other replicas.`)
      } else {
        this.#silent.set(broker, cause)
        this.addGap(`Node ${broker} does not respond.`)
      }
      return null
    } catch (error) {
      if (!hasCode(error, ErrorCode.UNSUPPORTED_VERSION)) throw error
      this.addGap(`Node ${broker} does not support ${apiName} requests.`)
      return null
    }
  }

  /** Whether a broker answers a request that needs no other node. The wait is short, because it follows a timeout. */
  async #responds(broker: number): Promise<boolean> {
    return (await awaitWithin(this.#waitMs / 3, this.client.toBroker(broker, Metadata, NO_TOPICS))) !== null
  }

  /** Awaits `reading`. After a timeout or a temporary error, records the message `gap` and returns null. */
  async wait<T>(reading: Promise<T>, gap: string): Promise<T | null> {
    return await awaitWithin(this.#waitMs, reading, () => this.addGap(gap))
  }

  /** Lists the offsets of distinct partitions. Partitions whose leader fails to answer are left out. */
  async offsets(partitions: readonly PartitionInfo[], timestamp: number, list = listFromLeader): Promise<Offsets> {
    const offsets = new Map<string, number>()
    const refused: Refused[] = []
    const askLeader = async (led: readonly PartitionInfo[]) => {
      const { leader } = led[0]!
      if (leader === null) return this.addGap('Some partitions have no leader.')
      for (const batch of batches(led, PARTITIONS_PER_REQUEST)) {
        const results = await this.#visit(leader, 'ListOffsets', () => list(this.client, batch, timestamp))
        for (const [at, { errorCode, offset }] of results?.entries() ?? []) {
          if (errorCode === ErrorCode.NONE) offsets.set(nameOf(batch[at]!), offset)
          else refused.push({ ...batch[at]!, errorCode })
        }
      }
    }
    await allFinished(byLeader(partitions).map(askLeader))
    await this.#explainRefusals(refused)
    return offsets
  }

  async #explainRefusals(refused: readonly Refused[]): Promise<void> {
    const suspects = refused.filter(one => mayBeHalfRestored(one) && !this.halfRestored.has(one.topic))
    if (suspects.length > 0) {
      const found = await this.wait(findHalfRestored(this.client, suspects), 'The topic configs are not available.')
      for (const topic of found ?? []) this.halfRestored.add(topic)
    }
    for (const { topic, leader } of refused) {
      if (!this.halfRestored.has(topic)) this.addGap(`Node ${leader} does not serve some of its partitions.`)
    }
  }
}

/** Awaits `reading`. After a timeout or a temporary error, calls `onOutage` and returns null. */
async function awaitWithin<T>(
  waitMs: number,
  reading: Promise<T>,
  onOutage?: (error: Failure) => void,
): Promise<T | null> {
  try {
    return await withTimeout(waitMs, reading, () => new Failure('no response in time', Status.UNREACHABLE))
  } catch (error) {
    if (!isOutage(error)) throw error
    onOutage?.(error as Failure)
    return null
  }
}
