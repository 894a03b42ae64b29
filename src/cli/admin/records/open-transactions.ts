/** Warnings about open transactions, which hide all later records of a partition from a read_committed consumer. */
import { Deadline } from '../../../base/retry.js'
import type { PartitionCursor } from '../../../kafka-client/consumer.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { counted } from '../table.js'

/** With --follow, a transaction gets a warning only after it has blocked the consumer for this long. */
const WARNING_DELAY_MS = 1000

/** A range of offsets that the command cannot read yet because of an open transaction. */
export interface HiddenRange extends TopicPartition {
  readonly start: number
  readonly end: number
}

/** Returns the warning about hidden records, or null. It says "up to" because transaction markers use offsets too. */
export function hiddenWarning(hidden: readonly HiddenRange[]): string | null {
  const [first, ...others] = hidden.filter(({ start, end }) => start < end)
  if (first === undefined) return null
  const records = `up to ${counted(first.end - first.start, 'record')} of ${nameOf(first)} from offset ${first.start} on`
  const more = others.length === 0 ? '' : `, and records of ${counted(others.length, 'other partition')}`
  return `an open transaction hides ${records}${more}; add --uncommitted to see them`
}

/** With --follow, warns once per partition when an open transaction blocks the consumer. */
export class TransactionWatch {
  readonly #warn: (message: string) => void
  readonly #waits = new Map<PartitionCursor, { readonly offset: number; readonly patience: Deadline }>()
  readonly #reported = new Set<PartitionCursor>()

  constructor(warn: (message: string) => void) {
    this.#warn = warn
  }

  check(cursors: readonly PartitionCursor[]): void {
    const hidden: HiddenRange[] = []
    for (const cursor of cursors) {
      const { offset, lastStableOffset = Infinity, highWatermark = 0 } = cursor
      if (offset < lastStableOffset || offset >= highWatermark || this.#reported.has(cursor)) continue
      const wait = this.#waits.get(cursor)
      if (wait?.offset !== offset) this.#waits.set(cursor, { offset, patience: new Deadline(WARNING_DELAY_MS) })
      else if (wait.patience.leftMs <= 0) {
        this.#reported.add(cursor)
        hidden.push({ ...cursor, start: offset, end: highWatermark })
      }
    }
    const warning = hiddenWarning(hidden)
    if (warning !== null) this.#warn(warning)
  }
}
