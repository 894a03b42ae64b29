/**
 * What the controller must remember to tell replica defaults from a user's choices. The marks are ConfigRecords of the
 * resource type BROKER_LOGGER. Kafka replays that type but never reads it, so no client sees or copies a mark.
 */
import { MIN_ISR } from '../config/replica-defaults.js'
import type { Millis } from '../runtime/ports.js'
import { type ClusterImage, type MetadataImage, ResourceType } from './image.js'
import { configRecord } from './image-to-records.js'
import type { MetadataRecord } from './record.js'

const MARKS = ResourceType.BROKER_LOGGER
/** The resource name is a topic id, and the value is a wall time. */
const GROWS_UNTIL = 'ottla.grows.until'
/** The resource name is empty. */
const MIN_ISR_CONFIGURED = 'ottla.min.isr.configured'

/** Marks a topic that gets more replicas if brokers join before `untilMs`. Null removes the mark. */
export function growthRecord(topicId: string, untilMs: Millis | null): MetadataRecord {
  return configRecord(MARKS, topicId, GROWS_UNTIL, untilMs === null ? null : String(untilMs))
}

/** Returns the time of a topic's growth mark, or null if it has none. */
export function growsUntil({ configs }: MetadataImage, topicId: string): Millis | null {
  const text = configs.of(MARKS, topicId).get(GROWS_UNTIL)
  return text === undefined ? null : Number(text)
}

export function growingTopicIds(image: MetadataImage): string[] {
  return image.configs.resourceNames(MARKS).filter(id => growsUntil(image, id) !== null)
}

/** Marks the cluster-wide min.insync.replicas as a user's choice. Only the value 1 needs this. */
export function minIsrConfiguredRecord(): MetadataRecord {
  return configRecord(MARKS, '', MIN_ISR_CONFIGURED, 'true')
}

/**
 * Whether a user has set min.insync.replicas dynamically, for the cluster or a broker. A cluster-wide 1 alone does not
 * show that, because every cluster with eligible leader replicas stores it at its first start.
 */
export function hasDynamicMinIsr({ configs }: MetadataImage): boolean {
  const isMarked = configs.of(MARKS, '').has(MIN_ISR_CONFIGURED)
  return configs.resourceNames(ResourceType.BROKER).some(name => {
    const text = configs.of(ResourceType.BROKER, name).get(MIN_ISR)
    return text !== undefined && (name !== '' || text !== '1' || isMarked)
  })
}

/** Whether a controller runs Kafka. It would neither write nor read the marks. */
export function hasKafkaController({ controllers }: ClusterImage): boolean {
  return [...controllers.values()].some(runsKafka)
}

export function runsKafka({ features }: { readonly features: readonly { readonly name: string }[] }): boolean {
  return !features.some(({ name }) => name.startsWith('ottla.'))
}
