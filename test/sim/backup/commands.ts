/** Runs `ottla backup` and `ottla backup prune` as processes that can be killed. */

import { sum } from '#src/base/lists.js'
import { parseKeep } from '#src/cli/flag-values.js'
import { backupNameOf } from '#src/kafka-client/admin/backup-groups.js'
import { Failure } from '#src/kafka-client/failure.js'
import { StoreFailure } from '#src/object-store/object-store.js'
import { pause, wallTime } from '#src/runtime/node/real-time.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { BackupJob, PruneError } from '#src/tools/backup/job.js'
import { expectMeant } from '#src/tools/backup/keep.js'
import { commitMark } from '#src/tools/backup/mark.js'
import { planPrune, prune } from '#src/tools/backup/prune.js'
import type { Problem, ProblemKind } from '#src/tools/transfer/report.js'
import type { SeededRandom } from '../../support/random.js'
import { CALM_STORE, SimBucket, type StoreMood } from '../bucket.js'
import { SimStore } from '../object-store.js'
import { SimProcess } from '../process.js'
import { Auditor, type Command } from './auditor.js'
import type { Occurrence } from './coverage.js'
import { connect } from './source/client.js'
import { MARK_GROUP, type SourceCluster } from './source/cluster.js'
import { type BackupWorld, HOUR_MS, Violation } from './world.js'

export interface Flags {
  readonly isFull?: boolean
  readonly noGroup?: boolean
  readonly allowGaps?: readonly string[]
  readonly topics?: readonly string[]
  readonly exclude?: readonly string[]
  readonly without?: readonly string[]
  /** The interval, ms. The command ends after its second backup. */
  readonly follow?: number
  readonly keep?: { readonly text: string; readonly meantMs: number }
}

/** What a process has to live with. */
export interface Conditions {
  readonly store?: Partial<StoreMood>
  readonly losesConnections?: boolean
  /** The process stands still for a second or two, at a random point. */
  readonly freezes?: boolean
  readonly objectBytes?: number
  /** The signal comes soon after the process has sent so many changes to the store. */
  readonly end?: { readonly signal: 'SIGKILL' | 'SIGINT'; readonly afterChanges: number }
}

export interface Result {
  readonly status: 'status 0' | 'status 4' | 'failed' | 'killed'
  readonly text: string
  readonly kinds?: readonly ProblemKind[]
}

interface Running {
  readonly process: SimProcess
  readonly store: SimStore
  readonly signal: AbortSignal
}

/** Each object takes some room, so that a full store refuses an empty one too. */
const OVERHEAD_BYTES = 16

export class Commands {
  readonly auditor: Auditor
  readonly bucket: SimBucket
  capacityBytes = Infinity
  /** Of all data objects that were ever written. */
  uploadedBytes = 0
  runningBackups = 0
  #onIndex: (() => void) | null = null
  readonly #world: BackupWorld
  readonly #cluster: SourceCluster
  readonly #random: SeededRandom
  readonly #processes = new Map<SimProcess, { readonly command: Command; onChange(): void }>()

