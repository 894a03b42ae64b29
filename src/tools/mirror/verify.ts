/**
 * Compares the target of a mirror with its source, by reading both as a consumer would. It changes nothing. It does not
 * share the mirror's code for offset gaps, so it can find bugs in that code. docs/internals/copies.md#mirrors describes
 * the rules of the comparison.
 */
import { allFinished } from '../../base/concurrency.js'
import type { Client } from '../../kafka-client/client.js'
import type { JobClock } from '../transfer/clock.js'
import { offsetsText } from '../transfer/compare/findings.js'
import { LiveLog } from '../transfer/compare/live-log.js'
import { CLOCK_MARGIN_MS, LogComparison } from '../transfer/compare/log-comparison.js'
import type { TopicSelection } from '../transfer/source/selection.js'
import type { MirrorSource } from './types.js'
import { type ClusterView, compareSettings, noteSource, readCluster } from './verify-settings.js'

const PAUSE_MS = 500
const PARTITIONS_AT_ONCE = 4

export interface VerifyJob {
  readonly source: MirrorSource
  readonly target: Client
  readonly selection: TopicSelection
  /** The topics that the mirror has created in the target. */
  readonly mirroredTopics: readonly string[]
  /** The checks to skip: 'groups', 'configs', 'schemas', or 'hidden' (whether ACLs hide topics or groups). */
  readonly without: readonly string[]
  allowsGaps(topic: string): boolean
  /** For each partition, the offset at which the mirrored records end. Null if there was no failover yet. */
  readonly promotedEnds: ReadonlyMap<string, number> | null
  /** How long to wait for the target to reach the state that the source had when the comparison began. */
  readonly waitMs: number
  /** The most bytes to fetch per second from each cluster, or Infinity. */
  readonly bytesPerSecond: number
  readonly keysMax: number
  readonly clock: JobClock
  readonly signal: AbortSignal
  /** Called with the number of equal records so far, and the fraction of all offsets that has been compared. */
  onProgress(records: number, share: number): void
}

export async function verifyMirror(job: VerifyJob) {
  const { findings, first, own, last } = await waitForTarget(job)
  const budget = { left: job.keysMax }
  const names = [...first.ranges.keys()].filter(name => own.ranges.has(name) && last.ranges.has(name))
  const logs = names.map(name => new LogComparison({ ...openLogs(job, name, own, last), findings, budget }))
  await compareLogs(job, logs, first)
  job.signal.throwIfAborted()

  for (const [kind, text] of logs.flatMap(log => log.verdicts)) findings.add(kind, text)
  for (const { reading } of [first, last, own]) {
    for (const text of reading.findings.sentences.unchecked) findings.add('incomplete', `In ${reading.name}: ${text}`)
  }
  if (names.length < first.ranges.size)
    findings.add('incomplete', `Partitions left out: ${first.ranges.size - names.length}.`)
  return { ...findings.comparison, partitions: names.length }
}

/**
 * Reads the source's offsets and configs once. Then rereads both clusters until the target has caught up with that
 * first read, or `job.waitMs` has passed.
 */
async function waitForTarget(job: VerifyJob) {
  const { clock, signal } = job
  const deadline = clock.now() + job.waitMs
  const expected = [...job.mirroredTopics, ...job.selection.topics.filter(name => !name.includes('*'))]
  const first = await readCluster(job, 'the source', expected)
  const compareSchemas = await noteSource(job, first)
  for (; ; await clock.pause(PAUSE_MS, signal)) {
    const own = await readCluster(job, 'the target', [...first.topics.keys()])
    const last = await readCluster(job, 'the source', expected)
    const findings = compareSettings(job, [first, own, last])
    await compareSchemas(findings).catch(error => own.reading.findings.unreadable('The schemas', error))
    const isBehind = [...first.ranges].some(([name, { end }]) => (own.ranges.get(name)?.end ?? end) < end)
    if (clock.now() >= deadline || (!isBehind && findings.sentences.wrong.size === 0))
      return { findings, first, own, last }
  }
}

function openLogs({ clock, promotedEnds, ...job }: VerifyJob, name: string, target: ClusterView, source: ClusterView) {
  const { topic, end: targetEnd } = target.ranges.get(name)!
  const allowsGaps = job.allowsGaps(topic)
  const open = (view: ClusterView) =>
    new LiveLog(view.reading, view.topics.get(topic)!, view.ranges.get(name)!, allowsGaps)
  const [original, copy] = [open(source), open(target)]
  const [theirs = {}, own = {}] = [source, target].map(({ configs }) => configs.Topic.get(topic)?.all)
  const [retentionMs, retentionBytes] = [Number(own['retention.ms']), Number(own['retention.bytes'])]
  const policy = own['cleanup.policy']
  const tombstoneMs = Math.min(...[theirs, own].map(configs => Number(configs['delete.retention.ms'] ?? 0)))
  const startMs = promotedEnds === null ? clock.wallTime() : 0
  const isOlder = (timeMs: number, ageMs: number) => ageMs >= 0 && clock.wallTime() - timeMs + CLOCK_MARGIN_MS >= ageMs
  const end = promotedEnds === null ? targetEnd : (promotedEnds.get(name) ?? 0)
  return {
    ...{ nouns: { copy: 'the target', original: 'the source' }, original, copy, end, allowsGaps },
    readCopy: () => copy.batches(0, end),
    isCompacted: theirs['cleanup.policy']?.includes('compact') ?? true,
    mayLoseTombstones: () => isOlder(startMs, tombstoneMs),
    isExpired: (ms: number) => policy !== 'compact' && isOlder(ms, retentionMs),
    // Whether size-based retention may have deleted records, which requires that the log has reached retention.bytes.
    // `bytes` may understate the log's size if the log is compacted, or has records after the compared range. In these
    // two cases we assume that the limit was reached.
    isFull: (bytes: number) =>
      policy !== 'compact' && retentionBytes >= 0 && (policy !== 'delete' || copy.end > end || bytes >= retentionBytes),
  }
}

async function compareLogs(job: VerifyJob, logs: readonly LogComparison[], first: ClusterView): Promise<void> {
  const total = logs.reduce((count, { parts }) => count + Math.max(0, parts.end - parts.original.start), 0)
  let done = 0
  const compare = async (log: LogComparison) => {
    const { original, end, findings, readCopy } = log.parts
    for await (const batch of readCopy()) {
      const before = original.offset
      await log.compare(batch)
      if (log.isStopped) return
      done += original.offset - before
      job.onProgress(findings.records, Math.min(1, done / (total || 1)))
    }
    await log.finish()
    const isPromoted = job.promotedEnds !== null
    if (log.isStopped || (!isPromoted && end >= first.ranges.get(original.name)!.end)) return
    // Look for source records that the target lacks. After a failover, ignore the source's ABORT markers, because the
    // failover has aborted all open transactions in the target anyway.
    const next = await original.find(end, ({ marker }) => marker !== 'FILLER' && !(isPromoted && marker === 'ABORT'))
    const cause = isPromoted ? 'The source has them beyond the end of the promotion' : 'The mirror has not copied them'
    if (next !== null) log.say('wrong', `the target lacks ${offsetsText(next.record.offset, original.end)}. ${cause}`)
  }
  const waiting = logs.values()
  const work = async () => {
    for (const log of waiting) await log.attempt(() => compare(log)).finally(() => log.release())
  }
  await allFinished(Array.from({ length: PARTITIONS_AT_ONCE }, work))
}
