import { mapConcurrently } from '../../../base/concurrency.js'
import { groupBy } from '../../../base/lists.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { now } from '../../../runtime/node/real-time.js'
import { readTargetOffsets, writeTargetOffsets } from '../../transfer/group-offsets.js'
import { explainRefusal } from '../refusals.js'
import type { MirrorTarget } from './mirror-target.js'
import type { OffsetRow } from './state.js'

/** Unchanged offsets are committed again this often, because the offsets of a group without members expire. */
const RENEWAL_MS = 30 * 60_000

/** Commits the offsets of the last checkpoint to the groups of the target. */
export class GroupWriter {
  readonly #target: MirrorTarget
  /** The rows that need no further commit. A changed offset has a new row. */
  #written = new WeakSet<OffsetRow>()
  #renewedAt = now()

  constructor(target: MirrorTarget) {
    this.#target = target
  }

  /** Resolves with the groups that were left alone because they have members, and with the refusals of the target. */
  async write(): Promise<{ readonly active: string[]; readonly problems: string[] }> {
    if (now() - this.#renewedAt > RENEWAL_MS) [this.#written, this.#renewedAt] = [new WeakSet(), now()]
    const { state, copies } = this.#target
    const isDue = (row: OffsetRow) => row.goneSinceMs === null && !this.#written.has(row) && copies.has(nameOf(row))
    const active: string[] = []
    const problems: string[] = []
    const groups = groupBy([...state.offsets.values()].filter(isDue), ({ group }) => group)
    await mapConcurrently([...groups], async ([group, rows]) => {
      try {
        if (!(await this.#writeGroup(rows))) active.push(group)
      } catch (error) {
        problems.push(`The target refuses the offsets of ${explainRefusal(error)}`)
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
      .filter(row => (present.get(nameOf(row)) ?? -1) <= row.highest)
      .map(row => ({ ...row, offset: Math.min(row.offset, endOf(row)), leaderEpoch: -1 }))
    if (offsets.length > 0 && (await writeTargetOffsets(client, group, offsets)) === 'active') return false
    for (const row of reached) this.#written.add(row)
    return true
  }
}
