/*
 * Watches the destination. When a manifest appears, the auditor restores that backup and compares it with the model, even
 * if its run has failed or was killed. After each change of the store, it restores again each listed backup whose restore
 * has read a changed object. An audit takes no virtual time, and sees no faults of the store.
 */
import { isDeepStrictEqual } from 'node:util'
import type { BackupName } from '#src/tools/backup/format/keys.js'
import { listBackups } from '#src/tools/backup/format/manifest.js'
import { readSource } from '#src/tools/backup/restore/source.js'
import { MemoryStore } from '../../support/stores/memory-store.js'
import type { BucketObject, SimBucket } from '../bucket.js'
import { committed, findMarkers, rowsFrom } from './batches.js'
import { expectCauses, type Run } from './causes.js'
import { GroupComparison } from './compare-groups.js'
import { expectReadableEnds, isSameRow, type Request, TopicComparison } from './compare-topics.js'
import type { Occurrence } from './coverage.js'
import { findSilentlyHidden, isReported } from './problems.js'
import { type Restored, restore } from './restored.js'
import type { SourceCluster } from './source/cluster.js'
import { type BackupWorld, DAY_MS, Violation } from './world.js'

/** A command of the operator. */
export interface Command extends Request, Run {
  /** Whether it saves all topics and groups. */
  readonly isWhole: boolean
  readonly namesTopics: boolean
  readonly isFull: boolean
  /** For how long the operator wants backups to stay, whatever the text of `--keep` means. */
  readonly keepMs: number
}

export interface Audited extends BackupName {
  readonly command: Command
  readonly restored: Restored
  /** The objects that its restore has read. */
  readonly needs: ReadonlyMap<string, BucketObject | undefined>
}

interface Damage {
  readonly original: BucketObject
  readonly isMissing: boolean
  readonly atMs: number
}

export class Auditor {
  /** By the key of the manifest. */
  readonly listed = new Map<string, Audited>()
  /** The command that has last written or deleted each key. */
  readonly #commands = new Map<string, Command>()
  /** When each command last wrote or deleted an object. */
  readonly #changedAtMs = new Map<Command, number>()
  readonly #damage = new Map<string, Damage>()
  /** Damage from before this time was followed by a full backup. */
  #healedMs = 0
  /** The latest time of a backup of the whole cluster that was announced as complete. */
  #announcedMs = 0
  readonly #haveAnnounced = new Set<Command>()
  /** By id. */
  readonly #everListed = new Map<string, Audited>()
  #isDue = false
  readonly #world: BackupWorld
  readonly #cluster: SourceCluster
  readonly #bucket: SimBucket

  constructor(cluster: SourceCluster, bucket: SimBucket) {
    this.#world = cluster.world
    this.#cluster = cluster
    this.#bucket = bucket
  }

