/** Carries out the plan of a restore. The README of this folder lists the steps. */
import { strict as assert } from 'node:assert'
import { ErrorCode } from '#protocol/errors.js'
import { mapConcurrently } from '../../base/concurrency.js'
import { sortedBy } from '../../base/lists.js'
import type { CopyWriter } from '../../config/copy-writer.js'
import { CopyAppender } from '../../kafka-client/copies/copy-appender.js'
import { claimCopies, fencedClient, newCopyWriter, releaseCopies } from '../../kafka-client/copies/copy-topics.js'
import { Failure, hasCode, Status } from '../../kafka-client/failure.js'
import { findTopics } from '../../kafka-client/partitions.js'
import { checkGroups, type RestoredGroup, restoreGroups } from './groups.js'
import { areSealed, sealWriter } from './identity.js'
import type { TopicRestoreJob } from './job.js'
import type { ExistingTopic, TopicRestorePlan } from './plan.js'
import { RecordRestorer } from './records.js'
import { takeTopics } from './take-topics.js'

/** Resolves with the groups when all topics are released. Rejects with PRODUCER_FENCED if it has lost a topic. */
export async function restoreTopics(job: TopicRestoreJob, plan: TopicRestorePlan): Promise<RestoredGroup[]> {
  const existing = plan.topics.flatMap(topic => topic.existing ?? [])
  try {
    if (plan.stage !== 'sealed') {
      const previous = sortedBy(
        existing.flatMap(({ writer }) => writer ?? []),
        ({ epoch }) => -epoch,
      )
      return await fillAndRelease(job, plan, newCopyWriter('restore', plan.identity, previous[0] ?? null))
    }
    const groups = await checkGroups(job.client, plan.groups)
    await release(job, existing)
    return groups
  } catch (error) {
    if (!hasCode(error, ErrorCode.PRODUCER_FENCED)) throw error
    const message = `another command has taken over, or has replaced a topic. ${(error as Error).message}`
    throw new Failure(message, Status.FAILED, ErrorCode.PRODUCER_FENCED)
  }
}

async function fillAndRelease(job: TopicRestoreJob, plan: TopicRestorePlan, writer: CopyWriter) {
  const { client, signal } = job
  const copies = await takeTopics(job, plan.topics, writer)
  const [first, ...others] = copies.map(({ name }) => name)
  // Schemas come before the records, which may take hours. Meanwhile the registry could give their ids away.
  await plan.schemas?.apply()
  await new RecordRestorer(job, plan.source, copies, new CopyAppender(client, writer, signal)).run()
  const groups = await restoreGroups(fencedClient(client, first!, writer), plan.groups)
  signal.throwIfAborted()
  const ids = copies.map(({ id }) => id)
  const sealed = sealWriter(newCopyWriter('restore', plan.identity, writer), ids)
  for (const names of [[first!], others]) await claimCopies(client, names, sealed)
  const sealedCopies = copies.map(copy => ({ ...copy, writer: sealed }))
  await release(job, sealedCopies)
  return groups
}

async function release(job: TopicRestoreJob, topics: readonly ExistingTopic[]): Promise<void> {
  const [writers, ids] = [topics.flatMap(({ writer }) => writer ?? []), topics.map(({ id }) => id)]
  assert(areSealed(writers, ids), 'a topic is released only when all topics of its restore are complete')
  // Claims go by name. So check the ids, or we might release the half of another restore that has the name by now.
  await expectSameTopics(job, topics)
  await mapConcurrently(topics, async ({ name, writer }) => {
    if (writer !== undefined) await releaseCopies(fencedClient(job.client, name, writer), [name])
  })
  await expectSameTopics(job, topics)
}

async function expectSameTopics({ client }: TopicRestoreJob, topics: readonly ExistingTopic[]): Promise<void> {
  const names = topics.map(({ name }) => name)
  const ids = new Set((await findTopics(client, names)).map(({ id }) => id))
  const lost = topics.find(({ id }) => !ids.has(id))
  if (lost !== undefined) throw new Failure(`topic '${lost.name}' was deleted during the restore`)
}
