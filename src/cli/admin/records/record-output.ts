import type { PartitionCursor } from '../../../kafka-client/consumer.js'
import type { RecordCodec } from '../../../serde/record-codec.js'
import type { PlacedRecord } from '../../../serde/types.js'

/** Where the selected records go: standard output for `consume`, and a topic for `replay`. */
export interface RecordOutput {
  /** What happens to a record, for the progress line. */
  readonly verb: string
  /** Whether it is time to flush. */
  readonly isFull: boolean
  /** The columns that were missing in every record so far. */
  readonly unseenColumns?: readonly string[]
  /** Loads what `add` needs for this record. Returns no promise if it needs nothing. */
  prepare?(record: PlacedRecord): Promise<void> | undefined
  /**
   * Buffers a record. Returns a message if its key or value could not be decoded; with `isStrict`, the record is then
   * left out. Throws Failure if the output cannot take the record.
   */
  add(record: PlacedRecord, codec: RecordCodec | null, isStrict: boolean): string | undefined
  flush(): Promise<void>
  /**
   * Returns the offsets that a group may commit, because all earlier records have arrived. Call it after `flush`, also
   * after one that has failed. `cursors` say how far the partitions were read.
   */
  confirm(cursors: readonly PartitionCursor[]): readonly PartitionCursor[]
}
