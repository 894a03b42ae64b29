import { entryOf } from '../../base/lists.js'
import type { TopicDelta } from '../delta.js'
import type { PartitionImage, TopicImage, TopicsImage } from '../image.js'
import type { MetadataRecordValues } from '../record.js'
import { changedPartition, NO_PARTITION_CHANGE, partitionOfRecord } from './partition-state.js'
import { PassedOverReplicas } from './passed-over.js'

const DELETED_IDS_MAX = 10_000

interface OwnedTopic extends TopicImage {
  readonly partitions: PartitionImage[]
}

/** A topic that has changed since the last `takeChanges`. It stays mutable until the next such call. */
interface Touched {
  readonly before: TopicImage | null
  readonly topic: OwnedTopic
  /** The indexes of the changed partitions. Not used for a new topic. */
  readonly partitions: Set<number>
}

/**
 * Topics and partitions, built by replaying records. Partition lists are copy-on-write: a topic's first change after
 * `takeChanges` copies its list, and later changes modify the copy.
 */
export class TopicsState implements TopicsImage {
  readonly #byName = new Map<string, TopicImage>()
  readonly #byId = new Map<string, TopicImage>()
  #touched = new Map<string, Touched>()
  readonly #passedOver = new PassedOverReplicas()
  /** The ids of the most recently deleted topics, oldest first. */
  #deletedIds = new Set<string>()
  #partitionCount = 0
  #sortedNames: readonly string[] | null = null
  /** Topic names that contain '.' or '_', keyed by normalized name. For example, 'a.b' has the key 'a_b'. */
  readonly #similarNames = new Map<string, Set<string>>()
  #lastPartition: PartitionImage | undefined

  get topicCount(): number {
    return this.#byId.size
  }

  get partitionCount(): number {
    return this.#partitionCount
  }

  byName(name: string): TopicImage | undefined {
    return this.#byName.get(name)
  }

  byId(id: string): TopicImage | undefined {
    return this.#byId.get(id)
  }

  partition(name: string, partition: number): PartitionImage | undefined {
    return this.#byName.get(name)?.partitions[partition]
  }

  partitionById(id: string, partition: number): PartitionImage | undefined {
    return this.#byId.get(id)?.partitions[partition]
  }

  isPassedOver(id: string, partition: number, nodeId: number): boolean {
    return this.#passedOver.has(id, partition, nodeId)
  }

  isDeleted(id: string): boolean {
    return this.#deletedIds.has(id) && !this.#byId.has(id)
  }

  all(): IterableIterator<TopicImage> {
    return this.#byId.values()
  }

  sortedNames(): readonly string[] {
    this.#sortedNames ??= [...this.#byName.keys()].sort()
    return this.#sortedNames
  }

