import { isActiveBroker } from '#src/controller/cluster-view.js'
import { type MetadataDelta, partitionChange } from '#src/metadata/delta.js'
import { DirectoryId, isOnlineDirectory } from '#src/metadata/directory-id.js'
import type { PartitionImage } from '#src/metadata/image.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { RECREATED_TOPIC, SEGMENTS_TOPIC } from '../tiered-plan.js'
import type { World } from '../world.js'
import { type PartitionHistory, Violation } from './history.js'
import { splitPartition } from './logs.js'

/** The logs of these topics lose their first segments, and no history of clients tells how many. */
const PRUNED_TOPICS = ['__share_group_state', RECREATED_TOPIC]

/** Why a node may have lost records. */
interface Doubt {
  /** The epoch of the broker process that lost power. */
  readonly brokerEpoch: number
}

/**
 * Checks elections of partition leaders.
 *
 * - Every member of the ISR has all committed records: those that a consumer has read or that were acknowledged with
 *   acks=all.
 * - So has a leader elected from the ISR, or from the ELR if the ISR is empty.
 * - A replica that lost power may have lost the end of its log. It leads only if there is no other eligible replica.
 * - Other replicas lead only if an operator has allowed it, if ISR and ELR are empty, or if the partition had no
 *   leader, so that the controller could compare the logs.
 *
 * No election excuses a loss; see losses.ts.
 */
export class ReplicaChecker {
  /** The topics that have always synced every write, even if others do not. A power failure leaves no doubt on them. */
  readonly syncedTopics = new Set([SEGMENTS_TOPIC])
  readonly #world: World
  /** Nodes that lost power since they were last in sync, by partition. */
  readonly #doubtful = new Map<string, Map<number, Doubt>>()
  /**
   * Brokers that register as a new process in the current change. The controller does not know whether the old process
   * stopped cleanly, so these replicas are no longer eligible.
   */
  readonly #newProcesses = new Set<number>()
  /** The broker epoch of a process that has ended with a damaged segment, by node and partition. */
  readonly #endedDamaged = new Map<string, number>()

  constructor(world: World) {
    this.#world = world
  }

  /** Call before a node loses its unsynced records. */
  powerLost(nodeId: number, isDiskGone: boolean): void {
    const { logs, coverage, plan } = this.#world
    for (const [partition, log] of logs.partitionsOf(nodeId)) {
      const isFlushed = plan.isFlushed || this.syncedTopics.has(splitPartition(partition)[0])
      if (!isDiskGone && (log.syncedEnd === log.end || isFlushed)) continue
      coverage.count('power failure with unsynced records')
      this.#doubtfulOf(partition).set(nodeId, { brokerEpoch: this.#brokerEpoch(nodeId) })
    }
  }

  /**
   * Notes that a stopped node has a damaged segment, so its log may be shorter than the controller believes. The checks
   * tolerate this only until the node registers again, which is its first chance to tell the controller.
   */
  mayLoseTail(nodeId: number, partition: string): void {
    this.#endedDamaged.set(`${nodeId} ${partition}`, this.#brokerEpoch(nodeId))
  }

