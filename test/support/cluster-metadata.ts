import type { MetadataSubscriber } from '#src/metadata/delta.js'
import { DEMOTION_FEATURE, DEMOTION_OPTION } from '#src/metadata/demotion.js'
import { ResourceType } from '#src/metadata/image.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { NO_PARTITION_CHANGE } from '#src/metadata/state/partition-state.js'
import { demotionOf } from './fixtures/demotions.js'
import { brokerRecord, partitionRecord } from './fixtures/metadata-records.js'

/** The metadata of brokers and topics. The test changes it, and subscribers receive each change. */
export class ClusterMetadata {
  readonly image = new MetadataState()
  readonly subscribers: MetadataSubscriber[] = []
  readonly #topicIds = new Map<string, string>()
  #offset = 0
  #topics = 0

  /** Registers an unfenced broker on `host:port`. Each registration has a new epoch. */
  register(brokerId: number, port = 9000 + brokerId): void {
    const endPoints = [
      { name: 'CLIENTS', host: 'outside', port: 1, securityProtocol: 0 },
      { name: 'PLAINTEXT', host: 'node', port, securityProtocol: 0 },
    ]
    this.write(brokerRecord(brokerId, this.#offset + 1, { endPoints, features: [DEMOTION_FEATURE] }))
  }

  fence(brokerId: number): void {
    const brokerEpoch = this.image.cluster.broker(brokerId)!.epoch
    const value = { brokerId, brokerEpoch, fenced: 1, inControlledShutdown: 0, logDirs: [], cordonedLogDirs: null }
    this.write({ type: 'BrokerRegistrationChangeRecord', version: 2, value } as MetadataRecord)
  }

  demote(brokerId: number): void {
    const value = JSON.stringify(demotionOf(brokerId, { brokerEpoch: this.image.cluster.broker(brokerId)!.epoch }))
    const config = { resourceType: ResourceType.BROKER, resourceName: '', name: DEMOTION_OPTION, value }
    this.write({ type: 'ConfigRecord', version: 0, value: config })
  }

  /** Creates a topic with one partition for each of these leaders; -1 for none. */
  createTopic(name: string, leaders: readonly number[]): void {
    const topicId = Buffer.from(`topic-${String(this.#topics++).padStart(10, '0')}`).toString('base64url')
    this.#topicIds.set(name, topicId)
    const partitions = leaders.map((leader, index) => partitionRecord(topicId, index, [1, 2, 3], { leader }))
    this.write({ type: 'TopicRecord', version: 0, value: { name, topicId } }, ...partitions)
  }

  elect(topic: string, partitionId: number, leader: number): void {
    const topicId = this.#topicIds.get(topic)!
    const value = { ...NO_PARTITION_CHANGE, partitionId, topicId, leader }
    this.write({ type: 'PartitionChangeRecord', version: 2, value })
  }

  deleteTopic(name: string): void {
    this.write({ type: 'RemoveTopicRecord', version: 0, value: { topicId: this.#topicIds.get(name)! } })
  }

  /** Replays records as one step. */
  write(...records: readonly MetadataRecord[]): void {
    for (const record of records) this.image.replay(record)
    this.#offset += records.length
    this.image.setPosition(this.#offset, 1)
    const delta = this.image.takeDelta()
    for (const subscriber of this.subscribers) void subscriber.onMetadata(delta, this.image)
  }
}
