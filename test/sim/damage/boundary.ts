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
      found => found.baseOffset >= committed.start && committed.has(found),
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
   * Returns whether the cluster rightly waits for a person. That is so only if a compacted partition is damaged on
   * several machines, because its replicas may differ too much to be mixed. Throws Violation unless each of them reports
   * why it waits, every batch still has an intact copy, and all other partitions have healed.
   */
  needsPerson(): boolean {
    const { damage, logs, nodes, coverage } = this.#world
    const waiting = [...damage.damagedReplicas()].filter(([name, hosts]) => hosts.length > 1 && logs.isCompacted(name))
    if (waiting.length === 0) return false

    for (const [name, hosts] of waiting) {
      for (const node of hosts) {
        const lost = this.#findUncopied(node, name, nodes)
        if (lost !== null) throw new Violation(`the last copy is kept: no node has offset ${lost} of ${name} intact`)
        if (!isReported(node, name)) throw new Violation(`damage is reported: node ${node.id} is silent about ${name}`)
      }
    }
    const problem = damage.findDamage(waiting.map(([name]) => name))
    if (problem !== null) throw new Violation(problem)
    coverage.count('damage: waits for a person')
    return true
  }
}

/** Whether a node would tell `ottla cluster scrub` why a replica stays damaged. */
function isReported({ broker }: SimNode, name: string): boolean {
  const [topic, partition] = splitPartition(name)
  const { damaged = [] } = broker?.parts?.broker?.replicas.repairs.status() ?? {}
  const report = damaged.find(one => one.topic === topic && one.partition === partition)
  return report !== undefined && (report.missing.length > 0 || Boolean(report.obstacle))
}
