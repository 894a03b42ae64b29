/**
 * Computes the option changes that set and remove throttles. There is no separate record of them: each value shows
 * whether a command or automatic balancing has set it, so a later run can clean up after an interrupted one.
 *
 * - A rate ends in 773 if a command set it, or in 779 if automatic balancing did. For example, 52428773.
 * - An entry in a throttled-replicas list gets a twin with an impossible partition number: 7:2 and 1000000007:2.
 * - The "claim" identifies the command that is moving replicas. It is stored as a cluster-wide rate that is too high
 *   to limit anything, such as 1000123456789773.
 *
 * Everything else belongs to a user and is never changed.
 */
import { type ConfigOperation, OPERATIONS } from '../config/alter.js'
import type { ConfigMap } from '../config/layers.js'
import { commaSeparated } from '../config/values.js'
import type { Move } from './goal.js'

export type Owner = 'command' | 'auto'
export type ThrottledMove = Pick<Move, 'topic' | 'partition' | 'from' | 'to'>

/** The throttle rate options. The first one that no user has set cluster-wide also stores a command's claim. */
export const RATE_OPTIONS = [
  'replica.alter.log.dirs.io.max.bytes.per.second',
  'follower.replication.throttled.rate',
  'leader.replication.throttled.rate',
] as const
const LEADERS = 'leader.replication.throttled.replicas'
const FOLLOWERS = 'follower.replication.throttled.replicas'
export const LIST_OPTIONS = [LEADERS, FOLLOWERS] as const

/** Our rates end in these odd digits, so that we can tell them from a user's rate. */
const RATE_ENDINGS: Readonly<Record<Owner, number>> = { command: 773, auto: 779 }
const MARKER_OFFSETS: Readonly<Record<Owner, number>> = { command: 1_000_000_000, auto: 2_000_000_000 }
const UNLIMITED = 1e15

/** Identifies a throttle rate's owner by its last digits. Returns null for a user's rate or no rate. */
export function ownerOfRate(value: string | undefined): Owner | null {
  if (value?.endsWith(String(RATE_ENDINGS.command))) return 'command'
  return value?.endsWith(String(RATE_ENDINGS.auto)) ? 'auto' : null
}

export function isUsersRate(value: string | undefined): boolean {
  return value !== undefined && ownerOfRate(value) === null
}

/** Builds a claim: an unlimited throttle rate that identifies one command. `run` is a random number below 1e9. */
export function claimValue(run: number): string {
  return String(UNLIMITED + run * 1000 + RATE_ENDINGS.command)
}

/** Returns the claim, the marker left by a command that is moving replicas or was interrupted, or null. */
export function claimOf(cluster: ConfigMap): string | null {
  return RATE_OPTIONS.map(name => cluster.get(name)).find(value => ownerOfRate(value) === 'command') ?? null
}

/** Computes the cluster-wide option changes that store `claim`. A null claim removes the stored one. */
export function claimChanges(cluster: ConfigMap, claim: string | null): ConfigOperation[] {
  const place = claim === null ? undefined : RATE_OPTIONS.find(name => !isUsersRate(cluster.get(name)))
  return RATE_OPTIONS.flatMap(name => {
    if (name === place) return cluster.get(name) === claim ? [] : [set(name, claim!)]
    return ownerOfRate(cluster.get(name)) === 'command' ? [remove(name)] : []
  })
}

/**
 * Computes the option changes that limit one node to `bytesPerSecond`, or remove the owner's rates if it is null. A
 * user's rate on the node is kept, and so is a user's lower cluster-wide rate. Automatic balancing replaces a command's
 * rate only after that command has ended.
 */
export function rateChanges(
  owner: Owner,
  current: { readonly node: ConfigMap; readonly cluster: ConfigMap },
  bytesPerSecond: number | null,
): ConfigOperation[] {
  return RATE_OPTIONS.flatMap(name => {
    const [own, shared] = [current.node.get(name), current.cluster.get(name)]
    const setBy = ownerOfRate(own)
    const isLeftOver = setBy === 'command' && claimOf(current.cluster) === null
    if (bytesPerSecond === null || (isUsersRate(shared) && Number(shared) <= bytesPerSecond)) {
      return setBy === owner ? [remove(name)] : []
    }
    if (isUsersRate(own) || (setBy === 'command' && owner === 'auto' && !isLeftOver)) return []
    const value = String(Math.floor(Math.min(bytesPerSecond, UNLIMITED) / 1000) * 1000 + RATE_ENDINGS[owner])
    return own === value ? [] : [set(name, value)]
  })
}

