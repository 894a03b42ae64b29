/**
 * A receipt describes one data object of an unfinished backup. It is uploaded alongside the object, under the same
 * number. Receipts let the next run resume an interrupted backup (see interrupted-runs.ts).
 */
import type { ObjectStore } from '../../../object-store/object-store.js'
import type { SavedPartition, SavedTopic } from '../../transfer/saved.js'
import { DOCUMENT_BYTES_MAX, damaged, decodeDocument } from './document.js'
import { DATA_OBJECT, type DataObject } from './index-pages.js'
import { PARTITION, type SavedSelection, SELECTION } from './manifest.js'
import { count, flag, listOf, mapOf, nullable, recordOf, text } from './shape.js'

export interface Receipt {
  readonly start: RunStart
  readonly object: DataObject
  /** Whether the run has copied a COMMIT marker in any partition of this object. */
  readonly hasCommits: boolean
  /** The topics that have chunks in the object. */
  readonly topics: readonly TopicProgress[]
}

/** The starting point of a backup run, which each of its receipts repeats. */
export interface RunStart {
  readonly clusterId: string
  readonly selection: SavedSelection
  /** The id of the backup on which the run builds, or null if the run copies everything. */
  readonly base: string | null
  /** The `fullSequence` field of the newest manifest that includes all of the run's topics, or null. */
  readonly fullSequence: number | null
  /** The interrupted run that this run continues, or null. */
  readonly parent: RunPrefix | null
}

/** Refers to the first `objects` data objects of the run `id`. */
export interface RunPrefix {
  readonly id: string
  readonly objects: number
}

export interface TopicProgress extends Pick<SavedTopic, 'name' | 'id' | 'options' | 'inherited'> {
  readonly logs: readonly LogProgress[]
}

export interface LogProgress {
  readonly partition: number
  /** The state of the partition's copy after its last chunk in this object. */
  readonly after: SavedPartition
}

const RECEIPT = recordOf<Receipt>({
  start: recordOf<RunStart>({
    clusterId: text,
    selection: SELECTION,
    base: nullable(text),
    fullSequence: nullable(count),
    parent: nullable(recordOf<RunPrefix>({ id: text, objects: count })),
  }),
  object: DATA_OBJECT,
  hasCommits: flag,
  topics: listOf(
    recordOf<TopicProgress>({
      name: text,
      id: nullable(text),
      options: mapOf(text),
      inherited: mapOf(text),
      logs: listOf(recordOf<LogProgress>({ partition: count, after: PARTITION })),
    }),
  ),
})

export async function readReceipt(store: ObjectStore, key: string, signal: AbortSignal): Promise<Receipt> {
  const value = await decodeDocument(store, key, await store.get(key, DOCUMENT_BYTES_MAX, signal))
  if (!RECEIPT(value)) throw damaged(store, key, 'it is not a receipt')
  return value
}
