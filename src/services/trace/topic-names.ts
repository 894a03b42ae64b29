import type { MetadataImage } from '../../metadata/image.js'

const DELETED_MAX = 10_000

/** Finds the names for topic ids when a trace is read, which may be after the topics were deleted. */
export class TracedTopicNames {
  readonly #images = new Map<number, () => MetadataImage>()
  readonly #deleted = new Map<string, string>()

  setImage(nodeId: number, image: () => MetadataImage): void {
    this.#images.set(nodeId, image)
  }

  readonly nameOf = (topicId: string): string | undefined => {
    for (const image of this.#images.values()) {
      const topic = image().topics.byId(topicId)
      if (topic !== undefined) return topic.name
    }
    return this.#deleted.get(topicId)
  }

  /** Returns a topic's partition count in the metadata of a node, or 0 if the node does not know the topic. */
  partitionsOf(nodeId: number, name: string): number {
    return this.#images.get(nodeId)?.().topics.byName(name)?.partitions.length ?? 0
  }

  /** Remembers a topic's id and name before the topic is deleted, so that the id can still be resolved. */
  keep(nodeId: number, name: string): void {
    const topic = this.#images.get(nodeId)?.().topics.byName(name)
    if (topic === undefined) return
    this.#deleted.set(topic.id, name)
    if (this.#deleted.size > DELETED_MAX) this.#deleted.delete(this.#deleted.keys().next().value!)
  }
}
