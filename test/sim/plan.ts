import type { CompressionType } from '#protocol/records/compression/compression.js'
import { LONG_MAX_TEXT } from '#src/config/option.js'
import type { Millis } from '#src/runtime/ports.js'
import { SeededRandom } from '../support/random.js'
import { type BalancePlan, drawBalance } from './balance-plan.js'
import type { ProcessorOptions } from './client/processor.js'
import type { ProducerOptions } from './client/producer.js'
import { combine, combinedChoices, isCombined } from './combined-plan.js'
import { type DamagePlan, drawDamage, type Faulty } from './damage/plan.js'
import { drawGroups, type GroupKind, type GroupPlan, QUEUE_TOPIC, SIDE_TOPIC } from './group-plan.js'
import { drawIo, type IoChoice, type IoPlan } from './io-plan.js'
import { AIMED_POWER_FAULTS } from './power-faults.js'
import { drawTiered, type TieredPlan } from './tiered-plan.js'

/** Topics of the clients that process records exactly once. */
export const INPUT_TOPIC = 'input'
export const OUTPUT_TOPIC = 'output'

export interface TopicPlan {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
  readonly configs: readonly { readonly name: string; readonly value: string }[]
  /** unclean.leader.election.enable. */
  readonly allowsUnclean: boolean
  /**
   * How records at the start of the partitions are deleted: by an administrator, and with 'retention' also by the
   * broker.
   */
  readonly deletes: 'never' | 'on demand' | 'retention'
}

/** Clients that read the input topic and write to the output topic in transactions. */
export interface TransactionPlan {
  readonly inputPartitions: number
  readonly outputPartitions: number
  readonly processors: readonly ProcessorOptions[]
  readonly options: ReadonlyMap<string, string>
}

/** Everything that the seed determines. */
export interface Plan {
  readonly nodes: number
  /** The ids of the controllers, unless they are 1 to `nodes`. Those above `nodes` are no brokers. */
  readonly controllerIds?: readonly number[]
  /** The initial number of voters, which can change with kraft.version 1; null for static voters. */
  readonly initialVoters: number | null
  /** Options of all nodes. */
  readonly options: ReadonlyMap<string, string>
  /** Number of racks; 0 for none. With racks, consumers read from a replica in their own (KIP-392). */
  readonly racks: number
  /** The log directories of each node. With several, replicas are moved between them, and single directories fail. */
  readonly directories: readonly string[]
  /** The directory of the metadata log: one of the above, or a separate one. */
  readonly metadataDirectory: string
  /** Records are synced before they are acknowledged, as they are by default. */
  readonly isFlushed: boolean
  /** Small enough that a run reuses and fills the journal. */
  readonly journalPartBytes?: number
  readonly topics: readonly TopicPlan[]
  readonly producers: readonly ProducerOptions[]
  /** Classic groups. */
  readonly groups: readonly { readonly name: string; readonly topic: string; readonly members: number }[]
  /** Consumer, share and streams groups; null in seeds without them. */
  readonly assignedGroups: GroupPlan | null
  /** Null in seeds without transactions. */
  readonly transactions: TransactionPlan | null
  /** Null if all nodes use the inline mode, and only syncs take time. */
  readonly io: IoPlan | null
  /** Null in seeds without automatic balancing. Its nodes come in addition to `nodes`. */
  readonly balance: BalancePlan | null
  /** Null in seeds without tiered storage. */
  readonly tiered: TieredPlan | null
  /** Null in seeds in which no file is damaged and no clock is off by years. */
  readonly damage: DamagePlan | null
  /** Whether the nodes validate batches on simulated threads. */
  readonly hasValidationPool?: boolean
  /** An administrator changes topics, configurations and replicas. */
  readonly hasAdmin: boolean
  /** How long faults are injected, ms. */
  readonly safetyMs: Millis
  /** Mean time between two faults, ms. */
  readonly faultMs: Millis
  /** Faults of this run, with weights. */
  readonly faults: ReadonlyMap<string, number>
}

const COMPRESSION: readonly CompressionType[] = ['none', 'none', 'none', 'none', 'gzip', 'snappy', 'lz4']
export const SINGLE_FAULTS = [
  'kill',
  'kill at an effect',
  'power',
  'pause',
  'clean restart',
  'break a connection',
  'cut clients off',
  'cut one way',
  'slow way',
  'slow disk',
  'disk errors',
  'disk full',
  'clock jump',
  'lossy way',
]
/** Nodes with one directory use the first. */
const DIRECTORIES = ['/data', '/data2', '/data3']
export const CLUSTER_FAULTS = ['partition', 'isolate', 'cut one way between nodes']

