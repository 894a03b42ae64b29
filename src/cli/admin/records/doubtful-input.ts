/** In a compacted topic, a record replaces the value of its key. There, a doubt about the input stops the import. */
import type { Client } from '../../../kafka-client/client.js'
import { Failure, nullIfFailure } from '../../../kafka-client/failure.js'
import type { TopicRules } from '../../../kafka-client/imports/topic-rules.js'
import { listRanges } from '../../../kafka-client/offsets.js'
import type { Topic } from '../../../kafka-client/partitions.js'
import { briefly } from '../../../kafka-client/topic-partitioner.js'
import type { Note } from '../../../serde/files/entries.js'

export async function mayReplaceValues(client: Client, topic: Topic, rules: TopicRules | null): Promise<boolean> {
  if (rules?.cleanupPolicy.compact !== true) return false
  // Do not wait for a partition without a leader, which the import may not need.
  if (topic.partitions.some(({ leader }) => leader === null)) return true
  const ranges = await briefly(listRanges(client, topic.partitions)).catch(nullIfFailure)
  return ranges?.some(({ start, end }) => start < end) ?? true
}

export function refusingDoubts(topic: string, note: Note): Note {
  return (message, kind) => {
    if (kind === 'fact') return note(message)
    throw new Failure(`${message}. ${topic} is compacted, so this could replace values. To write it so, add --force`)
  }
}
