/** Voters of the quorum, their endpoints, and the changes of the voter set in the log. All values are immutable. */
import type { KRaftVersionRecord, VotersRecord } from '#protocol/internal/raft-records.js'
import { type InputOf, type ValueOf, ZERO_UUID } from '#protocol/schema.js'
import type { Address } from '../runtime/host-addresses.js'

/** The supported levels of kraft.version. */
export const kraftVersions = { min: 0, max: 1 } as const

/** Identifies a replica of the metadata log by node id and directory id (KIP-853). */
export interface ReplicaKey {
  readonly id: number
  /** The directory id as text; the zero uuid if it is unknown (static voters, old peers). */
  readonly directoryId: string
}

/** One listener of a node. */
export interface RaftEndpoint {
  readonly name: string
  readonly host: string
  readonly port: number
}

export interface Voter {
  readonly key: ReplicaKey
  readonly endpoints: readonly RaftEndpoint[]
  /** The supported levels of kraft.version. */
  readonly minKRaftVersion: number
  readonly maxKRaftVersion: number
}

/** The voters of the quorum, sorted by id and without duplicates. */
export type VoterSet = readonly Voter[]

export function replicaKey(id: number, directoryId: string = ZERO_UUID): ReplicaKey {
  return { id, directoryId }
}

export function hasDirectory(key: ReplicaKey): boolean {
  return key.directoryId !== ZERO_UUID
}

export function sameReplica(a: ReplicaKey, b: ReplicaKey): boolean {
  return a.id === b.id && a.directoryId === b.directoryId
}

/** Whether `key` is this voter. A voter without a directory id matches any directory of its node. */
export function matchesVoter(voter: ReplicaKey, key: ReplicaKey): boolean {
  return voter.id === key.id && (!hasDirectory(voter) || voter.directoryId === key.directoryId)
}

/** Formats a replica as 'id-directory', or as its id if the directory is unknown. */
export function describeReplica(key: ReplicaKey): string {
  return hasDirectory(key) ? `${key.id}-${key.directoryId}` : String(key.id)
}

export function voterSet(voters: readonly Voter[]): VoterSet {
  const sorted = [...voters].sort((a, b) => a.key.id - b.key.id)
  for (let i = 1; i < sorted.length; i++) {
    if (sorted[i]!.key.id === sorted[i - 1]!.key.id) throw new RangeError(`duplicate voter ${sorted[i]!.key.id}`)
  }
  return sorted
}

export function findVoter(voters: VoterSet, id: number): Voter | undefined {
  return voters.find(voter => voter.key.id === id)
}

export function isVoter(voters: VoterSet, key: ReplicaKey): boolean {
  const voter = findVoter(voters, key.id)
  return voter !== undefined && matchesVoter(voter.key, key)
}

export function endpointsOf(voters: VoterSet, id: number): readonly RaftEndpoint[] {
  return findVoter(voters, id)?.endpoints ?? []
}

/** The address of the listener with this name; null if there is none. */
export function addressOn(endpoints: readonly RaftEndpoint[], listenerName: string): Address | null {
  return endpoints.find(endpoint => endpoint.name === listenerName) ?? null
}

/** Whether two addresses are equal. False if either is null. */
export function sameAddress(a: Address | null, b: Address | null): boolean {
  return a !== null && b !== null && a.host === b.host && a.port === b.port
}

/** Returns the voter set with `voter` added; null if its id is already in the set. */
export function withVoter(voters: VoterSet, voter: Voter): VoterSet | null {
  return findVoter(voters, voter.key.id) === undefined ? voterSet([...voters, voter]) : null
}

/** Returns the voter set without the replica `key`; null if that replica is not a voter or is the only voter. */
export function withoutVoter(voters: VoterSet, key: ReplicaKey): VoterSet | null {
  const voter = findVoter(voters, key.id)
  if (voter === undefined || !sameReplica(voter.key, key) || voters.length === 1) return null
  return voters.filter(other => other !== voter)
}

/** Returns the voter set with this voter's entry replaced; null if the voter is not in the set. */
export function withUpdatedVoter(voters: VoterSet, voter: Voter): VoterSet | null {
  if (!isVoter(voters, voter.key)) return null
  return voters.map(other => (other.key.id === voter.key.id ? voter : other))
}

