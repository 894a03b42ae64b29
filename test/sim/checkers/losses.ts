import { entryOf } from '#src/base/lists.js'
import type { PartitionImage } from '#src/metadata/image.js'
import { Partition } from '#src/replication/partition/partition.js'
import { SEGMENTS_TOPIC } from '../tiered-plan.js'
import type { World } from '../world.js'
import { CommittedLog } from './committed-log.js'
import { Violation } from './history.js'
import { type LoggedBatch, type NodeLog, splitPartition } from './logs.js'
import { SetAsideChecker } from './set-aside.js'

/**
 * Decides whether committed records may be missing. There are three excuses, and the nodes can bring about none:
 *
 * - Faults of the plan have destroyed every copy. The disks of all replicas are compared right after each such fault.
 * - An operator has accepted the loss: by confirming an unclean election of this partition, or by creating its topic
 *   with `unclean.leader.election.enable`.
 * - A fault has shortened the new leader's log without a trace, and all replicas with more records are fenced.
 *
 * A record is committed once it is below the high watermark of a leader. That includes the internal topics, whose
 * offsets no client learns. What clients were told is checked in addition; see history.ts.
 */
export class LossChecker {
  readonly #world: World
  readonly #setAside: SetAsideChecker
  readonly #committed = new Map<string, CommittedLog>()
  /** The partitions for which an operator has confirmed an unclean election. */
  readonly #accepted = new Set<string>()
  /** The partitions of which a fault has hit a copy that no sync had to protect. */
  readonly #exposed = new Set<string>()
  /** Where a power failure has torn a log, by node and partition. Later segments may exist, but recovery drops them. */
  readonly #tornAt = new Map<string, number>()
  /** The replicas, as `<node> <partition>`, whose end a fault has removed without a trace. */
  readonly #cutUnnoticeably = new Set<string>()

  constructor(world: World) {
    this.#world = world
    this.#setAside = new SetAsideChecker(world)
  }

  /** Observes the high watermarks of all leaders until the returned function is called. */
  watchLeaders(): () => void {
    const { advanceHighWatermark } = Partition.prototype
    const advanced = (partition: Partition): void => this.#advanced(partition)
    Partition.prototype.advanceHighWatermark = function () {
      advanceHighWatermark.call(this)
      if (this.isLeader) advanced(this)
    }
    return () => {
      Partition.prototype.advanceHighWatermark = advanceHighWatermark
    }
  }

