import { ErrorCode } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import {
  batchPositions,
  computedCrc,
  isControl,
  isTransactional,
  lastOffset,
  producerId,
  storedCrc,
} from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { readRecords } from '#protocol/records/reader.js'
import { PeerError } from '#src/peers/peer.js'
import { type PartitionHistory, Violation } from '../checkers/history.js'
import { expectOfHistory } from '../checkers/remote-reads.js'
import type { World } from '../world.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'

const FETCH_VERSION = 12
const BYTES_MAX = 1 << 20

export interface ReadRecord {
  readonly offset: number
  readonly value: string
  /** The producer id, if the record belongs to a transaction; otherwise -1. */
  readonly transactionOf: number
}

export const READ_UNCOMMITTED = 0
export const READ_COMMITTED = 1

export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
}

/**
 * The records in a fetch response, starting at offset `from`. Checks all checksums. `aborted`: the aborted transactions
 * in a response for read_committed, whose records are left out.
 */
export function recordsIn(
  bytes: Uint8Array,
  from: number,
  where: string,
  aborted: readonly AbortedTransaction[] | null = null,
  textOf = (value: Buffer) => value.toString().trimEnd(),
): { records: ReadRecord[]; next: number } {
  const buffer = Buffer.from(bytes)
  const records: ReadRecord[] = []
  const waiting = [...(aborted ?? [])].sort((left, right) => left.firstOffset - right.firstOffset)
  const skipped = new Set<number>()
  let next = from
  for (const position of batchPositions(buffer)) {
    if (computedCrc(buffer, position) !== storedCrc(buffer, position)) {
      throw new Violation(`${where}: the batch at offset ${next} has a wrong checksum`)
    }
    const last = lastOffset(buffer, position)
    const producer = producerId(buffer, position)
    const transactionOf = isTransactional(buffer, position) ? producer : -1
    while (waiting.length > 0 && waiting[0]!.firstOffset <= last) skipped.add(waiting.shift()!.producerId)
    if (isControl(buffer, position)) {
      if (readControlMarker(buffer, position)?.type === 'ABORT') skipped.delete(producer)
    } else if (!skipped.has(transactionOf)) {
      for (const { offset, value } of readRecords(buffer, position)) {
        if (offset < next) continue
        const text = value === null ? '' : textOf(Buffer.from(value))
        records.push({ offset, value: text, transactionOf })
      }
    }
    next = Math.max(next, last + 1)
  }
  return { records, next }
}

/** How long a consumer reads from a follower before it asks the leader again, ms. */
const FOLLOWER_MS = 3000

/**
 * A consumer without a group that reads a partition from its start and adds the records to the history. If the nodes
 * have racks, it reads from the replica that the leader names (KIP-392). With read_committed it also checks
 * transactions.
 */
export class SimReader {
  readonly #world: World
  readonly #client: ClusterClient
  readonly #topic: string
  readonly partition: number
  readonly #history: PartitionHistory
  readonly #rackId: string
  readonly #isolationLevel: number
  /** The offset to read next. */
  position = 0
  /** The follower to read from. */
  #follower: { readonly id: number; readonly until: number } | null = null
  /** The highest watermark returned by the leader of an epoch. */
  #watermark = { epoch: -1, offset: -1 }
  /** The same for the last stable offset. */
  #stable = { epoch: -1, offset: -1 }
  /** The latest offset returned by ListOffsets. */
  #listed = 0
  #disasters = 0
  #bytesMax = BYTES_MAX

  constructor(
    world: World,
    client: ClusterClient,
    topic: string,
    partition: number,
    isolationLevel: number = READ_UNCOMMITTED,
  ) {
    this.#isolationLevel = isolationLevel
    this.#world = world
    this.#client = client
    this.#topic = topic
    this.partition = partition
    this.#history = world.history.partition(topic, partition)
    const { racks } = world.plan
    this.#rackId = racks === 0 ? '' : `rack${client.random.below(racks)}`
  }

