/** Compares the records of all partitions, in the order in which the backup has stored them. */
import { entryOf } from '../../../base/lists.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { listTopics, offsetsText, surveyRanges } from '../../transfer/compare/findings.js'
import { LiveLog } from '../../transfer/compare/live-log.js'
import { CLOCK_MARGIN_MS, LogComparison } from '../../transfer/compare/log-comparison.js'
import type { LogEntry } from '../../transfer/compare/log-entries.js'
import type { SavedPartition } from '../../transfer/saved.js'
import { SchemaIdSampler } from '../../transfer/schema-ids.js'
import { matches } from '../../transfer/source/selection.js'
import { ahead, readBatches } from '../format/read-batches.js'
import type { Context } from './context.js'
import type { TopicPair } from './topics.js'

/** The total read-ahead across all partitions. Reading ahead avoids one fetch per small backup chunk. */
const READ_AHEAD_BYTES = 64 * 1024 * 1024

/** Tests whether the timestamp of an entry is clearly older than the backup. */
type IsOld = (entry: LogEntry, marginMs?: number) => boolean

export async function compareRecords(
  context: Context,
  store: ObjectStore,
  pairs: readonly TopicPair[],
  keysMax: number,
) {
  const { manifest, findings, signal } = context
  const logs = await openLogs(context, store, pairs, keysMax)
  const topics = pairs.flatMap(({ saved }) => saved ?? [])
  const readAheadBytes = Math.ceil(READ_AHEAD_BYTES / logs.size)
  for await (const { topic, partition, bytes } of readBatches(store, { ...manifest, topics }, signal)) {
    const log = logs.get(nameOf({ topic: topic.name, partition }))?.log
    if (log === undefined) continue
    entryOf(context.schemaIds, topic.name, () => new SchemaIdSampler()).add(bytes)
    log.parts.original.fetchBytes = Math.max(bytes.length, readAheadBytes)
    await log.attempt(() => log.compare(bytes))
    log.parts.original.keepAtMost(readAheadBytes)
    context.onProgress(findings.records)
  }
  for await (const _ of ahead(logs.values(), ({ log, finish }) => log.attempt(finish).then(() => log.release())))
    signal.throwIfAborted()

  // Check the topic ids again, because fetches go by name and may have read a re-created topic.
  const names = new Set(pairs.map(({ live }) => live.name))
  const ids = new Map((await listTopics(context, name => names.has(name))).map(({ name, id }) => [name, id]))
  for (const { live, isRecreated } of pairs) {
    const remains = ids.get(live.name) === live.id
    if (!remains) findings.add('changed', `Topic '${live.name}' was deleted during the comparison.`)
    for (const name of remains ? live.partitions.map(nameOf) : []) {
      for (const [verdict, sentence] of logs.get(name)?.log.verdicts ?? []) {
        findings.add(isRecreated && verdict === 'wrong' ? 'changed' : verdict, sentence)
      }
    }
  }
}

async function openLogs(context: Context, store: ObjectStore, pairs: readonly TopicPair[], keysMax: number) {
  const ranges = await surveyRanges(context, new Map(pairs.map(pair => [pair.live.name, pair])))
  const budget = { left: keysMax }
  const { manifest, findings, signal } = context
  const logs = new Map<string, { readonly log: LogComparison; finish(): Promise<void> }>()
  for (const { saved: savedTopic, live: topic, options, isRecreated, isMirrored } of pairs) {
    const ofTopic = isRecreated ? { ...context, isSource: false } : context
    const thenAndNow = (name: string) =>
      [savedTopic?.options[name] ?? savedTopic?.inherited[name] ?? [], options?.all[name] ?? []].flat()
    const [policies, tombstoneTimes] = [thenAndNow('cleanup.policy'), thenAndNow('delete.retention.ms').map(Number)]
    const isCompacted = policies.length === 0 || policies.some(policy => policy.includes('compact'))
    const tombstoneMs = tombstoneTimes.length === 0 ? 0 : Math.min(...tombstoneTimes)
    const allowsGaps = context.allowGaps.some(pattern => matches(pattern, topic.name))
    const isOld: IsOld = ({ record: { timestamp }, isCopied }, marginMs = CLOCK_MARGIN_MS) =>
      !isCopied && !isMirrored && timestamp >= 0 && timestamp < manifest.timeMs - marginMs
    for (const partition of topic.partitions) {
      const range = ranges.get(nameOf(partition))
      if (range === undefined) continue
      const saved = savedTopic?.partitions[partition.partition]
      const log = new LogComparison({
        ...{ nouns: { copy: 'the backup', original: 'the cluster' }, findings, isCompacted, allowsGaps, budget },
        original: new LiveLog(context, topic, range, allowsGaps),
        copy: { start: saved?.startOffset ?? 0 },
        end: saved?.endOffset ?? 0,
        async *readCopy() {
          const topics = [{ ...savedTopic!, partitions: [saved!] }]
          for await (const { bytes } of readBatches(store, { ...manifest, topics }, signal)) yield bytes
        },
        mayLoseTombstones: () => context.wallTime() - manifest.timeMs + CLOCK_MARGIN_MS >= tombstoneMs,
        // A restore turns the COMMIT markers in `lateCommits` into ABORT, because they were written during the backup.
        // If a listed marker is clearly older than the backup, the list is wrong, and we report a difference.
        isLateCommit: entry => saved?.lateCommits.includes(entry.record.offset) === true && !isOld(entry),
      })
      logs.set(nameOf(partition), { log, finish: () => finishLog(ofTopic, log, saved, isOld) })
    }
  }
  return logs
}

async function finishLog(context: Context, log: LogComparison, saved: SavedPartition | undefined, isOld: IsOld) {
  const { original, copy, end, isCompacted } = log.parts
  await log.finish()
  if (log.isStopped) return

  // The backup must not end too early: the first unsaved record must be newer than the backup.
  const first = context.isSource ? await original.find(end) : null
  if (first !== null) {
    const lack = `the backup lacks the records from offset ${first.record.offset} on`
    if (saved?.isStale) log.say('wrong', `${lack}, because it could not read them`)
    else if ((first.hasBrokerTime && isOld(first)) || (context.isSuspect && end === 0 && isOld(first, 0))) {
      log.say('wrong', `${lack}, although the first is older than the backup`)
    } else if (isOld(first)) {
      log.say('unchecked', `${lack}. The first has an older timestamp, but its producer may have sent it later`)
    }
  }

  const deletedEnd = Math.min(original.start, end)
  // In a restored cluster, expect one extra ABORT marker for each transaction that was open.
  const addedStart = end + (context.isSource ? 0 : (saved?.openTransactions.length ?? 0))
  const changes = [
    ...(deletedEnd > copy.start ? [`deleted ${offsetsText(copy.start, deletedEnd)}`] : []),
    ...(log.extra.count > 0 ? [`${isCompacted ? 'compacted' : 'lost'} ${log.extra.text('record')}`] : []),
    ...(original.end > addedStart ? [`added ${offsetsText(addedStart, original.end)}`] : []),
  ]
  const isExplained = log.verdicts.every(([verdict]) => verdict !== 'wrong')
  if (isExplained && changes.length > 0) log.say('changed', `the cluster has ${changes.join(', and ')}`)
}