  #advanced({ name, topic, leaderId, leaderEpoch, highWatermark, log: { logStartOffset } }: Partition): void {
    const { logs, nodes } = this.#world
    // The files of the recreated topic do not tell which of the topics with its name they belong to.
    if (logs.recreatedTopics.has(topic.name) || !nodes[leaderId - 1]?.isRunning) return
    const log = logs.log(leaderId, name)
    if (log !== undefined) this.committedLog(name).commit(log, leaderEpoch, logStartOffset, highWatermark)
    if (logStartOffset > 0) this.#world.retention.check(leaderId, name)
  }

  committedLog(partition: string): CommittedLog {
    return entryOf(this.#committed, partition, () => new CommittedLog())
  }

  /** A node has appended to a log, so it has recovered that log. */
  written(nodeId: number, partition: string): void {
    if (this.#tornAt.size > 0) this.#tornAt.delete(`${nodeId} ${partition}`)
    if (this.#cutUnnoticeably.size > 0) this.#cutUnnoticeably.delete(`${nodeId} ${partition}`)
  }

  /** A fault has shortened the log of a killed node, and none of the node's files shows that. */
  cutUnnoticeably(nodeId: number, partition: string): void {
    this.#cutUnnoticeably.add(`${nodeId} ${partition}`)
  }

  /**
   * Whether nobody can know that a new leader lacks records: its log looks complete, and each replica that has more is
   * fenced. Those replicas must then set the records aside, as after an unclean election.
   */
  #isLossHidden(name: string, leader: number): boolean {
    const isFenced = (id: number) => this.#world.truth.image.cluster.broker(id)?.fenced !== false
    const isNoWitness = (id: number) => this.#heldEnd(id, name) <= this.#heldEnd(leader, name) || isFenced(id)
    return this.#cutUnnoticeably.has(`${leader} ${name}`) && this.#replicas(name).every(isNoWitness)
  }

  /** A fault has changed the disk of a node. `rescan` makes the log watcher read that disk again. */
  damaged(nodeId: number, fault: 'power' | 'disk', rescan: () => void): void {
    const { logs, plan } = this.#world
    const before = [...logs.partitionsOf(nodeId)]
      .filter(([name]) => this.#committed.has(name))
      .map(([name, log]) => ({ name, log, heldEnd: this.#heldEnd(nodeId, name) }))
    const tornBefore = new Map(this.#tornAt)
    rescan()
    for (const { name, log, heldEnd } of before) {
      const key = `${nodeId} ${name}`
      const after = logs.log(nodeId, name)
      this.#setAside.rescanned(log, after)
      const revivedTear = findRevivedTear(log, after)
      const tornAt = Math.min(tornBefore.get(key) ?? Infinity, findTear(log, after), revivedTear)
      if (fault === 'power' && tornAt !== Infinity) this.#tornAt.set(key, tornAt)
      this.#setAside.release(nodeId, (partition, { baseOffset, leaderEpoch }) => {
        return partition === name && baseOffset >= tornAt && log.find(baseOffset)?.leaderEpoch === leaderEpoch
      })
      const isFlushed = plan.isFlushed || name.startsWith(SEGMENTS_TOPIC)
      if (fault === 'power' && isFlushed) this.#expectPromised(nodeId, name, log, after, revivedTear)
      const wasUnsynced = log.syncedEnd < log.end || revivedTear < log.end
      if (fault === 'disk' || (!isFlushed && wasUnsynced)) this.#exposed.add(name)
      const survivingEnd = this.#survivingEnd(name)
      if (survivingEnd >= heldEnd || !this.#exposed.has(name)) continue
      const committed = this.committedLog(name)
      committed.destroyedFrom = Math.min(committed.destroyedFrom, survivingEnd)
      this.#world.note('sim', `no copy of ${name} is left from offset ${survivingEnd} on`)
      if (fault === 'power') this.#world.damage.lostUnsynced(nodeId, name)
    }
  }

  /** With syncing, a node keeps all that it has promised, whether or not other replicas have it too. */
  #expectPromised(
    nodeId: number,
    name: string,
    before: NodeLog,
    after: NodeLog | undefined,
    revivedTear: number,
  ): void {
    const { logs, damage } = this.#world
    const promisedEnd = Math.min(before.promisedEnd, before.end)
    if (promisedEnd === 0 || logs.isRecreated(name) || damage.isHarmed(nodeId, name)) return
    if (after !== undefined) after.promisedEnd = promisedEnd
    const keptEnd = Math.min(findTear(before, after), revivedTear)
    if (keptEnd >= promisedEnd) return
    const text = `node ${nodeId} has promised ${promisedEnd} records of ${name}, but a power failure leaves ${keptEnd}`
    this.#world.fail(new Violation(`acknowledged means stored: ${text}`))
  }

  /**
   * Handles a log whose last records a fault has removed. `forget` drops them from the checker's view of the log. If no
   * other replica has these records, this method marks them as destroyed.
   *
   * Normally another replica has them, because faults spare a record's last copy. The exception is a broker that keeps
   * appending to a segment file that a fault has deleted. If that broker was the only in-sync replica, the appended
   * records exist nowhere else.
   */
  shortened(nodeId: number, name: string, forget: () => void): void {
    const { logs } = this.#world
    const wasDeleted = logs.log(nodeId, name)?.inOrder().at(-1)?.loss === 'deleted'
    const heldEnd = this.#heldEnd(nodeId, name)
    forget()
    if (wasDeleted) this.#noteLastCopyGone(name, heldEnd)
  }

  /**
   * A process has ended before it noticed the wrong topic id of a log, so the next one will take the log for a stray
   * one. If the node was the only in-sync replica since that fault, no other log has the records that it appended.
   */
  lostTopicId(nodeId: number, name: string): void {
    if (this.#committed.has(name)) this.#noteLastCopyGone(name, this.#heldEnd(nodeId, name))
  }

  #noteLastCopyGone(name: string, heldEnd: number): void {
    const survivingEnd = this.#survivingEnd(name)
    if (survivingEnd >= heldEnd) return
    const committed = this.committedLog(name)
    committed.destroyedFrom = Math.min(committed.destroyedFrom, survivingEnd)
    this.#world.note('sim', `no copy of ${name} is left from offset ${survivingEnd} on`)
  }

  /** Notes that a fault has damaged these batches, so their node is no longer expected to preserve them. */
  scarred(batches: readonly LoggedBatch[]): void {
    this.#setAside.scarred(batches)
  }

  diskRemoved(nodeId: number): void {
    this.#setAside.release(nodeId, () => true)
  }

  /** A node has deleted the segments below this offset, at the start of a log. */
  pruned(nodeId: number, name: string, offset: number): void {
    const { history, plan } = this.#world
    const isTiered = plan.tiered?.topics.some(topic => topic.name === splitPartition(name)[0])
    const end = Math.min(offset, isTiered ? Infinity : (history.partitions.get(name)?.deletedEnd ?? Infinity))
    this.#setAside.release(nodeId, (partition, { lastOffset }) => partition === name && lastOffset < end)
  }

  /** Call when all replicas are in sync. */
  expectSetAside(): void {
    // A client that has asked for the deletion of these offsets has given up their set-aside copies too.
    const { nodes, history } = this.#world
    for (const { id } of nodes) {
      this.#setAside.release(
        id,
        (name, { lastOffset }) => lastOffset < (history.partitions.get(name)?.requestedEnd ?? 0),
      )
    }
    this.#setAside.check((partition, found) => this.committedLog(partition).has(found))
  }

  #replicas(partition: string): readonly number[] {
    return this.#world.truth.image.topics.partition(...splitPartition(partition))?.replicas ?? []
  }

  /** The end of the committed records that some replica will still have in its log after a restart. */
  #survivingEnd(partition: string): number {
    const { plan, damage } = this.#world
    const keptEnd = (id: number) => (plan.damage ? damage.keptEnd(id, partition) : Infinity)
    return Math.max(0, ...this.#replicas(partition).map(id => Math.min(this.#heldEnd(id, partition), keptEnd(id))))
  }

  #heldEnd(nodeId: number, partition: string): number {
    const end = this.committedLog(partition).heldEnd(this.#world.logs.log(nodeId, partition))
    return Math.min(end, this.tornAt(nodeId, partition))
  }

  /** The offset from which the next recovery will drop a log, because a power failure has torn it there. */
  tornAt(nodeId: number, partition: string): number {
    return this.#tornAt.get(`${nodeId} ${partition}`) ?? Infinity
  }

  /** An operator was told that the next election of this partition loses records, and has agreed. */
  accept(partition: string): void {
    this.#accepted.add(partition)
  }

  /** The commands have ended, so a later election needs a new question. */
  withdrawConsent(): void {
    this.#accepted.clear()
  }

  isAccepted(partition: string): boolean {
    const [topic] = splitPartition(partition)
    return this.#accepted.has(partition) || this.#world.plan.topics.some(one => one.name === topic && one.allowsUnclean)
  }

  /** A node is about to lead. `isClean`: it counts as complete, so the consent to unclean elections does not apply. */
  elected(name: string, { leader, leaderEpoch, replicas }: PartitionImage, isClean: boolean): void {
    const world = this.#world
    const committed = this.committedLog(name)
    const log = world.logs.log(leader, name)
    const heldEnd = committed.heldEnd(log)
    const isAccepted = (!isClean && this.isAccepted(name)) || this.#isLossHidden(name, leader)
    this.#accepted.delete(name)
    // Recovery moves a log that ends among deleted records to its start, and that change may still be in the write
    // queue. So the node's own end counts, but only up to the first record that nobody has deleted.
    const ownEnd = world.nodes[leader - 1]!.logOf(...splitPartition(name))?.logEndOffset ?? 0
    if (Math.max(heldEnd, Math.min(ownEnd, committed.start)) < committed.requiredEnd && !isAccepted) {
      const copies = replicas.map(id => `node ${id} has ${this.#heldEnd(id, name)}`).join(', ')
      const text = `node ${leader} leads ${name} with ${heldEnd} of ${committed.requiredEnd} committed records`
      throw new Violation(`the last copy is kept: ${text} that no fault has destroyed (${copies})`)
    }
    // Even if nothing is missing yet, a leader that was replaced uncleanly may go on committing records for a while.
    if (!isAccepted && committed.destroyedFrom === Infinity) return
    if (committed.destroyedFrom !== Infinity) world.coverage.count('disaster: every copy destroyed')
    if (heldEnd < committed.requiredEnd) world.coverage.count('disaster: loss accepted')
    // A log with a damaged topic id may still be on the disk, although its node has already put it aside.
    const isDiscarded = isAccepted && world.damage.keptEnd(leader, name) === 0
    // Likewise, the truncation of a damaged tail may still be in the node's write queue.
    const keptEnd = isAccepted ? world.damage.damagedTailOf(leader, name) : Infinity
    const from = isDiscarded ? 0 : Math.min(keptEnd, committed.heldEnd(log, 0), committed.destroyedFrom)
    for (const id of replicas) {
      const end = this.#heldEnd(id, name)
      const batches = [...(world.logs.log(id, name)?.batchesFrom(Math.max(heldEnd, committed.start)) ?? [])]
      this.#setAside.givenUp(
        id,
        name,
        batches.filter(({ lastOffset }) => lastOffset < end),
      )
    }
    committed.giveUp(from, leaderEpoch)
    world.excuseLoss(name, from, leaderEpoch)
  }
}

/** The offset of the first unsynced batch that has not survived a power failure; Infinity if all have. */
function findTear(before: NodeLog, after: NodeLog | undefined): number {
  const epochs = new Map(after?.batches().map(({ baseOffset, leaderEpoch }) => [baseOffset, leaderEpoch]))
  for (const { baseOffset, leaderEpoch } of before.batchesFrom(before.syncedEnd)) {
    if (epochs.get(baseOffset) !== leaderEpoch) return baseOffset
  }
  return Infinity
}

/**
 * Returns the offset of a torn batch that has reappeared before the start of the log, or Infinity if there is none.
 * This happens if retention deletes a segment that was never synced, and a power failure undoes the deletion.
 */
function findRevivedTear(before: NodeLog, after: NodeLog | undefined): number {
  const firstOffset = before.inOrder()[0]?.baseOffset ?? 0
  const torn = after?.inOrder().find(({ baseOffset, rest }) => baseOffset < firstOffset && rest.length > 0)
  return torn === undefined ? Infinity : (torn.batches.at(-1)?.lastOffset ?? torn.baseOffset - 1) + 1
}
