import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { Catalog } from '../catalog.js'
import type { SegmentFiles } from './segment-files.js'

/** What all reads of a broker share. */
export interface ReadTools {
  readonly catalog: Catalog
  readonly files: SegmentFiles
  readonly runJob: RunBatchJob
  /** A walk over segments passes the number of its steps. Now and then it must wait for the other events. */
  readonly pace: (steps: number) => Promise<void> | null
}
