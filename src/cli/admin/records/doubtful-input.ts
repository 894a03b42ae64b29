/** In a compacted topic, a record replaces the value of its key. There, a doubt about the input stops the import. */
import type { Client } from '../../../kafka-client/client.js'
import { Failure, nullIfFailure } from '../../../kafka-client/failure.js'
import type { TopicRules } from '../../../kafka-client/imports/topic-rules.js'
import { listRanges } from '../../../kafka-client/offsets.js'
import type { Topic } from '../../../kafka-client/partitions.js'
import { briefly } from '../../../kafka-client/topic-partitioner.js'
import type { Note } from '../../../serde/files/entries.js'

const DOUBT = Symbol('doubt')

export async function mayReplaceValues(client: Client, topic: Topic, rules: TopicRules | null): Promise<boolean> {
  if (rules?.cleanupPolicy.compact !== true) return false
  // Do not wait for a partition without a leader, which the import may not need.
  if (topic.partitions.some(({ leader }) => leader === null)) return true
  const ranges = await briefly(listRanges(client, topic.partitions)).catch(nullIfFailure)
  return ranges?.some(({ start, end }) => start < end) ?? true
}

/** Returns a `Note` that throws at a doubt. It throws Failure, because readers may reword or ignore a FormatError. */
export function refusingDoubts(topic: string, note: Note): Note {
  return (message, kind) => {
    if (kind === 'fact') return note(message)
    const risk = `${topic} is compacted, so a misread record could replace a value`
    throw Object.assign(new Failure(`${message}. ${risk}. If the input is read correctly, add --force`), {
      cause: DOUBT,
    })
  }
}

export function isRefusedDoubt(error: unknown): error is Failure {
  return error instanceof Failure && error.cause === DOUBT
}
