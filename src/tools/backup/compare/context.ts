import type { Reading } from '../../transfer/compare/findings.js'
import type { SchemaIdSampler } from '../../transfer/schema-ids.js'
import type { BackupManifest } from '../format/manifest.js'

/** The state shared by all steps of one comparison. */
export interface Context extends Reading {
  readonly manifest: BackupManifest
  /** Whether the backup was made from this cluster. Any other cluster is assumed to be restored from it. */
  readonly isSource: boolean
  /** True if the backup may have left out data without recording that. Inconclusive differences then are errors. */
  readonly isSuspect: boolean
  /** Name patterns of the topics whose offset gaps are accepted even if they are not compacted. `*` is a wildcard. */
  readonly allowGaps: readonly string[]
  /** The schema ids in the saved records that were compared, by topic. */
  readonly schemaIds: Map<string, SchemaIdSampler>
  wallTime(): number
  onProgress(equalRecords: number): void
}
