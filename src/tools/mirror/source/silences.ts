import { BackOff, doubling } from '../../../base/back-off.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import { nullIfFailure } from '../../../kafka-client/failure.js'
import { allowsGaps } from '../../transfer/report.js'
import { isTailEmpty } from '../../transfer/source/empty-tail.js'
import type { MirrorSession } from '../session.js'
import { positionAt } from './requests.js'
import type { SourceLog } from './source-log.js'

/** Single empty responses are normal, as when another partition has filled the response. */
const EMPTY_RESPONSES_MIN = 3
const EXAMINATIONS = doubling(250, 5000)

interface Silence {
  count: number
  /** When the first empty response arrived, in monotonic time. */
  readonly sinceAt: number
  dueAt: number
  readonly backOff: BackOff
}

/** Tracks the partitions for which the source sends no records, although their high watermarks are ahead. */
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

  /** The monotonic time since which the responses for a partition are empty, or null. */
  sinceAt(log: SourceLog): number | null {
    const silence = this.#silences.get(log)
    return silence !== undefined && silence.count >= EMPTY_RESPONSES_MIN ? silence.sinceAt : null
  }

  /**
   * Checks whether the partitions with empty responses really have no further batches. A partition counts as lagging
   * until that is confirmed.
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
