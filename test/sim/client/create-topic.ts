import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { PeerError } from '#src/peers/peer.js'
import type { TopicPlan } from '../plan.js'
import type { World } from '../world.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'

/** Tries to create a topic until it exists, and adds it to the history. */
export async function createTopic(world: World, client: ClusterClient, topic: TopicPlan): Promise<void> {
  const { name, partitions, replicationFactor, configs } = topic
  for (;;) {
    try {
      const topics = [{ name, numPartitions: partitions, replicationFactor, assignments: [], configs: [...configs] }]
      const answer = await client.ask(-1, CreateTopics, 5, { topics, timeoutMs: 10_000 })
      const code = answer.topics[0]!.errorCode
      if (code === ErrorCode.NONE || code === ErrorCode.TOPIC_ALREADY_EXISTS) break
      if (!isPassing(code) && code !== ErrorCode.INVALID_REPLICATION_FACTOR) throw unexpected('CreateTopics', code)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
    }
    await client.pause(200)
  }
  world.history.topics.set(name, partitions)
  if (topic.deletes !== 'retention') return
  for (let i = 0; i < partitions; i++) world.history.partition(name, i).willDelete(Infinity)
}
