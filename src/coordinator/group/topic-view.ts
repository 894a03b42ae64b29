import { entryOf } from '../../base/lists.js'
import type { MetadataDelta, TopicDelta } from '../../metadata/delta.js'
import type { MetadataImage, TopicImage } from '../../metadata/image.js'
import { groupHash, topicHash } from './metadata-hash.js'

export interface GroupTopic {
  readonly name: string
  readonly id: string
  readonly partitionCount: number
}

/** The part of the cluster metadata that assignments depend on: topics, partitions and racks. */
export class TopicView {
  readonly #image: () => MetadataImage
  #hashes = new WeakMap<TopicImage, bigint>()
  #version = 0
  #lastCreationOffset = -1

  constructor(image: () => MetadataImage) {
    this.#image = image
  }

  /** Increases when a topic, partition, replica or rack is added or removed, so that groups can detect changes. */
  get version(): number {
    return this.#version
  }

  /** The offset in the metadata log that this view reflects. */
  get offset(): number {
    return this.#image().offset
  }

  /** The offset in the metadata log at which this broker last saw a new topic. */
  get lastCreationOffset(): number {
    return this.#lastCreationOffset
  }

  byName(name: string): GroupTopic | undefined {
    return viewOf(this.#image().topics.byName(name))
  }

  byId(id: string): GroupTopic | undefined {
    return viewOf(this.#image().topics.byId(id))
  }

  /** The names of all topics, in ascending order. */
  names(): readonly string[] {
    return this.#image().topics.sortedNames()
  }

  /** The racks of the replicas of a partition, in ascending order. */
  racksOf(topicId: string, partition: number): string[] {
    const { topics, cluster } = this.#image()
    const replicas = topics.partitionById(topicId, partition)?.replicas ?? []
    return replicas.flatMap(id => cluster.broker(id)?.rack ?? []).sort()
  }

  /** Computes Kafka's metadata hash of the named topics, skipping unknown ones. `names` must have no duplicates. */
  metadataHash(names: Iterable<string>): bigint {
    const { topics } = this.#image()
    const known = [...names].sort().flatMap(name => topics.byName(name) ?? [])
    return groupHash(known.map(topic => this.#hashOf(topic)))
  }

  onMetadata(delta: MetadataDelta): void {
    for (const change of delta.topics.values()) {
      if (change.before === null) this.#lastCreationOffset = this.offset
      if (changesReplicas(change)) this.#version++
    }
    for (const { before, after } of delta.brokers.values()) {
      if ((before?.rack ?? null) === (after?.rack ?? null)) continue
      this.#hashes = new WeakMap()
      this.#version++
    }
  }

  #hashOf(topic: TopicImage): bigint {
    return entryOf(this.#hashes, topic, () => topicHash(viewOf(topic)!, partition => this.racksOf(topic.id, partition)))
  }
}

function viewOf(topic: TopicImage | undefined): GroupTopic | undefined {
  return topic && { name: topic.name, id: topic.id, partitionCount: topic.partitions.length }
}

function changesReplicas({ before, after, partitions }: TopicDelta): boolean {
  if (before === null || after === null) return true
  return partitions.some(
    index => before.partitions[index]?.replicas.join() !== after.partitions[index]?.replicas.join(),
  )
}
