/*
 * A follower does not copy records that are only in the object store. To restart its log after those records, it
 * needs the leader epochs and the producer state. Each remote segment stores both as of its end offset. So instead of
 * continuing at the offset that the leader has named (the target), the follower continues at the end of that segment:
 *
 *   leader     ... only remote ...|--- local ------------
 *   segment             [=================]
 *                                 ^ target ^ the follower continues here
 *
 * After an unclean election, the end of that segment may have diverged from the leader's log. Then the follower
 * continues at the target itself. It rebuilds the producer state by replaying remote batches after an earlier snapshot.
 */
import { hasProducerId, magic } from '#protocol/records/batch.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import { parseEpochCheckpoint } from '#storage/checkpoints/checkpoint.js'
import { type EpochEntry, EpochHistory } from '#storage/log/epochs/epoch-history.js'
import type { LocalBeginning } from '#storage/log/tiering/tiering-types.js'
import type { ProducerLimit } from '#storage/producers/producer-limit.js'
import { ProducerState } from '#storage/producers/producer-state.js'
import { decodeSnapshot, encodeSnapshot } from '#storage/producers/snapshot.js'
import { Limiter } from '#storage/queue/limiter.js'
import { baseOffsetAt, completeSizeAt, HEADER_BYTES_MAX, isIntactAt } from '#storage/segment/any-batch.js'
import type { RemoteTarget } from '../replication/hooks.js'
import { expectBeginningWithin } from './invariants.js'
import { damaged } from './objects/damage.js'
import { openLogObject } from './objects/log-object.js'
import type { Lineage, RemoteSegment, TieredPartitionId } from './remote-segment.js'
import { keysOf, readIndexes, readManifest, storeOf } from './segment-objects.js'
import type { Tier } from './tier.js'

/** The limit on concurrent lookups. Each holds a segment's indexes, and a new broker needs one per replica. */
const CONCURRENT_MAX = 8
const REPLAY_BYTES = 1024 * 1024

export interface BeginningParts extends Pick<Tier, 'store' | 'catalog' | 'count'> {
  readonly runJob: RunBatchJob
  readonly producerLimit: ProducerLimit
}

interface Replica {
  readonly topic: { readonly name: string; readonly id: string }
  readonly index: number
}

/** Loads the leader epochs and producer state that a follower needs in order to skip the records in the store. */
export class Beginnings {
  readonly #parts: BeginningParts
  readonly #limiter = new Limiter(CONCURRENT_MAX)

  constructor(parts: BeginningParts) {
    this.#parts = parts
  }

