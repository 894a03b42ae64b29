import { BackOff, doubling } from '../../../base/back-off.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import { nullIfFailure } from '../../../kafka-client/failure.js'
import { allowsGaps } from '../../transfer/report.js'
import { isTailEmpty } from '../../transfer/source/empty-tail.js'
import type { MirrorSession } from '../session.js'
import { positionAt } from './requests.js'
import type { SourceLog } from './source-log.js'

/**
 * We investigate a partition only after this many fetch responses in a row had no records for it. A single empty
 * response is normal, for example when another partition has filled the response.
 */
const EMPTY_RESPONSES_MIN = 3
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
   * there is no such series, or if it is shorter than EMPTY_RESPONSES_MIN.
   */
  sinceAt(log: SourceLog): number | null {
    const silence = this.#silences.get(log)
    return silence !== undefined && silence.count >= EMPTY_RESPONSES_MIN ? silence.sinceAt : null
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
      const { cause } = log.gaps.explain({ startOffset: fetchOffset, endOffset: sourceEndOffset })
      const isExpected = cause === 'transactions' || allowsGaps(settings, log.topic)
      const examine = () => isTailEmpty(source.client, positionAt(log, fetchOffset), sourceEndOffset, isExpected)
      const isEmpty = sourceEndOffset > fetchOffset && (await examine().catch(nullIfFailure))
      silence.dueAt = clock.now() + silence.backOff.next()
      if (!isEmpty || log.generation !== generation || log.fetchOffset !== fetchOffset) return
      log.seeEmptyTail(sourceEndOffset, clock.wallTime())
      this.end(log)
      session.wake()
    })
  }
}