  async run(isOver: () => boolean): Promise<void> {
    const client = this.#client
    while (!isOver()) {
      const leader = await client.leaderOf(this.#topic, this.partition, isOver)
      if (leader === null) return
      try {
        const isFine = client.random.below(8) === 0 ? await this.#list(leader) : await this.#fetch(leader)
        if (!isFine) {
          this.#follower = null
          await client.pause(100)
          await client.refreshQuietly([this.#topic])
        }
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
        this.#follower = null
        await client.pause(100)
        await client.refreshQuietly([this.#topic])
      }
    }
  }

  /** Reads old records again and again, from the start or from any offset, with small and large limits. */
  async reread(isOver: () => boolean): Promise<void> {
    const { random } = this.#client
    while (!isOver()) {
      await this.#client.pause(1500)
      const end = this.#history.visibleEnd
      this.position = random.below(2) === 0 ? 0 : random.below(end + 1)
      this.#bytesMax = random.pick([1, 3000, BYTES_MAX])
      const until = this.#client.clock.now() + random.pick([50, 1000])
      let requests = 0
      await this.run(() => isOver() || this.position >= end || this.#client.clock.now() > until || requests++ > 30)
    }
  }

  /** After a disaster, the log may end before the position of the consumer. */
  #mindDisasters(): void {
    if (this.#disasters === this.#history.disasters) return
    this.#disasters = this.#history.disasters
    this.position = Math.min(this.position, this.#history.visibleEnd)
    this.#watermark = { epoch: -1, offset: -1 }
    this.#stable = { epoch: -1, offset: -1 }
    this.#listed = 0
  }

  /** The broker to read from: the leader, or a follower that it has named recently. */
  #source(leader: number): number {
    const { clock, brokerIds } = this.#client
    const follower = this.#follower
    if (follower === null) return leader
    if (follower.id !== leader && clock.now() <= follower.until && brokerIds.includes(follower.id)) return follower.id
    this.#follower = null
    return leader
  }

  async #fetch(leader: number): Promise<boolean> {
    this.#mindDisasters()
    const source = this.#source(leader)
    const { coverage } = this.#world
    const epoch = this.#client.place(this.#topic, this.partition)!.leaderEpoch
    const position = this.position
    const disasters = this.#disasters
    const rescans = this.#world.logs.rescansOf(source)
    const answer = await this.#client.ask(source, Fetch, FETCH_VERSION, {
      maxWaitMs: 500,
      minBytes: 1,
      maxBytes: BYTES_MAX,
      isolationLevel: this.#isolationLevel,
      rackId: this.#rackId,
      topics: [
        {
          topic: this.#topic,
          partitions: [
            {
              partition: this.partition,
              currentLeaderEpoch: epoch,
              fetchOffset: position,
              partitionMaxBytes: this.#bytesMax,
            },
          ],
        },
      ],
    })
    if (disasters !== this.#history.disasters) return true
    if (this.#history.isOutdated(epoch)) return false
    const data = answer.responses[0]?.partitions[0]
    if (data === undefined) throw unexpected(`Fetch of ${this.#history.name}`, answer.errorCode)
    if (isPassing(data.errorCode)) return false
    if (data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && source !== leader) {
      coverage.count('follower behind the consumer')
      return false
    }
    if (data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && position < this.#history.startMax) {
      const start = await listed(this.#client, this.#topic, this.partition, leader, EARLIEST)
      if (start !== null && disasters === this.#history.disasters) this.position = Math.max(position, start)
      return start !== null && start > position
    }
    if (data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      throw new Violation(
        `acknowledged records are kept: ${this.#history.name} was read up to offset ${position}, which is now out of range`,
      )
    }
    if (data.errorCode !== ErrorCode.NONE) throw unexpected(`Fetch of ${this.#history.name}`, data.errorCode)
    if (data.preferredReadReplica !== -1) {
      coverage.count('consumer redirected to a follower')
      // The client's list of brokers may be older.
      if (!this.#client.brokerIds.includes(data.preferredReadReplica)) return false
      this.#follower = { id: data.preferredReadReplica, until: this.#client.clock.now() + FOLLOWER_MS }
    }
    // A follower learns the high watermark later than the leader, and forgets it in a restart.
    const isCommitted = this.#isolationLevel === READ_COMMITTED
    const { name } = this.#history
    const { logStartOffset, lastStableOffset, highWatermark } = data
    // A node whose disk has not delivered the producer state yet responds without records, and with -1 for "unknown".
    const isUnknown = lastStableOffset === -1 && this.#world.plan.io !== null && (data.records?.length ?? 0) === 0
    if (logStartOffset > (isUnknown ? highWatermark : lastStableOffset) || lastStableOffset > highWatermark) {
      const offsets = `start ${logStartOffset}, last stable offset ${lastStableOffset}, high watermark ${highWatermark}`
      throw new Violation(`offsets are in order: node ${source} reports ${name} with ${offsets}`)
    }
    if (source === leader) {
      this.#watermark = notDecreased('high watermark', name, this.#watermark, epoch, data.highWatermark)
    }
    if (source === leader && isCommitted && !isUnknown) {
      this.#stable = notDecreased('last stable offset', name, this.#stable, epoch, data.lastStableOffset)
    }
    if (rescans === this.#world.logs.rescansOf(source)) this.#mindRemote(source, epoch, position, data.records)
    const aborted = isCommitted ? data.abortedTransactions : null
    const { records, next } = recordsIn(data.records ?? Buffer.alloc(0), position, name, aborted)
    if (isCommitted && next > position) {
      this.#mindCommitted(records, next, data.lastStableOffset)
      this.#expectMarkers(source, records, highWatermark)
    }
    for (const { offset, value } of records) {
      if (offset >= data.highWatermark) {
        throw new Violation(
          `${this.#history.name}: read offset ${offset} above the high watermark ${data.highWatermark}`,
        )
      }
      this.#world.history.read++
      this.#history.seen(offset, value)
    }
    if (records.length > 0) this.#world.committed(this.#history, next)
    if (source !== leader) coverage.count('records read from a follower', records.length)
    if (next === this.position && (data.records?.length ?? 0) > 0) {
      throw new Violation(`${this.#history.name}: a response without a whole batch at offset ${position}`)
    }
    this.position = next
    return true
  }

  /** The log of a leader only grows during its epoch, so it still has the history of the response. */
  #mindRemote(source: number, epoch: number, offset: number, records: Uint8Array | null): void {
    const { plan, truth, logs, coverage } = this.#world
    if (plan.tiered === null || records === null || records.length === 0) return
    const { name } = this.#history
    const { leader, leaderEpoch } = truth.image.topics.partition(this.#topic, this.partition)!
    const log = logs.log(source, name)
    if (source !== leader || epoch !== leaderEpoch || log === undefined) return
    if (offset >= (log.inOrder()[0]?.baseOffset ?? 0)) return
    coverage.count(`tiered: remote read${this.#isolationLevel === READ_COMMITTED ? ' with read_committed' : ''}`)
    expectOfHistory(name, log.history(), offset, Buffer.from(records))
  }

  /** Records read with read_committed. */
  #mindCommitted(records: readonly ReadRecord[], next: number, lastStableOffset: number): void {
    const { transactions } = this.#world
    const { name } = this.#history
    if (next > lastStableOffset) {
      const text = `${name} was read up to ${next}, above the last stable offset ${lastStableOffset}`
      throw new Violation(`transactions are atomic: ${text}`)
    }
    const read = records.map(({ offset, value }) => [offset, value] as const)
    transactions.add({ e: 'stable', partition: name, from: this.position, to: next, records: read })
  }

  /**
   * A transaction is visible only when its marker is committed. Before that, another leader may not have it.
   * The files of the source may lack a committed marker: a follower outside the ISR serves from its queue of writes,
   * and any node may lose its log while the response is under way.
   */
  #expectMarkers(source: number, records: readonly ReadRecord[], highWatermark: number): void {
    const { logs, losses, nodes, transactions } = this.#world
    const { name } = this.#history
    const last = new Map(records.map(({ transactionOf, offset }) => [transactionOf, offset]))
    for (const [producer, offset] of last) {
      if (producer === -1 || transactions.isVoid) continue
      const markerOn = (nodeId: number) => logs.log(nodeId, name)?.markerAfter(offset, producer)
      const marker =
        markerOn(source) ??
        nodes.flatMap(({ id }) => markerOn(id) ?? []).find(found => losses.committedLog(name).has(found))
      // The marker lay below the high watermark. Its last copy may have been destroyed since the response was sent.
      if (marker === undefined && losses.committedLog(name).destroyedFrom < highWatermark) continue
      if (marker === undefined) {
        throw new Violation(`transactions are atomic: ${name} has no marker for the record at offset ${offset}`)
      }
      this.#world.committed(this.#history, marker.lastOffset + 1)
    }
  }

  async #list(leader: number): Promise<boolean> {
    this.#mindDisasters()
    const disasters = this.#disasters
    const currentLeaderEpoch = this.#client.place(this.#topic, this.partition)!.leaderEpoch
    const answer = await this.#client.ask(leader, ListOffsets, 7, {
      replicaId: -1,
      isolationLevel: this.#isolationLevel,
      topics: [
        { name: this.#topic, partitions: [{ partitionIndex: this.partition, currentLeaderEpoch, timestamp: -1 }] },
      ],
    })
    if (disasters !== this.#history.disasters) return true
    if (this.#history.isOutdated(currentLeaderEpoch)) return false
    const data = answer.topics[0]!.partitions[0]!
    if (isPassing(data.errorCode)) return false
    if (data.errorCode !== ErrorCode.NONE) throw unexpected(`ListOffsets of ${this.#history.name}`, data.errorCode)
    if (data.offset < this.#listed) {
      const text = `the end of ${this.#history.name} ${this.#listed} -> ${data.offset}`
      throw new Violation(`the high watermark never decreases: ${text}`)
    }
    this.#listed = data.offset
    return true
  }
}

/** The highest offset that the leader of an epoch has returned. Throws Violation if it decreases. */
function notDecreased(
  what: string,
  partition: string,
  known: { readonly epoch: number; readonly offset: number },
  epoch: number,
  offset: number,
): { readonly epoch: number; readonly offset: number } {
  if (epoch === known.epoch && offset < known.offset) {
    throw new Violation(`the ${what} never decreases: ${partition} ${known.offset} -> ${offset} in epoch ${epoch}`)
  }
  return epoch >= known.epoch ? { epoch, offset } : known
}

export const LATEST = -1
const EARLIEST = -2

/** Calls ListOffsets on the leader. Returns null after an error that clients retry. */
export async function listed(
  client: ClusterClient,
  topic: string,
  partition: number,
  leader: number,
  timestamp: number,
): Promise<number | null> {
  const currentLeaderEpoch = client.place(topic, partition)!.leaderEpoch
  const partitions = [{ partitionIndex: partition, currentLeaderEpoch, timestamp }]
  const answer = await client.ask(leader, ListOffsets, 7, { replicaId: -1, topics: [{ name: topic, partitions }] })
  const { errorCode, offset } = answer.topics[0]!.partitions[0]!
  return errorCode === ErrorCode.NONE ? offset : null
}

/** A partition from its first offset. */
interface WholePartition {
  readonly start: number
  readonly values: ReadonlyMap<number, string>
}

/**
 * Reads a whole partition from its leader. Returns null if that fails now. `isWhole`: no records were ever deleted, so
 * the partition starts at 0. With read_committed, returns null while a transaction is open.
 */
export async function readAll(
  client: ClusterClient,
  topic: string,
  partition: number,
  isWhole: boolean,
  isolationLevel: number = READ_UNCOMMITTED,
): Promise<WholePartition | null> {
  const values = new Map<number, string>()
  const leader = await client.leaderOf(topic, partition, () => false)
  const currentLeaderEpoch = client.place(topic, partition)!.leaderEpoch
  const partitionMaxBytes = BYTES_MAX
  try {
    // The high watermark of a new leader may still be low. ListOffsets waits for the correct one.
    const end = await listed(client, topic, partition, leader!, LATEST)
    if (end === null) return null
    const start = isWhole ? 0 : await listed(client, topic, partition, leader!, EARLIEST)
    if (start === null) return null
    for (let next = start; ;) {
      const answer = await client.ask(leader!, Fetch, FETCH_VERSION, {
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes: BYTES_MAX,
        isolationLevel,
        topics: [{ topic, partitions: [{ partition, currentLeaderEpoch, fetchOffset: next, partitionMaxBytes }] }],
      })
      const data = answer.responses[0]?.partitions[0]
      if (data === undefined || data.errorCode !== ErrorCode.NONE) return null
      const aborted = isolationLevel === READ_COMMITTED ? data.abortedTransactions : null
      const found = recordsIn(data.records ?? Buffer.alloc(0), next, `${topic}-${partition}`, aborted)
      for (const { offset, value } of found.records) values.set(offset, value)
      if (found.next === next) return next >= end ? { start, values } : null
      next = found.next
    }
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    return null
  }
}
