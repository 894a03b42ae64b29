/** Creates the copies of a restore, or claims them from an earlier command. It never deletes a topic. */
import { ErrorCode } from '#protocol/errors.js'
import { mapConcurrently } from '../../base/concurrency.js'
import { sortedBy } from '../../base/lists.js'
import { COPY_WRITER_OPTION, type CopyWriter, formatCopyWriter } from '../../config/copy-writer.js'
import { createTopic } from '../../kafka-client/admin/topics.js'
import type { Client } from '../../kafka-client/client.js'
import { claimCopies, createCopy, fencedClient, readCopyWriters } from '../../kafka-client/copies/copy-topics.js'
import { Failure, fallback } from '../../kafka-client/failure.js'
import { getTopics } from '../../kafka-client/partitions.js'
import type { TopicRestoreJob } from './job.js'
import type { PlannedTopic } from './plan.js'
import type { TopicCopy } from './records.js'

const WAIT_MINUTES_MAX = 10
/** The pause between attempts to take a name. It is short, because clients ask for a deleted topic at once. */
const ATTEMPT_PAUSE_MS = 1
const LOOK_INTERVAL_MS = 500

/** Resolves with the copies, sorted by name. Among commands that run at once, the holder of the first one wins. */
export async function takeTopics(job: TopicRestoreJob, topics: readonly PlannedTopic[], writer: CopyWriter) {
  for (const topic of topics) {
    if (topic.existing !== undefined && topic.existing.writer === undefined)
      await createAfterDeletion(job, topic, writer)
  }
  const [first, ...others] = sortedBy(topics, ({ name }) => name)
  const taken = await take(job.client, first!, writer)
  const fenced = fencedClient(job.client, taken.name, writer)
  return [taken, ...(await mapConcurrently(others, topic => take(fenced, topic, writer)))]
}

async function take(client: Client, topic: PlannedTopic, writer: CopyWriter): Promise<TopicCopy> {
  const { name, saved } = topic
  const copy = { ...topic, partitions: saved.partitions.length }
  const id = await createCopy(client, copy, writer).catch(fallback(null, ErrorCode.TOPIC_ALREADY_EXISTS))
  if (id !== null) return { name, id, saved }
  if (!(await readCopyWriters(client, [name])).has(name)) {
    throw new Failure(`a client or another restore has just created topic '${name}', and it is left as it is`)
  }
  await claimCopies(client, [name], writer)
  return { name, id: (await getTopics(client, [name]))[0]!.id, saved }
}

/** Tries to create the copy again and again, so that it gets the name before a client's automatic creation does. */
async function createAfterDeletion(job: TopicRestoreJob, topic: PlannedTopic, writer: CopyWriter): Promise<void> {
  const { client, clock, signal } = job
  const { name, replicationFactor, options, partitions } = topic
  const config = [...options, [COPY_WRITER_OPTION, formatCopyWriter(writer)] as const]
  const create = () => createTopic(client, name, { partitions: partitions.length, replicationFactor, config })
  const deadlineMs = clock.now() + WAIT_MINUTES_MAX * 60_000
  let nextLookMs = -Infinity
  let announcedId: string | undefined
  while ((await create().catch(fallback(null, ErrorCode.TOPIC_ALREADY_EXISTS))) === null) {
    if (clock.now() >= deadlineMs)
      throw new Failure(`topic '${name}' was not deleted within ${WAIT_MINUTES_MAX} minutes`)
    if (clock.now() >= nextLookMs) {
      nextLookMs = clock.now() + LOOK_INTERVAL_MS
      const id = (await client.topics([name]))[0]?.id ?? announcedId
      if (id !== announcedId) job.onObstacle(name)
      announcedId = id
    }
    await clock.pause(ATTEMPT_PAUSE_MS, signal)
    signal.throwIfAborted()
  }
}
