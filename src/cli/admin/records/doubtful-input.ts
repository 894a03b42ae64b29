/** In a compacted topic, a record replaces the value of its key. There, a doubt about the input stops the import. */
import type { Readable } from 'node:stream'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, nullIfFailure } from '../../../kafka-client/failure.js'
import type { TopicRules } from '../../../kafka-client/imports/topic-rules.js'
import { listRanges } from '../../../kafka-client/offsets.js'
import type { Topic } from '../../../kafka-client/partitions.js'
import type { Note } from '../../../serde/files/entries.js'
import { type InputOptions, readEntries } from '../../../serde/files/input-formats.js'
import { FormatError } from '../../../serde/formats/format.js'

export async function mayReplaceValues(client: Client, topic: Topic, rules: TopicRules | null): Promise<boolean> {
  if (rules?.cleanupPolicy.compact !== true) return false
  // Do not wait for a partition without a leader, which the import may not need.
  if (topic.partitions.some(({ leader }) => leader === null)) return true
  return (
    (await listRanges(client, topic.partitions).catch(nullIfFailure))?.some(({ start, end }) => start < end) ?? true
  )
}

export function refusingDoubts(topic: string, note: Note): Note {
  return (message, kind) => {
    if (kind === 'fact') return note(message)
    throw new Failure(`${message}. ${topic} is compacted, so this could replace values. To write it so, add --force`)
  }
}

/** Reads a file once without writing, so that a doubt about a late record refuses all of them. */
export async function expectNoDoubt(topic: string, input: Readable, options: InputOptions): Promise<void> {
  try {
    for await (const entries of readEntries(input, { ...options, note: refusingDoubts(topic, () => {}) }))
      for (const entry of entries) entry.read()
  } catch (error) {
    // The import itself stops at the same invalid record, and tells how to continue.
    if (!(error instanceof FormatError)) throw error
  } finally {
    input.destroy()
  }
}
