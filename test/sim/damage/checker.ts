import { partitionLeaderEpoch } from '#protocol/records/batch.js'
import { entryOf } from '#src/base/lists.js'
import { readPositionFile, SYNCED_NAME } from '#src/raft/history/history-files.js'
import { formatPartitionMetadata } from '#storage/checkpoints/checkpoint.js'
import { parentOf } from '#storage/durable-directory.js'
import { offsetOfName, partitionMetadataName } from '#storage/file-names.js'
import { integrityName } from '#storage/log/integrity-checkpoint/record-format.js'
import { identify } from '../checkers/ancestry.js'
import { Violation } from '../checkers/history.js'
import { type LogFile, type LoggedBatch, type NodeLog, splitPartition } from '../checkers/logs.js'
import { METADATA_PARTITION } from '../checkers/metadata.js'
import type { SimNode } from '../node.js'
import { AIMED_POWER_FAULTS } from '../power-faults.js'
import type { World } from '../world.js'
import { isOffsetIndexOf, isQuorumState, isTimeIndexOf, liveOffsets } from './file-contents.js'
import { GuessOperator } from './guesses.js'
import { hasChecksums, isIntactIn } from './scars.js'
import { TABLE_PARTITION, Table } from './table.js'

/** The most leader elections that we expect between a fault and the damaged node's next start. */
const LATER_EPOCHS = 8
const NONE = Buffer.alloc(0)
/** The faults after which a disk may have lost records that were not yet synced. */
const POWER_FAULTS = [
  'power',
  'power after a kill',
  'crash during a stall',
  'crash during an upload',
  ...AIMED_POWER_FAULTS,
]

/**
 * Tracks which files the faults have damaged, and decides which damage the cluster can survive.
 *
 * The other checkers hold a damaged replica to the same rules as a healthy one, because they see each log as its node
 * wrote it, without the damage. There is one exception: if a fault removes records from the end of a log, the checkers
 * stop expecting those records once the process that wrote them has ended.
 */
export class DamageChecker {
  readonly table = new Table()
  readonly guesses: GuessOperator
  readonly #world: World
  /** How many damaged files and injected I/O errors each replica has had, by `<node> <partition>`. */
  readonly #harmed = new Map<string, number>()
  /** Each report of damage, with its process and the number of faults that its replica had had by then. */
  readonly #alarms = new Set<string>()
  /** The replicas, as `<node> <partition>`, that have ever had a damaged segment. */
  readonly #scarred = new Set<string>()
  /** The files, as `<node> <path>`, that a fault has ever damaged. */
  readonly #damagedPaths = new Set<string>()
  /** Identifies the process that was running on a node when a fault last damaged one of the node's metadata files. */
  #damagedUnder = -1

  constructor(world: World) {
    this.#world = world
    this.guesses = new GuessOperator(world)
  }

  isScarred(nodeId: number, partition: string): boolean {
    return this.#scarred.has(`${nodeId} ${partition}`)
  }

