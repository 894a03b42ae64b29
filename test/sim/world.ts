import type { MetadataDelta } from '#src/metadata/delta.js'
import type { Millis } from '#src/runtime/ports.js'
import type { DiskChange } from '../support/disks/sim-disk.js'
import { SeededRandom } from '../support/random.js'
import { SimBucket } from './bucket.js'
import { isReplacedCoordinator } from './checkers/coordinators.js'
import { DemotionChecker } from './checkers/demotions.js'
import { FencingChecker } from './checkers/fencing.js'
import { History, type PartitionHistory, Violation } from './checkers/history.js'
import { JournalChecker } from './checkers/journals.js'
import { LogWatcher, splitPartition } from './checkers/logs.js'
import { LossChecker } from './checkers/losses.js'
import { METADATA_PARTITION, MetadataTruth } from './checkers/metadata.js'
import { PauseChecker } from './checkers/pauses.js'
import { PromiseChecker } from './checkers/promises.js'
import { SegmentTruth } from './checkers/remote-segments.js'
import { ReplicaChecker } from './checkers/replicas.js'
import { TransactionHistory } from './checkers/transactions.js'
import { isUsable } from './client/check-crcs.js'
import { type Address, ClusterClient } from './client/cluster-client.js'
import { Coverage } from './coverage.js'
import { BoundaryChecker } from './damage/boundary.js'
import { DamageChecker } from './damage/checker.js'
import { RetentionChecker } from './damage/retention.js'
import { TABLE_PARTITION } from './damage/table.js'
import type { SlowName } from './names.js'
import { SimNetwork } from './network.js'
import type { SimNode } from './node.js'
import { INPUT_TOPIC, OUTPUT_TOPIC, type Plan } from './plan.js'
import { machineClock, ProcessGone, SimClock, SimProcess } from './process.js'
import { type Owner, Scheduler } from './scheduler.js'
import { SEGMENTS_TOPIC } from './tiered-plan.js'

/** Exactly-once processing needs the records of these topics. */
const TRANSACTION_TOPICS = ['__consumer_offsets', '__transaction_state', INPUT_TOPIC, OUTPUT_TOPIC]

/** The state of one run. */
export class World {
  readonly seed: number
  readonly plan: Plan
  readonly scheduler = new Scheduler()
  readonly coverage = new Coverage()
  readonly network: SimNetwork
  readonly history = new History()
  readonly transactions = new TransactionHistory()
  readonly fencing = new FencingChecker()
  readonly logs = new LogWatcher()
  readonly truth: MetadataTruth
  readonly replicas = new ReplicaChecker(this)
  readonly demotions = new DemotionChecker(this)
  readonly pauses = new PauseChecker(this)
  readonly losses = new LossChecker(this)
  readonly journals = new JournalChecker(this)
  readonly damage = new DamageChecker(this)
  readonly boundary = new BoundaryChecker(this)
  readonly retention = new RetentionChecker(this)
  /** Null in runs without tiered storage. */
  readonly bucket: SimBucket | null
  readonly segments = new SegmentTruth(this)
  readonly nodes: SimNode[] = []
  /** The host names for which the name server is slow. */
  readonly slowNames = new Map<string, SlowName>()
  readonly logsDebug: boolean
  /** The first failure. */
  failure: Error | null = null
  /** The faults have ended: processes must not end by themselves any more. */
  isHealed = false
  /** A node has lost power or its disk, so partitions may need an operator. */
  hasLostWrites = false
  /** The operator is making or repairing a mistake. The administrator changes nothing meanwhile. */
  isOperatorAtWork = false
  /** The run is over: do not restart nodes. */
  isOver = false
  /** Called when records of a partition may be lost. */
  onDisaster: (partition: string) => void = () => {}
  /** Called when a node's process has ended, or its machine has lost power. */
  onNodeDown: (node: SimNode) => void = () => {}
  /** Called when a node has truncated the log of a partition. */
  onTruncated: ((nodeId: number) => void) | null = null
  /** Called for each committed batch of metadata. */
  onCommitted: (delta: MetadataDelta) => void = () => {}
  readonly #producerIds = new Set<number>()

