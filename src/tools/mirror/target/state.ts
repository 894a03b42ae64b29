/**
 * The format of a mirror's state, version 1. Partition 0 of the state topic has one JSON record for each change. A
 * record sets or removes rows of several tables at once, so a checkpoint is stored whole or not at all.
 */

import type { ClusterTraits } from '../../../kafka-client/cluster-identity.js'
import { Failure } from '../../../kafka-client/failure.js'
import type { OffsetRange } from '../../../kafka-client/gaps.js'
import type { TopicPartition } from '../../../kafka-client/partitions.js'
import type { SchemaId } from '../../../serde/framing.js'
import type { Problem } from '../../transfer/report.js'
import type { TopicSelection } from '../../transfer/source/selection.js'
import type { MirrorSettings, Promotion } from '../types.js'
import { migrateChange, type StoredChange, toStoredChange } from './migration.js'

const VERSION = 1

export interface MirrorOrigin {
  readonly clusterId: string | null
  /** Tells the source from other clusters with its id. */
  readonly traits: ClusterTraits
  /** Marks the schemas of this source in the target. If it is absent, the cluster id marks them. */
  readonly schemaLabel?: string | undefined
  readonly settings: MirrorSettings
  readonly startedMs: number
  /** Whether the schemas come from the API of a registry. Its URL is not stored, because it may have a password. */
  readonly readsRegistry: boolean
}

/** A moment of the source for which the target has all records, whole transactions, and the offsets of groups. */
export interface Checkpoint {
  readonly number: number
  readonly timeMs: number
  /** Whether the source has got no record since the previous checkpoint, and its options were read again. */
  readonly isQuiet: boolean
  readonly hasExactOffsets: boolean
  /** Some of the share groups that may have acknowledged records after their start offsets. */
  readonly unprovenShareGroups?: readonly string[]
  readonly unprovenProducers: readonly number[]
  /** Some of the producers that have an open transaction in the source. */
  readonly openProducers: readonly number[]
  /** The compacted partitions in which the target may lack the latest value of some keys. */
  readonly unprovenTables: readonly TopicPartition[]
  readonly selection: TopicSelection
  /** The selected topics that have no copy in the target. */
  readonly absentTopics: readonly string[]
}

export interface Heartbeat {
  readonly number: number
  readonly timeMs: number
  readonly isSourceReachable: boolean
  /** False in the last heartbeat of a mirror that was told to stop. */
  readonly isRunning: boolean
  /** Whether this run has taken no checkpoint yet, so that its lag may be higher than it knows. */
  readonly isCatchingUp: boolean
  readonly waitsFor: readonly Problem[]
}

/** The options that a mirror has set. Null stands for a change that the target may or may not have taken. */
export type AppliedOptions = Readonly<Record<string, string | null>>

export interface TopicRow {
  /** The id of the topic in the source, or null if the source has no topic ids. */
  readonly sourceId: string | null
  /** The id of the copy. It is null from just before the copy is created until its id is known. */
  readonly id: string | null
  /** Whether the topic is older than the mirror, and no checkpoint has covered it yet. */
  readonly isUnfinished: boolean
  /** Since when checkpoints have left out a partition of the topic. Null if the last one has covered all. */
  readonly leftOutSinceMs: number | null
  /** The options that the mirror has last given to the copy. Only changes at the source are applied. */
  readonly options: AppliedOptions
}

/** The part of the last checkpoint that concerns one partition. */
export interface CutRow extends TopicPartition {
  readonly startOffset: number
  readonly endOffset: number
  /**
   * Set if the source's log ends with an offset gap that begins at `endOffset`. The value is the end of that gap. At a
   * failover, the mirrored partition is padded up to this offset.
   */
  readonly paddedEndOffset?: number
  /** The offsets of the COMMIT markers before `endOffset` whose transactions the checkpoint does not include. */
  readonly lateCommits: readonly number[]
}

export type EpochStart = readonly [leaderEpoch: number, offset: number]

export interface HistoryRow extends TopicPartition {
  /** Where the source's latest leader epochs begin. The copy cannot tell, because it has the target's epochs. */
  readonly epochs: readonly EpochStart[]
  /** The broker of the source that has sent the first batch. */
  readonly firstLeader: number | null
  /** Where the first copy of a compacted partition has caught up. From there on, any replica will do. */
  readonly caughtUpOffset?: number | null
  /** Why the partition is no longer copied. */
  readonly stopped: string | null
  /** Whether the partition was stopped because of a damaged batch in the source. */
  readonly isSourceDamaged?: boolean
  /** Whether the source may have removed tombstones before they were copied. */
  readonly mayLackTombstones: boolean
  /** Whether the mirror has ever seen compaction enabled for the topic. If so, offset gaps do not count as losses. */
  readonly wasCompacted?: boolean
  /** Some of the schema ids that the copied records have. */
  readonly schemaIds?: readonly SchemaId[]
  /** One offset range that spans all gaps where the source may have lost records. */
  readonly missing?: OffsetRange | null
  /** The range of the records that the source deleted before they were copied. */
  readonly deleted?: OffsetRange | null
}

export interface ProgressRow extends TopicPartition {
  readonly endOffset: number
  readonly sourceEndOffset: number
  /** When the source last had nothing that the copy lacks. Null stands for the time of the heartbeat. */
  readonly currentMs: number | null
  readonly stopped: string | null
}

export interface OffsetRow extends TopicPartition {
  readonly group: string
  readonly type: string
  readonly offset: number
  readonly metadata: string
  /** The highest offset that this row has had. A higher one in the target is the work of a consumer there. */
  readonly highest: number
  /** Since when the source no longer has this offset. */
  readonly goneSinceMs: number | null
}

