import { partitionLeaderEpoch } from '#protocol/records/batch.js'
import { ResourceType } from '#src/metadata/image.js'
import { formatPartitionMetadata } from '#storage/directory/checkpoint.js'
import { parentOf } from '#storage/directory/durable-directory.js'
import { partitionMetadataName } from '#storage/file-names.js'
import { Violation } from '../checkers/history.js'
import { type LogFile, type LoggedBatch, splitPartition } from '../checkers/logs.js'
import { METADATA_PARTITION } from '../checkers/metadata.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'
import { isOffsetIndexOf, isTimeIndexOf, liveOffsets } from './file-contents.js'
import { isIntactIn } from './scars.js'

/** How many elections may happen between a fault and the next start. */
const LATER_EPOCHS = 8
const NONE = Buffer.alloc(0)
/** The faults that can take unsynced records from a disk. */
const POWER_FAULTS = ['power', 'power after a kill', 'crash during a stall', 'crash during an upload']

/**
 * Knows which files the faults have damaged, and decides which damage the cluster can survive.
 *
 * The log watcher goes on describing each log as its node has written it, so the other checkers ask as much of a
 * damaged replica as of any other. Only records at the end of a log leave that description: when their bytes are gone,
 * and no process remembers them.
 */
export class DamageChecker {
  readonly #world: World
  /** The replicas, as `<node> <partition>`, of which a fault has ever damaged a file or failed an I/O operation. */
  readonly #harmed = new Set<string>()
  /** The replicas of which a fault has ever damaged a segment. */
  readonly #scarred = new Set<string>()
  /** The files, as `<node> <path>`, that a fault has ever damaged. */
  readonly #damagedPaths = new Set<string>()
  /** The process of the metadata node that ran when a fault last damaged a metadata file. */
  #damagedUnder = -1

  constructor(world: World) {
    this.#world = world
  }

  isScarred(nodeId: number, partition: string): boolean {
    return this.#scarred.has(`${nodeId} ${partition}`)
  }

  get hasDamagedMetadata(): boolean {
    return this.#harmed.has(`${this.#world.plan.damage?.metadataNode} ${METADATA_PARTITION}`)
  }

  /** Raft needs a majority that remembers each committed record, so no other voter may have lost its disk. */
  mayLoseMetadata(nodeId: number): boolean {
    const { truth, nodes, plan } = this.#world
    const others = nodes.slice(0, plan.nodes).filter(({ id }) => id !== nodeId)
    return others.every(node => truth.isVoter(node))
  }