  constructor(seed: number, plan: Plan, logsDebug: boolean) {
    this.seed = seed
    this.plan = plan
    this.logsDebug = logsDebug
    this.network = new SimNetwork(this.scheduler, this.randomOf('network'), this.coverage)
    this.bucket = plan.tiered && new SimBucket(this.scheduler, this.randomOf('store'), plan.tiered.pageSize)
    for (const { name } of plan.tiered?.topics ?? []) this.logs.addTiered(name)
    this.logs.epochOf = (nodeId, partition, offset) => {
      const log = this.nodes[nodeId - 1]!.logOf(...splitPartition(partition))
      return log?.areEpochsLoaded ? log.epochOf(offset) : undefined
    }
    const promises = new PromiseChecker(this)
    // Reading all traffic takes time. Without queues and syncs, a node has written whatever it can promise.
    if (plan.io !== null || plan.isFlushed)
      this.network.onSent = (connection, bytes) => promises.sending(connection, bytes)
    this.scheduler.onThrow = (owner, error) => this.onUncaught(owner, error)
    const directoryOf = (nodeId: number) => this.nodes[nodeId - 1]?.directoryId ?? ''
    this.truth = new MetadataTruth(this.logs, this.coverage, directoryOf, delta => {
      this.replicas.changed(delta)
      this.demotions.changed(delta)
      this.onCommitted(delta)
    })
    this.truth.beforeReplay = record => {
      this.replicas.checkHandOver(record)
      this.pauses.committing(record)
    }
    this.logs.directoryOf = (nodeId, partition) => this.#directoryOf(nodeId, partition)
    this.logs.events = {
      written: (nodeId, partition, found, bytes, position) => {
        this.losses.written(nodeId, partition)
        if (partition === METADATA_PARTITION) this.truth.written(nodeId, found, bytes, position)
        else if (partition.startsWith(SEGMENTS_TOPIC))
          this.segments.written(splitPartition(partition)[1], found, bytes, position)
        else if (plan.transactions !== null) this.fencing.written(partition, found, bytes, position)
      },
      copied: (partition, found, bytes, position) => this.fencing.written(partition, found, bytes, position),
      served: () => this.coverage.count('batch sent before it was written'),
      cutOff: (nodeId, partition, batches) => {
        if (partition === METADATA_PARTITION) {
          for (const each of batches) this.truth.cutOff(nodeId, each)
          return
        }
        this.coverage.count('log truncated')
        this.onTruncated?.(nodeId)
      },
      synced: (_nodeId, partition) => {
        if (partition === METADATA_PARTITION) this.truth.synced()
      },
      pruned: (nodeId, partition, offset) => {
        this.losses.pruned(nodeId, partition, offset)
        this.retention.check(nodeId, partition)
      },
      promoted: () => this.coverage.count('replica moved to another directory'),
    }
  }

