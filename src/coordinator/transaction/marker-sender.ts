import { ErrorCode, errorName } from '#protocol/errors.js'
import { WriteTxnMarkers, type WriteTxnMarkersResponse } from '#protocol/messages/write-txn-markers.js'
import { entryOf } from '../../base/lists.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import { type MetadataImage, NO_LEADER } from '../../metadata/image.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import { ParkingPlace } from '../../runtime/parked.js'
import { startMicrotask } from '../../runtime/pause.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { LeaderQueue, MarkerPart, type OpenOrder } from './leader-queue.js'
import type { MarkerOrder, MarkerSender, TopicPartitions } from './marker-order.js'

export interface MarkerSenderOptions {
  /** Dedicated connections. WriteTxnMarkers waits for replication, so it would delay others on a shared connection. */
  readonly clients: BrokerClients
  readonly image: () => MetadataImage
  readonly clock: Clock
  readonly logger: Logger
}

/** A warning is logged after this many failures in a row. Most problems end sooner, when a new leader is elected. */
const REPORTED_FAILURES = 8
/** The time between two warnings. */
const REPORT_MS: Millis = 60_000

/** The error codes after which a marker is not sent again, with their meaning. All other errors are retried. */
const OUTCOMES: ReadonlyMap<number, 'written' | 'fenced'> = new Map([
  [ErrorCode.NONE, 'written'],
  // A log in an old format has no transactional records, so it needs no marker.
  [ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT, 'written'],
  [ErrorCode.UNSUPPORTED_VERSION, 'written'],
  // Another coordinator, or a newer epoch of the producer, has ended the transaction.
  [ErrorCode.INVALID_PRODUCER_EPOCH, 'fenced'],
  [ErrorCode.TRANSACTION_COORDINATOR_FENCED, 'fenced'],
])

/**
 * Sends transaction markers to the partition leaders. A transaction's markers (a `MarkerOrder`) are split into one
 * `MarkerPart` per leader. Each part goes through these stages:
 *
 *   queued -> in a request -> written
 *     ^             |
 *     +- back-off --+ refused, or no response
 *
 * Each leader has one request in flight, and parts that are queued meanwhile share the next one. A producer ends one
 * transaction at a time, so its markers cannot be reordered. The caller must subscribe the sender to metadata changes,
 * so that queued parts follow a partition to its new leader.
 */
export function createMarkerSender(options: MarkerSenderOptions): MarkerSender & MetadataSubscriber {
  return new QueuedMarkerSender(options)
}

class QueuedMarkerSender implements MarkerSender, MetadataSubscriber {
  readonly name = 'transaction markers'
  readonly #options: MarkerSenderOptions
  readonly #parking: ParkingPlace
  readonly #orders = new Set<OpenOrder>()
  readonly #queues = new Map<number, LeaderQueue>()
  #isScheduled = false
  #isClosed = false
  #nextReportAt: Millis = -Infinity

  constructor(options: MarkerSenderOptions) {
    this.#options = options
    this.#parking = new ParkingPlace(options.clock, Infinity)
  }

