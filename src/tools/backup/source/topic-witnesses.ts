import { Metadata } from '#protocol/messages/metadata.js'
import { allFinished } from '../../../base/concurrency.js'
import type { Client, ClusterMetadata } from '../../../kafka-client/client.js'
import { Failure } from '../../../kafka-client/failure.js'

/** At least one of them is not the broker that the client usually asks. */
const WITNESSES = 2

/** A broker that is cut off from the controller still answers, but lacks the newer topics. Other brokers have them. */
export class TopicWitnesses {
  readonly #client: Client
  readonly #unreachable = new Set<number>()

  constructor(client: Client) {
    this.#client = client
  }

  /** The topics that some brokers list, with repetitions. */
  async listTopics(): Promise<ClusterMetadata['topics']> {
    const { brokers } = await this.#client.metadata([])
    if (brokers.length < 2) return []
    const asked = brokers.filter(({ nodeId }) => !this.#unreachable.has(nodeId)).slice(0, WITNESSES)
    return (await allFinished(asked.map(({ nodeId }) => this.#ask(nodeId)))).flat()
  }

  async #ask(broker: number): Promise<ClusterMetadata['topics']> {
    try {
      return (await this.#client.toBroker(broker, Metadata, { topics: null, allowAutoTopicCreation: false })).topics
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      this.#unreachable.add(broker)
      return []
    }
  }
}
