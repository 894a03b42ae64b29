import { BackOff, doubling } from '../../../base/back-off.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import { nullIfFailure } from '../../../kafka-client/failure.js'
import { EMPTY_FETCHES_MIN, isTailEmpty } from '../../transfer/source/empty-tail.js'
import type { MirrorSession } from '../session.js'
import { positionAt } from './requests.js'
import type { SourceLog } from './source-log.js'

const EXAMINATIONS = doubling(250, 5000)

interface Silence {
  count: number
  /** When the first empty response arrived, in monotonic time. */
  readonly sinceAt: number
  dueAt: number
  readonly backOff: BackOff
}

/** Tracks the partitions whose fetches return no records, although the high watermark is above the fetch offset. */
export class Silences {
  readonly #silences = new Map<SourceLog, Silence>()

  add(log: SourceLog, now: number): void {
    const silence = this.#silences.get(log) ?? {
      count: 0,
      sinceAt: now,
      dueAt: now,
      backOff: new BackOff(EXAMINATIONS),
    }
    this.#silences.set(log, silence)
    silence.count++
  }

  end(log: SourceLog): void {
    this.#silences.delete(log)
  }

  /**
   * Returns when the partition's current series of empty fetch responses began, in monotonic time. Returns null if
   * there is no such series, or if it is shorter than EMPTY_FETCHES_MIN.
   */
  sinceAt(log: SourceLog): number | null {
    const silence = this.#silences.get(log)
    return silence !== undefined && silence.count >= EMPTY_FETCHES_MIN ? silence.sinceAt : null
  }

  /**
   * For each partition whose fetches keep returning nothing, checks whether the source really has no batches between
   * the fetch offset and the high watermark. Until that is confirmed, the partition counts as lagging.
   */
  async examine(session: MirrorSession): Promise<void> {
    const { clock, source, settings } = session.job
    const isDue = ([log, { dueAt }]: [SourceLog, Silence]) =>
      log.stage.name === 'copying' && this.sinceAt(log) !== null && dueAt <= clock.now()
    await mapConcurrently([...this.#silences].filter(isDue), async ([log, silence]) => {
      const { generation, fetchOffset, sourceEndOffset } = log
      const tail = log.gaps.explain({ startOffset: fetchOffset, endOffset: sourceEndOffset })
      const examine = () => isTailEmpty(source.client, positionAt(log, fetchOffset), tail, settings)
      const isEmpty = sourceEndOffset > fetchOffset && (await examine().catch(nullIfFailure))
      silence.dueAt = clock.now() + silence.backOff.next()
      if (!isEmpty || log.generation !== generation || log.fetchOffset !== fetchOffset) return
      log.seeEmptyTail(sourceEndOffset, clock.wallTime())
      this.end(log)
      session.wake()
    })
  }
}