/**
 * Computes the option changes that make `owner`'s entries in a topic's throttled-replica lists match `moves`. We use
 * APPEND and SUBTRACT, because SET would overwrite concurrent changes. A request allows only one operation per option,
 * so apply the result and call this again until it is empty.
 */
export function listChanges(owner: Owner, topic: ConfigMap, moves: readonly ThrottledMove[]): ConfigOperation[] {
  const added = ({ from, to }: ThrottledMove) => to.filter(id => !from.includes(id))
  const copying = moves.filter(move => added(move).length > 0)
  const entries = (nodesOf: (move: ThrottledMove) => readonly number[]) =>
    new Set(copying.flatMap(move => nodesOf(move).map(id => `${move.partition}:${id}`)))
  // Put all old replicas on the leader throttle list, because any of them may become leader during the move.
  const wanted = { [LEADERS]: entries(({ from }) => from), [FOLLOWERS]: entries(added) }
  return LIST_OPTIONS.flatMap(name => listChange(owner, name, entriesOf(topic, name), wanted[name]) ?? [])
}

/** Computes the option changes that remove `owner`'s entries of some partitions, and keep all its other entries. */
export function unlistChanges(owner: Owner, topic: ConfigMap, partitions: ReadonlySet<number>): ConfigOperation[] {
  return LIST_OPTIONS.flatMap(name => {
    const listed = entriesOf(topic, name)
    const kept = ownedEntries(owner, listed).filter(entry => !partitions.has(Number.parseInt(entry, 10)))
    return listChange(owner, name, listed, new Set(kept)) ?? []
  })
}

function listChange(
  owner: Owner,
  name: string,
  listed: ReadonlySet<string>,
  wanted: ReadonlySet<string>,
): ConfigOperation | null {
  if (listed.has('*')) return null
  const other = owner === 'command' ? 'auto' : 'command'
  const isOf = (one: Owner, entry: string) => listed.has(markerFor(one, entry))
  const missing = [...wanted].filter(entry => !listed.has(entry) || (isOf(other, entry) && !isOf(owner, entry)))
  if (missing.length > 0) {
    const value = missing.flatMap(entry => [entry, markerFor(owner, entry)]).join()
    return { name, configOperation: OPERATIONS.append, value }
  }
  const surplus = ownedEntries(owner, listed)
    .filter(entry => !wanted.has(entry))
    .flatMap(entry => (listed.has(entry) && !isOf(other, entry) ? [entry] : []).concat(markerFor(owner, entry)))
  if (surplus.length === 0) return null
  if (surplus.length === listed.size) return remove(name)
  return { name, configOperation: OPERATIONS.subtract, value: surplus.join() }
}

/** The partitions of a topic whose moves the owner has throttled. */
export function throttledPartitions(owner: Owner, topic: ConfigMap): Set<number> {
  const entries = LIST_OPTIONS.flatMap(name => ownedEntries(owner, entriesOf(topic, name)))
  return new Set(entries.map(entry => Number.parseInt(entry, 10)))
}

function entriesOf(topic: ConfigMap, name: string): Set<string> {
  return new Set(commaSeparated(topic.get(name)))
}

function markerFor(owner: Owner, entry: string): string {
  const [partition, node] = entry.split(':')
  return `${Number(partition) + MARKER_OFFSETS[owner]}:${node}`
}

/** Finds the entries that `owner` added to a throttled-replicas list, by looking for its marker entries. */
function ownedEntries(owner: Owner, listed: ReadonlySet<string>): string[] {
  return [...listed].flatMap(marker => {
    const [number, node] = marker.split(':')
    const partition = Number(number) - MARKER_OFFSETS[owner]
    return partition >= 0 && partition < MARKER_OFFSETS.command ? [`${partition}:${node}`] : []
  })
}

function set(name: string, value: string): ConfigOperation {
  return { name, configOperation: OPERATIONS.set, value }
}

function remove(name: string): ConfigOperation {
  return { name, configOperation: OPERATIONS.delete, value: null }
}