  collidingName(name: string): string | undefined {
    for (const other of this.#similarNames.get(unified(name)) ?? []) if (other !== name) return other
    return undefined
  }

  replayTopic({ name, topicId }: MetadataRecordValues['TopicRecord']): void {
    const other = this.#byName.get(name)
    if (other !== undefined)
      throw new Error(`TopicRecord for '${name}' with id ${topicId}: the topic exists with id ${other.id}`)
    if (this.#byId.has(topicId))
      throw new Error(`TopicRecord for '${name}': its id ${topicId} belongs to another topic`)
    const topic: OwnedTopic = { name, id: topicId, partitions: [] }
    this.#byName.set(name, topic)
    this.#noteName(name)
    this.#byId.set(topicId, topic)
    this.#touched.set(topicId, { before: null, topic, partitions: new Set() })
    this.#sortedNames = null
  }

  replayPartition(record: MetadataRecordValues['PartitionRecord']): void {
    const touched = this.#touch(record.topicId, 'PartitionRecord')
    const { partitions } = touched.topic
    const number = record.partitionId
    if (number < 0) throw new Error(`PartitionRecord for partition ${number} of ${touched.topic.name}`)
    const entry = partitionOfRecord(record, this.#lastPartition)
    if (partitions[number] === undefined) this.#partitionCount++
    partitions[number] = entry
    if (touched.before !== null) touched.partitions.add(number)
    this.#lastPartition = entry
  }

  replayPartitionChange(record: MetadataRecordValues['PartitionChangeRecord']): void {
    const touched = this.#touch(record.topicId, 'PartitionChangeRecord')
    const before = touched.topic.partitions[record.partitionId]
    if (before === undefined) {
      throw new Error(`PartitionChangeRecord for ${touched.topic.name}-${record.partitionId}, which does not exist`)
    }
    const after = changedPartition(before, record)
    touched.topic.partitions[record.partitionId] = after
    this.#passedOver.noteChange(record.topicId, record.partitionId, before, after)
    if (touched.before !== null) touched.partitions.add(record.partitionId)
  }

  /** Removes a topic and returns it. */
  replayRemoveTopic({ topicId }: MetadataRecordValues['RemoveTopicRecord']): TopicImage {
    const topic = this.#byId.get(topicId)
    if (topic === undefined) throw new Error(`RemoveTopicRecord for topic id ${topicId}, which does not exist`)
    if (!this.#touched.has(topicId)) {
      this.#touched.set(topicId, { before: topic, topic: { ...topic, partitions: [] }, partitions: new Set() })
    }
    this.#byId.delete(topicId)
    this.#passedOver.removeTopic(topicId)
    this.#deletedIds.add(topicId)
    if (this.#deletedIds.size > DELETED_IDS_MAX) this.#deletedIds.delete(this.#deletedIds.values().next().value!)
    this.#byName.delete(topic.name)
    const similar = this.#similarNames.get(unified(topic.name))
    if (similar?.delete(topic.name) && similar.size === 0) this.#similarNames.delete(unified(topic.name))
    this.#partitionCount -= topic.partitions.length
    this.#sortedNames = null
    return topic
  }

  /** Clears the eligible leader replicas of one topic, or of all topics if the name is empty. */
  replayClearElr({ topicName }: MetadataRecordValues['ClearElrRecord']): void {
    if (topicName === '') {
      for (const topic of this.#byId.values()) this.#clearElr(topic)
      return
    }
    const topic = this.#byName.get(topicName)
    if (topic === undefined) throw new Error(`ClearElrRecord for '${topicName}', which does not exist`)
    this.#clearElr(topic)
  }

  /** Returns the changes since the last call. The entries are immutable from now on. */
  takeChanges(): ReadonlyMap<string, TopicDelta> {
    const touched = this.#touched
    if (touched.size === 0) return new Map()
    this.#touched = new Map()
    const changes = new Map<string, TopicDelta>()
    for (const [id, { before, topic, partitions }] of touched) {
      const after = this.#byId.get(id) ?? null
      if (before === null && after === null) continue
      let numbers: number[] = []
      if (after !== null) {
        numbers = before === null ? [...after.partitions.keys()] : [...partitions].sort((a, b) => a - b)
      }
      changes.set(id, { id, name: topic.name, before, after, partitions: numbers })
    }
    return changes
  }

  copyFrom(other: TopicsState): void {
    this.#passedOver.copyFrom(other.#passedOver)
    this.#deletedIds = new Set(other.#deletedIds)
    this.#byName.clear()
    this.#byId.clear()
    this.#similarNames.clear()
    for (const topic of other.all()) {
      this.#noteName(topic.name)
      this.#byName.set(topic.name, topic)
      this.#byId.set(topic.id, topic)
    }
    this.#partitionCount = other.partitionCount
    this.#sortedNames = null
  }

  #noteName(name: string): void {
    if (!/[._]/.test(name)) return
    entryOf(this.#similarNames, unified(name), () => new Set()).add(name)
  }

  #touch(topicId: string, record: string): Touched {
    let touched = this.#touched.get(topicId)
    if (touched !== undefined && this.#byId.has(topicId)) return touched
    const before = this.#byId.get(topicId)
    if (before === undefined) throw new Error(`${record} for topic id ${topicId}, which does not exist`)
    const topic: OwnedTopic = { name: before.name, id: topicId, partitions: before.partitions.slice() }
    touched = { before, topic, partitions: new Set() }
    this.#touched.set(topicId, touched)
    this.#byName.set(topic.name, topic)
    this.#byId.set(topicId, topic)
    return touched
  }

  #clearElr(topic: TopicImage): void {
    for (const [number, partition] of topic.partitions.entries()) {
      if (partition.elr.length === 0 && partition.lastKnownElr.length === 0) continue
      const touched = this.#touch(topic.id, 'ClearElrRecord')
      touched.topic.partitions[number] = changedPartition(partition, {
        ...NO_PARTITION_CHANGE,
        eligibleLeaderReplicas: [],
        lastKnownElr: [],
      })
      if (touched.before !== null) touched.partitions.add(number)
    }
  }
}

function unified(name: string): string {
  return name.replaceAll('.', '_')
}