  /** The directory that the controller knows for a replica. */
  #directoryOf(nodeId: number, partition: string): string {
    const node = this.nodes[nodeId - 1]
    const image = this.truth.image.topics.partition(...splitPartition(partition))
    if (node === undefined || image === undefined) return ''
    return node.pathOf(image.directories[image.replicas.indexOf(nodeId)] ?? '')
  }

  /** A separate random generator for each purpose, so that one more draw does not affect the others. */
  randomOf(name: string): SeededRandom {
    let state = Math.imul(this.seed + 1, 0x9e3779b1) | 0
    for (let i = 0; i < name.length; i++) state = Math.imul(state ^ name.charCodeAt(i), 0x01000193)
    return new SeededRandom((state ^ (state >>> 15)) >>> 0)
  }

  note(who: string, text: string): void {
    this.scheduler.note(who, text)
  }

  /** Adds a request or response to the trace, with --debug. */
  debug(who: string, what: string, message: unknown): void {
    if (!this.logsDebug) return
    const brief = (_key: string, value: { type?: unknown } | null) =>
      value === null || value?.type === 'Buffer' ? undefined : value
    this.note(who, `${what} ${JSON.stringify(message, brief)}`)
  }

  fail(error: Error): void {
    if (this.failure !== null) return
    this.failure = error
    this.note('sim', `FAILURE: ${error instanceof Violation ? error.message : (error.stack ?? error.message)}`)
  }

  /** An uncaught error would end a real process. */
  onUncaught(owner: Owner | null, error: unknown): void {
    if (error instanceof ProcessGone || owner?.isDead === true) return
    if (error instanceof Violation) return this.fail(error)
    this.fail(error instanceof Error ? error : new Error(String(error)))
  }

  get isAcksOneFirm(): boolean {
    return this.plan.nodes === 1
  }

  get bootstrap(): readonly Address[] {
    return this.nodes.slice(0, this.plan.nodes).map(({ hostName }) => ({ host: hostName, port: 9092 }))
  }

  get brokers(): readonly SimNode[] {
    return this.nodes.filter(({ config }) => config.node.roles.broker)
  }

  /** Number of broker starts. */
  get starts(): number {
    return this.nodes.reduce((sum, node) => sum + node.incarnation, 0)
  }

  checkProducerId(producerId: number): void {
    if (this.#producerIds.has(producerId)) this.fail(new Violation(`duplicate producer id ${producerId}`))
    this.#producerIds.add(producerId)
  }

  /** A client, on its own machine unless `host` names another one. */
  client(name: string, host = name): ClusterClient {
    const random = this.randomOf(`client ${name}`)
    if (this.network.host(host) === undefined) this.network.addHost(host)
    const process = new SimProcess(name, () => {})
    const clock = new SimClock(this.scheduler, process, machineClock(random))
    const client = new ClusterClient(process, clock, this.network.port(host, process), random, this.bootstrap)
    client.isUsable = (...exchange) => isUsable(this, ...exchange)
    return client
  }

  /** Runs a client. If it throws, the run fails. */
  spawn(process: SimProcess, program: () => Promise<void>): Promise<void> {
    return new Promise(resolve => {
      this.scheduler.at(this.scheduler.now, process, 'spawn', () => {
        program().then(resolve, (error: unknown) => {
          this.onUncaught(process, error)
          resolve()
        })
      })
    })
  }

  onDiskChange(node: SimNode, change: DiskChange): void {
    if (node.isStandIn) return
    try {
      node.disk.lookedAt(() => this.#mindDiskChange(node, change))
    } catch (error) {
      if (!(error instanceof Violation)) throw error
      this.fail(error)
    }
  }

  #mindDiskChange(node: SimNode, change: DiskChange): void {
    this.logs.changed(node.id, node.disk, change)
    this.boundary.changed(node, change)
    this.journals.changed(node, change)
    // Count a vote only once quorum-state is durable. Skip broker-only nodes: they never vote, and may lose metadata.
    const votePath = `${change.path}/quorum-state`
    if (change.kind === 'sync folder' && node.config.node.roles.controller && node.disk.isNameDurable(votePath))
      this.truth.voted(node.id, node.disk.readFile(votePath).toString())
    if (change.kind !== 'rename') return
    if (/__consumer_offsets-.*\.log\.swap$/.test(change.path)) this.coverage.count('offsets topic compacted')
    if (/__share_group_state-.*\.log\.deleted$/.test(change.to)) this.coverage.count('share state pruned')
    if (change.to.endsWith('.checkpoint')) this.truth.snapshot(node.id, node.disk, change.to)
  }

  /** A client knows that everything below `end` is committed. */
  committed(history: PartitionHistory, end: number): void {
    this.replicas.committed(history, end)
  }

  /** A broker process ended by itself. */
  onExit(node: SimNode, why: string): void {
    this.note(`n${node.id}`, why)
    this.coverage.count('process ended by itself')
    if (node.onRefusal !== null) node.onRefusal(why)
    else if (!node.mayEnd && !node.isStandIn && !this.damage.excusesExit(node, why))
      this.fail(new Violation(`node ${node.id} ${why}`))
  }

  onErrorLine(who: string, message: string, fields: object): void {
    this.coverage.count(`error line: ${message.slice(0, 60)}`)
    const node = this.nodes.find(each => each.process?.name === who)
    if (node !== undefined && this.damage.explainsLostWrite(node, message)) {
      node.hadDiskFault = true
      node.callOperator()
    }
    // A handler threw something else than an error of the protocol.
    const isFailedRequest = 'err' in fields && 'api' in fields
    if (!isFailedRequest || node === undefined || node.mayEnd) return
    const { err } = fields
    this.fail(
      new Violation(`node ${node.id}: ${message}: ${err instanceof Error ? err.stack : JSON.stringify(fields)}`),
    )
  }

  onProcessGone(node: SimNode): void {
    if (this.isOver || node.isStandIn) return
    this.damage.processEnded(node)
    this.onNodeDown(node)
    const random = this.randomOf(`restart ${node.id} ${node.incarnation}`)
    const delay: Millis = random.below(4) === 0 ? random.below(8000) : random.below(500)
    this.scheduler.after(Math.max(delay, node.restartAt - this.scheduler.now), null, 'restart', () => {
      if (node.isRunning || this.isOver) return
      if (!node.isPowered) node.powerOn()
      node.start()
    })
  }

  /** A node has lost power, or has got another disk. A disk that is only unmounted still has its records. */
  onDiskFault(node: SimNode, fault: 'power' | 'disk' | 'unmount'): void {
    const { logDirs, metadataLogDir } = node.config.node
    this.replicas.powerLost(node.id, fault !== 'power')
    this.truth.powerLost(node.id)
    this.hasLostWrites = true
    if (fault !== 'power') {
      this.losses.diskRemoved(node.id)
      this.truth.diskChanged(node.id, node.disk, metadataLogDir)
    }
    const disk = this.journals.forecast(node)
    const rescan = () => this.logs.rescan(node.id, disk, [...new Set([...logDirs, metadataLogDir])], fault === 'power')
    if (fault === 'unmount') rescan()
    else this.losses.damaged(node.id, fault, rescan)
  }

  /** Tells all checkers that records are lost with the leader of this epoch. Only the LossChecker may decide that. */
  excuseLoss(partition: string, offset: number, leaderEpoch: number): void {
    this.note('sim', `records of ${partition} from offset ${offset} on may be lost`)
    const [topic] = splitPartition(partition)
    this.onDisaster(partition)
    if (partition === TABLE_PARTITION) this.damage.table.isVoid = true
    if (TRANSACTION_TOPICS.includes(topic)) this.transactions.excuseLoss()
    if (topic === SEGMENTS_TOPIC) this.#loseSegments()
    if (topic === '__consumer_offsets') {
      for (const group of this.history.groups.values()) group.excuseLoss()
      return
    }
    this.history.partitions.get(partition)?.excuseLoss(offset, leaderEpoch)
  }

  /** Without their records in `__remote_log_metadata`, remote segments cannot be found. */
  #loseSegments(): void {
    this.segments.isVoid = true
    this.transactions.excuseLoss()
    for (const history of this.history.partitions.values()) history.willDelete(Infinity)
  }

  isReplacedCoordinator(host: string, group: string): boolean {
    return isReplacedCoordinator(this, host, group)
  }
}
