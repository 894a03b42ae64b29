/** Counting votes, and the rules for granting one (KIP-595, KIP-996). */

import { hasDirectory, type ReplicaKey, sameReplica, type VoterSet } from '../../metadata/voters.js'
import type { ElectionState } from './log-queries.js'

/** One election. Each voter counts once; a majority decides. */
export class Election {
  readonly #votes = new Map<number, 'granted' | 'rejected' | null>()
  /** The voters that have refused a connection, or fell silent as the leader. They still get vote requests. */
  readonly #down = new Set<number>()

  /** Starts an election in which `localId` has voted for itself. */
  constructor(voters: VoterSet, localId: number) {
    for (const voter of voters) this.#votes.set(voter.key.id, null)
    this.record(localId, true)
  }

  /** Records a vote. Nodes that are not voters are ignored. */
  record(voterId: number, granted: boolean): void {
    if (this.#votes.has(voterId)) this.#votes.set(voterId, granted ? 'granted' : 'rejected')
  }

  /** Forgets a voter's rejection, so that it is asked again. */
  askAgain(voterId: number): void {
    if (this.#votes.get(voterId) === 'rejected') this.#votes.set(voterId, null)
  }

  /** Records that a voter is probably down. Returns true if the voter was not known to be down before. */
  recordDown(voterId: number): boolean {
    const isNew = !this.#down.has(voterId)
    this.#down.add(voterId)
    return isNew
  }

  get isWon(): boolean {
    return this.#count('granted') >= this.#majority
  }

  /** Whether a majority is impossible, even if all missing votes are granted. */
  get isLost(): boolean {
    return this.#count('granted') + this.#count(null) < this.#majority
  }

  /**
   * Whether the vote is split: at least one voter has rejected this node, and the granted votes cannot reach a majority
   * even if all undecided voters that are up grant theirs.
   */
  get isSplit(): boolean {
    const possible = this.#count('granted') + this.missing.filter(id => !this.#down.has(id)).length
    return this.#count('rejected') > 0 && possible < this.#majority
  }

  /** Voters that have not responded. */
  get missing(): readonly number[] {
    return this.#ids(null)
  }

  /** Voters that granted their vote, in ascending order. */
  get granting(): readonly number[] {
    return this.#ids('granted')
  }

  get #majority(): number {
    return Math.floor(this.#votes.size / 2) + 1
  }

  #count(vote: 'granted' | 'rejected' | null): number {
    return this.#ids(vote).length
  }

  #ids(wanted: 'granted' | 'rejected' | null): number[] {
    const ids: number[] = []
    for (const [id, vote] of this.#votes) if (vote === wanted) ids.push(id)
    return ids
  }
}

export interface VoteQuestion {
  readonly preVote: boolean
  readonly candidate: ReplicaKey
  /** The candidate's log is at least as complete as this node's log. */
  readonly isUpToDate: boolean
}

/** The parts of a role that matter for votes. */
export interface VotingRole {
  readonly name: 'unattached' | 'prospective' | 'candidate' | 'leader' | 'follower' | 'resigned'
  /** The leader that this node knows; -1 if it knows none. */
  readonly leaderId: number
  /** The replica that got this node's vote in this epoch. */
  readonly voted: ReplicaKey | null
  /** Whether a follower has fetched from its leader successfully. */
  readonly hasFetched: boolean
}

/** Whether a node may grant its vote. The node must already be in the epoch of the request. */
export function mayGrantVote(role: VotingRole, question: VoteQuestion): boolean {
  if (role.name === 'leader') return false
  if (question.preVote) {
    if (role.name === 'follower' && role.hasFetched) return false
    return question.isUpToDate
  }
  if (role.name !== 'unattached' && role.name !== 'prospective') return false
  if (role.voted !== null) {
    return (
      role.voted.id === question.candidate.id &&
      (!hasDirectory(role.voted) || sameReplica(role.voted, question.candidate))
    )
  }
  return role.leaderId === -1 && question.isUpToDate
}

/** Whether both states give the same quorum-state file. */
export function sameElection(a: ElectionState, b: ElectionState): boolean {
  const sameVote = a.voted === null ? b.voted === null : b.voted !== null && sameReplica(a.voted, b.voted)
  return a.epoch === b.epoch && a.leaderId === b.leaderId && sameVote
}
