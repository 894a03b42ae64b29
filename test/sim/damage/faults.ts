import { baseOffset } from '#protocol/records/batch.js'
import { parentOf } from '#storage/durable-directory.js'
import type { SeededRandom } from '../../support/random.js'
import type { LoggedBatch } from '../checkers/logs.js'
import { METADATA_PARTITION } from '../checkers/metadata.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'
import { partitionOf } from './checker.js'
import type { DamagePlan, FileKind, Harm } from './plan.js'
import { TABLE_PARTITION } from './table.js'

const YEAR_MS = 365 * 86_400_000
const ATTEMPTS = 5
/**
 * The positions in a batch that its checksum does not cover: in the base offset, the length and the leader epoch. A
 * position that is listed several times is chosen more often.
 */
const UNCHECKED_BYTES = [0, 4, 6, 7, 7, 7, 8, 10, 11, 11, 12, 15, 15]

const NAMES: Record<Exclude<FileKind, 'metadata file'>, RegExp> = {
  segment: /\.log$/,
  index: /\.(time)?index$/,
  txnindex: /\.txnindex$/,
  snapshot: /\.snapshot$/,
  checkpoint: /(offset|epoch|txnindex)-checkpoint$/,
  'partition.metadata': /partition\.metadata$/,
  'integrity file': /(integrity-checkpoint|\.crc)$/,
}
const METADATA_NAMES = /(\.log|index|checkpoint|quorum-(state|history|committed|synced))$/

/** The new content of a file; null deletes it. */
interface Change {
  readonly path: string
  readonly content: Buffer | null
}

/** Damages files and moves clocks by years. See `DamageChecker.isSurvivable` for the limits. */
export class DamageFaults {
  readonly #world: World
  readonly #plan: DamagePlan
  readonly #random: SeededRandom
  #resetClock: (() => void) | null = null
  #isOver = false

  constructor(world: World, plan: DamagePlan) {
    this.#world = world
    this.#plan = plan
    this.#random = world.randomOf('damage')
    world.coverage.count(`damage: faulty machines: ${plan.faulty}`)
    // Runs with automatic balancing fill disks in their own way, and check which moves that causes.
    if (!plan.isCramped || world.plan.balance !== null) return
    world.nodes[plan.metadataNode - 1]!.isCramped = true
    world.coverage.count('damage: disk nearly full')
  }

