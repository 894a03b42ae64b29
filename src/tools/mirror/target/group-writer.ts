import { mapConcurrently } from '../../../base/concurrency.js'
import { groupBy, unique } from '../../../base/lists.js'
import { groupOffsets } from '../../../kafka-client/admin/group-offsets.js'
import { findGroup, groupNames } from '../../../kafka-client/admin/groups.js'
import type { Client } from '../../../kafka-client/client.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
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

  /** If `rewinds` is true, a group that has read further in the target is moved back to its offsets in the source. */
  constructor(target: MirrorTarget, rewinds = false) {
    this.#rewinds = rewinds
    this.#renewedAt = target.clock.now()
    this.#target = target
  }

  /**
   * Commits the source's offsets in the target, and returns a problem for each group whose commit is refused. Skips
   * groups that have members in the target.
   */
  async write(): Promise<Problem[]> {
    const { state, copies, clock } = this.#target
    if (clock.now() - this.#renewedAt > RENEWAL_MS) [this.#written, this.#renewedAt] = [new WeakSet(), clock.now()]
    const isDue = (row: OffsetRow) => row.goneSinceMs === null && !this.#written.has(row) && copies.has(nameOf(row))
    const problems: Problem[] = []
    const groups = groupBy([...state.offsets.values()].filter(isDue), ({ group }) => group)
    await mapConcurrently([...groups], async ([group, rows]) => {
      try {
        await this.#writeGroup(rows)
      } catch (error) {
        const text = `The target refuses the offsets of ${explainRefusal(error)}`
        problems.push({ kind: 'group-not-copied', group, text })
      }
    })
    return problems
  }

  /**
   * Deletes the committed offsets that exist in the target but not in the source. If the target refuses, we ignore the
   * error, because `compareGroups` reports the remaining offsets later.
   */
  async removeSurplus(): Promise<void> {
    const { client, state } = this.#target
    const surplus = (await compareGroups(client, async () => state)).ahead.filter(one => one.sourceOffset === null)
    for (const [group, partitions] of groupBy(surplus, one => one.group)) {
      await groupOffsets(client, group).remove(partitions).catch(explainRefusal)
    }
  }

  /**
   * Moves each offset that is beyond the end of a mirrored log back to that end, whoever has committed it. Otherwise
   * the group would skip the first records that producers write. Returns a problem for each group that stays ahead.
   */
  async capOffsets(): Promise<Problem[]> {
    const { client, copies } = this.#target
    const problems = await mapConcurrently(await groupNames(client), async (id): Promise<Problem[]> => {
      // A group that this user may not describe is not one that the mirror could have written.
      const found = await findGroup(client, id).catch(explainRefusal)
      if (typeof found === 'string') return []
      const group = { id, type: found?.type ?? 'classic' }
      const offsets = await readTargetOffsets(client, group).catch(explainRefusal)
      const capped = (typeof offsets === 'string' ? [] : offsets).flatMap(one => {
        const endOffset = copies.get(nameOf(one))?.endOffset ?? Infinity
        return one.offset > endOffset ? { ...one, offset: endOffset } : []
      })
      const outcome = await writeTargetOffsets(client, group, capped).catch(explainRefusal)
      if (outcome === 'written') return []
      const cause = outcome === 'active' ? 'It has members.' : `The target refuses the offsets of ${outcome}`
      return capped.map(({ topic, partition, offset }) => {
        const fact = `Group '${id}' is beyond the end of ${nameOf({ topic, partition })}, and would skip new records.`
        const text = `${fact} ${cause} Stop it, and move it to offset ${offset} with \`ottla groups reset-offsets\`.`
        return { kind: 'group-ahead', group: id, topic, partition, text }
      })
    })
    return problems.flat()
  }

  async #writeGroup(rows: readonly OffsetRow[]): Promise<void> {
    const { client, copies } = this.#target
    const group = { id: rows[0]!.group, type: rows[0]!.type }
    const present = new Map((await readTargetOffsets(client, group)).map(one => [nameOf(one), one.offset]))
    const endOf = (row: OffsetRow) => copies.get(nameOf(row))!.endOffset
    const reached = rows.filter(row => row.offset <= endOf(row))
    const offsets = rows
      .filter(row => this.#rewinds || (present.get(nameOf(row)) ?? -1) <= row.highest)
      .map(row => ({ ...row, offset: Math.min(row.offset, endOf(row)), leaderEpoch: -1 }))
    if (offsets.length > 0 && (await writeTargetOffsets(client, group, offsets)) === 'active') return
    for (const row of reached) this.#written.add(row)
  }
}

/** The groups whose offsets in the target differ from the source's, and that the mirror does not overwrite. */
export interface GroupDifferences {
  readonly ahead: GroupAhead[]
  /** The groups that have members in the target, and whose offsets there differ from the source's. */
  readonly active: string[]
}

export async function compareGroups(client: Client, readState: () => Promise<MirrorState>): Promise<GroupDifferences> {
  const present = new Map<string, TopicPartition & { readonly group: string; readonly offset: number }>()
  await mapConcurrently(
    [...groupBy((await readState()).offsets.values(), ({ group }) => group)],
    async ([group, rows]) => {
      // If the target refuses to return a group's offsets, skip the group. `GroupWriter` reports that error.
      const offsets = await readTargetOffsets(client, { id: group, type: rows[0]!.type }).catch(explainRefusal)
      for (const { topic, partition, offset } of typeof offsets === 'string' ? [] : offsets) {
        present.set(offsetKey({ group, topic, partition }), { group, topic, partition, offset })
      }
    },
  )

  // Read the state again, because a running mirror may have committed newer offsets meanwhile.
  const { offsets, cuts } = await readState()
  const ahead = [...present].flatMap(([key, one]): GroupAhead | [] => {
    const row = offsets.get(key)
    // A group counts as ahead if only the target has an offset for this partition. In the source, the group would start
    // from auto.offset.reset, so it may skip records in the target.
    if (row?.goneSinceMs !== null) return cuts.has(nameOf(one)) ? { ...one, sourceOffset: null } : []
    return one.offset > row.highest ? { ...one, sourceOffset: row.offset } : []
  })
  const isSame = ([key, row]: [string, OffsetRow]) =>
    row.goneSinceMs !== null || present.get(key)?.offset === row.offset
  const others = [...ahead, ...[...offsets].filter(entry => !isSame(entry)).map(([, row]) => row)]
  const active = await mapConcurrently(unique(others.map(({ group }) => group)), async group => {
    const found = await findGroup(client, group).catch(explainRefusal)
    return typeof found !== 'string' && found?.members.length ? group : []
  })
  return { ahead, active: active.flat() }
}
