/**
 * The cluster's memory of what seeds have created. Without it, a seed could not tell a new user or ACL from one that an
 * operator has deleted. The marks are hidden ConfigRecords, like those of `replica-marks.ts`. There is one for each
 * distinct entry that a seed has had, and none is ever removed, because an older seed file may come back.
 */
import { type MetadataImage, ResourceType } from './image.js'
import { configRecord } from './image-to-records.js'
import type { MetadataRecord } from './record.js'
import { flagFeature, hasFeature } from './registration/flag-features.js'
import { runsKafka } from './replica-marks.js'

/** Nodes write marks with IncrementalAlterConfigs for this resource, on a controller listener. */
export const SEED_MARKS = { resourceType: ResourceType.BROKER_LOGGER, resourceName: 'ottla.seed' } as const
/** A controller with this feature stores the marks. */
export const SEED_FEATURE = flagFeature('ottla.seed.marks')
/** 'true' after a restore or a version without marks, and 'false' once a seed has marked its entries since. */
export const UNMARKED_PAST = 'unmarked.past'

export function seedMarksOf({ configs }: Pick<MetadataImage, 'configs'>): ReadonlyMap<string, string> {
  return configs.of(SEED_MARKS.resourceType, SEED_MARKS.resourceName)
}

export function seedMarkRecord({ name, value }: { readonly name: string; readonly value: string | null }) {
  return configRecord(SEED_MARKS.resourceType, SEED_MARKS.resourceName, name, value)
}

/**
 * Returns what a controller writes when it takes over from a version without marks. In any order of an upgrade,
 * the last active controller of that version still has its old registration at that moment. A Kafka controller
 * is no such evidence, and its snapshots would omit the record.
 */
export function unmarkedPastRecords(image: Pick<MetadataImage, 'configs' | 'cluster'>): MetadataRecord[] {
  const isUpgrade = [...image.cluster.controllers.values()].some(
    one => !runsKafka(one) && !hasFeature(one, SEED_FEATURE),
  )
  return isUpgrade && !seedMarksOf(image).has(UNMARKED_PAST)
    ? [seedMarkRecord({ name: UNMARKED_PAST, value: 'true' })]
    : []
}
