import { ErrorCode, errorName } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { ShareAcknowledge } from '#protocol/messages/share-acknowledge.js'
import { ShareFetch, type ShareFetchResponse } from '#protocol/messages/share-fetch.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { PeerError } from '#src/peers/peer.js'
import type { DeliveryChecker } from '../../checkers/deliveries.js'
import { Violation } from '../../checkers/history.js'
import { QUEUE_TOPIC } from '../../group-plan.js'
import type { World } from '../../world.js'
import type { ClusterClient } from '../cluster-client.js'
import { isPassing, unexpected } from '../errors.js'
import { recordsIn } from '../reader.js'

export interface ShareSessionParts {
  readonly world: World
  readonly client: ClusterClient
  readonly groupId: string
  readonly memberId: string
  readonly checkerOf: (partition: number) => DeliveryChecker
}

const ACCEPT = 1
const RELEASE = 2
const REJECT = 3
const RENEW = 4
/** Not sent: the lock of the record expires. */
const FORGET = -1
const FINAL_EPOCH = -1
const EXPECTED: readonly number[] = [
  ErrorCode.SHARE_SESSION_NOT_FOUND,
  ErrorCode.INVALID_SHARE_SESSION_EPOCH,
  ErrorCode.INVALID_RECORD_STATE,
]

/** The types of acknowledgements by partition and offset. */
type Decisions = ReadonlyMap<number, ReadonlyMap<number, number>>
type Fetched = ShareFetchResponse['responses'][number]['partitions'][number]

/** The share session of a member with one broker. */
export class ShareSession {
  readonly #parts: ShareSessionParts
  readonly #nodeId: number
  readonly #topicId: string
  readonly #version: number
  #epoch = 0
  #partitions: readonly number[] = []
  /** Acquired offsets by partition. */
  readonly #held = new Map<number, Set<number>>()
  #hadError = false

  constructor(parts: ShareSessionParts, nodeId: number) {
    this.#parts = parts
    this.#nodeId = nodeId
    this.#topicId = parts.world.truth.image.topics.byName(QUEUE_TOPIC)!.id
    this.#version = parts.client.random.pick([1, 2, 2])
  }

