import { toStartError } from '../base/errors.js'
import { readyLine } from '../broker/create-broker.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { embeddedProfile } from '../config/profiles.js'
import { singleNodeOptions } from '../config/single-node.js'
import type { Logger } from '../runtime/logger.js'
import { whileAlive } from '../runtime/node/real-next-tick.js'
import { now } from '../runtime/node/real-time.js'
import { makeTemporaryDirectory } from '../runtime/node/temporary-directory.js'
import { NodeServers } from '../services/node-servers.js'
import { withCheck } from './check/check-target.js'
import type { CheckControls } from './check/check-types.js'
import {
  CONTROL_ARGUMENTS,
  type ControlOptions,
  httpProfile,
  type SeedPath,
  type ServerUrls,
} from './control-options.js'
import type { TestControls } from './controls/control-types.js'
import type { NodeSwitch } from './controls/lifecycle/lifecycle-types.js'
import { portsForData } from './controls/lifecycle/unsynced-disk.js'
import type { ContentWith, SchemaDefinitions } from './controls/schemas/schema-types.js'
import { applySeed, EMBEDDED_TIMEOUTS, expectRegistry } from './controls/seed/apply-seed.js'
import type { Seed } from './controls/seed/seed.js'
import { SingleNode } from './controls/single-node.js'
import { EmbeddedSecurity, securityFor } from './embedded-security.js'
import { EmbeddedStore } from './embedded-store.js'
import { loadConfig } from './load-config.js'
import { type ConsoleLogger, toLogger } from './logger.js'
import { embeddedPorts } from './node-ports.js'
import type { BrokerOptions } from './option-texts.js'
import { readSeed } from './read-seed.js'
import { type EmbeddedTls, SECURITY_ARGUMENTS, type SecurityOptions } from './security-options.js'
import { isInTestRunner } from './test-runner.js'
import { warn, warnOfUnknownArguments } from './warnings.js'

export interface StartBrokerOptions extends SecurityOptions, ControlOptions {
  /** The port for clients on 127.0.0.1. By default any free port. */
  readonly port?: number
  /** Stores the data in this directory, and keeps it after `close`. Default: a temporary one that `close` deletes. */
  readonly dataDirectory?: string
  /** Broker configs, for example `{ 'num.partitions': 3 }`. */
  readonly options?: BrokerOptions
  /** Where the broker logs: `console`, or a logger with pino's methods. By default nothing is logged. */
  readonly logger?: Logger | ConsoleLogger
  /**
   * Whether the broker keeps the process running until it is closed. True by default, except in a test runner,
   * where a forgotten `close` would keep the run from ending.
   */
  readonly keepAlive?: boolean
}

const ARGUMENTS: Readonly<Record<keyof StartBrokerOptions, true>> = {
  ...SECURITY_ARGUMENTS,
  ...CONTROL_ARGUMENTS,
  port: true,
  dataDirectory: true,
  options: true,
  logger: true,
  keepAlive: true,
}

/** A Kafka broker in this process, as returned by `startBroker`. */
export interface EmbeddedBroker<Content = string>
  extends AsyncDisposable,
    CheckControls,
    EmbeddedTls,
    NodeSwitch,
    ServerUrls,
    TestControls<Content> {
  /** The value for a client's `bootstrap.servers`: 'host:port', comma-separated if there are several listeners. */
  readonly bootstrapServers: string
  /** The addresses of `bootstrapServers` as an array, for `new Kafka({ brokers })` of KafkaJS. */
  readonly brokers: string[]
  /** The port for clients on 127.0.0.1. It stays the same after `reset`, and after `stop` and `start`. */
  readonly port: number
  readonly clusterId: string
  /** Whether the broker runs. It is false after `stop`, `kill` and `close`. */
  readonly isRunning: boolean
  /** Resolves with the error if the broker fails while it runs. Otherwise it stays pending. */
  readonly failed: Promise<Error>
  /** Stops the broker for good, and deletes its temporary directory. Calling it again is harmless. */
  close(): Promise<void>
}

/**
 * Starts a broker on the loopback interface. Resolves when it serves clients. After `close`, no handle, timer, file or
 * signal handler remains. Fake timers do not affect the broker.
 *
 *     await using kafka = await startBroker()
 *     const client = new Kafka({ brokers: kafka.brokers })
 */
