import { mapConcurrently } from '../../../base/concurrency.js'
import { groupBy } from '../../../base/lists.js'
import type { Client } from '../../../kafka-client/client.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { readTargetOffsets, writeTargetOffsets } from '../../transfer/group-offsets.js'
import type { Problem } from '../../transfer/report.js'
import { explainRefusal } from '../refusals.js'
import type { GroupAhead } from '../types.js'
import type { MirrorTarget } from './mirror-target.js'
import { type MirrorState, type OffsetRow, offsetKey } from './state.js'

/** Unchanged offsets are committed again this often, because the offsets of a group without members expire. */
const RENEWAL_MS = 30 * 60_000

/** Commits the offsets of the last checkpoint to the groups of the target. */
export class GroupWriter {
  readonly #target: MirrorTarget
  /** The rows that need no further commit. A changed offset has a new row. */
  #written = new WeakSet<OffsetRow>()
  #renewedAt: number
  readonly #rewinds: boolean

  /** With `rewinds`, groups that are ahead in the target get the source's offsets too. */
  constructor(target: MirrorTarget, rewinds = false) {
    this.#rewinds = rewinds
    this.#renewedAt = target.clock.now()
    this.#target = target
  }

  /** Resolves with the groups that were left alone because they have members, and with the refusals of the target. */
  async write(): Promise<{ readonly active: string[]; readonly problems: Problem[] }> {
    const { state, copies, clock } = this.#target
    if (clock.now() - this.#renewedAt > RENEWAL_MS) [this.#written, this.#renewedAt] = [new WeakSet(), clock.now()]
    const isDue = (row: OffsetRow) => row.goneSinceMs === null && !this.#written.has(row) && copies.has(nameOf(row))
    const active: string[] = []
    const problems: Problem[] = []
    const groups = groupBy([...state.offsets.values()].filter(isDue), ({ group }) => group)
    await mapConcurrently([...groups], async ([group, rows]) => {
      try {
        if (!(await this.#writeGroup(rows))) active.push(group)
      } catch (error) {
        const text = `The target refuses the offsets of ${explainRefusal(error)}`
        problems.push({ kind: 'group-not-copied', group, text })
      }
    })
    return { active, problems }
  }

  async #writeGroup(rows: readonly OffsetRow[]): Promise<boolean> {
    const { client, copies } = this.#target
    const group = { id: rows[0]!.group, type: rows[0]!.type }
    const present = new Map((await readTargetOffsets(client, group)).map(one => [nameOf(one), one.offset]))
    const endOf = (row: OffsetRow) => copies.get(nameOf(row))!.endOffset
    const reached = rows.filter(row => row.offset <= endOf(row))
    const offsets = rows
      .filter(row => this.#rewinds || (present.get(nameOf(row)) ?? -1) <= row.highest)
      .map(row => ({ ...row, offset: Math.min(row.offset, endOf(row)), leaderEpoch: -1 }))
    if (offsets.length > 0 && (await writeTargetOffsets(client, group, offsets)) === 'active') return false
    for (const row of reached) this.#written.add(row)
    return true
  }
}

/** Lists the offsets that consumers of the target have moved beyond the source's. */
export async function findGroupsAhead(client: Client, readState: () => Promise<MirrorState>): Promise<GroupAhead[]> {
  const groups = groupBy((await readState()).offsets.values(), ({ group }) => group)
  const found = await mapConcurrently([...groups], async ([group, rows]) => {
    // `GroupWriter` reports the groups that the target refuses.
    const offsets = await readTargetOffsets(client, { id: group, type: rows[0]!.type }).catch(explainRefusal)
    return typeof offsets === 'string'
      ? []
      : offsets.map(({ topic, partition, offset }) => ({ group, topic, partition, offset }))
  })
  // Read the state again, because a running mirror may have committed newer offsets meanwhile.
  const { offsets } = await readState()
  return found.flat().flatMap(one => {
    const row = offsets.get(offsetKey(one))
    return row?.goneSinceMs === null && one.offset > row.highest ? { ...one, sourceOffset: row.offset } : []
  })
}