  get hasRecords(): boolean {
    return [...this.#held.values()].some(offsets => offsets.size > 0)
  }

  /** Acknowledges records and fetches more. Returns false after an error. */
  async poll(partitions: readonly number[]): Promise<boolean> {
    this.#hadError = false
    const isLeaving = this.#partitions.some(partition => !partitions.includes(partition))
    if (partitions.length === 0) await this.close()
    else if (this.hasRecords && (isLeaving || this.#parts.client.random.below(3) === 0)) await this.#acknowledge(false)
    else await this.#fetch(partitions)
    return !this.#hadError
  }

  async close(): Promise<void> {
    if (this.#epoch > 0) await this.#acknowledge(true)
    this.#reset()
  }

  #reset(): void {
    this.#epoch = 0
    this.#partitions = []
    this.#held.clear()
  }

  async #fetch(partitions: readonly number[]): Promise<void> {
    const { groupId, memberId, checkerOf, client, world } = this.#parts
    const { random } = client
    // Connect first, so that attempts to reach a dead broker do not count as deliveries that may have been lost.
    if (this.#epoch === 0 && (await this.#ask(ApiVersions, 0, {})) === null) return
    const decisions = this.#decide(false)
    const named = partitions.filter(partition => decisions.has(partition) || !this.#partitions.includes(partition))
    const forgotten = this.#partitions.filter(partition => !partitions.includes(partition))
    this.#partitions = partitions
    const sentAt = new Map(partitions.map(partition => [partition, checkerOf(partition).willFetch()]))
    const led = partitions.filter(
      index => world.truth.image.topics.partition(QUEUE_TOPIC, index)?.leader === this.#nodeId,
    )
    const askedAt = client.clock.now()
    const response = await this.#ask(ShareFetch, this.#version, {
      groupId,
      memberId,
      shareSessionEpoch: this.#epoch++,
      maxWaitMs: random.pick([0, 500, 500]),
      minBytes: 1,
      maxBytes: random.pick([300, 1 << 20, 1 << 20]),
      maxRecords: random.pick([2, 10, 500]),
      batchSize: random.pick([2, 500]),
      shareAcquireMode: random.below(this.#version),
      topics: this.#topics(named, decisions),
      forgottenTopicsData: forgotten.length === 0 ? [] : [{ topicId: this.#topicId, partitions: forgotten }],
    })
    if (response === null) return
    // A response waits for its acknowledgements. The locks of its records may expire meanwhile, which counts as a
    // delivery. If the share partition has also closed by then, the response leaves those records out.
    const isLate = decisions.size > 0 && client.clock.now() - askedAt > response.acquisitionLockTimeoutMs
    if (!isLate || response.errorCode !== ErrorCode.NONE)
      for (const index of partitions) checkerOf(index).fetchAnswered()
    if (!this.#succeeded('ShareFetch', response.errorCode)) return this.#reset()
    for (const fetched of response.responses.flatMap(topic => topic.partitions)) {
      const { partitionIndex: index, errorCode, acknowledgeErrorCode } = fetched
      this.#confirm(index, acknowledgeErrorCode, decisions)
      if (this.#succeeded('ShareFetch', errorCode))
        this.#receive(fetched, led.includes(index) ? sentAt.get(index)! : null)
    }
  }

  #receive({ partitionIndex, acquiredRecords, records }: Fetched, sentAt: number | null): void {
    if (acquiredRecords.length === 0) return
    const { world, checkerOf } = this.#parts
    const checker = checkerOf(partitionIndex)
    const history = world.history.partition(QUEUE_TOPIC, partitionIndex)
    const read = recordsIn(records ?? Buffer.alloc(0), 0, history.name).records
    const values = new Map(read.map(({ offset, value }) => [offset, value]))
    const held = this.#held.getOrInsertComputed(partitionIndex, () => new Set())
    for (const { firstOffset, lastOffset, deliveryCount } of acquiredRecords) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        held.add(offset)
        world.coverage.count(deliveryCount > 1 ? 'share record delivered again' : 'share record delivered')
        checker.delivered(offset, deliveryCount, sentAt)
        if (checker.isVoid) continue
        // Real clients acknowledge such an offset as a gap.
        if (!values.has(offset)) {
          throw new Violation(`no share record is skipped: offset ${offset} of ${history.name} came without its record`)
        }
        history.seen(offset, values.get(offset)!)
      }
    }
  }

  async #acknowledge(isFinal: boolean): Promise<void> {
    const { groupId, memberId } = this.#parts
    const decisions = this.#decide(!isFinal && this.#version >= 2)
    const response = await this.#ask(ShareAcknowledge, this.#version, {
      groupId,
      memberId,
      shareSessionEpoch: isFinal ? FINAL_EPOCH : this.#epoch++,
      isRenewAck: [...decisions.values()].some(types => [...types.values()].includes(RENEW)),
      topics: this.#topics([...decisions.keys()], decisions),
    })
    if (response === null || !this.#succeeded('ShareAcknowledge', response.errorCode)) return this.#reset()
    for (const { partitionIndex, errorCode } of response.responses.flatMap(topic => topic.partitions)) {
      this.#confirm(partitionIndex, errorCode, decisions)
    }
  }

  /** Decides about all held records. After the faults, all are accepted. */
  #decide(mayRenew: boolean): Decisions {
    const { world, client, checkerOf } = this.#parts
    const mixed = [ACCEPT, ACCEPT, ACCEPT, RELEASE, REJECT, FORGET, mayRenew ? RENEW : RELEASE]
    const decisions = new Map<number, Map<number, number>>()
    for (const [partition, held] of this.#held) {
      const choices = world.isHealed ? [ACCEPT] : client.random.pick([mixed, [client.random.pick(mixed)], [ACCEPT]])
      const types = new Map<number, number>()
      for (const offset of [...held].sort((left, right) => left - right)) {
        const type = client.random.pick(choices)
        if (type !== RENEW) held.delete(offset)
        if (type !== FORGET) types.set(offset, type)
        if (type === ACCEPT) checkerOf(partition).willAccept(offset)
        if (type === REJECT) checkerOf(partition).willReject(offset)
      }
      if (types.size > 0) decisions.set(partition, types)
    }
    return decisions
  }

  #topics(named: readonly number[], decisions: Decisions) {
    const partitions = named.map(partitionIndex => {
      return { partitionIndex, acknowledgementBatches: batchesOf(decisions.get(partitionIndex) ?? new Map()) }
    })
    return partitions.length === 0 ? [] : [{ topicId: this.#topicId, partitions }]
  }

  #confirm(partition: number, code: number, decisions: Decisions): void {
    const { world, checkerOf } = this.#parts
    // A leader that has loaded the state again does not know the offsets that were in their first delivery.
    if (code === ErrorCode.INVALID_REQUEST) return world.coverage.count('acknowledgement of unknown offsets')
    if (!this.#succeeded('acknowledgement', code)) return
    for (const [offset, type] of decisions.get(partition) ?? []) {
      if (type === ACCEPT || type === REJECT) checkerOf(partition).confirmed(offset)
      world.coverage.count(`share record ${['accepted', 'released', 'rejected', 'renewed'][type - ACCEPT]}`)
    }
  }

  #succeeded(what: string, code: number): boolean {
    if (code === ErrorCode.NONE) return true
    const { world, memberId, checkerOf } = this.#parts
    const isVoid = this.#partitions.some(partition => checkerOf(partition).isVoid)
    if (!isPassing(code) && !EXPECTED.includes(code) && !isVoid) throw unexpected(`${what} of ${memberId}`, code)
    world.coverage.count(`${what}: ${errorName(code)}`)
    this.#hadError = true
    return false
  }

  /** Returns null if the connection fails, which ends the session. */
  async #ask<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    version: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R> | null> {
    const { world, client } = this.#parts
    try {
      world.debug(client.clientId, `${api.name} to n${this.#nodeId}`, request)
      const response = await client.askAt(world.bootstrap[this.#nodeId - 1]!, api, version, request)
      world.debug(client.clientId, `${api.name} from n${this.#nodeId}`, response)
      return response
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      this.#hadError = true
      this.#reset()
      return null
    }
  }
}

/** One batch for each run of offsets. It has a single type if all its offsets have the same. */
function batchesOf(types: ReadonlyMap<number, number>) {
  const batches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = []
  for (const [offset, type] of types) {
    if (!types.has(offset - 1)) batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [] })
    const batch = batches.at(-1)!
    batch.lastOffset = offset
    batch.acknowledgeTypes.push(type)
  }
  for (const { acknowledgeTypes } of batches) if (new Set(acknowledgeTypes).size === 1) acknowledgeTypes.length = 1
  return batches
}