/** Whether the set contains outdated information about this voter. False if it is not a voter. */
export function needsUpdate(voters: VoterSet, voter: Voter): boolean {
  const entry = findVoter(voters, voter.key.id)
  if (entry === undefined || !matchesVoter(entry.key, voter.key)) return false
  return (
    !sameReplica(entry.key, voter.key) ||
    entry.minKRaftVersion !== voter.minKRaftVersion ||
    entry.maxKRaftVersion !== voter.maxKRaftVersion ||
    !sameEndpoints(entry.endpoints, voter.endpoints)
  )
}

function sameEndpoints(a: readonly RaftEndpoint[], b: readonly RaftEndpoint[]): boolean {
  if (a.length !== b.length) return false
  return a.every(one => b.some(two => two.name === one.name && two.host === one.host && two.port === one.port))
}

export function votersFromRecord(record: ValueOf<typeof VotersRecord>): VoterSet {
  return voterSet(
    record.voters.map(voter => ({
      key: replicaKey(voter.voterId, voter.voterDirectoryId),
      endpoints: voter.endpoints.map(({ name, host, port }) => ({ name, host, port })),
      minKRaftVersion: voter.kRaftVersionFeature.minSupportedVersion,
      maxKRaftVersion: voter.kRaftVersionFeature.maxSupportedVersion,
    })),
  )
}

export function votersToRecord(voters: VoterSet): InputOf<typeof VotersRecord> {
  return {
    version: 0,
    voters: voters.map(voter => ({
      voterId: voter.key.id,
      voterDirectoryId: voter.key.directoryId,
      endpoints: voter.endpoints.map(({ name, host, port }) => ({ name, host, port })),
      kRaftVersionFeature: {
        minSupportedVersion: voter.minKRaftVersion,
        maxSupportedVersion: voter.maxKRaftVersion,
      },
    })),
  }
}

export function kraftVersionToRecord(kraftVersion: number): InputOf<typeof KRaftVersionRecord> {
  return { version: 0, kRaftVersion: kraftVersion }
}

/** A voter set or kraft.version from a control record. For a snapshot, `offset` is the last offset that it covers. */
export interface QuorumChange {
  readonly offset: number
  readonly voters?: VoterSet
  readonly kraftVersion?: number
}

/**
 * The voter sets and kraft versions in the log. A set applies as soon as its record is appended, even if it is not
 * committed. If the log is truncated below the record, the previous set applies again.
 *
 * The voters of the bootstrap snapshot count as a record at offset -1. Without any record, the static voters apply.
 */
export class QuorumHistory {
  readonly #staticVoters: VoterSet
  #changes: QuorumChange[] = []

  constructor(staticVoters: VoterSet) {
    this.#staticVoters = staticVoters
  }

  /** Adds a change. Offsets must not decrease. */
  add(change: QuorumChange): void {
    this.#changes.push(change)
  }

  /** The current voters; the static ones if there is no record. */
  get voters(): VoterSet {
    return this.votersAt(Infinity) ?? this.#staticVoters
  }

  /** The log offset of the current voter set. Null for static voters; -1 if it is from the bootstrap snapshot. */
  get votersOffset(): number | null {
    return this.#changes.findLast(change => change.voters !== undefined)?.offset ?? null
  }

  /** The previous voter set, or the current one if the voters have never changed. */
  get previousVoters(): VoterSet {
    const { votersOffset } = this
    return votersOffset === null ? this.#staticVoters : (this.votersAt(votersOffset - 1) ?? this.voters)
  }

  get kraftVersion(): number {
    return this.kraftVersionAt(Infinity)
  }

  /** The voters at `offset`; null if no record up to there contains any. */
  votersAt(offset: number): VoterSet | null {
    return this.#changes.findLast(change => change.voters !== undefined && change.offset <= offset)?.voters ?? null
  }

  kraftVersionAt(offset: number): number {
    const change = this.#changes.findLast(change => change.kraftVersion !== undefined && change.offset <= offset)
    return change?.kraftVersion ?? 0
  }

  /** Removes changes from `endOffset` on. */
  truncateTo(endOffset: number): void {
    this.#changes = this.#changes.filter(change => change.offset < endOffset)
  }

  /** Replaces all changes with those of a snapshot. */
  reset(changes: readonly QuorumChange[]): void {
    this.#changes = [...changes]
  }

  /** Removes the changes before `startOffset`, but keeps the voter set and kraft.version that apply there. */
  trimBefore(startOffset: number): void {
    const voters = this.#changes.findLast(change => change.offset < startOffset && change.voters !== undefined)
    const version = this.#changes.findLast(change => change.offset < startOffset && change.kraftVersion !== undefined)
    this.#changes = this.#changes.filter(
      change => change.offset >= startOffset || change === voters || change === version,
    )
  }
}
