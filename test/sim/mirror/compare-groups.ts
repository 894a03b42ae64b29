/** Compares the groups of the promoted target with the history of the source. */

import { readTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import type { SavedOffset } from '#src/tools/transfer/saved.js'
import { findMarkers } from '../backup/batches.js'
import { passing } from '../backup/compare-topics.js'
import type { Commit, SourceGroup } from '../backup/source/cluster.js'
import type { SourceBatch, SourceLog } from '../backup/source/log.js'
import { Violation } from '../checkers/history.js'
import { Command } from './command.js'
import type { Match, TopicComparison } from './compare-topics.js'
import type { Promises } from './promises.js'
import type { Source } from './source.js'
import { TRIAL_GROUP } from './trial.js'
import type { MirrorWorld } from './world.js'

export type TargetOffsets = ReadonlyMap<SourceGroup, readonly SavedOffset[]>

export async function readOffsets(world: MirrorWorld, { cluster }: Source): Promise<TargetOffsets> {
  const offsets = new Map<SourceGroup, SavedOffset[]>()
  const command = new Command(world, 'groups', async ({ target }) => {
    for (const group of cluster.userGroups.filter(({ id }) => cluster.showsGroup(id))) {
      const { id, type } = group
      if (type !== null) offsets.set(group, await readTargetOffsets(target, { id, type }))
    }
  })
  await world.expectSoon(() => (command.outcome === 'done' ? null : `groups cannot be read: ${command.outcome}`))
  return offsets
}

export class GroupComparison {
  readonly #offsets: TargetOffsets
  readonly #topics: TopicComparison
  readonly #promises: Promises

  constructor(offsets: TargetOffsets, topics: TopicComparison, promises: Promises) {
    this.#offsets = offsets
    this.#topics = topics
    this.#promises = promises
  }

  /** A committed offset shows its transaction, as a record does. */
  showTransactions(): void {
    for (const group of this.#offsets.keys()) {
      for (const [log, timeline] of group.commits) {
        const { metadata } = this.#find(group, log) ?? {}
        const { transaction } = timeline.since(0).find(commit => commit?.metadata === metadata) ?? {}
        if (transaction) this.#topics.show(transaction)
      }
    }
  }

  expectSame(): void {
    for (const group of [...this.#offsets.keys()].filter(({ id }) => id !== TRIAL_GROUP)) {
      for (const matches of this.#topics.matches.values())
        passing(matches, match =>
          group.type === 'share' ? this.#expectShare(group, match) : this.#expectCommit(group, match),
        )
    }
  }

  #find(group: SourceGroup, log: SourceLog): SavedOffset | undefined {
    return this.#offsets.get(group)!.find(({ topic, partition }) => topic === log.topic && partition === log.partition)
  }

  #expectCommit(group: SourceGroup, match: Match): void {
    const { log, copy } = match
    const found = this.#find(group, log)
    const timeline = group.commits.get(log)
    const recent = timeline?.since(this.#promises.timeMs) ?? [null]
    // A mirror deletes no offsets.
    const history = recent.includes(null) ? (timeline?.since(0) ?? recent) : recent
    const at = history.findIndex(commit => commit?.metadata === found?.metadata)
    const subject = `${group.id} has ${log.name} at ${found?.offset} (${found?.metadata})`
    if (at < 0) throw new Violation(`groups continue: ${subject}, not ${recent[0]?.offset} (${recent[0]?.metadata})`)
    if (found !== undefined && log.branch.since(0).length === 1) {
      // An offset after the end of the log moves back, but not before a record.
      const { offset } = history[at]!
      const repeats = [...copy.rows.values()].some(row => row.offset >= found.offset && row.offset < offset)
      // The group may consume records twice only if the source has deleted its committed offset, because the mirror
      // then stops advancing the offset in the target.
      if ((repeats && !recent.includes(null)) || found.offset > offset)
        throw new Violation(`groups continue: ${subject}, not ${offset}`)
    }
    for (const commit of history.slice(0, at + 1)) if (commit !== null) this.#expectDone(subject, commit, match)
    for (const commit of history.slice(at + 1))
      if (commit !== null) this.#expectRepeatable(subject, commit, timeline!.timeOf(commit), match)
  }

  /** The pipeline does not repeat this commit, so the target must have its output. */
  #expectDone(subject: string, { inputs, outputs, transaction }: Commit, input: Match): void {
    for (const [name, matches] of this.#topics.matches) {
      const lost = outputs.find(batch =>
        matches.every(({ branch, copy }) => batch.endOffset > copy.end && branch.includes(batch)),
      )
      if (lost)
        throw new Violation(`pipelines continue: ${subject}, but ${name} lacks its output at ${lost.baseOffset}`)
    }
    if (transaction === null || !this.#promises.isExact(transaction) || input.log.branch.since(0).length > 1) return
    const undone = inputs.find(
      batch =>
        batch.transaction &&
        !this.#isInPast(batch) &&
        batch.endOffset > input.log.start.value &&
        this.#promises.isExact(batch.transaction),
    )
    if (undone)
      throw new Violation(`pipelines continue: ${subject}, and will get its input at ${undone.baseOffset} again`)
  }

  /** The pipeline must repeat this commit, so it needs its input, and must not have its output yet. */
  #expectRepeatable(
    subject: string,
    { inputs, transaction }: Commit,
    appliedMs: number,
    { log, branch, copy }: Match,
  ): void {
    if (transaction !== null && this.#topics.isKept(transaction)) {
      if (this.#promises.isExact(transaction))
        throw new Violation(`pipelines continue: ${subject}, which is behind its output`)
      return
    }
    // What was deleted before the commit, the pipeline of the source could not have repeated either.
    const isPurged = ({ offset }: { offset: number }) =>
      !copy.rows.has(offset) &&
      offset >= log.start.at(appliedMs) &&
      offset < log.start.value &&
      !this.#promises.isLostOnBothSides(log, offset)
    const purged = inputs.filter(batch => branch.includes(batch) && batch.rows.some(isPurged))
    // If the source has lost a marker, the next one of that producer decides the batch.
    const lost = purged.find(batch => {
      const marker = findMarkers(branch).get(batch)
      return marker?.kind === 'COMMIT' ? this.#isInPast(marker) : batch.kind === 'plain' && this.#isInPast(batch)
    })
    if (lost !== undefined)
      throw new Violation(`pipelines continue: ${subject}, but its input at ${lost.baseOffset} is missing`)
  }

  /** Whether no producer will write the batch again after the promotion. */
  #isInPast({ transaction, timestamp }: SourceBatch): boolean {
    return transaction === null ? timestamp < this.#promises.timeMs : this.#topics.isKept(transaction)
  }

  /** A share group skips no record. It starts no earlier than stored, and with status 0 after the finished records. */
  #expectShare(group: SourceGroup, { log, copy }: Match): void {
    const found = this.#find(group, log)?.offset
    const history = group.shares.get(log)?.since(this.#promises.timeMs) ?? [null]
    if (found === undefined && history.includes(null)) return
    const states = history.filter(state => state !== null)
    const least = Math.min(
      copy.end,
      states[0]?.[this.#promises.isComplete ? 'firstUnacknowledged' : 'storedStart'] ?? 0,
    )
    const most = Math.max(-1, ...states.map(state => Math.max(state.firstUnacknowledged, log.start.value)))
    if (found === undefined || found < least || found > most)
      throw new Violation(`groups continue: ${group.id} has ${log.name} at ${found}, not ${least} to ${most}`)
  }
}
