/** The supported levels of each Kafka feature. A level is offered only when its behaviour is implemented. */
import type { SupportedFeature } from './image.js'
import { METADATA_VERSION, METADATA_VERSION_MAX, METADATA_VERSION_MIN } from './metadata-version.js'

export const KRAFT_VERSION = 'kraft.version'
const ELIGIBLE_LEADER_REPLICAS_VERSION = 'eligible.leader.replicas.version'
const GROUP_VERSION = 'group.version'
const SHARE_VERSION = 'share.version'
const STREAMS_VERSION = 'streams.version'
export const TRANSACTION_VERSION = 'transaction.version'

export interface FeatureSupport {
  readonly name: string
  /** The lowest supported level, as ApiVersions and this node's registrations report it. */
  readonly min: number
  /** The highest supported level. A node refuses to start with a higher level, as it might misread records. */
  readonly max: number
  /** The levels that `kafka-storage format` sets by default, in ascending order of metadata.version. */
  readonly defaults: readonly { readonly metadataVersion: number; readonly level: number }[]
  /** Dependencies on other features: this feature's `level` requires `feature` at `minLevel` or higher. */
  readonly needs: readonly { readonly level: number; readonly feature: string; readonly minLevel: number }[]
  readonly reason: string
}

/** All supported features: metadata.version first, then the others by name. */
export const supportedFeatures: readonly FeatureSupport[] = [
  {
    name: METADATA_VERSION,
    min: METADATA_VERSION_MIN,
    max: METADATA_VERSION_MAX,
    defaults: [],
    needs: [],
    reason: 'All metadata records up to 4.4-IV2. New directories use 4.4-IV2.',
  },
  {
    name: ELIGIBLE_LEADER_REPLICAS_VERSION,
    min: 0,
    max: 1,
    defaults: [{ metadataVersion: 26, level: 1 }],
    needs: [{ level: 1, feature: METADATA_VERSION, minLevel: 23 }],
    reason: 'Level 1 adds eligible leader replicas (KIP-966).',
  },
  {
    name: GROUP_VERSION,
    min: 0,
    max: 1,
    defaults: [{ metadataVersion: 22, level: 1 }],
    needs: [],
    reason: 'Level 1 is the consumer group protocol (KIP-848). Classic groups need no level.',
  },
  {
    name: KRAFT_VERSION,
    min: 0,
    max: 1,
    defaults: [],
    needs: [],
    reason: 'Static voters (0) or voters stored in the metadata log (1, KIP-853).',
  },
  {
    name: SHARE_VERSION,
    min: 0,
    max: 2,
    defaults: [
      { metadataVersion: 28, level: 1 },
      { metadataVersion: 31, level: 2 },
    ],
    needs: [],
    reason: 'Level 1 adds share groups (KIP-932), level 2 their dead-letter topics (KIP-1191).',
  },
  {
    name: STREAMS_VERSION,
    min: 0,
    max: 1,
    defaults: [{ metadataVersion: 29, level: 1 }],
    needs: [],
    reason: 'Level 1 is the streams group protocol (KIP-1071).',
  },
  {
    name: TRANSACTION_VERSION,
    min: 0,
    max: 2,
    defaults: [{ metadataVersion: 24, level: 2 }],
    needs: [],
    reason:
      'Level 1 allows new fields in stored transactions, level 2 gives each transaction its own producer epoch (KIP-890).',
  },
]

const byName = new Map(supportedFeatures.map(feature => [feature.name, feature]))

export function featureSupport(name: string): FeatureSupport | undefined {
  return byName.get(name)
}

/** Returns the feature level that newly formatted storage gets by default for this metadata.version. */
export function defaultLevel(feature: FeatureSupport, metadataVersion: number): number {
  return feature.defaults.findLast(entry => entry.metadataVersion <= metadataVersion)?.level ?? 0
}

/** The error message for an unknown finalized level, with a remedy. */
function describeUnknownFeature(name: string, level: number): string {
  const feature = byName.get(name)
  const known =
    feature === undefined
      ? 'this version does not support'
      : `is above ${feature.max}, the highest level that this version supports`
  return (
    `the metadata log contains ${name} at level ${level}, which ${known}. The directory was written by a newer version. ` +
    'Start that version, or use it to downgrade the feature first.'
  )
}

/** Throws if this version does not support one of the finalized feature levels. */
export function expectKnownFeatures(levels: Iterable<readonly [name: string, level: number]>): void {
  for (const [name, level] of levels) {
    if (level > (byName.get(name)?.max ?? 0)) throw new Error(describeUnknownFeature(name, level))
  }
}

/** The supported feature ranges that this node sends in its broker and controller registrations. */
export function registeredFeatures(): SupportedFeature[] {
  return supportedFeatures.map(({ name, min, max }) => ({ name, minSupportedVersion: min, maxSupportedVersion: max }))
}
