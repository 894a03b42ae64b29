import { resolve } from 'node:path'
import { type Broker, createBroker } from '../../broker/create-broker.js'
import type { BrokerPorts } from '../../broker/ports.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { addressText } from '../../runtime/host-addresses.js'
import type { PodMonitoring } from '../../services/http/service.js'
import { NodeServers } from '../../services/node-servers.js'
import type { ServerUrls } from '../../testing/control-options.js'
import type { SchemaSupport } from '../../testing/controls/data/encoding-input.js'
import type { ClockOptions } from '../../testing/controls/lifecycle/lifecycle-types.js'
import type { Seed } from '../../testing/controls/seed/seed.js'
import type { SingleNode } from '../../testing/controls/single-node.js'

export interface NodeChoices {
  /** The path of a seed file. */
  readonly seed?: string | undefined
  readonly clock?: ClockOptions['clock']
  readonly transientErrors?: boolean | undefined
  readonly isImage?: boolean
  readonly podMonitoring?: PodMonitoring
}

const EXIT_MS_MAX = 1000

/** The node of this process, with its seed, HTTP servers and test controls. */
export interface ProcessNode {
  /** The running node. A reset by the test controls replaces it. */
  readonly broker: Broker
  readonly failed: Promise<Error>
  readonly urls: ServerUrls
  /** Phrases such as "console on URL", for the log line that says that the node is ready. */
  readonly notes: readonly string[]
  start(): Promise<void>
  stop(): Promise<void>
  abandon(): Promise<void>
}

/** Creates the node and starts its HTTP servers, without changing any file. Optional parts are loaded on demand. */
export async function openNode(config: BrokerConfig, given: BrokerPorts, choices: NodeChoices): Promise<ProcessNode> {
  const servers = new NodeServers()
  const ports = { ...given, onRun: servers.onRun, ...(choices.seed !== undefined && { isSeeding: servers.isSeeding }) }
  const seed = choices.seed === undefined ? null : await readSeed(choices.seed, config)
  const schemas = { registry: servers.registry, usesSubjects: seed?.schemas != null }
  const controlled = await controlledNode(config, ports, choices, schemas)
  const node = controlled ?? createBroker(config, ports)
  const broker = (): Broker => ('broker' in node ? node.broker : node)
  const { isImage = false, podMonitoring } = choices
  const options = { config, logger: ports.logger, broker, isImage, podMonitoring }
  await servers.start(options, controlled?.controls.forHttp(controlled.controls.forClusters) ?? null)
  const { httpUrl, registryUrl, consoleUrl } = servers.urls
  const urls = Object.entries({ HTTP: httpUrl, 'schema registry': registryUrl, console: consoleUrl })
  return {
    get broker() {
      return broker()
    },
    failed: node.failed,
    urls: servers.urls,
    notes: urls.flatMap(([name, url]) => (url === null ? [] : `${name} on ${url}`)),
    start: async () => {
      await node.start()
      if (seed !== null) {
        const { applySeed } = await import('../../testing/controls/seed/apply-seed.js')
        await applySeed(seed, () => [broker()], servers.registry)
      }
      controlled?.controls.lifecycle.saveInitial()
      servers.ready()
    },
    stop: async () => {
      await (controlled?.close() ?? broker().stop())
      await servers.close()
      endDespiteStall(broker(), ports)
    },
    abandon: async () => {
      if (controlled === null) broker().abandon()
      else await controlled.controls.close().then(() => controlled.kill())
      await servers.close()
      endDespiteStall(broker(), ports)
    },
  }
}

/**
 * Kills the process after a moment if a log directory is stalled. Node.js cannot exit while one of its threads waits
 * for a disk, not even with `process.exit`.
 */
function endDespiteStall({ parts }: Broker, { clock }: BrokerPorts): void {
  if (parts?.watches.isAnyStalled === true)
    clock.at(clock.now() + EXIT_MS_MAX, () => process.kill(process.pid, 'SIGKILL'))
}

async function controlledNode(
  config: BrokerConfig,
  ports: BrokerPorts,
  { clock, transientErrors, isImage }: NodeChoices,
  schemas: SchemaSupport,
): Promise<SingleNode | null> {
  if (config.get('http.controls.enable')) {
    const { SingleNode } = await import('../../testing/controls/single-node.js')
    const { warn } = await import('../../testing/warnings.js')
    return new SingleNode(config, ports, { clock, transientErrors, keepsAlive: true, schemas, warn })
  }
  if (transientErrors) {
    throw new Error(
      isImage ? 'OTTLA_TRANSIENT_ERRORS needs OTTLA_CONTROLS=true' : '--transient-errors needs --controls',
    )
  }
  if (clock !== 'virtual') return null
  throw new Error(isImage ? 'OTTLA_CLOCK=virtual needs OTTLA_CONTROLS=true' : '--clock virtual needs --controls')
}

async function readSeed(path: string, config: BrokerConfig): Promise<Seed> {
  const { readSeedFile } = await import('../../testing/read-seed.js')
  const { expectRegistry } = await import('../../testing/controls/seed/apply-seed.js')
  const seed = await readSeedFile(path)
  expectRegistry(seed, config)
  return seed
}

/** Returns the fields of the log line that says that a node is ready. See docs/testing/http-controls.md#routes. */
export function readyFields({ broker, urls }: ProcessNode): Record<string, unknown> {
  const forClients = broker.listeners.find(({ kind }) => kind === 'broker')
  return {
    event: 'ready',
    bootstrapServers: forClients === undefined ? null : addressText(forClients),
    ...urls,
    listeners: Object.fromEntries(broker.listeners.map(listener => [listener.name, addressText(listener)])),
    clusterId: broker.clusterId,
    nodeId: broker.nodeId,
    logDirs: broker.logDirs.map(path => resolve(path)),
    pid: process.pid,
  }
}