  /** Whether another replica has a damaged segment now, for whose repair it may need the disk of this node. */
  isNeeded(nodeId: number, only?: string): boolean {
    return [...this.#scarred].some(key => {
      const [id, partition] = key.split(' ') as [string, string]
      const isConcerned = Number(id) !== nodeId && (only ?? partition) === partition
      return isConcerned && this.#findDamagedBatch(this.#world.nodes[Number(id) - 1]!, partition) !== undefined
    })
  }

  /** Whether each batch that this content of a file would damage has a safe copy on another node. */
  isSurvivable(node: SimNode, path: string, content: Buffer | null): boolean {
    const { logs } = this.#world
    const file = logs.segmentAt(node.id, path)
    const partition = partitionOf(path)
    const threatened = this.#threatenedBy(node, path, content ?? NONE)
    // A wrong topic id costs a replica its later records too, so two of them could cost all copies of those.
    const hasWrongId = (other: SimNode) => other !== node && this.keptEnd(other.id, partition) === 0
    if (path.endsWith(partitionMetadataName) && this.#world.nodes.some(hasWrongId)) return false
    if (file === undefined && threatened.length === 0) return true
    if (content !== null && this.#fakesDivergence(node, path, content)) return false
    const keepers = this.#keepersOf(partition).filter(other => other !== node)
    // A process goes on writing to a deleted segment, so those later records need another copy too.
    const isWritingToNothing = ({ id }: SimNode) => logs.log(id, partition)?.inOrder().at(-1)?.loss === 'deleted'
    if (content === null && file !== undefined && keepers.every(isWritingToNothing)) return false

    const copies = keepers.map(other => this.#safeBatches(other, partition))
    return threatened.every(found => copies.some(safe => safe.has(identify(found))))
  }

  /**
   * Whether a batch of the last segment gets a leader epoch that may really have existed. If a power failure makes it
   * the last one, nothing tells this log from one that has diverged, so the election waits for a person.
   */
  #fakesDivergence({ id }: SimNode, path: string, content: Buffer): boolean {
    const { logs, truth } = this.#world
    const partition = partitionOf(path)
    const file = logs.log(id, partition)?.inOrder().at(-1)
    if (!this.#hasPowerFailures || file?.path !== path || partition === METADATA_PARTITION) return false
    const epochMax = (truth.image.topics.partition(...splitPartition(partition))?.leaderEpoch ?? 0) + LATER_EPOCHS
    return file.batches.some(({ end, size, leaderEpoch }) => {
      const found = end <= content.length ? partitionLeaderEpoch(content, end - size) : leaderEpoch
      return found > leaderEpoch && found <= epochMax
    })
  }

  /** The batches that a node cannot supply with this content of a file, now or after its next start. */
  #threatenedBy({ id }: SimNode, path: string, content: Buffer): LoggedBatch[] {
    const { logs } = this.#world
    const log = logs.log(id, partitionOf(path))
    if (path.endsWith(partitionMetadataName)) return log?.batches() ?? []
    const file = logs.segmentAt(id, path)
    const hit = file?.batches.filter(found => !isIntactIn(content, found)) ?? []
    // After a power failure, recovery may take any damage for a torn write, and set the rest of the log aside.
    return hit.length > 0 && this.#hasPowerFailures ? [...log!.batchesFrom(hit[0]!.baseOffset)] : hit
  }

  get #hasPowerFailures(): boolean {
    return POWER_FAULTS.some(fault => this.#world.plan.faults.has(fault))
  }

  /**
   * The offset from which a damaged replica may set its records aside after a power failure. Nothing tells damage in the
   * last segment from a torn write, or a log without its topic id from that of an earlier topic.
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

  /** The replicas that are not about to leave. */
  #keepersOf(partition: string): SimNode[] {
    const { truth, nodes, plan } = this.#world
    if (partition === METADATA_PARTITION) return nodes.filter(node => truth.isVoter(node))
    const image = truth.image.topics.partition(...splitPartition(partition))
    const staying = image?.replicas.filter(
      id => !image.removingReplicas.includes(id) && !image.addingReplicas.includes(id),
    )
    return nodes.filter(({ id, isAway }) => staying?.includes(id) && !isAway && id !== plan.balance?.doomedNode)
  }

  /** The intact batches of a replica that no power failure can take. */
  #safeBatches(node: SimNode, partition: string): Set<string> {
    const log = this.#world.logs.log(node.id, partition)
    const damaged = this.isScarred(node.id, partition) ? this.#findDamagedBatch(node, partition) : undefined
    const durableEnd = Math.min(log?.syncedEnd ?? 0, damaged?.baseOffset ?? Infinity)
    const end = Math.min(this.#hasPowerFailures ? durableEnd : Infinity, this.keptEnd(node.id, partition))
    const intact = (log?.inOrder() ?? []).flatMap(file => {
      const bytes = this.isScarred(node.id, partition) ? contentOf(node, file) : null
      return file.batches.filter(found => found.lastOffset < end && (bytes === null || isIntactIn(bytes, found)))
    })
    return new Set(intact.map(identify))
  }

  /** Gives a file another content, or deletes it, behind the back of its node. */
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
    // The system may write a file back at any time. That spares the simulator damage that a power failure undoes.
    for (const change of disk.writeBack(path)) this.#world.onDiskChange(node, change)
    disk.corrupt(path, content)
    this.#harmed.add(`${id} ${partition}`)
    this.#damagedPaths.add(`${id} ${path}`)
    if (path.endsWith('/quorum-state')) this.#world.truth.voteDamaged(id, String(content))
    else if (partition === METADATA_PARTITION) this.#world.truth.damaged(id)
    if (partition === METADATA_PARTITION && node.isRunning) this.#damagedUnder = node.incarnation
    if (file === undefined) return

    this.#scarred.add(`${id} ${partition}`)
    this.#world.losses.scarred(hit)
    if (content !== null) logs.scars.add(id, path, before, content, hit)
    if (content?.length !== before.length) file.loss = content === null ? 'deleted' : 'resized'
    if (!node.isRunning) this.processEnded(node)
  }

  /** What the process remembered of its deleted and cut segments is gone now. */
  processEnded(node: SimNode): void {
    const { logs, losses, replicas } = this.#world
    if (this.#scarred.size === 0) return
    for (const [partition, log] of logs.partitionsOf(node.id)) {
      if (!this.isScarred(node.id, partition)) continue
      if (this.#findDamagedBatch(node, partition) !== undefined) replicas.mayLoseTail(node.id, partition)
      losses.shortened(node.id, partition, () => log.forgetLostTail(file => contentOf(node, file)))
    }
  }

  /**
   * A node stops if it needs metadata that a fault has damaged under it. It also stops instead of overwriting the bytes
   * by which a fault has lengthened its active segment. Its next start must repair the file.
   */
  excusesExit({ id, incarnation }: SimNode, why: string): boolean {
    const [, size, expected, path] = /the file has (\d+) bytes instead of (\d+), '([^']+\.log)'/.exec(why) ?? []
    if (Number(size) > Number(expected) && this.#damagedPaths.has(`${id} ${path}`)) return true

    const isHit = id === this.#world.plan.damage?.metadataNode && incarnation === this.#damagedUnder
    return isHit && why.startsWith('failed: ') && why.includes(METADATA_PARTITION)
  }

  /** `what` describes an operation that got an injected error, and includes its path. */
  ioFailed(nodeId: number, what: string): void {
    const partition = /\/([^/ ]+-\d+)[/.]/.exec(what)?.[1]
    if (partition !== undefined) this.#harmed.add(`${nodeId} ${partition}`)
  }

  /** A node has logged that it found damage. */
  alarmed(nodeId: number, fields: { partition?: unknown }): void {
    const partition = String(fields.partition ?? METADATA_PARTITION)
    this.#world.coverage.count('damage: found by a node')
    if (this.#harmed.has(`${nodeId} ${partition}`) || this.#mayMissTombstones(partition)) return
    this.#world.fail(new Violation(`no false alarm: node ${nodeId} finds damage: ${JSON.stringify(fields)}`))
  }

  /** A replica that was away while the others removed tombstones replaces its segments as if they were damaged. */
  #mayMissTombstones(partition: string): boolean {
    const { logs, truth, plan, scheduler } = this.#world
    const configs = truth.image.configs.of(ResourceType.TOPIC, splitPartition(partition)[0])
    const keptMs = configs.get('delete.retention.ms') ?? plan.options.get('log.cleaner.delete.retention.ms')
    return logs.isCompacted(partition) && Number(keptMs ?? Infinity) < scheduler.now
  }

  /** The first batch from the log start offset on that is not in its file as it was written. */
  #findDamagedBatch(node: SimNode, partition: string): LoggedBatch | undefined {
    const running = node.logOf(...splitPartition(partition))
    const start = running?.logStartOffset ?? 0
    const isUploaded = ({ lastOffset }: LoggedBatch): boolean =>
      lastOffset < (running?.localStartOffset ?? 0) && (lastOffset < start || this.#isCopied(partition, lastOffset))
    for (const file of this.#world.logs.log(node.id, partition)?.inOrder() ?? []) {
      // The disk reports nothing when local retention removes an uploaded segment that a fault had deleted.
      if (file.loss === 'deleted' && file.batches.every(isUploaded)) continue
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

  /** Reads the files of all replicas. Returns what is still damaged or missing, or null. */
  findDamage(): string | null {
    const { truth, nodes, plan } = this.#world
    if (plan.damage === null) return null
    for (const { name, partitions } of truth.image.topics.all()) {
      for (const [index, { replicas }] of partitions.entries()) {
        const partition = `${name}-${index}`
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

    for (const file of log.inOrder().slice(0, -1)) {
      const read = (suffix: string) => contentOf(node, { path: file.path.replace(/log$/, suffix) })
      // Only indexes that a fault has changed, because a node may leave those that a power failure has shortened.
      const isHit = (suffix: string) => this.#damagedPaths.has(`${node.id} ${file.path.replace(/log$/, suffix)}`)
      if (isHit('index') && !isOffsetIndexOf(file, read('index'))) return `${file.path} has a wrong index`
      if (isHit('timeindex') && !isTimeIndexOf(file, read('timeindex'))) return `${file.path} has a wrong time index`
    }
    if (logs.isCompacted(partition)) return null

    let next = running.localStartOffset
    for (const { baseOffset, lastOffset } of log.batches()) {
      if (baseOffset > next) break
      next = Math.max(next, lastOffset + 1)
    }
    return next < log.end ? `offset ${next} is missing` : null
  }

  /** A hole in a compacted log looks like compaction, but two logs with the same end must have the same values. */
  #findOtherKeys(node: SimNode, partition: string, otherId: number): string | null {
    const { logs, nodes } = this.#world
    const [log, other] = [logs.log(node.id, partition), logs.log(otherId, partition)]
    if (!logs.isCompacted(partition) || log === undefined || log === other || log.end !== other?.end) return null
    const offsets = String(liveOffsets(log.inOrder().map(file => contentOf(node, file))))
    const others = String(liveOffsets(other.inOrder().map(file => contentOf(nodes[otherId - 1]!, file))))
    return offsets === others ? null : `its last values are at ${offsets}, but on node ${otherId} at ${others}`
  }

  #findMetadataDamage(node: SimNode): string | null {
    const damaged = this.#findDamagedBatch(node, METADATA_PARTITION)
    if (damaged !== undefined) return `the batch at offset ${damaged.baseOffset} is damaged`
    const folder = `${node.config.node.metadataLogDir}/${METADATA_PARTITION}`
    const names = node.disk.exists(folder) ? node.disk.list(folder).map(({ name }) => name) : []
    const snapshot = names.findLast(name => name.endsWith('.checkpoint'))
    const bytes = snapshot === undefined ? NONE : contentOf(node, { path: `${folder}/${snapshot}` })
    return this.#world.logs.scars.intactPart(bytes).length === bytes.length ? null : `${snapshot} is damaged`
  }
}

/** The bytes that a file has on the disk now. */
function contentOf({ disk }: SimNode, { path }: Pick<LogFile, 'path'>): Buffer {
  return disk.exists(path) ? disk.lookedAt(() => disk.readFile(path)) : NONE
}

/** The name of the folder of a file. */
function partitionOf(path: string): string {
  const folder = parentOf(path)
  return folder.slice(folder.lastIndexOf('/') + 1)
}

function identify({ baseOffset, leaderEpoch }: LoggedBatch): string {
  return `${baseOffset} ${leaderEpoch}`
}
