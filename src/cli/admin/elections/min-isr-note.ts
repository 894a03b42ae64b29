import { unique } from '../../../base/lists.js'
import { topicConfigs } from '../../../kafka-client/admin/configs.js'
import { healthOf } from '../../../kafka-client/admin/topics.js'
import { findTopics } from '../../../kafka-client/partitions.js'
import { abridged } from '../../../runtime/text.js'
import type { Session } from '../session.js'

/** Warns of topics that have leaders, but too few running replicas for min.insync.replicas. */
export async function noteBlockedWrites({ client, terminal }: Session, _options: unknown, names: readonly string[]) {
  const running = new Set((await client.metadata([])).brokers.map(({ nodeId }) => nodeId))
  const topics = await findTopics(client, names.length > 0 ? names : null)
  const configs = await topicConfigs(client, topics, ['min.insync.replicas'])
  const blocked = topics
    .flatMap(({ partitions }) => partitions)
    .filter(one => healthOf({ ...one, isr: one.replicas.filter(id => running.has(id)) }, configs) === 'under-min-isr')
  if (blocked.length === 0) return
  terminal.note(`Fewer replicas run than min.insync.replicas for ${abridged(unique(blocked.map(one => one.topic)))}.`)
  terminal.note('Writes with acks=all fail there. Groups, transactions and new schemas need such writes too.')
  terminal.note('Replace the lost nodes. To write with fewer copies until then, run the commands of `ottla doctor`.')
}