  /** Whether a segment of a replica has bytes that a fault has changed, and that are no batch with a right checksum. */
  hasDamagedBatch(nodeId: number, partition: string): boolean {
    const files = this.isScarred(nodeId, partition) ? (this.#world.logs.log(nodeId, partition)?.inOrder() ?? []) : []
    return files.some(file => !hasChecksums(contentOf(this.#world.nodes[nodeId - 1]!, file)))
  }

  /** Whether a fault has damaged a segment or the topic id of a replica. */
  isHarmed(nodeId: number, partition: string): boolean {
    return this.isScarred(nodeId, partition) || this.keptEnd(nodeId, partition) === 0
  }

  get hasDamagedMetadata(): boolean {
    return this.#harmed.has(`${this.#world.plan.damage?.metadataNode} ${METADATA_PARTITION}`)
  }

  /**
   * Returns whether a fault may destroy metadata on this node. That requires all other nodes to be voters with their
   * original disks, because Raft needs a majority that remembers each committed record.
   */
  mayLoseMetadata(nodeId: number): boolean {
    const { truth, nodes, plan } = this.#world
    const others = nodes.slice(0, plan.nodes).filter(({ id }) => id !== nodeId)
    return others.length > 0 && others.every(node => truth.isVoter(node)) && truth.knowsVoters(nodeId)
  }

  /**
   * Returns whether another node has a damaged segment now, and may need this node's replica to repair it. If `only` is
   * given, only that partition counts.
   */
  isNeeded(nodeId: number, only?: string): boolean {
    return [...this.damagedReplicas()].some(
      ([partition, nodes]) => (only ?? partition) === partition && nodes.some(({ id }) => id !== nodeId),
    )
  }

  /**
   * Returns whether the cluster can survive if the file at `path` gets this content, or is deleted (null). Each batch
   * that would be damaged must have a safe copy on another node, unless the only replica can offer the right guess.
   */
  isSurvivable(node: SimNode, path: string, content: Buffer | null): boolean {
    const { logs } = this.#world
    const file = logs.segmentAt(node.id, path)
    const partition = partitionOf(path)
    const threatened = this.#threatenedBy(node, path, content ?? NONE)
    // Damage the topic id of only one replica at a time. At its next start, such a replica discards its whole log,
    // including records appended after the damage. Two such replicas could discard all copies of a record.
    const hasWrongId = (other: SimNode) => other !== node && this.keptEnd(other.id, partition) === 0
    const isAlone = this.#keepersOf(partition).every(other => other === node)
    if (path.endsWith(partitionMetadataName) && (isAlone || this.#world.nodes.some(hasWrongId))) return false
    if (this.#forgesStart(node, path, content) || this.#hidesLostMetadata(node, path)) return false
    if (file === undefined && threatened.length === 0) return true
    if (content !== null && this.#fakesDivergence(node, path, content)) return false
    if (file !== undefined && content !== null && this.#isMendable(node, file, content)) return true
    const keepers = this.#keepersOf(partition).filter(other => other !== node)
    // Keep the active segment of at least one replica, because records appended to a deleted segment are lost.
    const isWritingToNothing = ({ id }: SimNode) => logs.log(id, partition)?.inOrder().at(-1)?.loss === 'deleted'
    if (content === null && file !== undefined && keepers.every(isWritingToNothing)) return false

    const copies = keepers.map(other => this.#safeBatches(other, partition))
    return threatened.every(found => copies.some(safe => safe.has(identify(found))))
  }

  /**
   * Whether the fault may leave a wrong `log-start-offset-checkpoint` without its checksum. A log that has no integrity
   * record believes such a file, because Kafka leaves one like it after DeleteRecords.
   */
  #forgesStart({ id }: SimNode, path: string, content: Buffer | null): boolean {
    const [, file, seal] = /^(.*log-start-offset-checkpoint)(\..*\.crc)?$/.exec(path) ?? []
    if (file === undefined) return false
    if (seal !== undefined) return content === null && this.#damagedPaths.has(`${id} ${file}`)
    return content !== null && [...this.#damagedPaths].some(other => other.startsWith(`${id} ${file}.`))
  }

  /**
   * Whether the fault would leave both the metadata log and `quorum-synced` too short. The folder would then look like
   * an old copy of itself, which no node can recognize.
   */
  #hidesLostMetadata(node: SimNode, path: string): boolean {
    if (partitionOf(path) !== METADATA_PARTITION) return false
    const witness = `${parentOf(path)}/${SYNCED_NAME}`
    const synced = node.disk.lookedAt(() => readPositionFile(node.disk, parentOf(path), SYNCED_NAME))?.endOffset ?? 0
    const end = this.#world.logs.log(node.id, METADATA_PARTITION)?.end ?? 0
    if (path === witness) return end < synced || this.#findDamagedBatch(node, METADATA_PARTITION) !== undefined
    return path.endsWith('.log') && synced < end && this.#damagedPaths.has(`${node.id} ${witness}`)
  }

  /**
   * Whether the content is a closed segment of a partition's only replica with exactly one wrong bit. The integrity
   * record must list the segment, and the run must not damage that record. Otherwise the bit would pass for a torn
   * write after a crash, as in Kafka. If the checksums still match, the record must have the segment's digest too, or
   * nothing would tell the wrong base offset or leader epoch from a right one. A tiered log without room for the repair
   * uploads the wrong bit, because its disk would fill up otherwise.
   */
  #isMendable(node: SimNode, file: LogFile, content: Buffer): boolean {
    const { truth, plan } = this.#world
    const replicas = truth.image.topics.partition(...splitPartition(partitionOf(file.path)))?.replicas
    if (replicas?.length !== 1 || file.loss !== null || plan.damage!.kinds.includes('integrity file')) return false
    if (node.isCramped && plan.tiered?.topics.some(({ name }) => partitionOf(file.path).startsWith(`${name}-`)))
      return false
    const record = contentOf(node, { path: `${parentOf(file.path)}/${integrityName}` })
    const digest = new RegExp(`\\[${file.baseOffset},${file.size},[^,]+,(\\w+)]`).exec(String(record))?.[1]
    if (digest === undefined || (digest === 'null' && hasChecksums(content))) return false

    const bytes = contentOf(node, file)
    const changes = [...bytes].map((byte, at) => byte ^ content[at]!).filter(change => change !== 0)
    const isOneBit = bytes.length === content.length && changes.length === 1 && (changes[0]! & (changes[0]! - 1)) === 0
    return isOneBit && file.batches.every(found => isIntactIn(bytes, found))
  }

  /**
   * Returns whether the new content gives a batch in the last segment a higher leader epoch that could be a real one.
   * We must avoid such damage: if a power failure made that batch the last one, the log would seem to have diverged,
   * and no leader would be elected until an operator stepped in.
   */
  #fakesDivergence({ id }: SimNode, path: string, content: Buffer): boolean {
    const { logs, truth } = this.#world
    const partition = partitionOf(path)
    const file = logs.log(id, partition)?.inOrder().at(-1)
    if (!this.#hasPowerFailures || file?.path !== path || partition === METADATA_PARTITION) return false
    const epochMax = (truth.image.topics.partition(...splitPartition(partition))?.leaderEpoch ?? 0) + LATER_EPOCHS
    return file.batches.some(
      found => epochIn(content, found) > found.leaderEpoch && epochIn(content, found) <= epochMax,
    )
  }

  /**
   * Returns the batches that a node would be unable to serve, at once or after a restart, if the file had this content.
   */
  #threatenedBy({ id }: SimNode, path: string, content: Buffer): LoggedBatch[] {
    const { logs } = this.#world
    const log = logs.log(id, partitionOf(path))
    if (path.endsWith(partitionMetadataName)) return log?.batches() ?? []
    const file = logs.segmentAt(id, path)
    const hit = file?.batches.filter(found => !isIntactIn(content, found)) ?? []
    // After a power failure, recovery may take the damage for a torn write, and drop all later batches from the log
    // too.
    return hit.length > 0 && this.#hasPowerFailures ? [...log!.batchesFrom(hit[0]!.baseOffset)] : hit
  }

  get #hasPowerFailures(): boolean {
    return POWER_FAULTS.some(fault => this.#world.plan.faults.has(fault))
  }

  /**
   * Returns the offset from which a damaged replica may discard its records at its next start, or Infinity if it must
   * keep all of them. It may discard records in two cases. After a power failure, damage in the last segment looks like
   * a torn write. And a log with a damaged topic id looks like the log of an earlier topic with the same name.
   */
  keptEnd(nodeId: number, partition: string): number {
    const { logs, nodes, truth } = this.#world
    const last = logs.log(nodeId, partition)?.inOrder().at(-1)
    if (last === undefined || !this.#harmed.has(`${nodeId} ${partition}`)) return Infinity
    const node = nodes[nodeId - 1]!
    const path = `${parentOf(last.path)}/${partitionMetadataName}`
    const id = truth.image.topics.byName(splitPartition(partition)[0])?.id ?? ''
    const hasId = contentOf(node, { path }).equals(formatPartitionMetadata(id))
    if (!hasId && this.#damagedPaths.has(`${nodeId} ${path}`)) return 0
    if (!this.#hasPowerFailures || !this.isScarred(nodeId, partition)) return Infinity
    const bytes = contentOf(node, last)
    return last.batches.find(found => !isIntactIn(bytes, found))?.baseOffset ?? Infinity
  }

  /** Returns the offset from which all batches of a replica are damaged, or Infinity if its last batch is intact. */
  damagedTailOf(nodeId: number, partition: string): number {
    const last = this.#world.logs.log(nodeId, partition)?.inOrder().at(-1)
    if (last === undefined || !this.isScarred(nodeId, partition)) return Infinity
    const bytes = contentOf(this.#world.nodes[nodeId - 1]!, last)
    return last.batches[last.batches.findLastIndex(found => isIntactIn(bytes, found)) + 1]?.baseOffset ?? Infinity
  }

  /**
   * Returns the nodes that will keep their replica of a partition. It leaves out nodes that a reassignment is adding or
   * removing, and nodes that are away or will be decommissioned. It also leaves out a compacted replica that is not
   * eligible: its leader may just have verified its own log, and the replica then drops its copy.
   */
  #keepersOf(partition: string): SimNode[] {
    const { truth, nodes, plan, logs } = this.#world
    if (partition === METADATA_PARTITION) return nodes.filter(node => truth.isVoter(node))
    const image = truth.image.topics.partition(...splitPartition(partition))
    const staying = image?.replicas
      .filter(id => !image.removingReplicas.includes(id) && !image.addingReplicas.includes(id))
      .filter(id => !logs.isCompacted(partition) || this.isEligible(id, partition))
    return nodes.filter(({ id, isAway }) => staying?.includes(id) && !isAway && id !== plan.balance?.doomedNode)
  }

  /** Returns the intact batches of a replica that would also survive a power failure. */
  #safeBatches(node: SimNode, partition: string): Set<string> {
    const log = this.#world.logs.log(node.id, partition)
    const damaged = this.isScarred(node.id, partition) ? this.#findDamagedBatch(node, partition) : undefined
    const tornAt = this.#world.losses.tornAt(node.id, partition)
    const durableEnd = Math.min(log?.syncedEnd ?? 0, tornAt, damaged?.baseOffset ?? Infinity)
    const end = Math.min(this.#hasPowerFailures ? durableEnd : Infinity, this.keptEnd(node.id, partition))
    const intact = (log?.inOrder() ?? []).flatMap(file => {
      const bytes = this.isScarred(node.id, partition) ? contentOf(node, file) : null
      return file.batches.filter(found => found.lastOffset < end && (bytes === null || isIntactIn(bytes, found)))
    })
    return new Set(intact.map(identify))
  }

  /** Overwrites a file with `content`, or deletes it if `content` is null. The node is not told. */
  inflict(node: SimNode, path: string, content: Buffer | null, harm: string): void {
    const { logs } = this.#world
    const { id, disk } = node
    const partition = partitionOf(path)
    const before = disk.lookedAt(() => disk.readFile(path))
    const file = logs.segmentAt(id, path)
    const hit = file?.batches.filter(found => !isIntactIn(content ?? NONE, found)) ?? []
    const offsets = hit.length === 0 ? '' : `, offsets ${hit[0]!.baseOffset} to ${hit.at(-1)!.lastOffset} are damaged`
    const at = content === null ? 0 : before.findIndex((byte, index) => byte !== content[index])
    this.#world.note(`n${id}`, `damage: ${path} ${harm} at byte ${at} of ${before.length}${offsets}`)
    if (file !== undefined && content !== null && this.#isMendable(node, file, content)) {
      // The log's epoch history tells the right leader epoch, so that takes no guess.
      const isEpoch = hit.some(found => epochIn(content, found) !== found.leaderEpoch)
      // A compaction that has already copied the file will replace it with intact bytes.
      const isCopied = ['.cleaned', '.swap'].some(suffix => disk.exists(path + suffix))
      this.guesses.flipped(node, path, isEpoch || isCopied ? null : before)
    }
    // Flush the file first, as the operating system may do at any time. Then a power failure cannot undo the damage,
    // and the simulator need not model that case.
    // Without `quorum-synced`, damage in the metadata log would look like a torn write after a power failure.
    const witness = `${parentOf(path)}/${SYNCED_NAME}`
    for (const one of file !== undefined && disk.exists(witness) ? [path, witness] : [path])
      for (const change of disk.writeBack(one)) this.#world.onDiskChange(node, change)
    disk.corrupt(path, content)
    this.#harm(id, partition)
    this.#damagedPaths.add(`${id} ${path}`)
    if (path.endsWith('/quorum-state')) this.#world.truth.voteDamaged(id, String(content))
    else if (partition === METADATA_PARTITION)
      this.#world.truth.damaged(
        id,
        hit.some(found => epochIn(content ?? NONE, found) > found.leaderEpoch),
      )
    if (partition === METADATA_PARTITION && node.isRunning) this.#damagedUnder = node.incarnation
    if (file === undefined) return

    this.#scarred.add(`${id} ${partition}`)
    this.#world.losses.scarred(hit)
    if (content !== null) logs.scars.add(id, path, before, content, hit)
    if (content?.length !== before.length) file.loss = content === null ? 'deleted' : 'resized'
    if (!node.isRunning) this.processEnded(node)
  }

  /**
   * Tells the checkers that a node's process has ended, so that its logs may now be shorter. While the process ran, its
   * logs still counted the records of segment files that faults had deleted or shortened.
   */
  processEnded(node: SimNode): void {
    const { logs, losses, replicas } = this.#world
    if (this.#harmed.size === 0) return
    for (const [partition, log] of logs.partitionsOf(node.id)) {
      if (this.keptEnd(node.id, partition) === 0) losses.lostTopicId(node.id, partition)
      if (!this.isScarred(node.id, partition)) continue
      // An empty last segment has no batch, but its name may be all that tells where a tiered log ends.
      const isEndGone = log.inOrder().at(-1)?.loss === 'deleted' && log.batches().length === 0
      if (isEndGone || this.#findDamagedBatch(node, partition) !== undefined) replicas.mayLoseTail(node.id, partition)
      const { end } = log
      losses.shortened(node.id, partition, () => log.forgetLostTail(file => contentOf(node, file)))
      if (log.end < end && looksComplete(node, partition, log)) losses.cutUnnoticeably(node.id, partition)
    }
  }

  /**
   * Returns whether damage justifies a node's exit. A node may exit if it needs a metadata file that was damaged while
   * it ran. Its next start must repair the file.
   */
  excusesExit({ id, incarnation }: SimNode, why: string): boolean {
    const isHit = id === this.#world.plan.damage?.metadataNode && incarnation === this.#damagedUnder
    return isHit && why.startsWith('failed: ') && why.includes(METADATA_PARTITION)
  }

  /**
   * Whether a failure names a file in which a fault has changed bytes. A node that checks its unsynced batches cannot
   * tell such damage from a failed write-back. It must treat both like a failed sync, and keep its journal.
   */
  explainsLostWrite({ id }: SimNode, message: string): boolean {
    const path = /the disk has lost what was written at byte \d+, '(.+)'/.exec(message)?.[1]
    return this.#damagedPaths.has(`${id} ${path}`)
  }

  /** Notes an injected I/O error. `what` describes the failed operation, and includes its path. */
  ioFailed(nodeId: number, what: string): void {
    const partition = /\/([^/ ]+-\d+)[/.]/.exec(what)?.[1]
    if (partition !== undefined) this.#harm(nodeId, partition)
  }

  /**
   * Notes that a power failure has destroyed the last copy of committed records that were not synced. If their node
   * reports them as damaged, that is no false alarm.
   */
  lostUnsynced(nodeId: number, partition: string): void {
    this.#harm(nodeId, partition)
    this.guesses.lost(this.#world.nodes[nodeId - 1]!, partition)
  }

  #harm(nodeId: number, partition: string): void {
    const key = `${nodeId} ${partition}`
    this.#harmed.set(key, (this.#harmed.get(key) ?? 0) + 1)
  }

  /** Is called when a node logs that it has found damage. Fails the run if no new fault explains the report. */
  alarmed({ id, incarnation }: SimNode, fields: { partition?: unknown }): void {
    const world = this.#world
    const faults = this.#harmed.get(`${id} ${fields.partition ?? METADATA_PARTITION}`)
    const text = `node ${id} finds damage: ${JSON.stringify(fields)}`
    const alarm = `${incarnation} ${faults} ${text}`
    world.coverage.count('damage: found by a node')
    if (faults === undefined) world.fail(new Violation(`no false alarm: ${text}`))
    if (this.#alarms.has(alarm)) world.fail(new Violation(`no repair repeats without a new fault: ${text}`))
    this.#alarms.add(alarm)
  }

  /** Whether a replica is in the ISR or the ELR. */
  isEligible(nodeId: number, partition: string): boolean {
    const { isr = [], elr = [] } = this.#world.truth.image.topics.partition(...splitPartition(partition)) ?? {}
    return isr.includes(nodeId) || elr.includes(nodeId)
  }

  /** Returns the nodes that have a damaged batch now, by partition. */
  damagedReplicas(): Map<string, SimNode[]> {
    const found = new Map<string, SimNode[]>()
    for (const key of this.#scarred) {
      const [id, partition] = key.split(' ') as [string, string]
      const node = this.#world.nodes[Number(id) - 1]!
      if (this.#findDamagedBatch(node, partition) !== undefined) entryOf(found, partition, () => []).push(node)
    }
    return found
  }

  /** Returns the first batch at or after the log start offset whose bytes on disk differ from what the node wrote. */
  #findDamagedBatch(node: SimNode, partition: string): LoggedBatch | undefined {
    const running = node.logOf(...splitPartition(partition))
    const start = running?.logStartOffset ?? 0
    const isUploaded = ({ lastOffset }: LoggedBatch): boolean =>
      lastOffset < (running?.localStartOffset ?? 0) && (lastOffset < start || this.#isCopied(partition, lastOffset))
    for (const file of this.#world.logs.log(node.id, partition)?.inOrder() ?? []) {
      // Do not count a deleted segment as damage if it is in tiered storage and below the local log start offset. Local
      // retention has dropped it. We saw no disk event for that, because a fault had already deleted the file.
      if (file.loss === 'deleted' && file.batches.every(isUploaded)) continue
      if (file.loss === 'deleted' && partition === METADATA_PARTITION && isBehindSnapshot(node, file)) continue
      const bytes = contentOf(node, file)
      const damaged = file.batches.find(found => found.lastOffset >= start && !isIntactIn(bytes, found))
      if (damaged !== undefined) return damaged
    }
    return undefined
  }

  #isCopied(partition: string, offset: number): boolean {
    const { segments, truth } = this.#world
    const [topic, index] = splitPartition(partition)
    return segments
      .of(truth.image.topics.byName(topic)?.id ?? '', index)
      .some(one => one.startOffset <= offset && offset < one.nextOffset && segments.stateOf(one) === 'copied')
  }

  /** Whether a fault has damaged a producer snapshot of this partition on any node. */
  hasDamagedSnapshot(partition: string): boolean {
    return [...this.#damagedPaths].some(path => path.endsWith('.snapshot') && partitionOf(path) === partition)
  }

  /**
   * Reads the files of all replicas. Returns a description of what is still damaged or missing, or null if all is
   * intact.
   */
  findDamage(skipped: readonly string[] = []): string | null {
    const { truth, nodes, plan } = this.#world
    if (plan.damage === null) return null
    for (const { name, partitions } of truth.image.topics.all()) {
      for (const [index, { replicas }] of partitions.entries()) {
        const partition = `${name}-${index}`
        if (skipped.includes(partition)) continue
        for (const node of replicas.map(id => nodes[id - 1]!)) {
          const problem = this.#findDamageOf(node, partition) ?? this.#findOtherKeys(node, partition, replicas[0]!)
          if (problem !== null) return `damage is repaired: ${partition} on node ${node.id}: ${problem}`
        }
      }
    }
    const problem = this.hasDamagedMetadata ? this.#findMetadataDamage(nodes[plan.damage.metadataNode - 1]!) : null
    return problem && `damage is repaired: the metadata log on node ${plan.damage.metadataNode}: ${problem}`
  }

  #findDamageOf(node: SimNode, partition: string): string | null {
    const { logs } = this.#world
    const damaged = this.#findDamagedBatch(node, partition)
    if (damaged !== undefined) return `the batch at offset ${damaged.baseOffset} is damaged`
    const log = logs.log(node.id, partition)
    const running = node.logOf(...splitPartition(partition))
    if (log === undefined || running === undefined) return null
    if (running.integrity.mayStartEarlier) return 'its start offset is still in doubt'

    for (const file of log.inOrder().slice(0, -1)) {
      // A deleted segment that counts as intact has left the local log.
      if (file.loss === 'deleted') continue
      const read = (suffix: string) => contentOf(node, { path: file.path.replace(/log$/, suffix) })
      // Check only the indexes that a fault has damaged. An index that a power failure has shortened need not be
      // rebuilt.
      const isHit = (suffix: string) => this.#damagedPaths.has(`${node.id} ${file.path.replace(/log$/, suffix)}`)
      if (isHit('index') && !isOffsetIndexOf(file, read('index'))) return `${file.path} has a wrong index`
      if (isHit('timeindex') && !isTimeIndexOf(file, read('timeindex'))) return `${file.path} has a wrong time index`
    }
    if (partition === TABLE_PARTITION) return this.table.findDifference(liveOffsetsOf(node, log))
    if (logs.isCompacted(partition)) return null

    let next = running.localStartOffset
    for (const { baseOffset, lastOffset } of log.batches()) {
      if (baseOffset > next) break
      next = Math.max(next, lastOffset + 1)
    }
    return next < log.end ? `offset ${next} is missing` : null
  }

  /**
   * Compares the latest record of each key in two replicas of a compacted log, if they have the same end offset.
   * Returns the difference, or null. This finds lost records, whose gaps would otherwise look like compaction.
   */
  #findOtherKeys(node: SimNode, partition: string, otherId: number): string | null {
    const { logs, nodes } = this.#world
    const [log, other] = [logs.log(node.id, partition), logs.log(otherId, partition)]
    if (!logs.isCompacted(partition) || log === undefined || log === other || log.end !== other?.end) return null
    const offsets = String(liveOffsetsOf(node, log))
    const others = String(liveOffsetsOf(nodes[otherId - 1]!, other))
    return offsets === others ? null : `its last values are at ${offsets}, but on node ${otherId} at ${others}`
  }

  #findMetadataDamage(node: SimNode): string | null {
    const damaged = this.#findDamagedBatch(node, METADATA_PARTITION)
    if (damaged !== undefined) return `the batch at offset ${damaged.baseOffset} is damaged`
    const folder = `${node.config.node.metadataLogDir}/${METADATA_PARTITION}`
    const names = node.disk.exists(folder) ? node.disk.list(folder).map(({ name }) => name) : []
    const vote = `${folder}/quorum-state`
    if (this.#damagedPaths.has(`${node.id} ${vote}`) && !isQuorumState(contentOf(node, { path: vote })))
      return 'quorum-state is damaged'
    const snapshot = names.findLast(name => name.endsWith('.checkpoint'))
    const bytes = snapshot === undefined ? NONE : contentOf(node, { path: `${folder}/${snapshot}` })
    return this.#world.logs.scars.intactPart(METADATA_PARTITION, bytes).length === bytes.length
      ? null
      : `${snapshot} is damaged`
  }
}

/** Leaves out the bytes that a swap has put behind the end of the active segment. Its node never reads them. */
function liveOffsetsOf(node: SimNode, log: NodeLog): number[] {
  const files = log.inOrder()
  return liveOffsets(
    files.map(file => contentOf(node, file).subarray(0, file === files.at(-1) ? file.size : undefined)),
  )
}

/** Whether a killed node's log ends with a whole batch, and no file shows that it has ever been longer. */
function looksComplete(node: SimNode, partition: string, log: NodeLog): boolean {
  const last = log.inOrder().at(-1)
  if (last === undefined || last.rest.length > 0) return false
  const folder = parentOf(last.path)
  const read = (path: string) => String(contentOf(node, { path }))
  const line = new RegExp(`^${splitPartition(partition).join(' ')} (\\d+)$`, 'm')
  const offsetIn = (name: string) => Number(line.exec(read(`${parentOf(folder)}/${name}-offset-checkpoint`))?.[1] ?? 0)
  const wasClosed = read(`${folder}/${integrityName}`).includes(`[${last.baseOffset},`)
  const wasKilled = !node.disk.exists(`${parentOf(folder)}/.kafka_cleanshutdown`)
  return wasKilled && !wasClosed && Math.max(offsetIn('replication'), offsetIn('recovery-point')) <= log.end
}

/** Whether a snapshot covers a metadata segment, and the node has deleted all files that a fault has left of it. */
function isBehindSnapshot({ disk }: SimNode, { path, baseOffset, batches }: LogFile): boolean {
  const names = disk.exists(parentOf(path)) ? disk.list(parentOf(path)).map(({ name }) => name) : []
  const snapshot = names.findLast(name => name.endsWith('.checkpoint')) ?? ''
  const hasIndex = names.some(name => name.endsWith('index') && offsetOfName(name) <= baseOffset)
  return !hasIndex && batches.every(({ lastOffset }) => lastOffset < offsetOfName(snapshot))
}

/** Returns the bytes that a file has on the disk now. A missing file has none. `ahead` is added where it belongs. */
export function contentOf({ disk }: SimNode, file: Pick<LogFile, 'path'> & Partial<LogFile>): Buffer {
  const { path, ahead = NONE, size = -1 } = file
  const bytes = disk.exists(path) ? disk.lookedAt(() => disk.readFile(path)) : NONE
  return ahead.length > 0 && bytes.length + ahead.length === size ? Buffer.concat([bytes, ahead]) : bytes
}

/** Returns the partition to which a file belongs, which is the name of its directory. */
export function partitionOf(path: string): string {
  const folder = parentOf(path)
  return folder.slice(folder.lastIndexOf('/') + 1)
}

/** Returns the leader epoch that a file has in the place of a batch, or the batch's own if the file is too short. */
function epochIn(content: Buffer, { end, size, leaderEpoch }: LoggedBatch): number {
  return end <= content.length ? partitionLeaderEpoch(content, end - size) : leaderEpoch
}
