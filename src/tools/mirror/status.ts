import { sum } from '../../base/lists.js'
import { COPY_WRITER_OPTION, type CopyWriter } from '../../config/copy-writer.js'
import { MIRROR_SILENCE_MS, mirrorOfTopic, mirrorTopicOf } from '../../kafka-client/admin/mirror-marks.js'
import type { Client } from '../../kafka-client/client.js'
import { readCopyWriters } from '../../kafka-client/copies/copy-topics.js'
import { Failure, missing, usage } from '../../kafka-client/failure.js'
import { inOrder } from '../../kafka-client/partitions.js'
import type { JobClock } from '../transfer/clock.js'
import { findCopies } from './target/mirror-target.js'
import type { MirrorState } from './target/state.js'
import { StateReader } from './target/state-log.js'
import type { MirrorStatus } from './types.js'

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$/

/** The names of the mirrors that write to a cluster, or were promoted there. */
export async function listMirrors(target: Client): Promise<string[]> {
  const { topics } = await target.metadata(null)
  return topics.flatMap(({ name }) => mirrorOfTopic(name ?? '') ?? []).sort()
}

/** The writer of a mirror's state topic: null after a promotion, and undefined if there is no such mirror. */
export async function findWriter(target: Client, name: string): Promise<CopyWriter | null | undefined> {
  if (!NAME.test(name)) throw usage("the name of a mirror has up to 100 letters, digits, '.', '_' and '-'")
  const topic = mirrorTopicOf(name)
  if ((await target.topics([topic])).length === 0) return undefined
  return (await readCopyWriters(target, [topic])).get(topic) ?? null
}

export async function getWriter(target: Client, name: string): Promise<CopyWriter | null> {
  const writer = await findWriter(target, name)
  if (writer !== undefined) return writer
  if ((await findCopies(target, name)).size === 0) throw missing('mirror', name, await listMirrors(target))
  throw new Failure(
    `the state topic of mirror '${name}' was deleted. Start the mirror again. If its source is gone, ` +
      `\`ottla configs set --topic NAME ${COPY_WRITER_OPTION}=\` makes a topic writable as it is`,
  )
}

export async function readMirrorStatus(target: Client, name: string, clock: JobClock): Promise<MirrorStatus> {
  const writer = await getWriter(target, name)
  return describeStatus(name, await new StateReader(target, name).catchUp(), writer, clock.wallTime())
}

export function describeStatus(
  name: string,
  stored: MirrorState,
  writer: CopyWriter | null,
  nowMs: number,
): MirrorStatus {
  const { origin, heartbeat, checkpoint } = stored.values
  const reportedMs = heartbeat?.timeMs ?? origin?.startedMs ?? 0
  const state = classify(stored, writer, nowMs)
  // The clock of the reader may differ from that of the mirror, so it counts only if the mirror is silent.
  const asOfMs = state === 'not running' ? nowMs : reportedMs
  const partitions = inOrder(state === 'promoted' ? [] : stored.progress.values()).map(row => ({
    topic: row.topic,
    partition: row.partition,
    endOffset: row.endOffset,
    sourceEndOffset: row.sourceEndOffset,
    stopped: row.stopped,
    lagRecords: Math.max(0, row.sourceEndOffset - row.endOffset),
    lagMs: Math.max(0, asOfMs - (row.currentMs ?? reportedMs)),
  }))
  const running = partitions.filter(({ stopped }) => stopped === null)
  return {
    name,
    source: origin?.settings.source ?? '',
    state,
    reportedMs,
    checkpointMs: checkpoint?.timeMs ?? null,
    lagRecords: sum(running.map(({ lagRecords }) => lagRecords)),
    lagMs: running.reduce((most, { lagMs }) => Math.max(most, lagMs), 0),
    partitions,
    problems: state === 'promoted' ? [] : stored.problems,
    waitsFor: (writer?.kind === 'mirror' && state !== 'not running' && heartbeat?.waitsFor) || [],
  }
}

function classify(
  { values, topics, progress }: MirrorState,
  writer: CopyWriter | null,
  nowMs: number,
): MirrorStatus['state'] {
  const { heartbeat, checkpoint } = values
  if (writer === null) return 'promoted'
  if (writer.kind === 'promotion') return 'promoting'
  if (!heartbeat?.isRunning || nowMs - heartbeat.timeMs > MIRROR_SILENCE_MS) return 'not running'
  if (!heartbeat.isSourceReachable) return 'source unreachable'
  const isCopying = [...progress.values()].some(row => row.stopped === null && topics.get(row.topic)?.isUnfinished)
  if (checkpoint === undefined || isCopying) return 'first copy'
  return heartbeat.isCatchingUp ? 'catching up' : 'following'
}
