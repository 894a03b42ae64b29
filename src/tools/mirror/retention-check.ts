/*
 * Finds records that the target has deleted too early: the source still has them, and they are within the retention
 * limits.
 *
 * Each cluster has its own segments and applies retention by itself, so it is normal for the target's log to start
 * later. An early deletion can happen if retention.ms is lowered briefly, and only the target acts on the lower value.
 */
import { unique } from '../../base/lists.js'
import { leaderLogs } from '../../kafka-client/admin/leader-logs.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import { EARLIEST, listOffsets } from '../../kafka-client/offsets.js'
import { type Problem, partitionOf } from '../transfer/report.js'
import { readOptions } from '../transfer/source/options.js'
import { recopyAdvice } from './reporter.js'
import type { MirrorSession } from './session.js'

/** The clocks of the mirror and of the target may differ by this much. */
const CLOCK_MARGIN_MS = 300_000
const ONLINE = { skipsOffline: true }

export async function findEarlyDeletions({ job, target, logs }: MirrorSession): Promise<Problem[]> {
  const copying = logs.filter(log => log.stage.name === 'copying' && target.state.cuts.has(log.name))
  const starts = await listOffsets(target.client, copying.map(partitionOf), EARLIEST, ONLINE)
  const ahead = copying.filter(({ name }) => (starts.get(name) ?? 0) > target.state.cuts.get(name)!.startOffset)
  const { found } = await readOptions(target.client, 'topic', unique(ahead.map(({ topic }) => topic)))
  const problems: Problem[] = []
  for (const [topic, { options, inherited }] of found) {
    const configs = { ...inherited, ...options }
    const [retentionMs, retentionBytes] = [Number(configs['retention.ms']), Number(configs['retention.bytes'])]
    const keptSinceMs = retentionMs < 0 ? 0 : Math.max(0, job.clock.wallTime() - retentionMs + CLOCK_MARGIN_MS)
    const ofTopic = ahead.filter(log => log.topic === topic)
    const kept = await listOffsets(job.source.client, ofTopic, keptSinceMs, ONLINE)
    const lost = ofTopic.filter(({ name }) => (kept.get(name) ?? -1) >= 0 && kept.get(name)! < starts.get(name)!)
    if (lost.length === 0) continue

    // If a log is smaller than retention.bytes, size-based retention cannot normally have deleted its records. This
    // does not hold with compaction or tiered storage, which may have shrunk the local log after the deletion.
    const mayShrink = configs['cleanup.policy']?.includes('compact') || configs['remote.storage.enable'] === 'true'
    const partitions = (await target.client.topics([topic]))[0]?.partitions ?? []
    const sizes = await leaderLogs(new Survey(target.client), partitions)
    for (const log of lost) {
      if (retentionBytes >= 0 && (mayShrink || (sizes.get(log.name)?.bytes ?? Infinity) >= retentionBytes)) continue
      const [startOffset, endOffset] = [kept.get(log.name)!, starts.get(log.name)!]
      const text = `${log.name}: the target has deleted offsets ${startOffset} to ${endOffset - 1}, which the source still has.`
      const remedy = recopyAdvice(topic)
      problems.push({ kind: 'records-lost-in-target', ...partitionOf(log), startOffset, endOffset, text, remedy })
    }
  }
  return problems
}
