import { batchPositions } from '#protocol/records/batch.js'
import { ResourceType } from '#src/metadata/image.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { SimBucket } from '../bucket.js'
import type { SimNode } from '../node.js'
import { WALL_ZERO } from '../process.js'
import type { TieredPlan, TieredTopic } from '../tiered-plan.js'
import type { World } from '../world.js'
import { type PartitionHistory, Violation } from './history.js'
import { batchAt, type LoggedBatch } from './logs.js'
import type { KnownSegment, SegmentTruth } from './remote-segments.js'

/** A replica that a node may have. */
interface Watched {
  readonly node: SimNode
  readonly topic: TieredTopic
  readonly history: PartitionHistory
  /** Its local start offset at the last check. */
  localStart: number
}

/**
 * Follows the two start offsets of every replica, after each event. Records below `deletedEnd` of a partition's history
 * may be gone. It rises only for DeleteRecords, for the retention of both tiers, and when tiering is turned off. Above
 * it, whatever a replica does not have locally must be in a complete copy, with the epochs of that replica.
 */
export class TierChecker {
  readonly #world: World
  readonly #bucket: SimBucket
  readonly #segments: SegmentTruth
  readonly #watched: Watched[]
  readonly #batches = new WeakMap<Buffer, readonly LoggedBatch[]>()
  #metadataEnd = 0