  #hasEndedDamaged(nodeId: number, partition: string): boolean {
    return this.#endedDamaged.size > 0 && this.#endedDamaged.get(`${nodeId} ${partition}`) === this.#brokerEpoch(nodeId)
  }

  #doubtfulOf(partition: string): Map<number, Doubt> {
    return this.#doubtful.getOrInsertComputed(partition, () => new Map())
  }

  #brokerEpoch(nodeId: number): number {
    return this.#world.truth.image.cluster.broker(nodeId)?.epoch ?? -1
  }

  /** The committed metadata changed. */
  changed(delta: MetadataDelta): void {
    this.#newProcesses.clear()
    for (const [nodeId, { before, after }] of delta.brokers) {
      if (before !== null && after !== null && before.epoch !== after.epoch) this.#newProcesses.add(nodeId)
    }
    for (const change of delta.topics.values()) {
      for (const number of change.partitions) {
        const { before, after } = partitionChange(change, number)
        // A new topic cannot have lost the records of an earlier topic with its name.
        if (before === null) this.#doubtful.delete(`${change.name}-${number}`)
        else if (after !== null) this.#partitionChanged(`${change.name}-${number}`, before, after)
      }
    }
    for (const { before, after } of delta.brokers.values()) {
      const { coverage } = this.#world
      if (after?.fenced === true && before?.fenced === false) coverage.count('broker fenced')
      if (before !== null && after !== null && before.epoch === after.epoch) {
        coverage.count('log directory offline', before.directories.length - after.directories.length)
      }
    }
  }

  #partitionChanged(name: string, before: PartitionImage, after: PartitionImage): void {
    const { coverage } = this.#world
    const doubtful = this.#doubtfulOf(name)
    if (after.isr.length < before.isr.length) coverage.count('ISR shrunk')
    if (after.isr.length > before.isr.length) coverage.count('ISR expanded')
    if (after.elr.length > before.elr.length) coverage.count('replica moved from the ISR to the ELR')
    if (after.addingReplicas.length > 0 && before.addingReplicas.length === 0) coverage.count('reassignment started')
    if (after.addingReplicas.length === 0 && before.addingReplicas.length > 0) coverage.count('reassignment completed')
    if (after.leader >= 0 && after.leaderEpoch !== before.leaderEpoch) this.#elected(name, before, after)
    else if (after.leader < 0 && before.leader >= 0) coverage.count('partition without a leader')
    // Only a process started after the power failure can have caught up. Otherwise the change is older than the
    // failure.
    for (const nodeId of after.isr) {
      const isBack = doubtful.get(nodeId)?.brokerEpoch !== this.#brokerEpoch(nodeId)
      if (!before.isr.includes(nodeId) && isBack) doubtful.delete(nodeId)
    }
  }

  /**
   * A broker hands a replica over by assigning it to the directory LOST. Call this before each committed record is
   * replayed: the rest of its batch may add a successor to the ISR, or fence it.
   */
  checkHandOver({ type, value }: MetadataRecord): void {
    if (type !== 'PartitionChangeRecord' || !value.directories?.includes(DirectoryId.LOST)) return
    const { topics, cluster } = this.#world.truth.image
    const topic = topics.byId(value.topicId)!
    const before = topic.partitions[value.partitionId]!
    for (const [index, nodeId] of (value.replicas ?? before.replicas).entries()) {
      const directory = before.directories[before.replicas.indexOf(nodeId)]
      if (value.directories[index] !== DirectoryId.LOST || directory === DirectoryId.LOST) continue
      this.#world.coverage.count('replica handed over')
      const canTakeOver = (id: number) => id !== nodeId && isActiveBroker(cluster, id) && this.#isThere(id, before)
      if (before.leader !== nodeId || before.isr.some(canTakeOver)) continue
      const text = `node ${nodeId} hands over ${topic.name}-${value.partitionId}: ${JSON.stringify(before)}`
      throw new Violation(`the last in-sync replica is not given up: ${text}`)
    }
  }

  #elected(name: string, before: PartitionImage, after: PartitionImage): void {
    const { coverage, logs, losses } = this.#world
    const { leader } = after
    const doubtful = this.#doubtfulOf(name)
    const end = logs.log(leader, name)?.end ?? 0
    // The controller has not noticed the power failure yet. This process is dead and will not lead.
    if (doubtful.get(leader)?.brokerEpoch === this.#brokerEpoch(leader) || this.#hasEndedDamaged(leader, name)) return
    const eligible = [...before.isr, ...before.elr].filter(nodeId => !this.#newProcesses.has(nodeId))
    const others = eligible.filter(nodeId => {
      return nodeId !== leader && !doubtful.has(nodeId) && this.#isThere(nodeId, before)
    })
    const fromElr = !before.isr.includes(leader) && before.elr.includes(leader)
    // The change that completes a reassignment can add the new replica to the ISR and elect it.
    const isReassigned = String(after.replicas) !== String(before.replicas) && after.leaderRecoveryState === 0
    // The controller can add a replica to the ISR and elect it in one batch. An uncleanly elected leader must recover
    // instead.
    const isJoined = after.partitionEpoch > before.partitionEpoch + 1 && after.leaderRecoveryState === 0
    const isClean = before.isr.includes(leader) || fromElr || isReassigned || isJoined
    if ((isReassigned || isJoined) && !before.isr.includes(leader)) doubtful.delete(leader)
    coverage.count(leader === before.leader ? 'leader elected again' : 'leader elected')
    if (fromElr) coverage.count('leader elected from the ELR')
    if (!isClean)
      coverage.count(eligible.length > 0 ? 'leader elected uncleanly' : 'leader elected without ISR and ELR')
    if (!isClean && before.leader >= 0 && eligible.length > 0 && !losses.isAccepted(name)) {
      const text = `node ${leader} leads ${name} but was not eligible: ${JSON.stringify([before, after])}`
      throw new Violation(`the ISR has all committed records: ${text}`)
    }
    if (isClean && doubtful.has(leader) && others.length > 0) {
      const text = `node ${leader} leads ${name} after a power failure, although ${others} were available`
      throw new Violation(`the ISR has all committed records: ${text}`)
    }
    losses.elected(name, after, isClean && !doubtful.has(leader))
    const firmEnd = this.#world.history.partitions.get(name)?.firmEnd ?? 0
    if (end < firmEnd) {
      const text = `node ${leader} leads ${name} with only ${end} of ${firmEnd} records`
      throw new Violation(`the ISR has all committed records: ${text}`)
    }
    doubtful.delete(leader)
  }

  /** Whether a replica can lead: its broker is unfenced and its directory is online. */
  #isThere(nodeId: number, { replicas, directories }: PartitionImage): boolean {
    const broker = this.#world.truth.image.cluster.broker(nodeId)
    if (broker?.fenced !== false) return false
    const directory = directories[replicas.indexOf(nodeId)]
    return directory === undefined || isOnlineDirectory(directory, broker.directories)
  }

  /** A client knows that everything below `end` is committed. */
  committed(history: PartitionHistory, end: number): void {
    const { truth, logs } = this.#world
    const image = truth.image.topics.partition(history.topic, history.partition)
    if (image === undefined) return
    const doubtful = this.#doubtful.get(history.name)
    for (const nodeId of image.isr) {
      if (doubtful?.has(nodeId) === true || truth.image.cluster.broker(nodeId)?.fenced !== false) continue
      const has = logs.log(nodeId, history.name)?.end ?? 0
      if (has >= end || this.#hasEndedDamaged(nodeId, history.name)) continue
      const text = `node ${nodeId} has only ${has} of ${end} committed records of ${history.name}`
      throw new Violation(`the ISR has all committed records: ${text}`)
    }
  }

  /**
   * The log start offsets of all replicas. Segments may have deleted records below the lowest, and these may differ: as
   * in Kafka, a leader has no epochs for them, so a returning replica truncates only to the leader's log start offset.
   */
  #logStartsOf(topic: string, partition: number): number[] {
    const replicas = this.#world.truth.image.topics.partition(topic, partition)!.replicas
    const startOn = (nodeId: number): number =>
      this.#world.nodes[nodeId - 1]!.logOf(topic, partition)?.logStartOffset ?? 0
    return replicas.map(startOn)
  }

  /** All replicas are in sync, so their logs must be equal. */
  expectSameLogs(): string | null {
    const { truth, logs, history } = this.#world
    for (const topic of truth.image.topics.all()) {
      for (const [number, partition] of topic.partitions.entries()) {
        const name = `${topic.name}-${number}`
        if (partition.isr.length < partition.replicas.length) return `some replicas of ${name} are not in sync`
        const found = partition.replicas.map(nodeId => logs.log(nodeId, name))
        const ends = new Set(found.map(log => log?.end ?? 0))
        if (ends.size > 1) return `the replicas of ${name} end at different offsets: ${[...ends]}`
        if (logs.isCompacted(name)) continue
        // Deletion removes whole segments, which differ between replicas.
        const isWhole = !PRUNED_TOPICS.includes(topic.name) && (history.partitions.get(name)?.deletedEnd ?? 0) === 0
        const starts = this.#logStartsOf(topic.name, number)
        const from = isWhole ? 0 : Math.max(...found.map(log => log?.start ?? 0), Math.min(...starts))
        const differsFrom = (first: number): boolean => {
          const texts = found.map(log => {
            const batches = (log?.history() ?? []).filter(({ baseOffset }) => baseOffset >= first)
            return batches.map(each => `${each.baseOffset}/${each.leaderEpoch}/${each.crc}`).join(' ')
          })
          return new Set(texts).size > 1
        }
        if (!differsFrom(from)) continue
        const text = `log matching: the logs of ${name} differ on nodes ${partition.replicas}`
        // A follower learns the log start with its next fetch. Until then, it has batches that its leader has deleted.
        if (isWhole || differsFrom(Math.max(from, ...starts))) throw new Violation(text)
        return text
      }
    }
    return null
  }
}