/** Choices by hand instead of by the seed; null for none. */
export interface Wanted {
  readonly nodes: number | null
  readonly faults: readonly string[] | null
  /** Number of log directories per node. */
  readonly directories: number | null
  readonly transactions: boolean | null
  readonly groups: readonly GroupKind[] | null
  readonly io: IoChoice
  readonly drill: boolean | null
  readonly balance: boolean | null
  readonly tiered: boolean | null
  readonly damage: boolean | Faulty | null
  readonly demotion?: boolean | null
  readonly sync?: boolean | null
  /** Transactions have one input and one output partition, and wait for no session of a group and no long timeout. */
  readonly isSmall?: boolean
}

export function drawPlan(seed: number, wanted: Wanted): Plan {
  const plan = drawFeatures(seed, wanted)
  const { damage, options } = drawDamage(seed, plan.nodes, wanted.damage)
  return { ...plan, damage, options: new Map([...plan.options, ...options, ...drawSickTimeout(seed, wanted)]) }
}

/** An eighth of the seeds turn demotion off. In the others, the seed's session timeout and lag time may delay it. */
function drawSickTimeout(seed: number, { demotion }: Wanted): [string, string][] {
  const random = new SeededRandom(Math.imul(seed + 41, 0x7feb352d) >>> 0)
  const isOn = demotion ?? (random.below(4) < 3 || random.pick([false, true]))
  return isOn ? [] : [['sick.broker.timeout.ms', '0']]
}

function drawFeatures(seed: number, wanted: Wanted): Plan {
  if (isCombined(seed, wanted)) return combine(seed, drawFeatures(seed, combinedChoices(seed, wanted)), wanted)
  // Choices by hand that balancing does not go with keep their meaning.
  const isFree = (wanted.nodes ?? 3) === 3 && wanted.transactions !== true && !wanted.groups?.length && !wanted.drill
  const balance = (wanted.balance ?? (isFree && !wanted.tiered && seed % 8 === 7)) ? drawBalance(seed) : null
  const cluster = drawCluster(seed, balance === null ? wanted : { ...wanted, nodes: 3, transactions: false })
  const io = drawIo(seed, balance?.lastNode ?? cluster.nodes, wanted.io, balance === null ? wanted.drill : false)
  const faults = io === null || wanted.faults !== null ? cluster.faults : new Map([...cluster.faults, ...io.faults])
  const options = new Map(cluster.options)
  if (io !== null) options.set('log.segment.delete.delay.ms', String(io.deleteDelayMs))
  const plan = { ...cluster, io, faults, options }
  if (balance !== null) return withBalance(plan, balance)
  const groups = drawGroups(seed, plan.nodes, wanted.groups)
  const whole = groups === null ? plan : withGroups(plan, groups)
  if (!(wanted.tiered ?? (seed % 8 === 3 || seed % 8 === 6))) return whole
  return withTiering(seed, whole, wanted)
}

/** Fewer and slower clients and a shorter time of faults make up for the work of tiered storage. */
function withTiering(seed: number, plan: Plan, wanted: Wanted): Plan {
  const fewer = plan.topics
    .filter(({ name }) => name !== 'topic1')
    .map(topic => (topic.name === 'topic0' ? { ...topic, partitions: Math.min(topic.partitions, 2) } : topic))
  const isKept = ({ topic, partition }: ProducerOptions): boolean =>
    fewer.some(({ name, partitions }) => name === topic && partition < partitions)
  const tiered = drawTiered(seed, plan.nodes, fewer)
  return {
    ...plan,
    tiered,
    io: plan.io && { ...plan.io, hasDrill: wanted.drill === true },
    safetyMs: 6000 + Math.floor(plan.safetyMs / 2.5),
    options: new Map([...plan.options, ...tiered.options]),
    faults: wanted.faults === null ? new Map([...plan.faults, ...tiered.faults]) : plan.faults,
    topics: tiered.topicPlans,
    producers: plan.producers.filter(isKept).map(one => ({
      ...one,
      recordsMax: Math.min(one.recordsMax, 5),
      valueBytes: Math.min(one.valueBytes, 500),
      pauseMs: Math.max(one.pauseMs, 150),
    })),
    groups: [],
    hasAdmin: true,
  }
}