  send(order: MarkerOrder): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false)
    return new Promise(resolve => {
      const missing = order.topics.reduce((count, { partitions }) => count + partitions.length, 0)
      const open = { order, resolve, missing, isOver: false }
      this.#orders.add(open)
      this.#place(open, order.topics, null)
    })
  }

  forget(coordinatorPartition: number): void {
    for (const open of this.#orders) {
      if (open.order.coordinatorPartition === coordinatorPartition) this.#finish(open, false)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#parking.close()
    this.#queues.clear()
    for (const open of this.#orders) this.#finish(open, false)
  }

  onMetadata(delta: MetadataDelta): void {
    if (this.#orders.size === 0) return
    for (const nodeId of formerLeaders(delta)) {
      const moved = this.#queues.get(nodeId)?.takeMoved(part => this.#isMoved(part)) ?? []
      for (const { open, topics } of moved) if (!open.isOver) this.#place(open, topics, null)
    }
    // Retry at once if a broker's registration has changed, because the broker may be reachable again.
    for (const nodeId of delta.brokers.keys()) this.#queues.get(nodeId)?.endPause()
  }

  #isMoved({ topics, queue }: MarkerPart): boolean {
    const image = this.#options.image()
    return topics.some(({ name, partitions }) =>
      partitions.some(partition => image.topics.partition(name, partition)?.leader !== queue.nodeId),
    )
  }

  /**
   * Queues a transaction's markers for the partitions' current leaders, skipping deleted partitions. On a retry,
   * `refused` is the attempt that has just failed. Markers that go to the same broker again first wait for a back-off.
   */
  #place(open: OpenOrder, topics: readonly TopicPartitions[], refused: MarkerPart | null): void {
    const image = this.#options.image()
    const parts = new Map<number, MarkerPart>()
    const queue = (part: MarkerPart): void => {
      if (part.queue !== refused?.queue) return part.queue.add(part)
      part.retries = refused.retries + 1
      part.queue.addRefused(part, this.#options.clock.now())
    }
    for (const { name, partitions } of topics) {
      const topic = image.topics.byName(name)
      for (const partition of partitions) {
        const leader = topic?.partitions[partition]?.leader
        if (leader === undefined) {
          open.missing--
          continue
        }
        let part = parts.get(leader)
        if (part?.isFull === true) queue(part)
        if (part === undefined || part.isFull) {
          part = new MarkerPart(open, this.#queueOf(leader))
          parts.set(leader, part)
        }
        part.add(name, partition)
      }
    }
    for (const part of parts.values()) queue(part)
    if (open.missing === 0) this.#finish(open, true)
  }

  #queueOf(nodeId: number): LeaderQueue {
    return entryOf(this.#queues, nodeId, () => new LeaderQueue(nodeId, this.#parking, () => this.#schedule()))
  }

  /** Sends the queued markers in a microtask, so that transactions that end together share requests. */
  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    startMicrotask(() => {
      this.#isScheduled = false
      for (const queue of this.#queues.values()) if (queue.nodeId !== NO_LEADER) this.#sendNext(queue)
    })
  }

  #sendNext(queue: LeaderQueue): void {
    const parts = queue.takeRequest()
    if (parts.length === 0) return
    queue.isBusy = true
    this.#options.clients.call(queue.nodeId, WriteTxnMarkers, 1, { markers: parts.map(markerOf) }).then(
      response => this.#onResponse(queue, parts, response),
      error => this.#onFailure(queue, parts, error),
    )
  }

  #onResponse(queue: LeaderQueue, parts: readonly MarkerPart[], response: WriteTxnMarkersResponse): void {
    queue.isBusy = false
    queue.failures = 0
    const results = new MarkerResults(response)
    for (const part of parts) if (!part.open.isOver) this.#settle(part, results)
    this.#schedule()
  }

  #settle(part: MarkerPart, results: MarkerResults): void {
    const { open, queue } = part
    const refused: { readonly name: string; readonly partitions: number[] }[] = []
    for (const { name, partitions } of part.topics) {
      const again: number[] = []
      for (const partition of partitions) {
        const code = results.codeOf(open.order.producerId, name, partition)
        const outcome = OUTCOMES.get(code)
        if (outcome === 'fenced') return this.#dismiss(open, `${name}-${partition}`, code)
        if (outcome === 'written') {
          open.missing--
          continue
        }
        if (again.length === 0) {
          const fields = { brokerId: queue.nodeId, partition: `${name}-${partition}`, error: errorName(code) }
          this.#report(part.retries + 1, fields)
        }
        again.push(partition)
      }
      if (again.length > 0) refused.push({ name, partitions: again })
    }
    this.#place(open, refused, part)
  }

  /** Stops sending the markers of a transaction, because a partition has refused its marker as outdated. */
  #dismiss(open: OpenOrder, partition: string, code: ErrorCode): void {
    const { transactionalId, producerId, producerEpoch, coordinatorEpoch } = open.order
    const fields = { transactionalId, producerId, producerEpoch, coordinatorEpoch, partition, error: errorName(code) }
    this.#options.logger.info(fields, 'a partition refused an outdated transaction marker')
    this.#finish(open, false)
  }

  /** Handles a request without a response: pauses the broker's queue, and queues the markers again. */
  #onFailure(queue: LeaderQueue, parts: readonly MarkerPart[], error: Error): void {
    if (this.#isClosed) return
    queue.isBusy = false
    queue.pause(this.#options.clock.now())
    this.#report(queue.failures, { brokerId: queue.nodeId, error: error.message })
    for (const { open, topics } of parts) if (!open.isOver) this.#place(open, topics, null)
  }

  #report(failures: number, fields: object): void {
    const { logger, clock } = this.#options
    const text = 'cannot write transaction markers, retrying'
    if (failures < REPORTED_FAILURES || clock.now() < this.#nextReportAt) {
      logger.debug(fields, text)
      return
    }
    this.#nextReportAt = clock.now() + REPORT_MS
    logger.warn({ ...fields, transactions: this.#orders.size }, text)
  }

  #finish(open: OpenOrder, isWritten: boolean): void {
    open.isOver = true
    this.#orders.delete(open)
    open.resolve(isWritten)
  }
}

/** Returns the previous leaders of all partitions that this metadata change deletes or gives a new leader. */
function formerLeaders({ topics }: MetadataDelta): ReadonlySet<number> {
  const leaders = new Set<number>()
  for (const { before, after, partitions } of topics.values()) {
    if (before === null) continue
    if (after === null) for (const { leader } of before.partitions) leaders.add(leader)
    for (const index of partitions) {
      const leader = before.partitions[index]?.leader
      if (leader !== undefined && leader !== after?.partitions[index]?.leader) leaders.add(leader)
    }
  }
  return leaders
}

function markerOf({ open: { order }, topics }: MarkerPart) {
  const { producerId, producerEpoch, isCommit, coordinatorEpoch, transactionVersion } = order
  return {
    producerId,
    producerEpoch,
    transactionResult: isCommit,
    topics: topics.map(({ name, partitions }) => ({ name, partitionIndexes: partitions })),
    coordinatorEpoch,
    transactionVersion,
  }
}

/** Finds the result of a partition. The response may have another order than the request. */
class MarkerResults {
  readonly #topics = new Map<number, WriteTxnMarkersResponse['markers'][number]['topics']>()

  constructor({ markers }: WriteTxnMarkersResponse) {
    for (const { producerId, topics } of markers) {
      this.#topics.set(producerId, [...(this.#topics.get(producerId) ?? []), ...topics])
    }
  }

  codeOf(producerId: number, topic: string, partition: number): ErrorCode {
    for (const { name, partitions } of this.#topics.get(producerId) ?? []) {
      const result = name === topic ? partitions.find(each => each.partitionIndex === partition) : undefined
      if (result !== undefined) return result.errorCode as ErrorCode
    }
    return ErrorCode.UNKNOWN_SERVER_ERROR
  }
}
