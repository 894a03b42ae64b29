import type {
  BrokerRegistration,
  ConfigResource,
  ControllerRegistration,
  MetadataImage,
  PartitionImage,
  TopicImage,
} from './image.js'

/** The changes between two published images. Collections without changes are empty. */
export interface MetadataDelta {
  /** A snapshot replaced the image. The delta contains all differences from the previous image. */
  readonly fromSnapshot: boolean
  /** The changed topics by id. A topic that was deleted and created again appears twice, with both ids. */
  readonly topics: ReadonlyMap<string, TopicDelta>
  readonly brokers: ReadonlyMap<number, Change<BrokerRegistration>>
  readonly controllers: ReadonlyMap<number, Change<ControllerRegistration>>
  /** Resources with a changed dynamic configuration, including deleted topics. */
  readonly configs: readonly ConfigResource[]
  /** Features with a new finalized level, including metadata.version; 0 if no longer finalized. */
  readonly features: ReadonlyMap<string, number>
  readonly clientQuotasChanged: boolean
  readonly producerIdsChanged: boolean
  readonly aclsChanged: boolean
  readonly scramChanged: boolean
  readonly delegationTokensChanged: boolean
}

export interface Change<Entry> {
  /** The entry before the change; null if it is new. */
  readonly before: Entry | null
  /** The entry after the change; null if it was deleted. */
  readonly after: Entry | null
}

export interface TopicDelta extends Change<TopicImage> {
  readonly id: string
  readonly name: string
  /** New and changed partitions in ascending order; empty for a deleted topic. */
  readonly partitions: readonly number[]
}

/** Acts on metadata changes: the replica manager, a coordinator, the dynamic configuration. */
export interface MetadataSubscriber {
  readonly name: string
  /**
   * Called after the image was updated, and before calls of `waitFor` resolve. Subscribers run in the order in which
   * they were added. If one returns a promise, the next one waits for it.
   */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void | Promise<void>
}

/** The published metadata, for handlers and other users. */
export interface PublishedMetadata {
  readonly image: MetadataImage
  /** Resolves when the image contains the record at `offset` and all subscribers have processed it. */
  waitFor(offset: number): Promise<void>
}

/** Returns one partition's state before and after a topic change. */
export function partitionChange(change: TopicDelta, partition: number): Change<PartitionImage> {
  return {
    before: change.before?.partitions[partition] ?? null,
    after: change.after?.partitions[partition] ?? null,
  }
}

/** Whether there is nothing to act on: only NoOpRecords, or a metadata transaction that has not ended. */
export function isEmptyDelta(delta: MetadataDelta): boolean {
  return !(
    delta.topics.size > 0 ||
    delta.brokers.size > 0 ||
    delta.controllers.size > 0 ||
    delta.configs.length > 0 ||
    delta.features.size > 0 ||
    delta.clientQuotasChanged ||
    delta.producerIdsChanged ||
    delta.aclsChanged ||
    delta.scramChanged ||
    delta.delegationTokensChanged
  )
}