  get hasDamage(): boolean {
    return [...this.#damage.values()].some(({ atMs }) => atMs > this.#healedMs)
  }

  get newestWhole(): Audited | undefined {
    return [...this.listed.values()].filter(({ command }) => command.isWhole).sort((a, b) => b.timeMs - a.timeMs)[0]
  }

  /** A command is about to write or delete an object. */
  changing(key: string, command: Command): void {
    this.#commands.set(key, command)
    this.#changedAtMs.set(command, this.#world.nowMs)
    const matters = key.startsWith('manifests/') || [...this.listed.values()].some(({ needs }) => needs.has(key))
    if (matters) this.#auditSoon()
  }

  /** A command has told its user that this backup is complete. */
  announce(id: string): void {
    const { command, restored, timeMs } = this.#everListed.get(id)!
    this.#haveAnnounced.add(command)
    this.#auditSoon()
    if (!command.isWhole) return
    this.#announcedMs = Math.max(this.#announcedMs, timeMs)
    if (!command.isFull || restored.told.problems.length > 0) return
    if (this.hasDamage) this.#world.count('check: full backup after damage')
    this.#healedMs = Math.max(this.#healedMs, command.startedMs)
  }

  #auditSoon(): void {
    if (this.#isDue) return
    this.#isDue = true
    this.#world.scheduler.after(0, null, 'audit', () => void this.#audit().catch(this.#world.fail))
  }

  /** Removes an object or inverts its bytes. */
  damage(key: string, isMissing: boolean): void {
    const { objects } = this.#bucket
    const original = objects.get(key)!
    if (this.#damage.has(key)) return
    this.#damage.set(key, { original, isMissing, atMs: this.#world.nowMs })
    if (isMissing) objects.delete(key)
    else objects.set(key, { ...original, bytes: Buffer.from(original.bytes.map(byte => ~byte)) })
    this.#world.count(isMissing ? 'store: object lost' : 'store: object damaged', key)
  }

  /** A copy of the store without the damage. No backup reads the earlier objects that it needs, so none is blamed for them. */
  repairedStore(): MemoryStore {
    const store = new MemoryStore()
    const { objects } = store.bucket
    for (const [key, object] of this.#bucket.objects) objects.set(key, object)
    for (const [key, { original, isMissing }] of this.#damage)
      if (isMissing || objects.has(key)) objects.set(key, original)
    return store
  }

  async #audit(): Promise<void> {
    this.#isDue = false
    const { nowMs } = this.#world
    const store = this.repairedStore()
    const before = new Map(this.listed)
    this.listed.clear()
    for await (const name of listBackups(store)) {
      const audited = await this.#examine(store, name, before.get(name.key)).catch(error => {
        throw Object.assign(error, { message: `${error.message} (backup ${name.id})` })
      })
      this.listed.set(name.key, audited)
      this.#everListed.set(name.id, audited)
    }
    for (const [key, backup] of before) if (!this.listed.has(key)) this.#expectDispensable(backup)
    await this.#expectRightDefault(store)
    if (this.#world.nowMs !== nowMs) throw new Error('the source has moved on during an audit')
  }

  async #examine(store: MemoryStore, name: BackupName, known: Audited | undefined): Promise<Audited> {
    const { objects, calls } = store.bucket
    if (known && [...known.needs].every(([key, object]) => objects.get(key) === object)) return known
    calls.length = 0
    const restored = await restore(store, { backup: name.id }).catch(error => {
      throw new Violation('listed backups restore', error.message)
    })
    const needs = new Map(calls.filter(call => call.name !== 'list').map(({ key }) => [key, objects.get(key)]))
    const command = known?.command ?? this.#commands.get(name.key)!
    if (known === undefined) this.#compare(name, restored, command)
    else if (!isDeepStrictEqual(restored, known.restored))
      throw new Violation('listed backups restore', 'it has changed')
    return { ...name, command, restored, needs }
  }

  #compare({ id }: BackupName, restored: Restored, command: Command): void {
    const { timeMs, problems, notes, hasExactOffsets } = restored.told
    const { nowMs, scheduler } = this.#world
    this.#world.count(
      'check: backup compared',
      `${id} as of ${Math.round(scheduler.now + timeMs - nowMs)} ${problems.map(({ text }) => text).join(' ')}`,
    )
    if (notes.some(note => note.includes('continues an unfinished')))
      this.#world.count('backup: continues an unfinished one')
    if (hasExactOffsets) this.#world.count('check: exact offsets')
    if (timeMs < Math.floor(command.startedMs) || timeMs > nowMs)
      throw new Violation('records', 'its time is not within its run')
    expectCauses(this.#cluster, command, restored.told)
    for (const { kind } of problems) this.#world.count(`problem: ${kind}` as Occurrence)
    this.#expectHiddenReported(restored, command)
    this.#expectDeletionsReported(restored, command)
    const topics = new TopicComparison(this.#cluster, restored, command)
    const groups = new GroupComparison(this.#cluster, restored, topics)
    topics.expectNothingWrong()
    groups.showTransactions()
    topics.expectNothingMissing()
    if (command.hasGroups) groups.expectSame()
    topics.expectStartOffsets()
    expectReadableEnds(restored)
  }

  #expectHiddenReported({ told }: Restored, { hasTopic, hasGroups }: Command): void {
    const existing = [...this.#cluster.names].filter(([, timeline]) => !timeline.since(told.timeMs).includes(null))
    const topics = existing.map(([name]) => name).filter(hasTopic)
    const wrong = findSilentlyHidden(this.#cluster, told.problems, { topics, hasGroups })
    if (wrong !== undefined) throw new Violation('reported', wrong)
  }

  /** Checks that an incremental backup reports the records that the source deleted before any backup had saved them. */
  #expectDeletionsReported({ told }: Restored, command: Command): void {
    const base = [...this.#everListed.values()].at(-1)
    if (base === undefined || !base.command.isWhole || !command.isWhole || command.isFull || command.allowsGaps) return
    // Skip the check if any command other than this backup and the previous one has changed the store since the
    // previous one began. That command may have saved the deleted records, or forced this backup to start from scratch.
    const isAlone = ([other, atMs]: [Command, number]) =>
      other === command || other === base.command || atMs < base.command.startedMs
    if (![...this.#changedAtMs].every(isAlone) || this.#damage.size > 0 || base.restored.told.problems.length > 0)
      return
    for (const log of this.#cluster.logs) {
      const saved = base.restored.topics.get(log.topic)?.logs[log.partition]
      const isSame = log.createdMs < base.command.startedMs && log.branch.since(base.command.startedMs).length === 1
      if (saved === undefined || !isSame || log.topic.endsWith('-repartition')) continue
      if (log.start.at(command.startedMs) <= saved.end) continue
      this.#world.count('check: deleted record reported')
      if (!isReported(told.problems, 'records-deleted', log, saved.end))
        throw new Violation('reported', `nothing tells that offset ${saved.end} of ${log.name} was deleted unsaved`)
    }
  }

  /** A backup may go if it has expired, and if others have all of it that the source still has. */
  #expectDispensable(gone: Audited): void {
    this.#world.count('check: backup pruned', gone.id)
    const ageMs = Math.round(this.#world.nowMs - gone.timeMs)
    if (ageMs < this.#commands.get(gone.key)!.keepMs)
      throw new Violation('kept backups stay', `${gone.id} was deleted after ${ageMs} ms`)
    const lacksObject = ({ needs }: Audited) => [...needs.keys()].some(key => this.#damage.get(key)?.isMissing)
    if (lacksObject(gone)) return
    const others = [...this.listed.values()].filter(other => !lacksObject(other)).map(({ restored }) => restored)
    for (const log of this.#cluster.logs) {
      const rowAt = ({ topics }: Restored, offset: number) =>
        topics.get(log.topic)?.logs[log.partition]?.rows.get(offset)
      const markers = findMarkers(log.batches)
      const older = committed(log.batches).filter(
        batch => (markers.get(batch)?.transaction?.completedMs ?? batch.timestamp) < gone.timeMs,
      )
      for (const row of rowsFrom(older, log.start.value)) {
        const isIn = (restored: Restored) => isSameRow(row, rowAt(restored, row.offset))
        if (log.cleaned.has(row) || !isIn(gone.restored) || others.some(isIn)) continue
        throw new Violation('last copy', `only ${gone.id} had offset ${row.offset} of ${log.name}`)
      }
    }
    // Check that pruning has not deleted the only backup with a group's offsets. Skip a group that ACLs hide now, if
    // the pruned backup reported hidden groups: a later backup asks only for the groups that its base has known.
    const wasRestricted = isReported(gone.restored.told.problems, 'source-hides-groups', {})
    for (const { id, commits } of this.#cluster.userGroups) {
      if (wasRestricted && !this.#cluster.showsGroup(id)) continue
      for (const [log, timeline] of commits) {
        const isIn = ({ groups }: Restored) => groups.get(id)?.commits.has(log.name)
        if (timeline.since(gone.timeMs).includes(null) || !isIn(gone.restored) || others.some(isIn)) continue
        throw new Violation('last copy', `only ${gone.id} had an offset of ${id} for ${log.name}`)
      }
    }
  }

  /** A backup with `--topics` never stands for the cluster. One that only leaves something out may, with a note. */
  async #expectRightDefault(store: MemoryStore): Promise<void> {
    const whole = this.newestWhole
    if (whole === undefined) return
    const isAmbiguous = [...this.listed.values()].some(
      one => one.command.namesTopics && one.timeMs > whole.timeMs + DAY_MS,
    )
    const source = await readSource(store, {}, '_schemas').catch(error => {
      if (isAmbiguous && error.message.endsWith('Choose one with --backup')) return null
      throw new Violation('newest by default', error.message)
    })
    if (source === null) return
    const { manifest, notes } = source
    const chosen = [...this.listed.values()].find(({ id }) => id === manifest.id)!
    const isTold = !chosen.command.namesTopics && notes.some(note => note.includes('only a part of the cluster'))
    if (!chosen.command.isWhole && !isTold)
      throw new Violation('newest by default', `${chosen.id} has only a part of the cluster`)
    const old = [...chosen.needs.keys()].find(key => (this.#damage.get(key)?.atMs ?? Infinity) <= this.#healedMs)
    if (old !== undefined) throw new Violation('full heals', `a restore chooses ${chosen.id}, which needs ${old}`)
    // A full backup first takes the top of the chain, and then catches up with the backups that it has passed.
    if (chosen.command.isFull && !this.#haveAnnounced.has(chosen.command)) return
    const behindMs = this.#announcedMs - chosen.timeMs
    if (behindMs > 0) throw new Violation('newest by default', `${chosen.id} is ${behindMs} ms older than another`)
  }
}
