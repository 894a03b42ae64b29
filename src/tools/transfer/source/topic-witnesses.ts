import { Metadata } from '#protocol/messages/metadata.js'
import { allFinished } from '../../../base/concurrency.js'
import type { Client, ClusterMetadata } from '../../../kafka-client/client.js'
import { nullIfFailure } from '../../../kafka-client/failure.js'

/** How many brokers are asked. With two, at least one differs from the client's usual broker. */
const WITNESSES = 2

/** Lists the topics on several brokers, because a broker cut off from the controller misses new topics. */
export class TopicWitnesses {
  readonly #client: Client
  readonly #unreachable = new Set<number>()

  constructor(client: Client) {
    this.#client = client
  }

  /** Returns the concatenated topic lists of the brokers, including duplicates. */
  async listTopics(): Promise<ClusterMetadata['topics']> {
    const { brokers } = await this.#client.metadata([])
    if (brokers.length < 2) return []
    const asked = brokers.filter(({ nodeId }) => !this.#unreachable.has(nodeId)).slice(0, WITNESSES)
    return (await allFinished(asked.map(({ nodeId }) => this.#ask(nodeId)))).flat()
  }

  async #ask(broker: number): Promise<ClusterMetadata['topics']> {
    const request = { topics: null, allowAutoTopicCreation: false }
    const response = await this.#client.toBroker(broker, Metadata, request).catch(nullIfFailure)
    if (response === null) this.#unreachable.add(broker)
    return response?.topics ?? []
  }
}