  start(): void {
    this.#world.scheduler.after(this.#random.next() * 2 * this.#plan.intervalMs, null, 'damage', () => {
      if (this.#isOver) return
      this.#one()
      this.start()
    })
  }

  heal(): void {
    this.#isOver = true
    this.#resetClock?.()
    for (const node of this.#world.nodes.filter(({ isCramped }) => isCramped)) {
      node.isCramped = false
      // A node that is short of space deletes the records that it has set aside.
      this.#world.losses.diskRemoved(node.id)
    }
  }

  /**
   * Injects one fault on a faulty node. A uniform choice would rarely hit a stopped node, so we prefer stopped nodes,
   * and sometimes stop a node in order to damage its files while it is down.
   */
  #one(): void {
    const random = this.#random
    const { faulty, metadataNode } = this.#plan
    const nodes = this.#world.nodes.filter(({ id, isAway }) => !isAway && (faulty === 'several' || id === metadataNode))
    if (nodes.length === 0) return
    const stopped = nodes.filter(({ state }) => state === 'off')
    const node = random.pick(stopped.length > 0 && random.below(2) === 0 ? stopped : nodes)
    if (this.#plan.movesClocks && random.below(4) === 0) this.#moveClock(node)
    else if (node.state === 'up' && random.below(12) === 0) void node.stop().then(() => this.#damage(node))
    else this.#damage(node)
  }

  #moveClock({ id, clock }: SimNode): void {
    if (this.#resetClock !== null) return
    const world = this.#world
    const random = this.#random
    const { wallZero } = clock
    const years = random.pick([-1, 1]) * random.pick([1, 20])
    clock.wallZero += years * YEAR_MS
    world.note(`n${id}`, `the clock is moved by ${years} years`)
    world.coverage.count(`damage: clock moved ${years > 0 ? 'forward' : 'back'}`)
    const reset = (): void => {
      if (this.#resetClock !== reset) return
      this.#resetClock = null
      clock.wallZero = wallZero
      world.note(`n${id}`, 'the clock is right again')
    }
    this.#resetClock = reset
    world.scheduler.after(random.pick([1500, 5000, 30_000]) * random.next(), null, 'damage', reset)
  }

  #damage(node: SimNode): void {
    if (this.#isOver || (node.state !== 'up' && node.state !== 'off')) return
    const { damage, coverage, journals } = this.#world
    // The checkers could not tell the damage from the records that the replay has yet to write.
    if (journals.awaitsReplay(node.id)) return
    const random = this.#random
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const kind = random.pick(this.#plan.kinds)
      const harm = random.pick(this.#plan.harms)
      const all = this.#filesOf(node, kind)
      // Prefer the compacted topic, whose repair has the most cases.
      const isAimed = this.#plan.hasTable && random.below(4) === 0
      const paths = isAimed ? all.filter(path => path.includes(TABLE_PARTITION)) : all
      const changes = paths.length === 0 ? [] : this.#draw(node, harm, random.pick(paths), paths)
      if (changes.length === 0 || !changes.every(({ path, content }) => damage.isSurvivable(node, path, content)))
        continue

      for (const { path, content } of changes) damage.inflict(node, path, content, harm)
      coverage.count(`damage: ${kind}`)
      coverage.count(`damage: file ${harm}`)
      coverage.count(`damage: node ${node.isRunning ? 'runs' : 'is stopped'}`)
      return
    }
  }

  #filesOf({ id, disk, config }: SimNode, kind: FileKind): string[] {
    const { damage, logs } = this.#world
    const list = (folder: string): string[] =>
      disk.exists(folder) ? disk.list(folder).map(({ name }) => `${folder}/${name}`) : []
    if (kind === 'metadata file') {
      if (id !== this.#plan.metadataNode || !damage.mayLoseMetadata(id)) return []
      return list(`${config.node.metadataLogDir}/${METADATA_PARTITION}`).filter(path => METADATA_NAMES.test(path))
    }

    // Skip the topic that gets recreated, because its files do not show which incarnation of the topic they belong to.
    const isReplica = (name: string) => /-\d+$/.test(name) && name !== METADATA_PARTITION && !logs.isRecreated(name)
    return config.node.logDirs
      .flatMap(list)
      .flatMap(path => (disk.fileSize(path) >= 0 ? [path] : isReplica(nameOf(path)) ? list(path) : []))
      .filter(path => NAMES[kind].test(path))
  }

  /**
   * Whether a swap would give a segment its own batches back. That is no damage, and the checkers could not follow it:
   * they have already written those batches off.
   */
  #isUndone({ id }: SimNode, path: string, content: Buffer): boolean {
    if (!path.endsWith('.log') || content.length < 8) return false
    const files = this.#world.logs.log(id, partitionOf(path))?.inOrder() ?? []
    return files.findLast(file => file.baseOffset <= baseOffset(content, 0))?.path === path
  }

  /** Returns random file changes that inflict `harm` on a file, or none if that harm is not possible for the file. */
  #draw(node: SimNode, harm: Harm, path: string, paths: readonly string[]): Change[] {
    if (harm === 'deleted') return [{ path, content: null }]
    const random = this.#random
    const read = (file: string) => node.disk.lookedAt(() => node.disk.readFile(file))
    const bytes = read(path)
    if (harm === 'swapped') {
      // Swap a segment only with one of the same partition. The active segment of another partition would look like a
      // valid log, and only a comparison of the replicas could detect the swap.
      const isLike = (other: string) =>
        !path.endsWith('.log') || (other.endsWith('.log') && parentOf(other) === parentOf(path))
      const other = random.pick(paths.filter(isLike))
      const content = read(other)
      return content.equals(bytes) || this.#isUndone(node, path, content) || this.#isUndone(node, other, bytes)
        ? []
        : [
            { path, content },
            { path: other, content: bytes },
          ]
    }
    if (bytes.length === 0) return []

    const batches = this.#world.logs.segmentAt(node.id, path)?.batches ?? []
    const batch: LoggedBatch | undefined =
      random.below(3) === 0 ? batches.at(-1) : batches[random.below(batches.length || 1)]
    const isAimed = batch !== undefined && batch.end <= bytes.length && random.below(2) === 0
    const at = isAimed ? batch.end - batch.size : random.below(bytes.length)
    if (harm === 'cut') return [{ path, content: bytes.subarray(0, random.below(4) === 0 ? 0 : at) }]
    const content = Buffer.from(bytes)
    if (harm === 'block zeroed') content.fill(0, at, Math.min(bytes.length, at + random.pick([8, 512, 4096])))
    else content[isAimed ? at + random.pick(UNCHECKED_BYTES) : at]! ^= 1 << random.below(8)
    return content.equals(bytes) ? [] : [{ path, content }]
  }
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}
