/** The story of one seed: some episodes with faults and mistakes, and then a calm time in which all must work. */
import type { ProblemKind } from '#src/tools/transfer/report.js'
import type { SeededRandom } from '../../support/random.js'
import { Commands, type Conditions, type Flags, type Result } from './commands.js'
import { expectCut, expectNewTopicIds, expectSecondRound } from './other-restores.js'
import { hasGapsWithoutPolicy } from './problems.js'
import { FULL_ACCESS } from './source/access.js'
import { Activity } from './source/activity.js'
import { SourceCluster } from './source/cluster.js'
import type { Habit } from './source/habits.js'
import { type BackupWorld, DAY_MS, HOUR_MS, MINUTE_MS, Violation } from './world.js'

const USUAL = ['single', 'overlap', 'single', 'overlap', 'kills'] as const
const RARE = [
  'slow',
  'overtaking',
  'last-moment',
  'race',
  'selection',
  'damage',
  'unreadable',
  'mistyped-keep',
  'no-room',
  'lost-tail',
  'tombstone',
] as const
export const EPISODES = [...new Set(USUAL), ...RARE, 'interruption', 'expired', 'restores'] as const
export type Episode = (typeof EPISODES)[number]

const EPISODES_PER_SEED = 4
const KEEP_MOMENT = { text: '1ms', meantMs: 1 }
const KEEP_SECOND = { text: '1s', meantMs: 1000 }
const KEEP_DAY = { text: '1d', meantMs: DAY_MS }
const KEEPS = [
  KEEP_SECOND,
  KEEP_SECOND,
  KEEP_DAY,
  { text: '30min', meantMs: 30 * MINUTE_MS },
  { text: '7200000ms', meantMs: 2 * HOUR_MS },
]
const MISTAKEN_KEEPS = [
  { text: '30', meantMs: 30 * DAY_MS },
  { text: '6m', meantMs: 180 * DAY_MS },
]
const SELECTIONS: readonly Flags[] = [
  { topics: ['table'] },
  { topics: ['events', 'app-*'] },
  { exclude: ['archive'] },
  { without: ['groups'] },
]
/** The kinds of problems that a backup may still report after the source has become idle. */
const LASTING: readonly ProblemKind[] = [
  'records-missing',
  'source-hides-topics',
  'source-hides-groups',
  'topic-not-copied',
  'group-not-copied',
  'security-not-copied',
]
const FREEZING: Conditions = { freezes: true }
const SLOW: Conditions = { store: { latencyMs: 150 }, objectBytes: 1000 }

export class Operator {
  readonly #world: BackupWorld
  readonly #random: SeededRandom
  readonly #cluster: SourceCluster
  readonly #source: Activity
  readonly #commands: Commands

  constructor(world: BackupWorld, habits: ReadonlySet<Habit>) {
    this.#world = world
    this.#random = world.randomOf('operator')
    this.#cluster = new SourceCluster(world, 'source', habits)
    this.#source = new Activity(this.#cluster)
    this.#commands = new Commands(this.#cluster)
    this.#source.isBackupRunning = () => this.#commands.runningBackups > 0
  }