/** One topic with enough partitions to even out and slow clients. The usual administrator would never let it move. */
function withBalance(plan: Plan, balance: BalancePlan): Plan {
  const { topic, partitions, replicationFactor } = balance
  const { configs, allowsUnclean } = plan.topics[0]!
  const options = new Map([...plan.options, ...balance.options])
  options.delete('controller.quorum.auto.join.enable')
  return {
    ...plan,
    balance,
    options,
    initialVoters: null,
    faults: new Map([...plan.faults].filter(([fault]) => fault !== 'replace a disk')),
    topics: [
      {
        name: topic,
        partitions,
        replicationFactor,
        configs: allowsUnclean ? configs.slice(0, 1) : [],
        allowsUnclean,
        deletes: 'never',
      },
    ],
    producers: slowProducers(topic, partitions).map(one => ({ ...one, pauseMs: 1500 })),
    groups: [],
    hasAdmin: false,
  }
}

/** The groups and their topics replace the usual clients, so that these seeds do not take longer. */
function withGroups(plan: Plan, groups: GroupPlan): Plan {
  const common = {
    replicationFactor: Math.min(3, plan.nodes),
    configs: [],
    allowsUnclean: false,
    deletes: 'never',
  } as const
  const options = new Map([...plan.options, ...groups.options])
  const topics = [
    ...plan.topics.filter(({ name }) => name === INPUT_TOPIC || name === OUTPUT_TOPIC),
    { ...common, name: QUEUE_TOPIC, partitions: groups.queuePartitions },
    { ...common, name: SIDE_TOPIC, partitions: 1 },
  ]
  const producers = [
    ...plan.producers.filter(({ topic }) => topic === INPUT_TOPIC),
    ...slowProducers(QUEUE_TOPIC, groups.queuePartitions),
  ]
  return { ...plan, options, topics, producers, groups: [], assignedGroups: groups, hasAdmin: true }
}

