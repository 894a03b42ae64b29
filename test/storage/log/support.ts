/** Provides a log on a simulated disk. Tests can observe, delay and fail the disk's operations by name. */
import assert from 'node:assert/strict'
import { crc32 } from '#protocol/records/checksum/crc32.js'
import type { IoMode } from '#storage/directory-io.js'
import type { File } from '#storage/disk.js'
import { offsetName } from '#storage/file-names.js'
import { PartitionLog } from '#storage/log/log.js'
import type { LogConfig } from '#storage/log/log-config.js'
import type { AppendInfo, AppendOptions } from '#storage/log/log-types.js'
import { type LoadLogOptions, loadLog } from '#storage/log/recovery/log-loader.js'
import { type DiskChange, type DiskMachine, SimDisk } from '../../support/disks/sim-disk.js'
import { append, type BatchSpec, batchOf, names, put, type Rig, rig, startMs, topicId } from '../support.js'

export const folder = '/data/events-0'
/** Matches the error of a log whose directory is offline. */
export const offline = { name: 'LogError', code: 'KAFKA_STORAGE_ERROR' }

export function fileOf(offset: number, suffix: string): string {
  return `${folder}/${offsetName(offset)}${suffix}`
}

/** Shortens the paths in a text: `/data/events-0/00000000000000000004.log` becomes `4.log`. */
function shorten(text: string): string {
  return text
    .replaceAll(`${folder}/`, '')
    .replaceAll(folder, 'folder')
    .replaceAll('/data/', '')
    .replace(/\b0+(?=\d)/g, '')
}

/**
 * Observes and controls a simulated disk.
 * Operations have names such as `read 4.log`, `sync folder` and `sync /data`.
 */
class Device implements DiskMachine {
  /** How many syncs have blocked the event loop. */
  blockingSyncs = 0
  readonly #disk: SimDisk
  readonly #open = new Set<File>()
  readonly #changes: string[] = []
  readonly #reads: string[] = []
  #trap: { readonly pattern: RegExp; readonly run: () => void } | null = null
  #held: { readonly name: string; readonly until: Promise<void> } | null = null

  constructor(disk: SimDisk) {
    this.#disk = disk
    disk.machine = this
    const open = disk.open.bind(disk)
    disk.open = (path, options) => {
      const file = open(path, options)
      this.#open.add(file)
      file.close = () => this.#open.delete(file)
      return file
    }
  }

