/** Compares the records of all partitions, in the order in which the backup has stored them. */
import { InvalidRecordError } from '#protocol/records/error.js'
import { Failure } from '../../../kafka-client/failure.js'
import { EARLIEST, LATEST } from '../../../kafka-client/leader-requests.js'
import { findTopics, nameOf } from '../../../kafka-client/partitions.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { ahead, readBatches } from '../format/read-batches.js'
import { type Context, survey } from './findings.js'
import { LiveLog } from './live-log.js'
import { LogComparison } from './log-comparison.js'
import type { TopicPair } from './topics.js'

/** The total read-ahead across all partitions. Reading ahead avoids one fetch per small backup chunk. */
const READ_AHEAD_BYTES = 64 * 1024 * 1024

export async function compareRecords(
  context: Context,
  store: ObjectStore,
  pairs: readonly TopicPair[],
  keysMax: number,
): Promise<void> {
  const { manifest, findings, signal } = context
  const logs = await openLogs(context, pairs, keysMax)
  const failures = new Map<string, Failure>()
  const attempt = async (name: string, work: (log: LogComparison) => Promise<void>) => {
    const log = logs.get(name)
    if (log === undefined || failures.has(name)) return
    await work(log).catch(error => {
      signal.throwIfAborted()
      if (!(error instanceof Failure || error instanceof InvalidRecordError)) throw error
      failures.set(name, new Failure(error.message))
      log.release()
    })
  }
  const topics = pairs.flatMap(({ saved }) => saved ?? [])
  const readAheadBytes = Math.ceil(READ_AHEAD_BYTES / logs.size)
  for await (const { topic, partition, bytes } of readBatches(store, { ...manifest, topics }, signal)) {
    await attempt(nameOf({ topic: topic.name, partition }), log => log.compare(bytes, readAheadBytes))
    context.onProgress()
  }
  const finish = (name: string) => attempt(name, log => log.finish().then(() => log.release()))
  for await (const _ of ahead(logs.keys(), finish)) context.onProgress()
  // Check the topic ids again, because fetches go by name and may have read a re-created topic.
  const remaining = await currentTopics(context, pairs)
  for (const { live, isRecreated } of pairs) {
    if (!remaining.has(live.name)) findings.add('changed', `Topic '${live.name}' was deleted during the comparison.`)
    for (const name of remaining.has(live.name) ? live.partitions.map(nameOf) : []) {
      for (const [verdict, sentence] of logs.get(name)?.verdicts ?? []) {
        findings.add(isRecreated && verdict === 'wrong' ? 'changed' : verdict, sentence)
      }
      if (!logs.has(name)) findings.unreadable(name, new Failure('no leader tells its offsets'))
      if (failures.has(name)) findings.unreadable(name, failures.get(name))
    }
  }
}

/** The topics of `pairs` that still exist, with their present leaders. */
async function currentTopics({ client }: Context, pairs: readonly TopicPair[]) {
  const ids = new Map(pairs.map(({ live }) => [live.name, live.id]))
  const topics = (await findTopics(client, null)).filter(({ name, id }) => ids.get(name) === id)
  return new Map(topics.map(topic => [topic.name, topic]))
}

async function openLogs(context: Context, pairs: readonly TopicPair[], keysMax: number) {
  const offsets = await survey(context, 'Some offsets', async brokers => {
    const partitions = [...(await currentTopics(context, pairs)).values()].flatMap(topic => topic.partitions)
    return [await brokers.offsets(partitions, EARLIEST), await brokers.offsets(partitions, LATEST)]
  })
  const budget = { left: keysMax }
  const logs = new Map<string, LogComparison>()
  for (const { saved: savedTopic, live: topic, options, isRecreated, isMirrored } of pairs) {
    const ofTopic = isRecreated ? { ...context, isSource: false } : context
    const thenAndNow = (name: string) =>
      [savedTopic?.options[name] ?? savedTopic?.inherited[name] ?? [], options?.all[name] ?? []].flat()
    const [policies, tombstoneTimes] = [thenAndNow('cleanup.policy'), thenAndNow('delete.retention.ms').map(Number)]
    const isCompacted = policies.length === 0 || policies.some(policy => policy.includes('compact'))
    const tombstoneMs = tombstoneTimes.length === 0 ? 0 : Math.min(...tombstoneTimes)
    for (const partition of topic.partitions) {
      const [start, end] = offsets?.map(found => found.get(nameOf(partition))) ?? []
      if (start === undefined || end === undefined) continue
      const live = new LiveLog(context, topic, { ...partition, start, end }, isCompacted && policies.length > 0)
      const saved = savedTopic?.partitions[partition.partition]
      logs.set(live.name, new LogComparison(ofTopic, { live, saved, isCompacted, isMirrored, tombstoneMs, budget }))
    }
  }
  return logs
}
