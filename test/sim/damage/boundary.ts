import type { OffsetRange } from '#protocol/ottla/scrub-tag.js'
import { addRange, formatRanges } from '#src/repair/offset-ranges.js'
import { Partition } from '#src/replication/partition/partition.js'
import { cleanedSuffix, logSuffix } from '#storage/file-names.js'
import type { DiskChange } from '../../support/disks/sim-disk.js'
import { Violation } from '../checkers/history.js'
import { splitPartition } from '../checkers/logs.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'
import { contentOf, partitionOf } from './checker.js'
import { isIntactIn } from './scars.js'

/** Checks that repairs do no harm, and decides which damage may wait for a person. */
export class BoundaryChecker {
  readonly #world: World

  constructor(world: World) {
    this.#world = world
  }

  /** Observes each replica that drops its whole log, until the returned function is called. */
  watchRefetches(): () => void {
    const { restartAt } = Partition.prototype
    const dropping = (partition: Partition, offset: number): void => this.#dropping(partition, offset)
    Partition.prototype.restartAt = function (...args) {
      dropping(this, typeof args[0] === 'number' ? args[0] : args[0].offset)
      restartAt.apply(this, args)
    }
    return () => {
      Partition.prototype.restartAt = restartAt
    }
  }

  #dropping({ name, topic, index, log }: Partition, offset: number): void {
    const world = this.#world
    const node = world.nodes.find(one => one.logOf(topic.name, index) === log)
    if (node === undefined) return

    // A log that restarts at another offset follows its leader's retention or truncation, which other checkers judge.
    if (offset === log.logStartOffset && offset < log.logEndOffset && !world.logs.isRecreated(name)) {
      world.coverage.count('damage: log fetched again')
      world.note('sim', `node ${node.id} drops its log of ${name}`)
      const lost = this.#findUncopied(node, name)
      const text = `the last copy is kept: node ${node.id} drops ${name}`
      if (world.damage.isEligible(node.id, name)) world.fail(new Violation(`${text}, although it may be elected`))
      if (lost !== null) world.fail(new Violation(`${text}, but no other node has offset ${lost} intact`))
    }
    world.logs.log(node.id, name)?.forgetDeleted()
  }

  /**
   * Returns the offset of a committed batch of this replica that is intact on none of the `holders`, or null. A holder
   * whose compaction has removed the batch counts as having it.
   */
  #findUncopied(node: SimNode, partition: string, holders = this.#world.nodes.filter(one => one !== node)) {
    const { logs, losses } = this.#world
    const committed = losses.committedLog(partition)
    let wanted = (logs.log(node.id, partition)?.batches() ?? []).filter(
      found => found.baseOffset >= committed.start && committed.has(found) && !found.isVoid,
    )
    for (const holder of holders) {
      const log = logs.log(holder.id, partition)
      const heldEnd = committed.heldEnd(log)
      const damaged = (log?.inOrder() ?? []).flatMap(file => {
        const bytes = contentOf(holder, file)
        return file.batches.filter(found => !isIntactIn(bytes, found)).map(({ baseOffset }) => baseOffset)
      })
      wanted = wanted.filter(({ baseOffset }) => baseOffset >= heldEnd || damaged.includes(baseOffset))
    }
    return wanted[0]?.baseOffset ?? null
  }

  /** Fails if a repair copies records onto a nearly full disk. In a log without compaction, nothing else does that. */
  changed({ id, isCramped }: SimNode, { kind, path }: DiskChange): void {
    if (!isCramped || kind !== 'write' || !path.endsWith(logSuffix + cleanedSuffix)) return
    if (this.#world.logs.isCompacted(partitionOf(path))) return
    throw new Violation(`a repair fills no disk: node ${id} writes ${path}`)
  }

  /**
   * Returns whether the cluster rightly waits for a person. That is so in two cases:
   *
   * - A compacted partition is damaged on several machines, and its replicas may differ too much to be mixed. Each of
   *   them must report why it waits.
   * - A node has appended records to a file that a fault had deleted, and no other replica got them. It must report
   *   exactly these offsets as missing.
   *
   * Throws Violation unless every other batch still has an intact copy, and all other partitions have healed.
   */
  needsPerson(): boolean {
    const { damage, logs, nodes, coverage } = this.#world
    const waiting: string[] = []
    for (const [name, hosts] of damage.damagedReplicas()) {
      const voids = hosts.map(node => this.#findVoids(node, name))
      if (voids.flat().length === 0 && (hosts.length === 1 || !logs.isCompacted(name))) continue
      waiting.push(name)

      for (const [index, node] of hosts.entries()) {
        const lost = this.#findUncopied(node, name, nodes)
        if (lost !== null) throw new Violation(`the last copy is kept: no node has offset ${lost} of ${name} intact`)
        const { missing = [], obstacle = '' } = reportOf(node, name) ?? {}
        if (missing.length === 0 && obstacle === '')
          throw new Violation(`damage is reported: node ${node.id} is silent about ${name}`)
        const [reported, expected] = [formatRanges(missing), formatRanges(voids[index]!)]
        if (hosts.length === 1 && reported !== expected)
          throw new Violation(`damage is reported: node ${node.id} misses ${reported} of ${name}, not ${expected}`)
      }
    }
    if (waiting.length === 0) return false

    const problem = damage.findDamage(waiting)
    if (problem !== null) throw new Violation(problem)
    coverage.count('damage: waits for a person')
    return true
  }

  /** Returns the offsets that a node has written to a deleted file, and that no other node has got. */
  #findVoids(node: SimNode, partition: string): OffsetRange[] {
    const { logs, nodes } = this.#world
    const others = nodes.flatMap(other => (other === node ? [] : (logs.log(other.id, partition) ?? [])))
    const ranges: OffsetRange[] = []
    for (const found of logs.log(node.id, partition)?.batches() ?? []) {
      if (!found.isVoid || others.some(log => log.end > found.lastOffset)) continue
      addRange(ranges, { fromOffset: found.baseOffset, toOffset: found.lastOffset + 1 })
    }
    return ranges
  }
}

/** Returns what a node would tell `ottla cluster scrub` about a replica that stays damaged. */
function reportOf({ broker }: SimNode, name: string) {
  const [topic, partition] = splitPartition(name)
  const { damaged = [] } = broker?.parts?.broker?.additions.repairs.status() ?? {}
  return damaged.find(one => one.topic === topic && one.partition === partition)
}