  readonly #episodes: Readonly<Record<Episode, () => Promise<unknown>>> = {
    single: () => this.#backUp(this.#drawFlags(), this.#drawConditions()),
    overlap: () => this.#runSeveral(),
    kills: () => this.#killRepeatedly(),
    slow: () => this.#backUp({ isFull: true }, { ...SLOW, objectBytes: 300 }),
    overtaking: () => this.#overtake(),
    'last-moment': () => this.#source.during(this.#overtakeAtLastMoment()),
    race: () => this.#racePrunes(),
    selection: () => this.#backUp({ ...this.#random.pick(SELECTIONS), keep: KEEP_MOMENT }),
    damage: () => this.#healDamage(),
    unreadable: () => this.#copyUnreadable(),
    'mistyped-keep': () => this.#mistypeKeep(),
    'no-room': () => this.#runOutOfRoom(),
    'lost-tail': () => this.#backUpAfter(() => this.#source.replaceTail()),
    tombstone: () => this.#backUpAfter(() => this.#source.forgetKey()),
    interruption: () => this.#interruptFirstBackup(),
    expired: () => this.#fillWithExpired(),
    restores: () => this.#restoreOtherwise(),
  }

  async run(): Promise<void> {
    const random = this.#random
    await this.#source.pass(MINUTE_MS, 80)
    if (random.below(8) === 0) await this.#interruptFirstBackup()
    for (let count = 0; count < EPISODES_PER_SEED; count++) {
      await this.#episodes[random.pick<Episode>(count > 0 && random.below(2) === 0 ? RARE : USUAL)]()
      if (random.below(4) > 0) await this.#wait()
    }
    await this.#recover()
    await this.#restoreOtherwise()
  }

  /** A short story: the first backup of a healthy source, and one episode. */
  async runOnly(episode: Episode): Promise<void> {
    await this.#source.pass(MINUTE_MS, 80)
    await this.#source.settle()
    if (episode !== 'interruption') this.#expectSuccess(await this.#commands.backUp(), 'of a healthy cluster')
    await this.#episodes[episode]()
  }

  async #restoreOtherwise(): Promise<void> {
    const { auditor } = this.#commands
    const [store, newest] = [auditor.repairedStore(), auditor.newestWhole!]
    await expectCut(this.#world, store, newest)
    await this.#random.pick([expectNewTopicIds, expectSecondRound])(this.#world, store, newest)
  }

  #wait(): Promise<void> {
    const random = this.#random
    return this.#source.pass(random.pick([100, 3000, MINUTE_MS, 7 * HOUR_MS, 4 * DAY_MS]), random.pick([5, 40, 100]))
  }

  #drawFlags(): Flags {
    const random = this.#random
    return {
      ...(random.below(6) === 0 && { isFull: true }),
      ...(random.below(10) === 0 && { follow: 200 }),
      ...(random.below(6) === 0 && { noGroup: true }),
      ...(random.below(5) === 0 && random.pick(SELECTIONS)),
      ...(random.below(3) === 0 && { keep: random.pick(KEEPS) }),
    }
  }

  #drawConditions(changesMax = 14): Conditions {
    const random = this.#random
    const end = {
      signal: random.pick(['SIGKILL', 'SIGKILL', 'SIGINT'] as const),
      afterChanges: 1 + random.below(random.pick([2, changesMax])),
    }
    return {
      ...random.pick([
        {},
        {},
        FREEZING,
        SLOW,
        SLOW,
        { store: { failOneIn: 25, lateOneIn: 15 } },
        { losesConnections: true },
      ]),
      ...(random.below(4) === 0 && { end }),
    }
  }

  #backUp(flags: Flags = {}, conditions: Conditions = {}): Promise<Result> {
    return this.#source.during(this.#commands.backUp(flags, conditions))
  }

  async #backUpAfter(change: () => unknown): Promise<void> {
    await change()
    await this.#backUp()
  }

  async #runSeveral(): Promise<void> {
    const backUp = () => this.#commands.backUp(this.#drawFlags(), this.#drawConditions())
    const prune = () => this.#commands.prune(this.#random.pick(KEEPS), this.#drawConditions(2))
    await this.#overlap(backUp, ...this.#random.pick([[backUp], [prune], [backUp, prune], [backUp, backUp]]))
  }

  /** The source changes between the runs, each of which may continue the uploads of the one before. */
  async #killRepeatedly(): Promise<void> {
    const flags = this.#random.pick([{}, { isFull: true }])
    for (let left = 1 + this.#random.below(2); left > 0; left--) {
      await this.#backUp(flags, {
        objectBytes: 600,
        end: { signal: 'SIGKILL', afterChanges: 4 + this.#random.below(16) },
      })
      await this.#wait()
    }
    await this.#overlap(
      () => this.#commands.backUp(flags),
      () => this.#commands.prune(KEEP_SECOND, FREEZING),
    )
  }

  /** Each backup expires almost at once, while other runs may still rely on it. */
  async #racePrunes(): Promise<void> {
    const backUp = (flags: Flags) => () => this.#commands.backUp({ ...flags, keep: KEEP_MOMENT }, FREEZING)
    await this.#overlap(backUp({ isFull: true }), backUp({ follow: 10 }), backUp(this.#drawFlags()))
  }

  /** A backup begins while a slow one uploads, and ends first. */
  async #overtake(): Promise<void> {
    const later = this.#world.sleep(500 + this.#random.below(1000)).then(() => this.#commands.backUp())
    await Promise.all([this.#backUp({}, SLOW), later])
  }

  /** Another backup runs after this one has chosen its place in the chain, and before it has written its manifest. */
  async #overtakeAtLastMoment(): Promise<void> {
    const commands = this.#commands
    const drawFlags = () => ({ ...this.#drawFlags(), ...this.#random.pick([{}, { isFull: true }]) })
    let other: Promise<Result> | undefined
    commands.freezeAtIndex(() => (other = commands.backUp(drawFlags())))
    await commands.backUp(drawFlags())
    commands.freezeAtIndex(null)
    await other
  }

  async #overlap(...commands: (() => Promise<unknown>)[]): Promise<void> {
    const spreadMs = this.#random.pick([30, 300, 1500])
    await this.#source.during(
      Promise.all(commands.map(run => this.#world.sleep(this.#random.next() * spreadMs).then(run))),
    )
  }

  /** The scheduled backups go on while a full one replaces a damaged object. */
  async #healDamage(): Promise<void> {
    const commands = this.#commands
    await this.#source.settle()
    const key = this.#random.pick(
      [...(commands.auditor.newestWhole?.needs.keys() ?? [])].filter(one => one.startsWith('data/')),
    )
    if (key === undefined) return
    commands.auditor.damage(key, this.#random.below(3) === 0)
    const [ofFull, ofOthers] = this.#random.pick([
      [SLOW, {}],
      [FREEZING, FREEZING],
      [{}, SLOW],
      [{}, {}],
    ])
    await this.#overlap(
      () => commands.backUp({ isFull: true }, ofFull),
      () => commands.backUp({}, ofOthers).then(() => commands.backUp({ keep: KEEP_SECOND })),
    )
  }

  async #copyUnreadable(): Promise<void> {
    const detail = this.#source.breakSegment(10_000)
    if (detail !== null) this.#world.count('operator: full backup of an unreadable segment', detail)
    await this.#backUp({ isFull: true, keep: KEEP_MOMENT })
  }

  /** The unit `m` can be known as a mistake only if there are backups that are days old. */
  async #mistypeKeep(): Promise<void> {
    await this.#source.pass(4 * DAY_MS, 10)
    const keep = this.#random.pick(MISTAKEN_KEEPS)
    this.#world.count('operator: mistaken --keep', keep.text)
    await (this.#random.below(2) === 0 ? this.#backUp({ keep }) : this.#commands.prune(keep))
  }

  async #runOutOfRoom(): Promise<void> {
    this.#commands.capacityBytes = this.#commands.usedBytes + this.#random.below(5000)
    await this.#runSeveral()
    this.#commands.capacityBytes = Infinity
  }

  /** The source stands still, so that the uploads can be compared with its size. */
  async #interruptFirstBackup(): Promise<void> {
    const commands = this.#commands
    await this.#source.settle()
    const [log] = this.#cluster.topic('archive')!.logs
    for (let count = 0; count < 60; count++) log!.write([{ key: 'bulk', value: String(count).padEnd(400, '.') }])
    const end = { signal: this.#random.pick(['SIGKILL', 'SIGINT'] as const), afterChanges: 50 }
    await commands.backUp({}, { objectBytes: 500, end })
    await this.#world.sleep(this.#random.pick([1000, HOUR_MS]))
    const firstBytes = commands.uploadedBytes
    const second = await commands.backUp()
    const kinds = second.kinds?.filter(kind => !LASTING.includes(kind)) ?? []
    this.#expectSuccess({ ...second, kinds }, 'after an interruption')
    const repeatedBytes = commands.uploadedBytes - this.#cluster.bytes
    this.#world.count('check: interrupted backup continued', `${repeatedBytes} of ${firstBytes} bytes again`)
    if (repeatedBytes > firstBytes / 2)
      throw new Violation('continuation', `${repeatedBytes} of ${firstBytes} bytes were uploaded again`)
    log!.deleteBefore(log!.end - 1)
  }

  /**
   * Checks that incremental backups work again after the faults have ended. First, the operator grants all permissions,
   * and passes --allow-gaps if segments are missing. The next backup may still report records that were deleted before
   * they were saved, but the backup after it must report no problem. The operator passes --full only if objects in the
   * store are damaged.
   */
  async #recover(): Promise<void> {
    const commands = this.#commands
    this.#source.calmDown()
    await this.#source.settle()
    this.#cluster.access.set(FULL_ACCESS)
    const hasGaps = this.#cluster.logs.some(log => log.gaps.length > 0 || hasGapsWithoutPolicy(this.#cluster, log))
    const flags = hasGaps ? { allowGaps: ['*'] } : {}
    const lacked = commands.auditor.newestWhole?.restored.told.problems ?? []
    if (lacked.some(({ kind }) => kind === 'partition-unreadable' || kind === 'records-unread'))
      this.#world.count('check: chain repaired')

    const first = await this.#backUp(commands.auditor.hasDamage ? { ...flags, isFull: true } : flags)
    if (first.status !== 'status 4') this.#expectSuccess(first, 'after the faults')
    if (this.#random.below(6) === 0 && !hasGaps) await this.#fillWithExpired()
    else this.#expectSuccess(await this.#backUp({ ...flags, keep: KEEP_DAY }), 'of a healthy cluster')
  }

  async #fillWithExpired(): Promise<void> {
    const commands = this.#commands
    this.#source.calmDown()
    await this.#source.settle()
    // Two more copies make sure that the expired backups take more room than the next one needs.
    for (let count = 0; count < 2; count++)
      this.#expectSuccess(await commands.backUp({ isFull: true }), 'of a healthy cluster')
    await this.#source.pass(2 * DAY_MS, 10)
    await this.#source.settle()
    commands.capacityBytes = commands.usedBytes + this.#random.pick([0, 200])
    this.#world.count('check: store full of expired backups', `${commands.usedBytes} bytes`)
    this.#expectSuccess(await commands.backUp({ keep: KEEP_DAY }), 'into a store full of expired ones')
  }

  /**
   * Status 0 needs Read on the internal topics, which some users never get, and brokers that can list their quotas.
   * `expectCauses` judges those problems.
   */
  #expectSuccess({ status, text, kinds }: Result, when: string): void {
    const { showsInternalTopics, isOld } = this.#cluster
    const isExpected = (kind: string) =>
      (kind === 'unproven-offsets' && !showsInternalTopics) || (kind === 'security-not-copied' && isOld)
    if (status === 'status 0' || (status === 'status 4' && kinds!.every(isExpected))) return
    throw new Violation('liveness', `a backup ${when}: ${status}: ${text}`)
  }
}
