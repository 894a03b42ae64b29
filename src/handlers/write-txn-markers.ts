import { ErrorCode } from '#protocol/errors.js'
import {
  WriteTxnMarkers,
  type WriteTxnMarkersRequest,
  type WriteTxnMarkersResponse,
} from '#protocol/messages/write-txn-markers.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { isForeignProducerId } from '#protocol/records/foreign-producers.js'
import { entryOf, groupBy } from '../base/lists.js'
import { inSlices } from '../base/slices.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { OFFSETS_TOPIC } from '../controller/internal-topics.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import type { OffsetWaiter } from '../replication/partition/offset-waiters.js'
import type { Partition } from '../replication/partition/partition.js'
import { whileInPlace } from '../replication/partition/partition-lookup.js'
import { prepareAppend } from '../replication/produce/directory-wait.js'
import { errorCodeOf, isExpectedError } from '../replication/replication-error.js'
import { type Handler, handler } from '../request/handler.js'
import type { Parkable } from '../runtime/parked.js'
import type { Millis } from '../runtime/ports.js'
import { type CopyWritesServices, copyWrites } from './support/copy-writes.js'

export interface WriteTxnMarkersServices extends CopyWritesServices {
  readonly groups: Pick<GroupCoordinator, 'writeMarker'>
  readonly config: () => BrokerConfig
}

type Marker = WriteTxnMarkersRequest['markers'][number]

/** How long markers are appended before yielding to the event loop. */
const SLICE_MS: Millis = 5
/**
 * The longest time that the response waits for a stuck partition. A coordinator sends one request at a time, so that
 * partition would delay all its transactions. After the timeout it sends the marker again, which is harmless.
 *
 * A partition that has committed other records meanwhile, or that waits for its own sync, is only slow and gets more
 * time. Each resent marker would be just as late, so the transaction would never end.
 */
const STUCK_MS_MAX: Millis = 2000
/** The response waits at most this fraction of `request.timeout.ms`, after which the coordinator would disconnect. */
const TIMEOUT_SHARE = 0.5

/**
 * WriteTxnMarkers 1-2.
 * Behaviour: appends a marker to each partition and responds when all are committed, or when the time is up. The group
 *            coordinator writes the markers for `__consumer_offsets`. Several markers of one producer have one result.
 *            A copy takes no markers. Its writer sends records in a private field of this request (WriteCopies).
 * Needs:     CLUSTER_ACTION on the cluster, or ALTER for administrators who abort a transaction.
 * Versions:  2 transaction version (KIP-1228).
 */
export const writeTxnMarkers: Handler<WriteTxnMarkersServices> = {
  ...handler(WriteTxnMarkers, (services: WriteTxnMarkersServices, { markers }, _context, permissions) => {
    if (!permissions.allowsQuietly('ALTER', 'CLUSTER')) permissions.require('CLUSTER_ACTION', 'CLUSTER')
    const appends = new MarkerAppends(services)
    const appending = inSlices(appends.run(markers), { clock: services.clock, sliceMs: SLICE_MS, isOver: () => false })
    return appending instanceof Promise ? appending.then(() => appends.response()) : appends.response()
  }),
  rawVariant: copyWrites,
}

/** Tracks the write of one transaction marker to one partition. */
class MarkerAppend implements OffsetWaiter {
  readonly topic: string
  readonly partitionIndex: number
  errorCode: ErrorCode = ErrorCode.NONE
  endOffset = -1
  isOver = false
  readonly #onOver: () => void
  #partition: Partition | null = null
  #highWatermarkAtStart = 0

  constructor(topic: string, partitionIndex: number, onOver: () => void) {
    this.topic = topic
    this.partitionIndex = partitionIndex
    this.#onOver = onOver
  }

  /** Whether the partition has committed any record since `begin`, or only waits for its own sync. */
  get isOnlySlow(): boolean {
    if (this.#partition === null) return false
    return this.#partition.highWatermark > this.#highWatermarkAtStart || this.#partition.durability.awaitsOwnDisk
  }

  begin(partition: Partition): void {
    this.#partition = partition
    this.#highWatermarkAtStart = partition.highWatermark
  }

  /** Starts to wait for the replication of the marker, after it was appended at `lastOffset`. */
  appended(lastOffset: number): void {
    this.endOffset = lastOffset + 1
    this.#partition!.whenCommitted(this)
  }

  onReached(): void {
    const isShort = this.#partition?.leader?.isMaximalIsrUnderMin === true
    this.end(isShort ? ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND : ErrorCode.NONE)
  }

  onLost(code: ErrorCode): void {
    this.end(code)
  }

  end(code: ErrorCode): void {
    if (this.isOver) return
    this.isOver = true
    this.errorCode = code
    this.#onOver()
  }
}

/** Writes all markers of one request and collects their results. */
class MarkerAppends implements Parkable {
  deadline: Millis
  parkedAt = -1
  readonly #lastDeadline: Millis
  readonly #services: WriteTxnMarkersServices
  /** The marker appends, grouped by producer id: Kafka's coordinators expect one result per producer. */
  readonly #appends = new Map<number, MarkerAppend[]>()
  #missing = 0
  #respond: (() => void) | null = null
  readonly #onOver = (): void => {
    if (--this.#missing > 0 || this.#respond === null) return
    this.#services.replicas.parking.leave(this)
    this.#respond()
  }

