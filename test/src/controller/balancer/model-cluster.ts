/** A real controller and balancer, with models of the brokers and their disks, on a manual clock. */
import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { AlterReplicaLogDirs, type AlterReplicaLogDirsRequest } from '#protocol/messages/alter-replica-log-dirs.js'
import type { DescribeLogDirsRequest } from '#protocol/messages/describe-log-dirs.js'
import { groupBy, sum } from '#src/base/lists.js'
import { BalancerDriver } from '#src/controller/balancer/balancer-driver.js'
import { isActiveBroker } from '#src/controller/cluster-view.js'
import { fenceBroker } from '#src/controller/nodes/broker-changes.js'
import { partitionChanger } from '#src/controller/partitions/partition-changer.js'
import { alterPartitionReassignments } from '#src/controller/partitions/reassignment.js'
import { createTopics } from '#src/controller/topics/create-topics.js'
import { DEMOTION_FEATURE, DEMOTION_OPTION } from '#src/metadata/demotion.js'
import { type PartitionImage, ResourceType } from '#src/metadata/image.js'
import { registeredFeatures } from '#src/metadata/supported-features.js'
import type { BrokerClients } from '#src/peers/broker-clients.js'
import { PeerError } from '#src/peers/peer.js'
import { assertNoErrors } from '../../../support/assertions/logged-errors.js'
import { demotionOf } from '../../../support/fixtures/demotions.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { directoryOf, TestClock, TestController } from '../support.js'

/** The check interval, and the step of the model. */
export const CHECK_MS = 1000
export const TOPIC = 'orders'
const DELETE_DELAY_MS = 5000

export interface FileSystem {
  totalBytes: number
  /** What other programs use. */
  otherBytes: number
}

export interface ModelNode {
  readonly disks: ReadonlyMap<string, FileSystem>
  answers: 'yes' | 'never' | 'denied'
}

export function fileSystem(otherBytes = 0, totalBytes = 1_000_000): FileSystem {
  return { totalBytes, otherBytes }
}

interface Log {
  readonly node: number
  readonly partition: number
  readonly path: string
  state: 'current' | 'future' | 'deleted'
  isOffline?: boolean
  deletedAt?: number
}

export class ModelCluster {
  readonly clock = new TestClock()
  readonly logger = keepingLogger()
  readonly nodes = new Map<number, ModelNode>()
  readonly controller: TestController
  /** The sizes of the partitions. */
  readonly sizes: number[] = []
  /** Whether replicas catch up. */
  isCopying = true
  /** The requests for all replicas of a node. */
  surveys = 0
  /** Called before a broker answers. */
  onDescribe: (node: number, request: DescribeLogDirsRequest) => void = () => {}
  driver: BalancerDriver
  #logs: Log[] = []

  constructor(options: Readonly<Record<string, string>> = {}) {
    this.controller = new TestController({
      options: {
        'auto.balance.enable': 'true',
        'auto.balance.check.interval.ms': String(CHECK_MS),
        'auto.balance.node.timeout.ms': String(10 * CHECK_MS),
        'auto.balance.parallel.moves': '2',
        'log.segment.delete.delay.ms': String(DELETE_DELAY_MS),
        ...options,
      },
    })
    this.controller.onReplayed = delta => this.driver.replayed(delta, this.controller.controller.config)
    this.driver = this.#start()
  }

  /** Starts a new balancer, which knows only the metadata. */
  changeController(): void {
    this.driver.close()
    this.driver = this.#start()
  }

  add(id: number, rack: string | null = null, disks: readonly FileSystem[] = [fileSystem()]): void {
    this.nodes.set(id, { disks: new Map(disks.map((disk, at) => [`/disk${at}`, disk])), answers: 'yes' })
    this.controller.register(id, { rack, features: [...registeredFeatures(), DEMOTION_FEATURE] })
    this.controller.heartbeat(id)
  }

  fence(id: number): void {
    const { epoch } = this.controller.image.cluster.broker(id)!
    this.controller.run(context => ({ records: fenceBroker(context, id, epoch), response: null }))
  }

