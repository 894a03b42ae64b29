/** Deletes the oldest records of a topic, or all of them. */

import { ErrorCode } from '#protocol/errors.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { allFinished } from '../../base/concurrency.js'
import { sum } from '../../base/lists.js'
import { COPY_WRITER_OPTION, explainReadOnly, parseCopyWriter } from '../../config/copy-writer.js'
import type { Client } from '../client.js'
import { checked, Failure, isTemporary } from '../failure.js'
import { LATEST, listOffsets, listRanges } from '../offsets.js'
import { byLeader, byTopic, findTopics, nameOf, partitionOf, type Topic } from '../partitions.js'
import { brokerTimeoutOf, type Transport } from '../transport.js'
import { topicConfigs } from './configs.js'

/** Our explanation for POLICY_VIOLATION, because a DeleteRecords response has no error message. */
const NOT_TRUNCATABLE =
  'The topic is being mirrored or restored, or it has cleanup.policy=compact, or it is internal to the schema registry.'

/** A partition and its new log start offset. */
export interface NewStart {
  readonly partition: number
  readonly start: number
}

export interface Truncation extends NewStart {
  readonly topic: string
  /** The partition's current log start offset. */
  readonly previous: number
  readonly end: number
}

/**
 * Computes the truncations that would empty a topic. Each partition is truncated only up to its last stable offset, so
 * that consumers never see half of a transaction. Rejects unless all partitions can be truncated.
 */
export async function planEmptying(client: Client, topic: Topic): Promise<Truncation[]> {
  await expectDeletable(client, topic)
  const offline = topic.partitions.find(({ leader }) => leader === null)
  if (offline !== undefined) {
    throw new Failure(`${nameOf(offline)} has no leader, so the topic cannot be emptied now. Nothing was deleted.`)
  }
  const stable = await listRanges(client, topic.partitions, { isCommitted: true })
  const ends = await listOffsets(client, topic.partitions, LATEST)
  return stable.map(range => {
    const { partition, start: previous } = range
    const start = Math.max(previous, range.end)
    return { topic: topic.name, partition, previous, start, end: Math.max(start, ends.get(nameOf(range))!) }
  })
}

/** Rejects for a copy, and if cleanup.policy is 'compact' without 'delete'. Passes if the options are unreadable. */
async function expectDeletable(client: Client, topic: Topic): Promise<void> {
  const options = (await topicConfigs(client, [topic], ['cleanup.policy', COPY_WRITER_OPTION])).get(topic.name) ?? []
  const writer = parseCopyWriter(options.find(({ name }) => name === COPY_WRITER_OPTION)?.value)
  if (writer !== null) throw new Failure(explainReadOnly(topic.name, writer))
  const policy = options.find(({ name }) => name === 'cleanup.policy')
  if (!policy?.value?.includes('compact') || policy.value.includes('delete')) return
  throw new Failure(
    `topic '${topic.name}' has cleanup.policy=compact, with which brokers refuse to delete records. To empty it, set ` +
      'cleanup.policy=compact,delete, and change that back afterwards.',
  )
}

/** The number of offsets that are deleted. */
export function deletedBy(truncations: readonly Truncation[]): number {
  return sum(truncations.map(({ previous, start }) => start - previous))
}

/** Counts the offsets that remain after the truncations. */
export function keptBy(truncations: readonly Truncation[]): number {
  return sum(truncations.map(({ start, end }) => end - start))
}

/**
 * Deletes records, and resolves when all live replicas have done so. DeleteRecords has no topic id, so each attempt
 * first checks that the topic was not deleted and created again.
 */
export async function deleteRecords(
  transport: Transport,
  { name, id }: Pick<Topic, 'name' | 'id'>,
  starts: readonly NewStart[],
): Promise<void> {
  const attempt = async () => {
    const [topic] = await findTopics(transport, [name])
    if (topic?.id !== id) throw new Failure(`topic '${name}' was deleted${topic ? ' and created again' : ''}`)
    const partitions = starts.map(({ partition, start }) => ({ ...partitionOf(topic, partition), start }))
    const deleting = byLeader(partitions).map(async led => {
      const topics = byTopic(led, ({ partition, start }) => ({ partitionIndex: partition, offset: start }))
      const response = await transport.toLeader(led, DeleteRecords, { topics, timeoutMs: brokerTimeoutOf(transport) })
      for (const { errorCode, partitionIndex: partition } of response.topics[0]!.partitions) {
        const errorMessage = errorCode === ErrorCode.POLICY_VIOLATION ? NOT_TRUNCATABLE : null
        checked({ errorCode, errorMessage }, nameOf({ topic: name, partition }))
      }
    })
    await allFinished(deleting)
  }
  try {
    await transport.retry().run(attempt)
  } catch (error) {
    if (!isTemporary(error)) throw error
    const { message, status, code } = error as Failure
    throw new Failure(`${message.replace(/\.?$/, '.')} Some of the records may have been deleted.`, status, code)
  }
}