  /** Reads the leader epochs and producer state that a follower needs to restart its log near `target`. */
  async find({ topic, index }: Replica, target: RemoteTarget, isOver: () => boolean): Promise<LocalBeginning | null> {
    const parts = this.#parts
    const of = { topic: topic.name, topicId: topic.id, partition: index }
    parts.count(of.topic, 'restartRequests')
    try {
      const lookUp = (): RemoteSegment | undefined => {
        const before = target.offset - 1
        const lineage = { epochs: [[target.epoch, before] as const], logStartOffset: 0 }
        return this.#segmentWith(of, { ...lineage, logEndOffset: target.epochEndOffset }, before)
      }
      // Catch up if the segment is unknown: the leader may have read further in the metadata topic than this broker.
      if (!parts.catalog.isReady(of) || lookUp() === undefined) await parts.catalog.catchUp(of)
      return await this.#limiter.run(async () => {
        if (isOver()) return null
        const segment = lookUp()
        if (segment === undefined) {
          throw new Error(
            `__remote_log_metadata has no segment with offset ${target.offset - 1} in epoch ${target.epoch}`,
          )
        }
        const beginning = await this.#read(segment, target)
        expectBeginningWithin(segment, target, beginning)
        return beginning
      })
    } catch (error) {
      parts.count(of.topic, 'restartErrors')
      throw error
    }
  }

  #segmentWith(of: TieredPartitionId, lineage: Lineage, offset: number): RemoteSegment | undefined {
    const [segment] = this.#parts.catalog.segmentsFrom(of, lineage, offset)
    // The stored producer state is from the real end of the segment, even if our log diverges before that.
    return segment !== undefined && segment.startOffset <= offset ? (segment.whole ?? segment) : undefined
  }

  async #read(segment: RemoteSegment, target: RemoteTarget): Promise<LocalBeginning> {
    const { epochs, producers } = await this.#stateBehind(segment)
    const { logStartOffset } = target
    const end = segment.endOffset + 1
    const isShared = end <= target.epochEndOffset && (epochs.at(-1)?.[0] ?? target.epoch) === target.epoch
    if (isShared) return { offset: end, logStartOffset, epochs, producerSnapshot: encodeSnapshot(producers) }
    const { offset } = target
    const replayed = await this.#producersWithin(segment, { epochs, logStartOffset, logEndOffset: offset })
    return { offset, logStartOffset, epochs, producerSnapshot: encodeSnapshot(replayed) }
  }

  async #stateBehind(segment: RemoteSegment): Promise<{ epochs: EpochEntry[]; producers: ProducerState }> {
    const { store } = this.#parts
    const { leaderEpochs, producerSnapshot } = await readIndexes(store, segment)
    const name = keysOf(segment).indexes
    const end = segment.endOffset + 1
    const producers = decodeSnapshot(producerSnapshot, end, this.#parts.producerLimit.storedCountMax)
    if (producers === null) throw damaged(name, 'its producer snapshot cannot be read')
    const history = new EpochHistory(parseEpochCheckpoint(`The leader epochs in ${name}`, leaderEpochs))
    history.truncateEnd(end)
    return { epochs: history.entries(), producers }
  }

  /** Rebuilds the producer state at an offset inside the segment `last`, by replaying batches after a snapshot. */
  async #producersWithin(last: RemoteSegment, lineage: Lineage): Promise<ProducerState> {
    const { logEndOffset } = lineage
    const replayed = [last]
    let producers: ProducerState | null = null
    while (producers === null) {
      const before = replayed[0]!.startOffset - 1
      const earlier = before < lineage.logStartOffset ? undefined : this.#segmentWith(last.of, lineage, before)
      if (earlier === undefined) producers = new ProducerState(0)
      else if (isWithin(earlier, lineage)) producers = (await this.#stateBehind(earlier)).producers
      else replayed.unshift(earlier)
    }
    this.#parts.producerLimit.holdApart(producers)
    for (const [index, segment] of replayed.entries()) {
      await this.#replay(segment, producers, replayed[index + 1]?.startOffset ?? logEndOffset)
    }
    return producers
  }

  /** Replays the segment's batches into `producers`, from `producers.endOffset` up to `endOffset`. */
  async #replay(segment: RemoteSegment, producers: ProducerState, endOffset: number): Promise<void> {
    const { store, runJob } = this.#parts
    const { signal } = new AbortController()
    const manifest = await readManifest(store, segment)
    const log = await openLogObject(storeOf(store, segment), keysOf(segment).log, manifest, runJob)
    const step = Math.ceil(REPLAY_BYTES / log.alignment) * log.alignment
    let rest: Buffer = Buffer.alloc(0)
    for (let position = 0; position < log.size; position += step) {
      const buffer = Buffer.allocUnsafe(rest.length + Math.min(step, log.size - position))
      rest.copy(buffer)
      await log.read(position, buffer.subarray(rest.length), signal)
      const start = position - rest.length
      let at = 0
      while (at < buffer.length && at + Math.min(HEADER_BYTES_MAX, log.size - start - at) <= buffer.length) {
        const size = completeSizeAt(buffer, at, log.size - start - at)
        if (at + size > buffer.length) break
        if (size === 0 || !isIntactAt(buffer, at)) throw damaged(log.name, `no intact batch at position ${start + at}`)
        const offset = baseOffsetAt(buffer, at)
        if (offset >= endOffset) return
        const counts = offset >= producers.endOffset && magic(buffer, at) === 2 && hasProducerId(buffer, at)
        if (counts) producers.apply(buffer, at)
        at += size
      }
      rest = buffer.subarray(at)
    }
  }
}

/** Whether the whole segment matches the log that `lineage` describes, judging by their leader epochs. */
function isWithin({ endOffset, epochs }: RemoteSegment, lineage: Lineage): boolean {
  const lastEpoch = (entries: readonly EpochEntry[]) => entries.findLast(([, start]) => start <= endOffset)?.[0]
  return endOffset < lineage.logEndOffset && lastEpoch(epochs) === lastEpoch(lineage.epochs)
}
