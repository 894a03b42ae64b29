import { HttpError } from '../../../../base/http.js'
import { consumedPartitions } from '../../../../kafka-client/admin/group-lag.js'
import { type GroupOffsetStore, groupOffsets } from '../../../../kafka-client/admin/group-offsets.js'
import { expectNoMembers } from '../../../../kafka-client/admin/groups.js'
import { planReset, type ResetTarget } from '../../../../kafka-client/admin/offset-reset.js'
import type { Client } from '../../../../kafka-client/client.js'
import { Failure } from '../../../../kafka-client/failure.js'
import { listRanges, within } from '../../../../kafka-client/offsets.js'
import { getPartitions, nameOf } from '../../../../kafka-client/partitions.js'
import { getGroup } from './describe.js'
import type { ResetKind, ResetPlan, ResetRow } from './types.js'

interface ResetRequest {
  readonly group: string
  /** The topic to reset. Without it, all topics of the group are reset. */
  readonly topic: string | undefined
  readonly partitions: readonly number[] | undefined
  readonly to: ResetKind
  /** Depending on `to`: a timestamp in ms, an offset, or the number of offsets to shift by. */
  readonly value: number | undefined
}

export async function previewReset(client: Client, question: ResetRequest): Promise<ResetPlan> {
  const { group, topic, partitions } = question
  const target = targetOf(question)
  const found = await getGroup(client, group)
  const committed = await groupOffsets(client, group, found.type).read()
  const topics = topic === undefined ? consumedPartitions(found, committed).map(one => one.topic) : [topic]
  if (topics.length === 0) throw new HttpError(409, 'The group has no committed offsets. Enter a topic.')
  const offsets = await planReset(client, committed, await getPartitions(client, topics, partitions), target)
  if (offsets.length === 0) throw new HttpError(409, 'The group has no committed offsets to shift in these partitions.')
  return { group, offsets }
}

function targetOf({ to, value }: ResetRequest): ResetTarget {
  if (to === 'earliest') return { offset: 0 }
  if (to === 'latest') return { beforeEnd: 0 }
  if (value === undefined) throw new HttpError(400, `value: expected the ${to}`)
  if (to === 'shift') return { shiftBy: value }
  if (value < 0) throw new HttpError(400, `value: the ${to} must not be negative`)
  return to === 'time' ? { timeMs: value } : { offset: value }
}

/** Commits exactly the previewed offsets. Fails with 409 if the preview is out of date. */
export async function applyReset(client: Client, { group, offsets }: ResetPlan): Promise<void> {
  const found = await getGroup(client, group)
  expectNoMembers(found)
  const ranges = new Map((await listRanges(client, offsets, { skipsOffline: true })).map(one => [nameOf(one), one]))
  const stored = groupOffsets(client, group, found.type)
  const committed = await readByName(stored)
  const outdated = (reason: string) => new HttpError(409, `${reason} Nothing was reset. Preview again.`)
  for (const row of offsets) {
    const name = nameOf(row)
    const range = ranges.get(name)
    if (range === undefined) throw outdated(`${name} is offline or deleted.`)
    if ((committed.get(name) ?? null) !== row.previous) throw outdated(`The offset of ${name} has changed.`)
    // At an offset outside the log, a consumer would follow auto.offset.reset, and might skip all records.
    if (within(range, row.offset) !== row.offset) throw outdated(`${name} no longer has offset ${row.offset}.`)
  }
  await stored.write(offsets).catch(async error => {
    if (!(error instanceof Failure)) throw error
    throw new Failure(`${await describePartialReset(stored, offsets)} ${error.message}`, error.status, error.code)
  })
}

/** Says how many offsets a failed reset has changed. The coordinator may accept some topics and refuse others. */
async function describePartialReset(stored: GroupOffsetStore, offsets: readonly ResetRow[]): Promise<string> {
  const committed = await readByName(stored).catch(() => null)
  if (committed === null) return 'Some offsets may have changed.'
  const changed = offsets.filter(row => row.offset !== row.previous && committed.get(nameOf(row)) === row.offset)
  return `Changed ${changed.length} of ${offsets.length} offsets.`
}

async function readByName(stored: GroupOffsetStore): Promise<Map<string, number>> {
  return new Map((await stored.read()).map(one => [nameOf(one), one.offset]))
}
