import type { ErrorCode } from '#protocol/errors.js'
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
  readonly topics: TopicResult[] = []
  readonly #usesIds: boolean
  readonly #byKey = new Map<string, TopicResult>()

  constructor(usesIds: boolean) {
    this.#usesIds = usesIds
  }

  add(name: string, topicId: string, partitions: readonly PartitionResult[]): void {
    const key = this.#usesIds ? topicId : name
    let topic = this.#byKey.get(key)
    if (topic === undefined) {
      topic = { name, topicId, partitions: [] }
      this.#byKey.set(key, topic)
      this.topics.push(topic)
    }
    for (const partition of partitions) topic.partitions.push(partition)
  }

  /** Adds the coordinator's results to the errors collected so far, and returns all results. */
  merge(others: PartitionErrors['topics']): PartitionErrors['topics'] {
    if (this.topics.length === 0) return others
    for (const { name, topicId, partitions } of others) this.add(name, topicId, partitions)
    return this.topics
  }
}

interface Pending<Result> {
  readonly partitions: readonly (Result | Promise<Result>)[]
}

type Settled<Topic extends Pending<unknown>> = Omit<Topic, 'partitions'> & {
  readonly partitions: Awaited<Topic['partitions'][number]>[]
}

/** Calls `respond` with the results of all partitions. It does so synchronously, unless some results are promises. */
export function withPartitions<Topic extends Pending<unknown>, Response>(
  topics: readonly Topic[],
  respond: (topics: readonly Settled<Topic>[]) => Response,
): Response | Promise<Response> {
  const isWaiting = topics.some(({ partitions }) => partitions.some(result => result instanceof Promise))
  if (!isWaiting) return respond(topics as unknown as Settled<Topic>[])
  const settled = topics.map(async topic => ({ ...topic, partitions: await Promise.all(topic.partitions) }))
  return Promise.all(settled).then(all => respond(all as Settled<Topic>[]))
}