  /** The topics must exist. */
  constructor(world: World, plan: TieredPlan, bucket: SimBucket, segments: SegmentTruth) {
    this.#world = world
    this.#bucket = bucket
    this.#segments = segments
    this.#watched = plan.topics.flatMap((topic, at) =>
      Array.from({ length: plan.topicPlans[at]!.partitions }, (_, index) =>
        world.nodes.map(node => ({ node, topic, history: world.history.partition(topic.name, index), localStart: 0 })),
      ).flat(),
    )
  }

  /** Checks the replicas of one node, or of all. */
  check(only?: SimNode): void {
    const { truth, coverage } = this.#world
    if (truth.committedEnd !== this.#metadataEnd) this.mindSwitches()
    for (const watched of this.#watched) {
      const { node, history } = watched
      if (only !== undefined && node !== only) continue
      const log = node.logOf(history.topic, history.partition)
      if (log === undefined) continue
      if (log.logStartOffset > history.deletedEnd) this.#expectExpired(watched, log)
      if (log.localStartOffset === watched.localStart || !log.areEpochsLoaded) continue
      // Skip a replica while it suspects that it has lost its first segments. We check the replica once it has
      // confirmed where its log starts.
      if (log.state.integrity.isStartDoubted) continue
      const missing = this.findUncopied(history, log, watched.localStart, log.localStartOffset)
      if (missing !== null) {
        const text = `node ${node.id} has ${history.name} from ${log.localStartOffset} on, but ${missing} has no copy`
        throw new Violation(`local segments wait for their copy: ${text}`)
      }
      if (log.localStartOffset > log.logStartOffset) coverage.count('tiered: local segments deleted')
      watched.localStart = log.localStartOffset
    }
  }

  /** Turning tiering off gives up all that was copied. */
  mindSwitches(): void {
    this.#metadataEnd = this.#world.truth.committedEnd
    for (const { node, history } of this.#watched) {
      if (node.id !== 1 || this.optionOf(history.topic, 'remote.storage.enable') === 'true') continue
      for (const { nextOffset } of this.#segmentsOf(history)) history.willDelete(nextOffset)
    }
  }

  optionOf(topic: string, name: string): string | undefined {
    return this.#world.truth.image.configs.of(ResourceType.TOPIC, topic).get(name)
  }

  /** Each batch that the new log start offset gives up must be too old, or be followed by enough bytes. */
  #expectExpired({ node, topic, history }: Watched, log: PartitionLog): void {
    const { logs, scheduler, coverage } = this.#world
    const { retentionMs, retentionBytes } = topic
    const { logStartOffset, localStartOffset } = log
    // No clock is further ahead than this.
    const nowMs = WALL_ZERO + 1000 + Math.max(scheduler.now, node.process!.busyUntil) * 1.001
    const own = logs.log(node.id, history.name)?.history() ?? []
    // A follower can delete batches that are still in its write queue, so that only its leader's files show them.
    const leader = this.#world.truth.image.topics.partition(history.topic, history.partition)?.leader ?? -1
    const isQueued = ({ baseOffset }: LoggedBatch) =>
      baseOffset > (own.at(-1)?.lastOffset ?? -1) && baseOffset < logStartOffset
    const batches = [...own, ...(logs.log(leader, history.name)?.history().filter(isQueued) ?? [])]
    const bytesOf = (some: readonly LoggedBatch[]) => some.reduce((sum, { size }) => sum + size, 0)
    const unwritten = Math.max(0, log.size - bytesOf(batches.filter(each => each.baseOffset >= localStartOffset)))
    let following = bytesOf(batches) + unwritten
    let end = history.deletedEnd
    for (const { lastOffset, maxTimestamp, size } of batches) {
      following -= size
      if (lastOffset < end) continue
      const isOld = retentionMs >= 0 && nowMs - maxTimestamp >= retentionMs
      if (end >= logStartOffset || !(isOld || (retentionBytes >= 0 && following >= retentionBytes))) break
      end = lastOffset + 1
    }
    if (end < logStartOffset && !this.#segments.isVoid) {
      const text = `node ${node.id} starts ${history.name} at ${logStartOffset}, but offset ${end} has not expired`
      throw new Violation(`records within retention are readable: ${text}`)
    }
    coverage.count('tiered: records expired')
    history.willDelete(logStartOffset)
  }

  /** An object of a segment was removed. The replicas that may lead must not depend on it. */
  removed({ topic, topicId, partition, startOffset, nextOffset, keys }: KnownSegment): void {
    const image = this.#world.truth.image.topics.byId(topicId)?.partitions[partition]
    this.check()
    for (const { node, history } of this.#watched) {
      if (history.topic !== topic || history.partition !== partition || !image?.isr.includes(node.id)) continue
      const log = node.logOf(topic, partition)
      if (log === undefined || !log.areEpochsLoaded) continue
      const missing = this.findUncopied(history, log, startOffset, Math.min(nextOffset, log.localStartOffset))
      if (missing === null) continue
      const text = `${keys[0]} is removed, but node ${node.id} needs it for offset ${missing}`
      throw new Violation(`records within retention are readable: ${text}`)
    }
  }

  /** The first offset of the range that must exist, but is in no complete copy; null if there is none. */
  findUncopied(history: PartitionHistory, log: PartitionLog, from: number, to: number): number | null {
    let offset = Math.max(from, history.deletedEnd, log.logStartOffset)
    if (offset >= to || this.#segments.isVoid) return null
    const copied = this.#segmentsOf(history)
      .filter(({ startOffset, nextOffset }) => startOffset < to && nextOffset > offset)
      .filter(each => this.#segments.stateOf(each) === 'copied')
      .flatMap(each => this.#batchesOf(each))
      .sort((left, right) => left.baseOffset - right.baseOffset)
    const epochs = log.epochEntries()
    for (const { baseOffset, lastOffset, leaderEpoch } of copied) {
      if (baseOffset > offset || lastOffset < offset) continue
      // In runs that damage files, a replica may lack the leader epoch of a tiered record for a while, because its
      // leader epoch checkpoint may be damaged. `findForgotten` checks that the replica gets these epochs back.
      const lost = this.#world.plan.damage === null ? undefined : leaderEpoch
      if ((epochs.findLast(([, first]) => first <= offset)?.[0] ?? lost) === leaderEpoch) offset = lastOffset + 1
    }
    return offset < to ? offset : null
  }

  #segmentsOf({ topic, partition }: PartitionHistory): KnownSegment[] {
    return this.#segments.of(this.#world.truth.image.topics.byName(topic)!.id, partition)
  }

  /** The batches in the store; none if an object of the segment is missing. */
  #batchesOf({ keys }: KnownSegment): readonly LoggedBatch[] {
    const { objects } = this.#bucket
    if (!keys.every(key => objects.has(key))) return []
    const { bytes } = objects.get(keys[0]!)!
    return this.#batches.getOrInsertComputed(bytes, () => [...batchPositions(bytes)].map(at => batchAt(bytes, at, 0)))
  }
}