function drawCluster(seed: number, wanted: Wanted): Plan {
  const { nodes: nodesWanted, faults: faultsWanted } = wanted
  const random = new SeededRandom(Math.imul(seed + 7, 0x85ebca6b) >>> 0)
  const nodes = nodesWanted ?? random.pick([1, 1, 3, 3, 3, 5])
  const isFlushedDrawn = random.below(5) < 4
  const options = new Map<string, string>([
    ['offsets.topic.replication.factor', String(Math.min(3, nodes))],
    ['offsets.topic.num.partitions', String(1 + random.below(3))],
    ['group.initial.rebalance.delay.ms', String(random.pick([0, 100]))],
    ['log.segment.bytes', '1048576'],
    ['metadata.log.max.record.bytes.between.snapshots', String(random.pick([2000, 20_000, 20_971_520]))],
    ['metadata.log.max.snapshot.interval.ms', String(random.pick([0, 5000, 3_600_000]))],
    ['log.roll.ms', String(random.pick([2000, 10_000, 604_800_000]))],
    ['log.flush.offset.checkpoint.interval.ms', String(random.pick([1000, 60_000]))],
    ['replica.high.watermark.checkpoint.interval.ms', String(random.pick([500, 5000]))],
    ['metadata.max.idle.interval.ms', String(random.pick([0, 500]))],
    ['min.insync.replicas', String(nodes === 1 ? 1 : random.pick([1, 2, 2, 2]))],
    ['replica.lag.time.max.ms', String(random.pick([3000, 30_000]))],
    ['broker.session.timeout.ms', String(random.pick([3000, 9000]))],
    ['broker.heartbeat.interval.ms', String(random.pick([500, 2000]))],
  ])
  const topics: TopicPlan[] = []
  for (let i = 0; i <= random.below(2); i++) {
    const partitions = 1 + random.below(3)
    const allowsUnclean = nodes > 1 && random.below(6) === 0
    const configs = allowsUnclean ? [{ name: 'unclean.leader.election.enable', value: 'true' }] : []
    const replicationFactor = Math.min(3, nodes)
    topics.push({ name: `topic${i}`, partitions, replicationFactor, configs, allowsUnclean, deletes: 'never' })
  }
  const producers = topics.flatMap(topic =>
    Array.from({ length: topic.partitions }, (_, partition) => drawProducers(random, topic.name, partition)).flat(),
  )
  const groups = Array.from({ length: random.below(3) }, (_, i) => {
    return { name: `group${i}`, topic: random.pick(topics).name, members: 1 + random.below(2) }
  })
  const initialVoters = nodes > 1 && random.below(3) === 0 ? random.pick([1, nodes, nodes]) : null
  // A separate generator, so that the earlier draws of existing seeds do not change.
  const more = new SeededRandom(Math.imul(seed + 11, 0xc2b2ae35) >>> 0)
  const racks = nodes >= 3 && more.below(2) === 0 ? 3 : 0
  if (racks > 0) options.set('replica.selector.class', 'org.apache.kafka.common.replica.RackAwareReplicaSelector')
  if (initialVoters !== null && more.below(3) === 0) options.set('controller.quorum.auto.join.enable', 'true')
  const possible = nodes === 1 ? SINGLE_FAULTS : [...SINGLE_FAULTS, ...CLUSTER_FAULTS]
  const faults = new Map<string, number>()
  for (const fault of possible) if (random.below(5) > 1) faults.set(fault, 1 + random.below(4))
  if (faults.size === 0) faults.set('kill', 1)
  if (faultsWanted !== null) {
    faults.clear()
    for (const fault of faultsWanted) faults.set(fault, 1)
  }
  if (initialVoters !== null && random.below(2) === 0) faults.set('replace a disk', 1)
  // Another separate generator.
  const third = new SeededRandom(Math.imul(seed + 13, 0x27d4eb2f) >>> 0)
  const drawnDirectories = third.pick([1, 1, 2, 3])
  const directories = DIRECTORIES.slice(0, wanted.directories ?? drawnDirectories)
  const isApart = third.below(2) === 0
  const isFailing = third.below(4) > 0
  if (directories.length > 1) {
    options.set('log.initial.task.delay.ms', '1000')
    options.set('log.retention.check.interval.ms', '1000')
    options.set(
      'replica.alter.log.dirs.io.max.bytes.per.second',
      String(third.pick([20_000, 1_000_000, 1_000_000_000])),
    )
    for (const [index, topic] of topics.entries()) {
      const deletes = third.pick(['never', 'on demand', 'on demand', 'retention'] as const)
      // A group whose committed offset was deleted would start elsewhere, which the checker does not expect.
      if (!groups.some(group => group.topic === topic.name)) topics[index] = deleting(topic, deletes)
    }
    if (isFailing && faultsWanted === null) faults.set('directory fails', 1 + third.below(4))
  }
  const transactions =
    (wanted.transactions ?? seed % 2 === 0) ? drawTransactions(seed, nodes, wanted.isSmall === true) : null
  if (transactions !== null) {
    const { inputPartitions, outputPartitions } = transactions
    const common = {
      replicationFactor: Math.min(3, nodes),
      configs: [],
      allowsUnclean: false,
      deletes: 'never',
    } as const
    // Transactions replace a part of the usual clients, so that these seeds do not take longer.
    const kept = topics[0]!.name
    topics.splice(1, Infinity, { name: INPUT_TOPIC, partitions: inputPartitions, ...common })
    topics.push({ name: OUTPUT_TOPIC, partitions: outputPartitions, ...common })
    const others = producers.filter(({ topic }) => topic === kept)
    producers.splice(0, Infinity, ...others, ...slowProducers(INPUT_TOPIC, inputPartitions))
    groups.splice(0, Infinity, ...groups.filter(({ topic }) => topic === kept))
    if (nodes > 1 && faultsWanted === null && third.below(2) === 0) faults.set('late markers and verifications', 4)
    for (const [name, value] of transactions.options) options.set(name, value)
  }
  const isFlushed = wanted.sync ?? isFlushedDrawn
  if (!isFlushed) options.set('log.flush.interval.messages', LONG_MAX_TEXT)
  // Without syncing, most of these faults would only excuse losses.
  if (isFlushed && faultsWanted === null) {
    for (const fault of [...AIMED_POWER_FAULTS, 'slow segments'])
      if (third.below(5) > 2) faults.set(fault, 1 + third.below(4))
    // In a cluster, little space makes nodes give up set-aside records. The runs with damage cover that.
    if (nodes === 1 && third.below(2) === 0) faults.set('little free space', 1 + third.below(4))
  }
  return {
    nodes,
    initialVoters,
    options,
    racks,
    directories,
    metadataDirectory: directories.length > 1 && isApart ? '/meta' : directories[0]!,
    isFlushed,
    journalPartBytes: drawJournalPartBytes(seed),
    topics,
    producers,
    groups,
    assignedGroups: null,
    io: null,
    balance: null,
    tiered: null,
    damage: null,
    transactions,
    hasAdmin: initialVoters !== null || random.below(3) > 0,
    safetyMs: 5000 + random.below(25_000),
    faultMs: random.pick([300, 1000, 3000]),
    faults,
  }
}

