/** `ottla mirror status`: shows what the mirrors have stored in their target. It does not contact the source. */

import { groupBy, sum } from '../../../base/lists.js'
import { Failure } from '../../../kafka-client/failure.js'
import { REAL_TIME } from '../../../runtime/node/real-time.js'
import { listMirrors, readMirrorStatus } from '../../../tools/mirror/status.js'
import type { MirrorStatus, PartitionStatus } from '../../../tools/mirror/types.js'
import { textOf } from '../../../tools/transfer/report.js'
import type { AdminSession } from '../session.js'
import { counted, durationText, instantText, table } from '../table.js'

/** The states that need an operator, each with the end of its error message. */
const TROUBLES: Partial<Record<MirrorStatus['state'], string>> = {
  'source unreachable': 'cannot reach its source',
  'not running': 'is not running',
  promoting: 'is being promoted; if `ottla mirror promote` was interrupted, run it again',
}

/** A status as `--json` prints it. */
export function statusData({ problems, ...rest }: MirrorStatus) {
  return { ...rest, problemDetails: problems }
}

export async function status(session: AdminSession, options: { readonly name?: string; readonly verbose?: boolean }) {
  const { client } = session
  const all: MirrorStatus[] = []
  for (const name of options.name ? [options.name] : await listMirrors(client))
    all.push(await readMirrorStatus(client, name, REAL_TIME))
  const data = all.map(statusData)
  await session.show(data, all.flatMap(one => ['', ...describeStatus(one, options.verbose ?? false)]).slice(1))
  if (all.length === 0) throw noMirror(session)
  const troubles = all.flatMap(({ name, state, problems }) => {
    const trouble = TROUBLES[state] ?? (problems.length > 0 ? `has ${counted(problems.length, 'problem')}` : null)
    return trouble === null ? [] : `mirror '${name}' ${trouble}`
  })
  if (troubles.length > 0) throw new Failure(troubles.join('; '))
}

export function noMirror({ client }: AdminSession): Failure {
  return new Failure(`the cluster at ${client.address} shows no mirror to this user. Name the mirror's target with -b`)
}

export function summarizeStatus({ name, state, partitions, lagRecords, lagMs, problems }: MirrorStatus): string {
  // Without contact to the source, nobody knows how many records it has got since.
  const records = counted(lagRecords, 'record') + (state in TROUBLES ? ' at the last contact' : '')
  const lag = [counted(partitions.length, 'partition'), `lag ${records} (${durationText(lagMs)} behind)`]
  const parts = [
    state,
    ...(partitions.length > 0 ? lag : []),
    ...(problems.length > 0 ? [counted(problems.length, 'problem')] : []),
  ]
  return `Mirror '${name}': ${parts.join(', ')}`
}

function describeStatus(status: MirrorStatus, isVerbose: boolean): string[] {
  const { source, state, reportedMs, checkpointMs, partitions, problems, waitsFor } = status
  return [
    summarizeStatus(status),
    `Source: ${source}`,
    `Last checkpoint: ${checkpointMs === null ? 'none' : instantText(checkpointMs)}`,
    ...(state === 'not running' && reportedMs > 0 ? [`Last report: ${instantText(reportedMs)}`] : []),
    ...(partitions.length === 0 ? [] : ['', ...(isVerbose ? partitionTable : topicTable)(partitions)]),
    ...(waitsFor.length === 0 ? [] : ['', 'A promotion would wait:', ...waitsFor.map(({ text }) => `  ${text}`)]),
    ...(problems.length === 0 ? [] : ['', ...problems.map(problem => `Problem: ${textOf(problem)}`)]),
  ]
}

function topicTable(partitions: readonly PartitionStatus[]): string[] {
  return table([...groupBy(partitions, ({ topic }) => topic).values()], {
    TOPIC: some => some[0]!.topic,
    PARTITIONS: some => some.length,
    STOPPED: some => some.filter(({ stopped }) => stopped !== null).length,
    LAG: some => sum(some.map(({ lagRecords }) => lagRecords)),
    BEHIND: some => durationText(some.reduce((most, { lagMs }) => Math.max(most, lagMs), 0)),
  })
}

function partitionTable(partitions: readonly PartitionStatus[]): string[] {
  return table(partitions, {
    TOPIC: 'topic',
    PARTITION: 'partition',
    END: 'endOffset',
    'SOURCE-END': 'sourceEndOffset',
    LAG: 'lagRecords',
    BEHIND: one => durationText(one.lagMs),
    STOPPED: 'stopped',
  })
}