export interface Singles {
  readonly origin: MirrorOrigin
  readonly checkpoint: Checkpoint
  readonly heartbeat: Heartbeat
  readonly problems: readonly Problem[]
  /** The keys of the ACLs that the mirror has created. */
  readonly acls: readonly string[]
  /** It is stored when all staged batches are appended. Once it `isSettled`, the topics only need to be released. */
  readonly promotion: { readonly result: Promotion; readonly isSettled: boolean }
}

/** `topics` is keyed by topic name, `groupOptions` by group, `offsets` by `offsetKey`, and the others by `nameOf`. */
interface Rows {
  readonly topics: TopicRow
  readonly cuts: CutRow
  readonly histories: HistoryRow
  readonly progress: ProgressRow
  readonly offsets: OffsetRow
  readonly groupOptions: AppliedOptions
}

const TABLES = ['topics', 'cuts', 'histories', 'progress', 'offsets', 'groupOptions'] as const

/** New values, and pairs of a key and its new row. A null row removes the key. */
export type StateChange = Partial<Singles> & {
  readonly [Table in keyof Rows]?: readonly (readonly [string, Rows[Table] | null])[]
}

export function offsetKey({ group, topic, partition }: Pick<OffsetRow, 'group' | 'topic' | 'partition'>): string {
  return `${topic} ${partition} ${group}`
}

/** Returns the end offset that the mirrored partition would have after a failover, if no further batch arrives. */
export function paddedEndOf(cut: CutRow | undefined): number {
  return cut?.paddedEndOffset ?? cut?.endOffset ?? 0
}

/**
 * Compares two cuts of one partition. Writers use it and `isSameProgress` to leave out the rows of idle partitions,
 * because the general comparison of `encodeChange` is too slow for thousands of rows.
 */
export function isSameCut(row: CutRow, old: CutRow | undefined): boolean {
  return (
    row.endOffset === old?.endOffset &&
    row.startOffset === old.startOffset &&
    row.paddedEndOffset === old.paddedEndOffset &&
    row.lateCommits.length === old.lateCommits.length &&
    row.lateCommits.every((offset, at) => offset === old.lateCommits[at])
  )
}

export function isSameProgress(row: ProgressRow, old: ProgressRow | undefined): boolean {
  return (
    row.endOffset === old?.endOffset &&
    row.sourceEndOffset === old.sourceEndOffset &&
    row.currentMs === old.currentMs &&
    row.stopped === old.stopped
  )
}

export class MirrorState {
  values: Partial<Singles> = {}
  readonly topics = new Map<string, TopicRow>()
  readonly cuts = new Map<string, CutRow>()
  readonly histories = new Map<string, HistoryRow>()
  readonly progress = new Map<string, ProgressRow>()
  readonly offsets = new Map<string, OffsetRow>()
  readonly groupOptions = new Map<string, Rows['groupOptions']>()

  /** The problems that the mirror has last reported. */
  get problems(): readonly Problem[] {
    return this.values.problems ?? []
  }

  /** Encodes the part of `change` that differs from the state. Returns null if nothing does. */
  encodeChange(change: StateChange): Buffer | null {
    const news = Object.entries(change).flatMap(([name, value]): [string, unknown][] => {
      const table = TABLES.find(one => one === name)
      if (table === undefined) return differs(value, this.values[name as keyof Singles]) ? [[name, value]] : []
      const rows = (change[table] ?? []).filter(([key, row]) => differs(row, this[table].get(key)))
      return rows.length === 0 ? [] : [[name, rows]]
    })
    return news.length === 0 ? null : encode(Object.fromEntries(news), false)
  }

  /** Encodes the whole state as one record, which replaces all earlier ones. */
  encodeSnapshot(): Buffer {
    return encode({ ...this.values, ...Object.fromEntries(TABLES.map(table => [table, [...this[table]]])) }, true)
  }

  replay(record: Uint8Array): void {
    const { isSnapshot, change } = decode(record)
    for (const table of TABLES) {
      const rows: Map<string, unknown> = this[table]
      if (isSnapshot) rows.clear()
      for (const [key, row] of change[table] ?? []) {
        if (row === null) rows.delete(key)
        else rows.set(key, row)
      }
    }
    const values = Object.entries(change).filter(([name]) => !TABLES.some(table => table === name))
    this.values = { ...(isSnapshot ? {} : this.values), ...Object.fromEntries(values) }
  }
}

/** Compares JSON values without encoding them, because it runs for many rows several times a second. */
function differs(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return (a ?? null) !== (b ?? null)
  const [one, other] = [a as Record<string, unknown>, b as Record<string, unknown>]
  for (const key in one) if (differs(one[key], other[key])) return true
  for (const key in other) if (!Object.hasOwn(one, key)) return true
  return false
}

function encode(change: StateChange, isSnapshot: boolean): Buffer {
  return Buffer.from(JSON.stringify({ version: VERSION, isSnapshot, change: toStoredChange(change) }))
}

function decode(record: Uint8Array): { readonly isSnapshot: boolean; readonly change: StateChange } {
  let found: { version?: unknown; isSnapshot: boolean; change: StoredChange } | null = null
  try {
    found = JSON.parse(Buffer.from(record).toString())
  } catch {
    // The check below reports it.
  }
  if (found?.version === VERSION && found.change instanceof Object)
    return { ...found, change: migrateChange(found.change) }
  if (typeof found?.version !== 'number' || found.version <= VERSION) {
    throw new Failure("the mirror's state topic has a record that no mirror has written")
  }
  throw new Failure(`the mirror's state has version ${found.version}, and needs a newer Ottla`)
}