  constructor(services: WriteTxnMarkersServices) {
    this.#services = services
    const now = services.clock.now()
    this.#lastDeadline = now + services.config().get('request.timeout.ms') * TIMEOUT_SHARE
    this.deadline = Math.min(now + STUCK_MS_MAX, this.#lastDeadline)
  }

  *run(markers: readonly Marker[]): Generator<void, void, void> {
    for (const marker of markers) {
      const batch = this.#batchOf(marker)
      for (const { name, partitionIndexes } of marker.topics) {
        for (const index of partitionIndexes.length > 1 ? new Set(partitionIndexes) : partitionIndexes) {
          const append = new MarkerAppend(name, index, this.#onOver)
          entryOf(this.#appends, marker.producerId, () => []).push(append)
          this.#missing++
          this.#write(append, marker, batch)
          yield
        }
      }
    }
  }

  /** Encodes a marker as a control batch, which is reused for all its partitions. Returns null if it is invalid. */
  #batchOf(marker: Marker): Buffer | null {
    const { producerId, producerEpoch, transactionResult, coordinatorEpoch, transactionVersion } = marker
    if (producerId < 0 || producerEpoch < 0 || transactionVersion < 0) return null
    const type = transactionResult ? 'COMMIT' : 'ABORT'
    const timestamp = this.#services.replicas.wallTime()
    return buildEndTransactionMarker({ type, coordinatorEpoch, producerId, producerEpoch, timestamp })
  }

  #write(append: MarkerAppend, marker: Marker, batch: Buffer | null): void {
    const { replicas } = this.#services
    const partition = replicas.topics.byName(append.topic)?.hosted[append.partitionIndex]
    if (partition === undefined || partition.isOffline) return append.end(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    if (batch === null) return append.end(ErrorCode.UNKNOWN_SERVER_ERROR)
    append.begin(partition)
    if (append.topic === OFFSETS_TOPIC) return this.#writeToGroups(append, marker)

    const fail = (error: unknown): void => {
      if (!isExpectedError(error)) throw error
      append.end(errorCodeOf(error))
    }

    try {
      partition.requireLeader(-1)
      if (partition.config.copyWriter != null) return append.end(answerForCopy(partition, marker))

      const waiting = prepareAppend(partition.log)
      if (waiting !== null) {
        // After the wait, skip the marker if the request has timed out. The coordinator may have resent it by then, and
        // a late duplicate could end the producer's next transaction.
        const retry = (): void => (append.isOver ? undefined : this.#write(append, marker, batch))
        void whileInPlace(partition, waiting).then(retry, fail)
        return
      }

      const { lastOffset } = partition.appender.appendFromCoordinator(
        batch,
        replicas.wallTime(),
        marker.transactionVersion,
      )
      append.appended(lastOffset)
    } catch (error) {
      fail(error)
    }
  }

  #writeToGroups(append: MarkerAppend, marker: Marker): void {
    const { producerId, producerEpoch, transactionResult: isCommit, coordinatorEpoch, transactionVersion } = marker
    const groupMarker = { producerId, producerEpoch, isCommit, coordinatorEpoch, transactionVersion }
    void this.#services.groups.writeMarker(append.partitionIndex, groupMarker).then(code => append.end(code))
  }

  onDeadline(): void {
    const isLast = this.deadline === this.#lastDeadline
    for (const appends of this.#appends.values()) {
      for (const append of appends) if (isLast || !append.isOnlySlow) append.end(ErrorCode.REQUEST_TIMED_OUT)
    }
    this.deadline = Math.min(this.deadline + STUCK_MS_MAX, this.#lastDeadline)
    if (this.#missing > 0) this.#services.replicas.parking.park(this)
  }

  response(): WriteTxnMarkersResponse | Promise<WriteTxnMarkersResponse> {
    if (this.#missing === 0) return this.#response()
    return new Promise(resolve => {
      this.#respond = () => resolve(this.#response())
      // Parking starts the timeout. If too many requests are parked, it fails, and this request waits without a
      // timeout.
      this.#services.replicas.parking.park(this)
    })
  }

  #response(): WriteTxnMarkersResponse {
    return { markers: [...this.#appends].map(([producerId, appends]) => ({ producerId, topics: topicsOf(appends) })) }
  }
}

/**
 * A copy has no records of local transactions, so their markers succeed without an append. Such a transaction was
 * refused by the copy, or wrote to a deleted topic of the same name. Only the copy writer may end a copied transaction.
 */
function answerForCopy(partition: Partition, { producerId }: Marker): ErrorCode {
  if (partition.isLeadershipInDoubt) return ErrorCode.NOT_LEADER_OR_FOLLOWER
  return isForeignProducerId(producerId) ? ErrorCode.POLICY_VIOLATION : ErrorCode.NONE
}

function topicsOf(appends: readonly MarkerAppend[]) {
  const topics = groupBy(appends, append => append.topic)
  return [...topics].map(([name, partitions]) => ({ name, partitions }))
}