  constructor(cluster: SourceCluster) {
    const { world } = cluster
    this.#world = world
    this.#cluster = cluster
    this.#random = world.randomOf('processes')
    this.bucket = new SimBucket(world.scheduler, world.randomOf('store'), this.#random.pick([8, 1000, 1000]))
    this.auditor = new Auditor(cluster, this.bucket)
    this.bucket.events = {
      ...this.bucket.events,
      changing: process => this.#processes.get(process)!.onChange(),
      writing: (process, key, bytes) => this.#admit(process, key, bytes),
      removing: (process, key) => this.auditor.changing(key, this.#processes.get(process)!.command),
      count: what => world.count(what as Occurrence),
    }
  }

  get usedBytes(): number {
    return sum([...this.bucket.objects.values()].map(({ bytes }) => bytes.length + OVERHEAD_BYTES))
  }

  async backUp(flags: Flags = {}, conditions: Conditions = {}): Promise<Result> {
    const random = this.#random
    const { isFull = false, topics = [], exclude = [], without = [], keep, allowGaps } = flags
    const { objectBytes = random.pick([1500, 4000, 16_000]), losesConnections } = conditions
    const link = {
      latencyMs: random.pick([1, 2, 6]),
      failOneIn: losesConnections ? 40 : Infinity,
      fetchBytesMax: objectBytes,
    }
    for (const flag of Object.keys(flags) as (keyof Flags)[]) this.#world.count(`flag: ${flag}`)
    if (this.runningBackups++ > 0) this.#world.count('backup: overlaps another')
    const result = await this.#run('backup', flags, conditions, async ({ process, store, signal }) => {
      const fixed = { takesOver: false, registry: async () => null, onProgress() {}, wallTime }
      const options = {
        isFull,
        topics,
        exclude,
        without,
        allowGaps,
        objectBytes,
        signal,
        keep: keep && parseKeep(keep.text),
        ...fixed,
      }
      const client = connect(this.#cluster, process, link)
      const markName = flags.noGroup ? undefined : backupNameOf(MARK_GROUP)!
      const onBackup = async (manifest: BackupManifest): Promise<void> => {
        this.auditor.announce(manifest.id)
        if (markName === undefined) return
        const mark = { completedMs: manifest.completedMs, destination: '', intervalMs: null, problems: 0 }
        await commitMark(client, markName, manifest, mark).catch(error => {
          if (!(error instanceof Failure)) throw error
        })
      }
      const job = new BackupJob(client, store, { ...options, markName }, { onBackup })
      if (flags.follow !== undefined) await job.next().then(() => pause(flags.follow!, signal))
      return (await job.next()).problems
    })
    this.runningBackups--
    return result
  }

  prune(keep: NonNullable<Flags['keep']>, conditions: Conditions = {}): Promise<Result> {
    return this.#run('prune', { keep }, conditions, async ({ store, signal }) => {
      const parsed = parseKeep(keep.text)
      const plan = await planPrune(store, parsed.ms, wallTime(), signal)
      expectMeant(parsed, plan.expired)
      await prune(store, plan, signal)
      return []
    })
  }

  /** `work` resolves with the problems. */
  async #run(
    kind: 'backup' | 'prune',
    flags: Flags,
    { store: mood, end, freezes, losesConnections }: Conditions,
    work: (running: Running) => Promise<readonly Problem[]>,
  ) {
    const world = this.#world
    const { scheduler } = world
    const process = new SimProcess(`${kind}${this.#processes.size}`, () => {})
    const client = { bucket: this.bucket, process, mood: { ...CALM_STORE, ...mood }, closing: new AbortController() }
    const interrupt = new AbortController()
    scheduler.note(process.name, `starts with ${JSON.stringify({ ...flags, mood, end })}`)
    if (freezes) scheduler.after(this.#random.next() * 400, process, 'freeze', () => this.#freeze(process))
    const result = await new Promise<Result>(resolve => {
      const signal = () =>
        end?.signal === 'SIGINT' ? interrupt.abort(new Failure('interrupted')) : resolve({ status: 'killed', text: '' })
      let changes = 0
      const onChange = (): void => {
        if (++changes === end?.afterChanges) scheduler.after(this.#random.next() * 20, process, 'signal', signal)
      }
      this.#processes.set(process, { command: describe(flags, world.nowMs), onChange })
      this.#processes.get(process)!.command.isImpaired = losesConnections === true
      scheduler.after(HOUR_MS, process, 'limit', () => world.fail(new Violation('liveness', `${process.name} hangs`)))
      scheduler.after(0, process, 'start', () => {
        work({ process, store: new SimStore(client, ''), signal: interrupt.signal }).then(
          problems => resolve(resultOf(problems)),
          error =>
            [Failure, StoreFailure, PruneError].some(kind => error instanceof kind)
              ? resolve({ status: 'failed', text: error.message })
              : world.fail(error),
        )
      })
    })
    process.isDead = true
    world.count(`${kind}: ${result.status}` as Occurrence, `${process.name} ${result.text}`)
    return result
  }

  /** Freezes the next process that writes an index page, which it does just before its manifest. Then calls `then`. */
  freezeAtIndex(then: (() => void) | null): void {
    this.#onIndex = then
  }

  #freeze(process: SimProcess): void {
    process.busyUntil = this.#world.scheduler.now + 500 + this.#random.below(2000)
    this.#processes.get(process)!.command.isImpaired = true
    this.#world.count('operator: process frozen', process.name)
  }

  #admit(process: SimProcess, key: string, bytes: Buffer): void {
    if (this.capacityBytes < Infinity && this.usedBytes + bytes.length + OVERHEAD_BYTES > this.capacityBytes) {
      this.#world.count('store: full', key)
      throw new StoreFailure('full', `there is no room for ${key}`)
    }
    if (key.startsWith('index/') && this.#onIndex !== null) {
      this.#freeze(process)
      this.#onIndex()
      this.#onIndex = null
    }
    if (key.startsWith('data/')) this.uploadedBytes += bytes.length
    this.auditor.changing(key, this.#processes.get(process)!.command)
  }
}

function resultOf(problems: readonly Problem[]): Result {
  const text = problems.map(one => one.text).join(' ')
  return { status: problems.length === 0 ? 'status 0' : 'status 4', text, kinds: problems.map(({ kind }) => kind) }
}

function describe({ isFull = false, topics, exclude, without, keep, allowGaps }: Flags, startedMs: number): Command {
  const names = (patterns: readonly string[], name: string) =>
    patterns.some(one => new RegExp(`^${one.replace('*', '.*')}$`).test(name))
  return {
    startedMs,
    isFull,
    isImpaired: false,
    allowsGaps: allowGaps !== undefined,
    namesTopics: topics !== undefined,
    isWhole: !topics && !exclude && !without,
    keepMs: keep?.meantMs ?? Infinity,
    hasGroups: !without?.includes('groups'),
    hasTopic: name => names(topics ?? ['*'], name) && !names(exclude ?? [], name),
  }
}