export async function startBroker<Schemas extends SchemaDefinitions = never, Seed extends SeedPath = never>(
  options: StartBrokerOptions & { readonly schemas?: Schemas; readonly seed?: Seed | NoInfer<SeedPath> } = {},
): Promise<EmbeddedBroker<ContentWith<Schemas | Seed>>> {
  return (await whileAlive(() => start(options))) as EmbeddedBroker<ContentWith<Schemas | Seed>>
}

async function start(options: StartBrokerOptions): Promise<EmbeddedBroker> {
  warnOfUnknownArguments('startBroker', options, ARGUMENTS)
  const startedAt = now()
  const seed = await readSeed(options)
  const security = new EmbeddedSecurity(securityFor(seed, options, options.options))
  await security.prepare()
  const store = new EmbeddedStore(options)
  const temporary = options.dataDirectory === undefined ? makeTemporaryDirectory() : null
  let node: SingleNode | null = null
  const servers = new NodeServers()
  const end = async (): Promise<void> => {
    await node?.close()
    await servers.close()
    await temporary?.remove()
    await store.close()
  }
  try {
    const logger = toLogger(options.logger)
    const config = configOf(options, seed, options.dataDirectory ?? temporary!.path, security, store)
    expectRegistry(seed, config)
    const keepsAlive = options.keepAlive ?? !isInTestRunner()
    const { onRun, isSeeding } = servers
    const ports = portsForData({ ...embeddedPorts(keepsAlive), logger, onRun, isSeeding }, config, temporary?.path)
    const schemas = { registry: servers.registry, usesSubjects: seed.schemas !== null }
    const temporaryStore = store.temporaryPath
    const { clock, transientErrors } = options
    const own = new SingleNode(config, ports, { clock, transientErrors, temporaryStore, keepsAlive, schemas, warn })
    node = own
    if (options.restore !== undefined) {
      const { restoreEmbedded } = await import('./embedded-restore.js')
      const { disk } = ports
      await restoreEmbedded(options.restore, { nodes: [{ config, quorum: { kind: 'static' } }], disk, logger })
    }
    await servers.start({ config, logger, broker: () => own.broker }, own.controls.forHttp(own.controls.forTests))
    await own.start()
    await security.store([own.broker])
    for (const difference of await applySeed(seed, () => own.running(), servers.registry, EMBEDDED_TIMEOUTS))
      warn(difference)
    own.controls.lifecycle.saveInitial()
    servers.ready()
    logger.info({}, readyLine(own.broker, now() - startedAt))
    return embedded(own, security, servers.urls, end)
  } catch (error) {
    await end()
    throw toStartError(error)
  }
}

function configOf(
  { port = 0, options, ...servers }: StartBrokerOptions,
  seed: Seed,
  directory: string,
  security: EmbeddedSecurity,
  store: EmbeddedStore,
): BrokerConfig {
  const profile = {
    ...embeddedProfile,
    ...httpProfile(servers, seed.schemas !== null),
    ...store.profile,
    listeners: `${security.brokerListeners('127.0.0.1', port)},CONTROLLER://127.0.0.1:0`,
    'log.dirs': directory,
  }
  return loadConfig(singleNodeOptions(security.optionsWith(options), profile))
}

function embedded(
  node: SingleNode,
  security: EmbeddedSecurity,
  urls: ServerUrls,
  end: () => Promise<void>,
): EmbeddedBroker {
  const { broker, controls, failed } = node
  const { stop, kill, start } = node.node(null)
  const listeners = broker.listeners.filter(({ kind, name }) => kind === 'broker' && security.isForClients(name))
  const brokers = listeners.map(({ host, port }) => `${host}:${port}`)
  let closing: Promise<void> | null = null
  const close = (): Promise<void> => {
    closing ??= whileAlive(end)
    return closing
  }
  const kafka: Omit<EmbeddedBroker, 'check'> = {
    ...controls.forTests,
    ...urls,
    bootstrapServers: brokers.join(','),
    brokers,
    port: listeners[0]!.port,
    clusterId: broker.clusterId,
    ca: security.ca,
    clientCertificate: user => security.clientCertificate(user),
    get isRunning() {
      return node.running().length > 0
    },
    failed,
    stop,
    kill,
    start,
    close,
    [Symbol.asyncDispose]: close,
  }
  return withCheck(kafka, controls)
}
