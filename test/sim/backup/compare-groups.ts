/** Compares restored groups with the history of the source. compare-topics.ts says which moments count. */
import { isDeepStrictEqual } from 'node:util'
import { type Match, passing, type TopicComparison } from './compare-topics.js'
import { isReported } from './problems.js'
import type { Restored } from './restored.js'
import type { Commit, SourceCluster, SourceGroup } from './source/cluster.js'
import type { SourceBatch } from './source/log.js'
import { Violation } from './world.js'

export class GroupComparison {
  readonly #cluster: SourceCluster
  readonly #restored: Restored
  readonly #topics: TopicComparison
  readonly #timeMs: number

  constructor(cluster: SourceCluster, restored: Restored, topics: TopicComparison) {
    this.#cluster = cluster
    this.#restored = restored
    this.#topics = topics
    this.#timeMs = restored.told.timeMs
  }

  /** A restored offset shows its transaction, as a restored record does. */
  showTransactions(): void {
    for (const { id, commits } of this.#cluster.userGroups) {
      for (const [log, timeline] of commits) {
        const { metadata } = this.#restored.groups.get(id)?.commits.get(log.name) ?? {}
        const { transaction } = timeline.since(this.#timeMs).find(commit => commit?.metadata === metadata) ?? {}
        if (transaction) this.#topics.show(transaction)
      }
    }
  }

  expectSame(): void {
    const { problems } = this.#restored.told
    for (const group of this.#cluster.userGroups.filter(({ id }) => this.#cluster.showsGroup(id))) {
      const options = this.#restored.groups.get(group.id)?.options ?? {}
      if (!group.options.since(this.#timeMs).some(one => isDeepStrictEqual(one, options))) {
        throw new Violation('options', `group ${group.id} has ${JSON.stringify(options)}`)
      }
      if (isReported(problems, 'groups-not-copied')) {
        this.#expectEarlierCommits(group)
        continue
      }
      for (const matches of this.#topics.matches.values()) {
        passing(matches, match =>
          group.type === 'share' ? this.#expectShare(group, match) : this.#expectCommit(group, match),
        )
      }
    }
  }

  /**
   * Checks a group's offsets if the backup has reported that it could not read the groups. The restored offsets may
   * then be old or absent, but must not be ahead of what the group has committed.
   */
  #expectEarlierCommits({ id, commits }: SourceGroup): void {
    for (const [name, found] of this.#restored.groups.get(id)?.commits ?? []) {
      const history = [...commits].flatMap(([log, timeline]) => (log.name === name ? timeline.since(0) : []))
      if (!history.some(commit => commit?.metadata === found.metadata && commit.offset >= found.offset))
        throw new Violation('offsets', `${id} has ${name} at ${found.offset}, which it never had`)
    }
  }

  #expectCommit(group: SourceGroup, match: Match): void {
    const { log, restored } = match
    const found = this.#restored.groups.get(group.id)?.commits.get(log.name)
    const history = group.commits.get(log)?.since(this.#timeMs) ?? [null]
    const at = history.findIndex(commit => commit?.metadata === found?.metadata)
    const subject = `${group.id} has ${log.name} at ${found?.offset} (${found?.metadata})`
    if (at < 0) throw new Violation('offsets', `${subject} instead of ${history[0]?.offset} (${history[0]?.metadata})`)
    if (found !== undefined) {
      // An offset after the end of the log moves back, but not before a record.
      const { offset } = history[at]!
      const repeats = [...restored.rows.keys()].some(one => one >= found.offset && one < offset)
      if (repeats || found.offset > Math.min(offset, restored.end))
        throw new Violation('offsets', `${subject} instead of ${offset}`)
    }
    for (const commit of history.slice(0, at + 1)) if (commit !== null) this.#expectDone(subject, commit, match)
    for (const commit of history.slice(at + 1)) {
      if (commit !== null) this.#expectRepeatable(subject, commit, group.commits.get(log)!.timeOf(commit), match)
    }
  }

  /** The restored pipeline does not repeat this commit, so the restore must have its output. */
  #expectDone(subject: string, { inputs, outputs, transaction }: Commit, input: Match): void {
    for (const [name, matches] of this.#topics.matches) {
      const lost = outputs.find(batch =>
        matches.every(({ branch, restored }) => batch.endOffset > restored.end && branch.includes(batch)),
      )
      if (lost) throw new Violation('pipelines', `${subject}, but ${name} lacks its output at ${lost.baseOffset}`)
    }
    if (transaction === null || !this.#isExact(transaction.producerId)) return
    const undone = inputs.find(batch => batch.transaction && !this.#isInPast(batch) && this.#isIntact(batch, input))
    if (undone)
      throw new Violation('pipelines', `${subject}, and will get its input at ${undone.baseOffset} a second time`)
  }

  /** The restored pipeline must repeat this commit, so it needs its input, and must not have its output yet. */
  #expectRepeatable(
    subject: string,
    { inputs, transaction }: Commit,
    appliedMs: number,
    { log, restored }: Match,
  ): void {
    if (transaction !== null && this.#topics.isKept(transaction)) {
      if (this.#isExact(transaction.producerId))
        throw new Violation('pipelines', `${subject}, which is behind its output`)
      return
    }
    // What was deleted before the commit, the pipeline of the source could not have repeated either.
    const isPurged = ({ offset }: { offset: number }) => offset < restored.start && offset >= log.start.at(appliedMs)
    const lost = inputs.find(batch => this.#isInPast(batch) && batch.rows.some(isPurged))
    if (lost === undefined || isReported(this.#restored.told.problems, 'records-overtaken', log)) return
    throw new Violation(
      'pipelines',
      `${subject}, but its input at ${lost.baseOffset} is before the start, ${restored.start}`,
    )
  }

  /** Whether no producer will write the batch again after the restore. */
  #isInPast({ transaction, timestamp }: SourceBatch): boolean {
    return transaction === null ? timestamp < this.#timeMs : this.#topics.isKept(transaction)
  }

  #isIntact({ transaction }: SourceBatch, { log }: Match): boolean {
    return this.#isExact(transaction!.producerId) && log.branch.since(this.#timeMs).length === 1
  }

  /** Otherwise the user was told that a pipeline may process some records twice. */
  #isExact(producerId: number): boolean {
    const { hasExactOffsets, problems } = this.#restored.told
    return hasExactOffsets && !isReported(problems, 'unproven-transaction', { producerId })
  }

  /** A share group skips no record. It starts after the finished ones, unless the backup reports a problem. */
  #expectShare(group: SourceGroup, { log, restored }: Match): void {
    const found = this.#restored.groups.get(group.id)?.shareStarts.get(log.name)
    const history = group.shares.get(log)?.since(this.#timeMs) ?? [null]
    if (found === undefined && history.includes(null)) return
    const states = history.filter(state => state !== null)
    const isIdle = states[0]?.firstUnacknowledged === log.end && log.branch.since(this.#timeMs).length === 1
    const isKnown = isIdle || !isReported(this.#restored.told.problems, 'unproven-offsets', { group: group.id })
    const least = Math.min(restored.end, states[0]?.[isKnown ? 'firstUnacknowledged' : 'storedStart'] ?? 0)
    const most = Math.max(-1, ...states.map(state => Math.max(state.firstUnacknowledged, restored.start)))
    if (isIdle) this.#cluster.world.count('check: share group without lag')
    if (found !== undefined && found >= least && found <= most) return
    throw new Violation('offsets', `share group ${group.id} has ${log.name} at ${found} instead of ${least} to ${most}`)
  }
}
