import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { PeerError } from '#src/peers/peer.js'
import { Violation } from '../checkers/history.js'
import { RECREATED_TOPIC } from '../tiered-plan.js'
import type { World } from '../world.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'
import { recordsIn } from './reader.js'

const CONFIGS = Object.entries({
  'remote.storage.enable': 'true',
  'internal.segment.bytes': '1000',
  'local.retention.bytes': '1',
}).map(([name, value]) => ({ name, value }))

/**
 * Creates a tiered topic, fills it, reads it and deletes it, again and again with the same name. It addresses the topic
 * by its id, which it takes from the committed metadata, and each record has that id as its value.
 */
export class Recreator {
  readonly #world: World
  readonly #client: ClusterClient

  constructor(world: World, client: ClusterClient) {
    this.#world = world
    this.#client = client
  }

  async run(): Promise<void> {
    const client = this.#client
    for (; !this.#world.isHealed; await client.pause(150)) {
      try {
        await this.#one()
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
      }
    }
  }

  async #one(): Promise<void> {
    const topic = this.#world.truth.image.topics.byName(RECREATED_TOPIC)
    if (topic === undefined) return this.#create()
    const choice = this.#client.random.below(20)
    const { leader } = topic.partitions[0]!
    if (choice === 0) await this.#delete(topic.id)
    else if (leader >= 0) await (choice < 5 ? this.#read(topic.id, leader) : this.#write(topic.id, leader))
  }

  async #create(): Promise<void> {
    const replicationFactor = Math.min(3, this.#world.plan.nodes)
    const topics = [{ name: RECREATED_TOPIC, numPartitions: 1, replicationFactor, assignments: [], configs: CONFIGS }]
    const { errorCode } = (await this.#client.ask(-1, CreateTopics, 5, { topics, timeoutMs: 5000 })).topics[0]!
    if (errorCode === ErrorCode.TOPIC_ALREADY_EXISTS || errorCode === ErrorCode.INVALID_REPLICATION_FACTOR) return
    isDone('CreateTopics', errorCode)
  }

  async #delete(topicId: string): Promise<void> {
    const answer = await this.#client.ask(-1, DeleteTopics, 6, { topics: [{ topicId }], timeoutMs: 5000 })
    if (isDone('DeleteTopics', answer.responses[0]!.errorCode)) this.#world.coverage.count('tiered: topic deleted')
  }

  async #write(topicId: string, leader: number): Promise<void> {
    const record = { timestamp: this.#client.clock.wallTime(), key: null, value: Buffer.from(topicId.padEnd(400)) }
    const partitionData = [{ index: 0, records: buildBatch({ baseOffset: 0, records: [record] }) }]
    const request = { acks: -1, timeoutMs: 2000, topicData: [{ topicId, partitionData }] }
    const answer = await this.#client.askAt({ host: `node${leader}`, port: 9092 }, Produce, 13, request)
    isDone('Produce', answer.responses[0]!.partitionResponses[0]!.errorCode)
  }

  async #read(topicId: string, leader: number): Promise<void> {
    const topics = [{ topicId, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000 }] }]
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes: 10_000, topics }
    const answer = await this.#client.askAt({ host: `node${leader}`, port: 9092 }, Fetch, 13, request)
    const data = answer.responses[0]?.partitions[0]
    if (!isDone('Fetch', data?.errorCode ?? answer.errorCode)) return
    const { records } = recordsIn(data?.records ?? Buffer.alloc(0), 0, RECREATED_TOPIC)
    const other = records.find(({ value }) => value !== topicId)
    if (other === undefined) return
    throw new Violation(`remote reads follow the leader: topic ${topicId} has a record of topic ${other.value}`)
  }
}

function isDone(what: string, code: number): boolean {
  if (code !== ErrorCode.NONE && !isPassing(code)) throw unexpected(`${what} of ${RECREATED_TOPIC}`, code)
  return code === ErrorCode.NONE
}
