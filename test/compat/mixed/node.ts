import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { type Kind, type Programs, type Roles, TestNode } from '../../harness/node.js'

/** The settings of a node. */
export interface NodePlan {
  readonly kind: Kind
  readonly id: number
  readonly roles: Roles
  /** A controller that becomes a voter later. */
  readonly joins?: boolean
  /** Options of this node. They override those of all nodes. */
  readonly options?: Readonly<Record<string, string>>
}

/** The voters of the metadata quorum, which decide how directories are formatted. */
export interface QuorumPlan {
  /**
   * `static`: the voters are in controller.quorum.voters (kraft.version 0). `dynamic`: they are in the metadata log.
   */
  readonly kind: 'static' | 'dynamic'
  /** The ids of the initial voters. */
  readonly voters: readonly number[]
}

export interface MixedPlan {
  readonly nodes: readonly NodePlan[]
  readonly quorum: QuorumPlan
  /** The number of log directories of each broker. Default: 1. */
  readonly directories?: number
  /** The metadata.version of the new directories. Default: the latest. */
  readonly releaseVersion?: string
  /** If true, the nodes run at normal CPU priority instead of a lower one, so that busy clients cannot starve them. */
  readonly isUnderLoad?: boolean
  /** Options of all nodes. They override those of every run. */
  readonly options: Readonly<Record<string, string>>
}

/** Returns a static quorum of nodes with the ids 1 to `count`, each of them broker and controller. */
export function combinedNodes(kind: Kind, count: number): Pick<MixedPlan, 'nodes' | 'quorum'> {
  const voters = Array.from({ length: count }, (_, at) => at + 1)
  return { nodes: voters.map(id => ({ kind, id, roles: 'broker,controller' })), quorum: { kind: 'static', voters } }
}

/** The number of partitions of __transaction_state, which are the coordinators of transactions. */
export const TRANSACTION_PARTITIONS = 3

/** Internal topics have few partitions, sessions are short, and leaders move only when a check asks for it. */
const OPTIONS = {
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.num.partitions': '5',
  'transaction.state.log.num.partitions': String(TRANSACTION_PARTITIONS),
  'share.coordinator.state.topic.num.partitions': '3',
  'group.initial.rebalance.delay.ms': '0',
  'broker.heartbeat.interval.ms': '1000',
  'broker.session.timeout.ms': '8000',
  'auto.leader.rebalance.enable': 'false',
  'replica.lag.time.max.ms': '10000',
  // The default does not fit into the small heap of these Kafka nodes.
  'log.cleaner.dedupe.buffer.size': '8388608',
}

/** Writes the files of all nodes. Node n listens for clients on `port + 2 n`, and for controllers on the next port. */
export function createNodes(plan: MixedPlan, programs: Programs, parent: string, port: number): TestNode[] {
  const nodes = plan.nodes.map(({ kind, id, roles }) => {
    const folder = join(parent, `${kind}-${id}`)
    mkdirSync(folder, { recursive: true })
    const data = join(folder, 'data')
    const count = roles === 'controller' ? 1 : (plan.directories ?? 1)
    const directories = Array.from({ length: count }, (_, at) => (at === 0 ? data : `${data}-${at + 1}`))
    return new TestNode({
      ...{ kind, id, roles, programs, folder, data, directories, host: 'localhost', port: port + 2 * id },
      listeners: { PLAINTEXT: 'PLAINTEXT', CONTROLLER: 'PLAINTEXT' },
      logFile: join(folder, 'log'),
      ottlaFlags: ['--log-level', 'debug', '--log-format', 'text'],
      niceness: plan.isUnderLoad ? 0 : 5,
    })
  })
  for (const [at, { joins, options }] of plan.nodes.entries()) {
    const quorum = joins ? 'dynamic' : plan.quorum.kind
    const isListed = ({ id, roles }: TestNode) =>
      quorum === 'static' ? plan.quorum.voters.includes(id) : roles !== 'broker'
    nodes[at]!.configure({
      ...nodes[at]!.placeIn(nodes.filter(isListed), quorum),
      ...OPTIONS,
      ...plan.options,
      ...options,
    })
  }
  return nodes
}

/** Returns the directory id of an initial voter. All nodes need it before the directory is formatted. */
export function directoryIdOf(id: number): string {
  return Buffer.alloc(16, 0x40 + id).toString('base64url')
}