  /** The open files. Temporary files are left out, because the simulated disk never closes them. */
  get openFiles(): string[] {
    return [...this.#open].map(({ path }) => shorten(path)).filter(name => !name.endsWith('.tmp'))
  }

  /** Returns the changes that have completed since the last call. `replace` is a write through a temporary file. */
  takeChanges(): string[] {
    return this.#changes.splice(0)
  }

  /** Returns the files that were read since the last call, each once. */
  takeReads(): string[] {
    return [...new Set(this.#reads.splice(0))]
  }

  /** Calls `run` just before the next operation that matches. */
  before(pattern: RegExp, run: () => void): void {
    this.#trap = { pattern, run }
  }

  /** Fails the next operation that matches. */
  fail(pattern: RegExp, error: Error = diskError('EIO')): void {
    this.before(pattern, () => {
      throw error
    })
  }

  /** Makes the syncs of one file or folder wait until the returned function is called. */
  hold(name: string): () => void {
    let release = () => {}
    this.#held = { name, until: new Promise(resolve => (release = resolve)) }
    return release
  }

  beforeIo(what: string): void {
    const trap = this.#trap
    if (trap?.pattern.test(shorten(what)) !== true) return
    this.#trap = null
    trap.run()
  }

  beforeRead(path: string): void {
    this.#reads.push(shorten(path))
    this.beforeIo(`read ${path}`)
  }

  async waitForDevice(what: string): Promise<void> {
    if (this.#held !== null && shorten(what) === `sync ${this.#held.name}`) await this.#held.until
  }

  blockOnDevice(): void {
    this.blockingSyncs++
  }

  changed(change: DiskChange): void {
    const { kind, path } = change
    const isTemporary = path.endsWith('.tmp')
    if (kind === 'rename') this.#changes.push(shorten(`${isTemporary ? 'replace' : 'rename to'} ${change.to}`))
    else if (kind === 'sync' || kind === 'sync folder') this.#changes.push(shorten(`sync ${path}`))
    else if (kind === 'remove' || !isTemporary) this.#changes.push(shorten(`${kind} ${path}`))
  }

  wallTime(): number {
    return this.#disk.nowMs
  }
}

export interface Watched extends Rig {
  readonly device: Device
}

export function watched(
  changes: Partial<LogConfig> = {},
  mode: IoMode = 'inline',
  disk = new SimDisk('posix'),
): Watched {
  const device = new Device(disk)
  return { ...rig(changes, disk, startMs, mode), device }
}

/**
 * Returns a synced log with one segment for each entry of `epochs`.
 * Each segment has one record of that leader epoch.
 */
export async function segmentsOf(epochs: readonly number[], changes: Partial<LogConfig> = {}): Promise<Watched> {
  const made = watched(changes)
  for (const [offset, epoch] of epochs.entries()) {
    made.log.roll(startMs)
    put(made.log, [`${offset}`], { timestamp: startMs + offset }, epoch)
  }
  await made.log.sync()
  await settled()
  made.device.takeChanges()
  made.device.takeReads()
  made.device.blockingSyncs = 0
  return made
}

/** Stops cleanly, lets `edit` change the files, and starts again. In `queued` mode, no file is cached afterwards. */
export async function reopened(old: Rig, mode: IoMode = 'inline', edit = (_: SimDisk) => {}): Promise<Watched> {
  await old.directory.close(1, log => log.logEndOffset)
  const made = killedAndOpened(old, edit, mode)
  await settled()
  made.device.takeChanges()
  made.device.takeReads()
  return made
}

/** Kills the process, lets `edit` change the files, and starts again. `device` records the I/O of that start. */
export function killedAndOpened(old: Rig, edit = (_: SimDisk) => {}, mode: IoMode = 'inline'): Watched {
  const disk = old.disk.killed()
  edit(disk)
  return watched(old.log.config, mode, disk)
}

/** Lets all promises settle that do not wait for a held operation. */
export function settled(): Promise<void> {
  return new Promise(resolve => setImmediate(resolve))
}

export function isPending(promise: Promise<unknown> | null): Promise<boolean> {
  return Promise.race([Promise.resolve(promise).then(() => false), settled().then(() => true)])
}

export function diskError(code: string): Error {
  return Object.assign(new Error(`${code}: from the test`), { code })
}

/** Takes the log directory offline, as an I/O error in another log would. The disk itself keeps working. */
export function takeOffline(log: PartitionLog): void {
  log.state.environment.fail('an operation of another log', diskError('EIO'))
}

/** Adds a batch to the pending append, without writing it to the log file yet. */
export function gather(log: PartitionLog, buffer = batchOf(), options: Partial<AppendOptions> = {}): AppendInfo {
  const all = { leaderEpoch: 0, nowMs: startMs, origin: 'client', ...options } as const
  return { ...log.appendGathered(buffer, 0, buffer.length, all) }
}

/** Appends batches as a follower does. The follower's leader epoch is higher than that of any batch. */
export function follow(log: PartitionLog, ...batches: (Buffer | BatchSpec)[]): AppendInfo {
  const buffers = batches.map(one => (Buffer.isBuffer(one) ? one : batchOf({ partitionLeaderEpoch: 0, ...one })))
  return append(log, Buffer.concat(buffers), { origin: 'replication', leaderEpoch: 99 })
}

/** Appends one record of this leader epoch as a follower does. */
export function replicate(log: PartitionLog, baseOffset: number, leaderEpoch: number, value: string): void {
  const buffer = batchOf({ values: [value], baseOffset, partitionLeaderEpoch: leaderEpoch })
  append(log, buffer, { leaderEpoch, origin: 'replication' })
}

export function inTransaction(producerId: number, baseSequence = 0): BatchSpec {
  return { producerId, producerEpoch: 0, baseSequence, isTransactional: true }
}

export function batchOfSize(bytes: number, spec: BatchSpec = {}): Buffer {
  const withValue = (length: number) => batchOf({ ...spec, values: ['x'.repeat(length)] })
  const buffer = withValue(2 * bytes - 70 - withValue(bytes - 70).length)
  assert.equal(buffer.length, bytes)
  return buffer
}

/** Returns a message in format v1. If it were misread as a v2 batch, it would look like a producer's control batch. */
export function legacyMessage(offset: number, fill = 0x20): Buffer {
  const message = Buffer.alloc(100, fill)
  message.writeBigInt64BE(BigInt(offset), 0)
  message.writeInt32BE(88, 8)
  message.set([1, 0], 16)
  message.writeBigInt64BE(0x2000_0000n, 18)
  message.writeInt32BE(-1, 26)
  message.writeInt32BE(66, 30)
  message.writeBigInt64BE(7n, 43)
  message.writeUInt32BE(crc32(message, 16, 100), 12)
  return message
}

/** Returns the leader epochs as text: `2@0 3@5` means that epoch 2 starts at offset 0, and epoch 3 at offset 5. */
export function epochsOf(log: PartitionLog): string {
  return log
    .epochEntries()
    .map(entry => entry.join('@'))
    .join(' ')
}

export function basesOf(log: PartitionLog): number[] {
  return log.state.segments.map(segment => segment.baseOffset)
}

/** Returns the short names of the files in the folder of the log. */
export function filesIn(disk: SimDisk): string[] {
  return names(disk, folder).map(shorten)
}

type Files = Record<string, Buffer | string>

/**
 * Returns the files of a segment with these batches and empty indexes.
 * A number means a 200-byte batch at that offset.
 */
export function segmentFiles(baseOffset: number, ...batches: (Buffer | number)[]): Files {
  const buffers = batches.map(one =>
    typeof one === 'number' ? batchOfSize(200, { baseOffset: one, partitionLeaderEpoch: 0 }) : one,
  )
  return { [`${baseOffset}.log`]: Buffer.concat(buffers), [`${baseOffset}.index`]: '', [`${baseOffset}.timeindex`]: '' }
}

/**
 * Returns a log directory whose closed log has only these files.
 * The keys of `files` are short names such as `4.log`.
 */
export function withFiles(files: Files, changes: Partial<LogConfig> = {}): Watched {
  const made = watched(changes)
  made.log.release()
  for (const name of names(made.disk, folder)) made.disk.remove(`${folder}/${name}`)
  for (const [name, content] of Object.entries(files)) {
    made.disk.writeFile(`${folder}/${name.replace(/^\d+/, digits => offsetName(Number(digits)))}`, Buffer.from(content))
  }
  made.device.takeChanges()
  return made
}

/** Loads a closed log again, by default as after a crash. `yields` counts how often the load yields to other work. */
export function loadFolder(made: Watched, options: Partial<LoadLogOptions> = {}) {
  const { environment, topic, partition, config } = made.log.state
  const unclean = { isClean: false, logStartOffset: 0, recoveryPoint: 0, nowMs: startMs }
  const steps = loadLog({ environment, topic, partition, config, topicId, path: folder, ...unclean, ...options })
  for (let yields = 0; ; yields++) {
    const step = steps.next()
    if (step.done === true)
      return { ...made, log: new PartitionLog(step.value.state), recovery: step.value.recovery, yields }
  }
}
