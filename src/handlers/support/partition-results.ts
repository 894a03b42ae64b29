import type { ErrorCode } from '#protocol/errors.js'
import { entryOf } from '../../base/lists.js'
import type { PartitionErrors } from '../../coordinator/group/group-commands.js'

interface PartitionResult {
  readonly partitionIndex: number
  readonly errorCode: ErrorCode
}

interface TopicResult {
  readonly name: string
  readonly topicId: string
  readonly partitions: PartitionResult[]
}

/** Collects error codes by topic and partition. Topics are in the order in which they first occur, as in Kafka. */
export class PartitionResults {
  readonly #usesIds: boolean
  readonly #byKey = new Map<string, TopicResult>()

  constructor(usesIds: boolean) {
    this.#usesIds = usesIds
  }

  get topics(): TopicResult[] {
    return [...this.#byKey.values()]
  }

  add(name: string, topicId: string, partitions: readonly PartitionResult[]): void {
    const topic = entryOf(this.#byKey, this.#usesIds ? topicId : name, () => ({ name, topicId, partitions: [] }))
    for (const partition of partitions) topic.partitions.push(partition)
  }

  /** Adds the coordinator's results to the errors collected so far, and returns all results. */
  merge(others: PartitionErrors['topics']): PartitionErrors['topics'] {
    if (this.#byKey.size === 0) return others
    for (const { name, topicId, partitions } of others) this.add(name, topicId, partitions)
    return this.topics
  }
}
