/** Converts between a manifest as any version has stored it, and the current form. */

import { type Problem, textOf } from '../../transfer/report.js'
import type { BackupManifest } from './manifest.js'

/** The fields that the first manifests lack. */
type Added = 'clusterTraits' | 'selection' | 'refusedTopics' | 'fullSequence' | 'clientMetrics'

export interface StoredManifest
  extends Omit<BackupManifest, Added | 'problems' | 'isSelectionUnknown'>,
    Partial<Pick<BackupManifest, Added>> {
  /** The problems as sentences. The format requires them, and manifests before 0.12.0 have nothing else. */
  readonly problems: readonly string[]
  readonly problemDetails?: readonly Problem[]
}

export function migrateManifest({ problems, problemDetails, ...stored }: StoredManifest): BackupManifest {
  return {
    clusterTraits: {},
    selection: { topics: [], exclude: [], without: [] },
    refusedTopics: [],
    fullSequence: 0,
    clientMetrics: {},
    ...stored,
    ...(stored.selection === undefined && { isSelectionUnknown: true }),
    problems: problemDetails ?? problems.map(text => ({ kind: 'other', text })),
  }
}

export function toStoredManifest({ problems, ...manifest }: BackupManifest): StoredManifest {
  return { ...manifest, problems: problems.map(textOf), problemDetails: problems }
}
