/*
 * Who may commit a partition, from the members' point of view.
 *
 * A frozen member believes that it owns partitions that the group has long given to others. That is harmless if its
 * commits are refused. An accepted commit proves that the member was the owner from the time it got the partition until
 * it sent the commit. These periods must not overlap:
 *
 *   A   got it |----- commit ----- commit|  (frozen)          commit: must be refused
 *   B                                       got it |----- commit|
 *
 * Time is a counter of events. It also is the offset that members commit, so each offset names one commit.
 */
import { Violation } from './history.js'

/** The period in which a member believes that it owns a partition. */
export interface Tenure {
  readonly partition: string
  readonly memberId: string
  readonly from: number
  /** When the last accepted commit was sent; -1 without one. */
  provenUntil: number
}

export interface Commit {
  readonly tenure: Tenure
  readonly offset: number
  /** A failed commit may be in the log. An unanswered one may also still be on its way. */
  outcome: 'unanswered' | 'failed' | 'refused' | 'accepted'
}

/** Checks two invariants of a group: one owner per partition, and committed offsets never decrease. */
export class OwnershipChecker {
  /** A disaster has lost records of the group, so nothing is promised. */
  isVoid = false
  readonly #group: string
  #time = 0
  /** By partition and epoch. */
  readonly #owners = new Map<string, string>()
  /** Tenures with an accepted commit, by partition. */
  readonly #proven = new Map<string, Set<Tenure>>()
  readonly #commits = new Map<number, Commit>()
  readonly #newest = new Map<string, Commit>()

  constructor(group: string) {
    this.#group = group
  }

  /** A member may commit these partitions in this epoch. Static members with one instance id are one `owner`. */
  assigned(owner: string, epoch: number, partitions: readonly string[]): void {
    for (const partition of partitions) {
      const key = `${partition} in epoch ${epoch}`
      const other = this.#owners.get(key) ?? owner
      if (other !== owner) this.#fail('one owner per partition', `${other} and ${owner} both have ${key}`)
      this.#owners.set(key, owner)
    }
  }

  /** A member starts to work on a partition. */
  begin(memberId: string, partition: string): Tenure {
    return { partition, memberId, from: ++this.#time, provenUntil: -1 }
  }

  willCommit(tenure: Tenure): Commit {
    const commit: Commit = { tenure, offset: ++this.#time, outcome: 'unanswered' }
    this.#commits.set(commit.offset, commit)
    return commit
  }

  answered(commit: Commit, outcome: Commit['outcome']): void {
    commit.outcome = outcome
    if (outcome !== 'accepted') return
    const { tenure, offset } = commit
    const { partition, memberId } = tenure
    tenure.provenUntil = Math.max(tenure.provenUntil, offset)
    if (offset > (this.#newest.get(partition)?.offset ?? -1)) this.#newest.set(partition, commit)
    const proven = this.#proven.get(partition) ?? new Set()
    this.#proven.set(partition, proven.add(tenure))
    for (const other of proven) {
      if (other.memberId === memberId || other.provenUntil < tenure.from || tenure.provenUntil < other.from) continue
      this.#fail('one owner per partition', `${other.memberId} and ${memberId} committed ${partition} at the same time`)
    }
  }

  /** The newest accepted commit of each partition. Call before an OffsetFetch request. */
  floors(): ReadonlyMap<string, Commit> {
    return new Map(this.#newest)
  }

  /** The current coordinator returned this offset. */
  fetched(partition: string, offset: number, floor: Commit | undefined): void {
    const commit = this.#commits.get(offset)
    if (offset !== -1 && (commit?.tenure.partition !== partition || commit.outcome === 'refused')) {
      this.#fail('one owner per partition', `${partition} has offset ${offset}, which no owner committed`)
    }
    if (floor === undefined || offset >= floor.offset) return
    // A request on an abandoned connection can arrive after later ones of the same member, as in Kafka.
    if (commit?.outcome === 'unanswered' && commit.tenure.memberId === floor.tenure.memberId) return
    this.#fail('committed offsets never decrease', `${partition} had offset ${floor.offset}, but now has ${offset}`)
  }

  #fail(invariant: string, text: string): void {
    if (!this.isVoid) throw new Violation(`${invariant}: in group ${this.#group}, ${text}`)
  }
}
