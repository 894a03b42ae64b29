import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import {
  type Kind,
  LOG_OPTIONS,
  OTTLA_MAIN,
  OTTLA_NODE,
  prepareKafka,
  type Running,
  spawnBroker,
  withoutSyncs,
  writeNodeFile,
} from '../brokers.js'

export const NODES = [1, 2, 3] as const
export type NodeId = (typeof NODES)[number]

export type Name = Kind['name']

/** Each node has ten ports: the first is for clients, the second for controllers. */
const BASE_PORTS: Readonly<Record<Name, number>> = {
  Ottla: Number(process.env.BENCH_OTTLA_PORT ?? 29300),
  Earlier: Number(process.env.BENCH_OTTLA_PORT ?? 29300) + 50,
  Kafka: Number(process.env.BENCH_KAFKA_PORT ?? 29400),
  C: Number(process.env.BENCH_FLOOR_PORT ?? 29500),
}

export function portOf(name: Name, node: NodeId): number {
  return BASE_PORTS[name] + 10 * node
}

/** The ports for clients, in the order of the nodes. */
export function portsOf(name: Name): number[] {
  return NODES.map(node => portOf(name, node))
}

type NodeProcess = ReturnType<typeof spawnBroker>

/** Three processes, each broker and controller. */
export interface Cluster extends Omit<Running, 'process' | 'pid' | 'startMs'> {
  readonly name: Name
  readonly processes: Map<NodeId, NodeProcess>
  /** Starts a node that was stopped or killed, and waits until it responds. */
  restart(node: NodeId): Promise<void>
}

/** Formats and starts three nodes, and returns before they serve requests. `main`: the script that starts an Ottla. */
export function startNodes(
  name: Name,
  folder: string,
  options: Readonly<Record<string, string>> = {},
  main = OTTLA_MAIN,
): Cluster {
  return startNodesWith(name, folder, () => ({ ...LOG_OPTIONS, ...options }), main)
}

/** Like `startNodes`, with options for each node and without LOG_OPTIONS. */
export function startNodesWith(
  name: Name,
  folder: string,
  optionsOf: (node: NodeId) => Readonly<Record<string, string>>,
  main = OTTLA_MAIN,
): Cluster {
  return startAll(name, folder, node => {
    const file = writeProperties(name, node, folder, withoutSyncs(optionsOf(node)))
    return name === 'Kafka' ? prepareKafka(file) : { file: OTTLA_NODE, args: [main, 'start', file] }
  })
}

/** Starts a leader and two followers of the C program; see `floorOf`. */
export function startFloor(program: string, folder: string): Cluster {
  return startAll('C', folder, node => {
    const directory = join(folder, String(node))
    mkdirSync(directory, { recursive: true })
    const role = node === 1 ? ['lead'] : ['follow', String(portOf('C', 1))]
    return { file: program, args: [String(portOf('C', node)), directory, ...role] }
  })
}

function startAll(name: Name, folder: string, commandOf: (node: NodeId) => { file: string; args: string[] }): Cluster {
  const commands = new Map(NODES.map(node => [node, commandOf(node)]))
  const processes = new Map<NodeId, NodeProcess>()
  const spawnNode = (node: NodeId): NodeProcess => {
    const spawned = spawnBroker({ name, port: portOf(name, node) }, join(folder, String(node)), commands.get(node)!)
    processes.set(node, spawned)
    return spawned
  }
  for (const node of NODES) spawnNode(node)
  const live = () => [...processes.values()].filter(({ process: child }) => !hasEnded(child))
  return {
    name,
    kind: { name, port: portOf(name, 1) },
    directory: folder,
    processes,
    cpuSeconds: () => live().reduce((sum, node) => sum + node.cpuSeconds(), 0),
    residentMib: () => live().reduce((sum, node) => sum + node.residentMib(), 0),
    restart: async node => {
      await spawnNode(node).firstResponse()
    },
    stop: async (signal = 'SIGTERM') => {
      await Promise.all(live().map(node => node.stop(signal)))
    },
  }
}

function hasEnded(child: { readonly exitCode: number | null; readonly signalCode: string | null }): boolean {
  return child.exitCode !== null || child.signalCode !== null
}

/** Writes the properties of a node, which are the same for Ottla and Kafka. Returns the path of the file. */
function writeProperties(name: Name, node: NodeId, folder: string, options: Readonly<Record<string, string>>): string {
  const replication = { 'default.replication.factor': '3', 'min.insync.replicas': '2' }
  return writeNodeFile(join(folder, String(node)), node, portsOf(name), { ...replication, ...options })
}