  unfence(id: number): void {
    this.controller.heartbeat(id)
  }

  demote(id: number): void {
    const brokerEpoch = this.controller.image.cluster.broker(id)!.epoch
    this.set(DEMOTION_OPTION, JSON.stringify(demotionOf(id, { brokerEpoch })))
  }

  cordon(id: number, isCordoned = true): void {
    this.controller.heartbeat(id, { cordonedLogDirs: isCordoned ? [directoryOf(id)] : [] })
  }

  /** Creates the topic. Its partitions take these lists of replicas in turn. */
  create(partitions: number, lists: readonly (readonly number[])[], bytes = 1000): void {
    const assignments = Array.from({ length: partitions }, (_, partitionIndex) => {
      return { partitionIndex, brokerIds: [...lists[partitionIndex % lists.length]!] }
    })
    const topics = [{ name: TOPIC, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
    const { response } = this.controller.run(createTopics({ topics, timeoutMs: 1000, validateOnly: false }))
    assert.equal(response.topics[0]!.errorCode, ErrorCode.NONE)
    for (let at = 0; at < partitions; at++) this.sizes.push(bytes)
    this.#placeLogs()
  }

  reassign(partitionIndex: number, replicas: number[] | null): void {
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex, replicas }] }]
    const request = { timeoutMs: 0, allowReplicationFactorChange: true, topics }
    const { response } = this.controller.run(alterPartitionReassignments(request))
    assert.equal(response.responses[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
  }

  /** Sets a dynamic option, by default of the cluster. */
  set(name: string, value: string | null, resourceType: number = ResourceType.BROKER, resourceName = ''): void {
    this.controller.append([{ type: 'ConfigRecord', version: 0, value: { resourceType, resourceName, name, value } }])
  }

  async pass(checks: number): Promise<void> {
    for (let check = 0; check < checks; check++) {
      await this.clock.advance(CHECK_MS)
      this.#placeLogs()
      if (this.isCopying) this.#copy()
      this.#placeLogs()
    }
    assertNoErrors(this.logger.lines)
  }

  get partitions(): readonly PartitionImage[] {
    return this.controller.image.topics.byName(TOPIC)?.partitions ?? []
  }

  /** The numbers of the partitions that are being reassigned. */
  get moving(): number[] {
    return this.partitions.flatMap(({ addingReplicas }, at) => (addingReplicas.length > 0 ? [at] : []))
  }

  /** The number of replicas of each node. */
  get counts(): number[] {
    return Array.from(this.nodes.keys(), id => this.partitions.filter(({ replicas }) => replicas.includes(id)).length)
  }

  /** The dynamic options of nodes and of the topic that have to do with throttles, as `resource name=value`. */
  get throttles(): string[] {
    const { configs } = this.controller.image
    return configs
      .resources()
      .flatMap(({ type, name }) =>
        Array.from(configs.of(type, name), ([option, value]) => `${name} ${option}=${value}`),
      )
      .filter(text => /^\w+ (leader|follower|replica)\./.test(text))
  }

  /** The log lines that match, without their common beginning. */
  said(pattern: RegExp): string[] {
    return this.logger.lines
      .map(({ message }) => message.replace('automatic balancing ', ''))
      .filter(one => pattern.test(one))
  }

  usedBytes(disk: FileSystem): number {
    const logs = this.#logs.filter(({ node, path }) => this.nodes.get(node)!.disks.get(path) === disk)
    return disk.otherBytes + sum(logs.map(({ partition }) => this.sizes[partition]!))
  }

  #start(): BalancerDriver {
    const { controller, clock, logger } = this
    const call = async (node: number, api: { key: number }, _version: number, request: unknown) => {
      if (api.key === AlterReplicaLogDirs.key) return this.#alter(node, request as AlterReplicaLogDirsRequest)
      return this.#describe(node, request as DescribeLogDirsRequest)
    }
    return new BalancerDriver({
      nodeId: 100,
      image: controller.image,
      config: controller.controller.config,
      controller: { run: async command => controller.run(command).response },
      brokers: { call, close: () => {} } as BrokerClients,
      counts: {},
      clock,
      logger,
    })
  }

  async #describe(id: number, request: DescribeLogDirsRequest) {
    this.onDescribe(id, request)
    const { disks, answers } = this.nodes.get(id)!
    if (answers === 'denied') return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, results: [] }
    if (answers === 'never') {
      await new Promise<void>(resolve => this.clock.at(this.clock.now() + 2 * CHECK_MS, resolve))
      throw new PeerError('no response')
    }
    if (request.topics === null) this.surveys++
    const results = Array.from(disks, ([logDir, disk]) => {
      const partitions = this.#logs
        .filter(
          ({ node, path, state, isOffline }) => node === id && path === logDir && state !== 'deleted' && !isOffline,
        )
        .filter(({ partition }) => request.topics?.some(one => one.partitions.includes(partition)) ?? true)
        .map(({ partition, state }) => {
          return { partitionIndex: partition, partitionSize: this.sizes[partition], isFutureKey: state === 'future' }
        })
      const { totalBytes } = disk
      const usableBytes = totalBytes - this.usedBytes(disk)
      return { errorCode: ErrorCode.NONE, logDir, topics: [{ name: TOPIC, partitions }], totalBytes, usableBytes }
    })
    return { errorCode: ErrorCode.NONE, results }
  }

  #alter(node: number, { dirs }: AlterReplicaLogDirsRequest) {
    this.moveLog(node, dirs[0]!.topics[0]!.partitions[0]!, dirs[0]!.path)
    return { results: [] }
  }

  /** Like AlterReplicaLogDirs. */
  moveLog(node: number, partition: number, path: string): void {
    const own = this.#logs.filter(log => log.node === node && log.partition === partition)
    for (const log of own) if (log.state === 'future') this.#delete(log)
    const isThere = own.some(log => log.state === 'current' && log.path === path)
    if (!isThere) this.#logs.push({ node, partition, path, state: 'future' })
  }

  /** The directory of this log has failed: the node still has the replica, but no longer reports its log. */
  failLog(node: number, partition: number): void {
    this.#logs.find(log => log.node === node && log.partition === partition && log.state === 'current')!.isOffline =
      true
  }

  get futureLogs(): number {
    return this.#logs.filter(({ state }) => state === 'future').length
  }

  #delete(log: Log): void {
    log.state = 'deleted'
    log.deletedAt = this.clock.now()
  }

  /** A new replica goes to the first disk. */
  #placeLogs(): void {
    this.#logs = this.#logs.filter(({ deletedAt = Infinity }) => this.clock.now() - deletedAt < DELETE_DELAY_MS)
    const live = this.#logs.filter(({ state }) => state !== 'deleted')
    const byPartition = groupBy(live, ({ partition }) => partition)
    for (const [partition, { replicas }] of this.partitions.entries()) {
      const logs = byPartition.get(partition) ?? []
      for (const log of logs) if (!replicas.includes(log.node)) this.#delete(log)
      for (const node of replicas) {
        if (!logs.some(log => log.node === node)) this.#logs.push({ node, partition, path: '/disk0', state: 'current' })
      }
    }
  }

  #copy(): void {
    for (const future of this.#logs.filter(({ state }) => state === 'future')) {
      const { node, partition } = future
      this.#delete(this.#logs.find(log => log.node === node && log.partition === partition && log.state === 'current')!)
      future.state = 'current'
    }
    for (const [at, { replicas, isr, leader }] of this.partitions.entries()) {
      const joining = replicas.filter(id => !isr.includes(id) && isActiveBroker(this.controller.image.cluster, id))
      if (joining.length === 0 || leader < 0) continue
      this.controller.run(context => {
        const target = { isr: [...isr, ...joining] }
        return {
          records: [partitionChanger(context)(context.image.topics.byName(TOPIC)!, at, { target })!],
          response: null,
        }
      })
    }
  }
}