export function drawJournalPartBytes(seed: number): number {
  return 1024 * new SeededRandom(Math.imul(seed + 61, 0x846ca68b) >>> 0).pick([16, 32, 64, 256])
}

function drawTransactions(seed: number, nodes: number, isSmall: boolean): TransactionPlan {
  const random = new SeededRandom(Math.imul(seed + 17, 0x165667b1) >>> 0)
  const inputPartitions = isSmall ? 1 : 1 + random.below(2)
  const outputPartitions = isSmall ? 1 : 1 + random.below(3)
  const isGroup = !isSmall && random.below(2) === 0
  const count = isGroup ? 1 + random.below(2) : inputPartitions
  const processors = Array.from({ length: count }, (_, index): ProcessorOptions => {
    return {
      transactionalId: `processor${index}`,
      partition: isGroup ? null : index,
      outputPartitions,
      transactionVersion: random.pick([0, 2, 2]),
      timeoutMs: isSmall ? 2000 : random.pick([2000, 5000, 10_000]),
      recordsMax: random.pick([1, 10, 50]),
      abortOneIn: random.pick([3, 10, Infinity]),
      crashOneIn: random.pick([15, 60, 300]),
      stallOneIn: random.pick([10, 50, Infinity]),
      giveUpOneIn: random.pick([4, 20, Infinity]),
      doubleOneIn: random.pick([2, 5, Infinity]),
    }
  })
  return {
    inputPartitions,
    outputPartitions,
    processors,
    options: new Map([
      ['transaction.state.log.replication.factor', String(Math.min(3, nodes))],
      ['transaction.state.log.min.isr', String(Math.min(2, nodes))],
      ['transaction.state.log.num.partitions', String(1 + random.below(3))],
      ['transaction.abort.timed.out.transaction.cleanup.interval.ms', String(random.pick([200, 1000, 3000]))],
    ]),
  }
}

/** Slow producers, because each of their records is processed again. */
function slowProducers(topic: string, partitions: number): ProducerOptions[] {
  return Array.from({ length: partitions }, (_, partition) => slowProducer(topic, partition))
}

export function slowProducer(topic: string, partition: number): ProducerOptions {
  return {
    topic,
    partition,
    isIdempotent: true,
    acks: -1,
    inFlightMax: 2,
    recordsMax: 5,
    valueBytes: 0,
    pauseMs: 300,
    compression: 'none',
    version: 9,
  }
}

function deleting(topic: TopicPlan, deletes: TopicPlan['deletes']): TopicPlan {
  if (deletes !== 'retention') return { ...topic, deletes }
  const retention = [
    { name: 'retention.ms', value: '4000' },
    { name: 'segment.ms', value: '1000' },
  ]
  return { ...topic, deletes, configs: [...topic.configs, ...retention] }
}

function drawProducers(random: SeededRandom, topic: string, partition: number): ProducerOptions[] {
  return Array.from({ length: 1 + random.below(2) }, () => {
    const isIdempotent = random.below(3) > 0
    const pauseMs = random.pick([20, 50, 300])
    return {
      topic,
      partition,
      isIdempotent,
      acks: isIdempotent ? -1 : random.pick([-1, -1, 1, 0] as const),
      inFlightMax: isIdempotent ? 1 + random.below(5) : 1,
      recordsMax: random.pick([1, 5, 20]),
      valueBytes: random.pick([0, 100, 3000]),
      pauseMs,
      // zstd is slow to decompress, and every reader does so.
      compression: pauseMs === 300 && random.below(6) === 0 ? 'zstd' : random.pick(COMPRESSION),
      version: random.pick([8, 9, 12]),
    }
  })
}
