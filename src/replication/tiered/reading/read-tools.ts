import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { Catalog } from '../catalog.js'
import type { SegmentFiles } from './segment-files.js'

/** The services that all remote reads of a broker share. */
export interface ReadTools {
  readonly catalog: Catalog
  readonly files: SegmentFiles
  readonly runJob: RunBatchJob
  /** Call this at each step of a loop over segments. Now and then it returns a promise, to yield to the event loop. */
  readonly pace: (steps: number) => Promise<void> | null
}
