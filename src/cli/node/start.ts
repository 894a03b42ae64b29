import { networkInterfaces, tmpdir } from 'node:os'
import { LogError } from '#storage/log-error.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { watchFileCalls } from '#storage/system/node-patience.js'
import { ConfigError } from '../../base/errors.js'
import { type Broker, readyLine } from '../../broker/create-broker.js'
import type { BrokerPorts } from '../../broker/ports.js'
import { openConfiguredStore } from '../../broker/tiering/tiering-switch.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { findUnreadSecurity } from '../../config/security/unread-variables.js'
import { OtherHistoryError } from '../../raft/history/other-history.js'
import { addressText } from '../../runtime/host-addresses.js'
import { processBatchThreads } from '../../runtime/node/batch-threads.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import { prepareCodecs } from '../../runtime/node/codecs.js'
import { memoryShares } from '../../runtime/node/memory.js'
import { createNodeNetwork } from '../../runtime/node/network.js'
import { pageCacheId } from '../../runtime/node/page-cache-id.js'
import { createNodeRandom } from '../../runtime/node/random.js'
import { keepProcessAlive } from '../../runtime/node/real-time.js'
import { processProperties } from '../../runtime/node/system-properties.js'
import { makeTemporaryDirectory, type TemporaryDirectory } from '../../runtime/node/temporary-directory.js'
import { NodeValidationPool } from '../../runtime/node/validation-pool.js'
import { createNodeWeb } from '../../runtime/node/web.js'
import { printable } from '../../runtime/text.js'
import { portsForData } from '../../testing/controls/lifecycle/unsynced-disk.js'
import { complain, messageOf } from '../output.js'
import { connectAdvice } from '../own-command.js'
import { onSignals } from '../signals.js'
import { type Access, accessOf, bypassWarnings, describeAccess, exposureWarnings } from './exposure.js'
import { expectFirstLogin, reportMissingLogin } from './first-login.js'
import { advertisedHostName } from './host-name.js'
import type { KeepingFlags } from './kept-configs.js'
import { type ConfigChoices, isInImage, loadConfig } from './load-config.js'
import { createLogger, type LogFormat, type Logging, type LogLevelName } from './logger.js'
import { type ClusterIdChoice, ClusterMembership, type OtherCluster } from './membership.js'
import { PARENT_ENDED, ParentWatch } from './parent-watch.js'
import { portAdvice } from './port-advice.js'
import { type NodeChoices, openNode, type ProcessNode, readyFields } from './process-node.js'
import { loadStartConfig, type StartConfig } from './start-config.js'
import { noteSlowSyncs, syncNotes, syncTimesOf } from './sync-notes.js'

export interface StartOptions
  extends ConfigChoices,
    KeepingFlags,
    Pick<NodeChoices, 'seed' | 'clock' | 'transientErrors'> {
  readonly ephemeral?: boolean
  readonly stopWithParent?: boolean
  readonly clusterId?: string
  readonly newClusterId?: string
  readonly logLevel: LogLevelName
  readonly logFormat?: LogFormat
}

/** The message that a forked node sends to its parent process once the node is ready. */
export interface ReadyMessage {
  readonly kind: 'ready'
  /** host:port of the first listener for clients; null for a node that is only a controller. */
  readonly address: string | null
  /** Whether that listener needs TLS or SASL. */
  readonly isSecured: boolean
  readonly access: Access
}

/** Exit status if a broker cannot start, or fails later. */
const FAILED = 1
/** If the node is not ready after this long, it logs what it is waiting for. */
const START_LATE_MS = 5000
/** A command that names no cluster reaches a node at these addresses. */
const DEFAULT_ADDRESSES = ['localhost:9092', '127.0.0.1:9092']
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Runs a broker until a signal stops it. Resolves with the exit status. `onReady` is called when it serves clients. */
export async function start(file: string | undefined, options: StartOptions, onReady?: () => void): Promise<number> {
  const stopRequests = listenForStop()
  let temporary: TemporaryDirectory | null = null
  try {
    if (options.ephemeral === true) temporary = makeTemporaryDirectory()
  } catch (error) {
    return complain([
      `--ephemeral: cannot create a directory in ${tmpdir()} (${messageOf(error)}); set TMPDIR to another directory`,
    ])
  }
  const parent = options.stopWithParent === true ? new ParentWatch(stopRequests.ask) : null
  try {
    const loaded: StartConfig =
      temporary === null ? loadStartConfig(file, options) : loadConfig(file, { ...options, data: temporary.path })
    if (!loaded.ok) return complain(loaded.lines)
    const unread = findUnreadSecurity(process.env, loaded)
    if (unread.length > 0) return complain([describeUnread(unread)])
    const logging = await createLogger(options.logLevel, options.logFormat, () => parent?.outputClosed())
    for (const warning of loaded.warnings) logging.logger.warn({}, warning)
    for (const note of loaded.notes ?? []) logging.logger.info({}, note)
    const ready = (): void => {
      parent?.ready()
      onReady?.()
    }
    const { seed, clock, transientErrors } = options
    const choices = {
      onStarted: loaded.keep,
      onReady: ready,
      seed,
      clock,
      transientErrors,
      temporary: temporary?.path,
      // JSON is for programs, and `ottla cluster` prints one command for all its nodes.
      showsCommand: logging.format === 'text' && !process.connected,
      showsHint: !process.connected && !isInImage(),
      adviseOn: (error: unknown) => portAdvice(error, loaded.config, file, options),
    }
    return await runBroker(
      loaded.config,
      { given: options.clusterId, assumed: options.newClusterId },
      logging,
      stopRequests,
      choices,
    )
  } finally {
    parent?.close()
    await temporary?.remove()
  }
}

function describeUnread(variables: readonly string[]): string {
  const inImage = isInImage() ? ' The image reads KAFKA_* variables if you give it no command.' : ''
  return (
    `${printable(variables.join(', '))} would protect nothing, because this command reads no configs from variables.` +
    `${inImage} Move these security configs to a properties file or --override, or unset them`
  )
}

/** Requests to stop this process. */
export interface StopRequests {
  /** Resolves with the reason of the first request: a signal, or the end of the parent process. */
  readonly first: Promise<string>
  /** Resolves when a second signal arrives, which means that the user does not want to wait for the shutdown. */
  readonly second: Promise<void>
  /** Requests a stop for a reason other than a signal. */
  readonly ask: (reason: string) => void
}

/** Listens for requests to stop. Call it early: process 1 of a container ignores signals that have no listener. */
export function listenForStop(): StopRequests {
  const { promise: first, resolve: ask } = Promise.withResolvers<string>()
  const { promise: second, resolve: askAgain } = Promise.withResolvers<void>()
  let signals = 0
  onSignals(SIGNALS, signal => (++signals === 1 ? ask(signal) : askAgain()))
  // A closed IPC channel means that the parent ended before this process began to listen.
  if (process.send !== undefined && !process.connected) ask(PARENT_ENDED)
  if (process.channel !== undefined) {
    process.once('disconnect', () => ask(PARENT_ENDED))
    process.channel?.unref()
  }
  return { first, second, ask }
}

export interface ReadyActions {
  /** Called when the node serves clients. */
  readonly onReady?: (() => void) | undefined
  /** Extra text for the "ready" log line. */
  readonly readyNote?: string
  /** Whether that line ends with a command that connects to the node, if a command without flags would not. */
  readonly showsCommand?: boolean
  /** Whether that line says which flag changes who can connect. */
  readonly showsHint?: boolean
  /** Returns advice that follows the error of a failed start, if there is any. */
  readonly adviseOn?: (error: unknown) => string | null
}

interface RunChoices extends ReadyActions, NodeChoices {
  /** Called when the node has started. If it throws, the start fails. */
  readonly onStarted?: (() => void) | undefined
  /** The directory of --ephemeral. */
  readonly temporary?: string | undefined
}

/** Runs a node until the process is told to stop. Resolves with the exit status. */
export async function runBroker(
  config: BrokerConfig,
  clusterId: ClusterIdChoice,
  logging: Logging,
  stopRequests: StopRequests,
  choices: RunChoices = {},
): Promise<number> {
  for (const warning of bypassWarnings(config)) logging.logger.warn({}, warning)
  const hostname = await advertisedHostName(config.node, line => logging.logger.warn({}, line))
  const ports = portsForData(processPorts(logging, hostname), config, choices.temporary)
  const problemOf = (error: unknown): Problem => {
    const advice = choices.adviseOn?.(error)
    return { problem: advice ? `${messageOf(error)}. ${advice}` : messageOf(error) }
  }
  for (let joinId: string | undefined; ;) {
    const membership = new ClusterMembership(config, clusterId, ports.disk, logging.logger)
    let node: ProcessNode
    try {
      // A seed file and the test controls create users without a login.
      if (choices.seed === undefined && !config.get('http.controls.enable')) expectFirstLogin(config, ports.disk)
      prepareCodecs()
      node = await openNode(config, { ...ports, disk: membership.disk }, choices)
    } catch (error) {
      return complain([problemOf(error).problem])
    }
    const start = async (): Promise<void> => {
      membership.format(joinId)
      await node.start()
      membership.started()
      choices.onStarted?.()
    }
    const started = start().then(() => null, problemOf)
    const otherCluster = membership.watch(() => node.broker, ports.clock).catch(problemOf)
    const end = await serve({ config, node, started, logging, ...choices }, stopRequests.first, otherCluster)
    membership.close()
    if (typeof end === 'string' || end instanceof Error || 'problem' in end) {
      // A stopping node may have closed its last socket while it waits for a timer, which keeps no process alive.
      return await endNode(node, end, logging, stopRequests).finally(keepProcessAlive())
    }
    joinId = end.joinId
    logging.logger.info({}, `the log directories are empty: joining the existing cluster ${printable(joinId)}`)
    await node.stop()
  }
}

/** A message for the user about a node that cannot start. */
interface Problem {
  readonly problem: string
}

interface StartingNode extends ReadyActions {
  readonly config: BrokerConfig
  readonly node: ProcessNode
  /** Resolves with null when the node is ready, or with the problem that kept it from starting. */
  readonly started: Promise<Problem | null>
  readonly logging: Logging
}

/** Logs when the node is ready. Resolves as soon as there is a reason to stop it, even during startup. */
async function serve(
  { config, node, started, logging, onReady, readyNote, showsCommand, showsHint = false }: StartingNode,
  stopRequest: Promise<string>,
  otherCluster: Promise<OtherCluster>,
): Promise<string | Error | Problem | OtherCluster> {
  const { logger } = logging
  const late = setTimeout(() => logger.info({}, waitingLine(config, node.broker)), START_LATE_MS)
  const early = await Promise.race([started, stopRequest, otherCluster])
  clearTimeout(late)
  if (early !== null) return early
  const parts = node.broker.parts!
  // Stored dynamic configs may turn the authentication of a listener on or off.
  const ready = readyMessageOf(node.broker, parts.config())
  const warned = bypassWarnings(config)
  for (const warning of bypassWarnings(parts.config())) if (!warned.includes(warning)) logger.warn({}, warning)
  const notes = [
    describeAccess([ready.access], showsHint),
    ...reportMissingLogin(parts.config(), parts.image(), logger),
    ...syncNotes(parts),
    ...node.notes,
    ...(process.connected ? [`process ${process.pid}`] : []),
    ...(readyNote === undefined ? [] : [readyNote]),
    ...(showsCommand ? connectNotes(ready) : []),
  ]
  const fields = logging.format === 'json' ? readyFields(node) : {}
  logging.readyLogger.info(fields, [readyLine(node.broker, process.uptime() * 1000), ...notes].join('; '))
  tellParent(ready)
  onReady?.()
  void warnOfExposure(config, logger)
  noteSlowSyncs(() => syncTimesOf(node.broker.parts), parts.ports.clock, logger)
  return Promise.race([stopRequest, node.failed, otherCluster])
}

/** Shuts a node down after a stop request, a runtime failure or a startup problem. Resolves with the exit status. */
async function endNode(
  node: ProcessNode,
  reason: string | Error | Problem,
  { logger }: Logging,
  stopRequests: StopRequests,
): Promise<number> {
  if (reason instanceof Error) {
    // Omit the stack trace for a failed disk, a conflicting metadata history or a config: the message explains those.
    const isExplained = [LogError, OtherHistoryError, ConfigError].some(type => reason instanceof type)
    logger.fatal(isExplained ? {} : { err: reason }, `the broker failed: ${reason.message}`)
    await node.abandon()
    return FAILED
  }
  if (typeof reason !== 'string') {
    complain([reason.problem])
    await node.stop()
    return FAILED
  }
  logger.debug({}, `${reason}: stopping`)
  void stopRequests.second.then(() => process.exit(FAILED))
  const online = node.broker.parts?.directories.all.filter(({ offline }) => offline === null) ?? []
  await node.stop()
  const failed = online.find(({ offline }) => offline !== null)
  if (failed === undefined) {
    logger.info({}, `${reason}: stopped`)
    return 0
  }
  const remedy = 'Its journal may have acknowledged records, so repair the disk and start this node again'
  logger.fatal({}, `${reason}: the stop was not clean, because ${failed.path} has failed. ${remedy}`)
  return FAILED
}

function processPorts({ logger, loggers }: Logging, hostname: string): BrokerPorts {
  watchFileCalls(message => logger.warn({}, message))
  return {
    clock: createNodeClock(),
    random: createNodeRandom(),
    network: createNodeNetwork(),
    disk: nodeDisk(),
    pageCacheId,
    batchThreads: processBatchThreads(),
    validationPool: new NodeValidationPool(logger),
    web: createNodeWeb(),
    openObjectStore: openConfiguredStore,
    systemProperties: processProperties(),
    logger,
    loggers,
    hostname,
    ...memoryShares(),
  }
}

async function warnOfExposure(config: BrokerConfig, logger: Logging['logger']): Promise<void> {
  const all = (): string[] => Object.values(networkInterfaces()).flatMap((list = []) => list.map(one => one.address))
  try {
    const warnings = await exposureWarnings(config, { all, of: host => createNodeNetwork().addressOf(host) })
    for (const warning of warnings) logger.warn({}, warning)
  } catch (error) {
    // Skip the warning: some sandboxes do not allow listing the network interfaces.
    logger.debug({ err: error }, 'cannot find the addresses of this machine')
  }
}

function waitingLine({ node }: BrokerConfig, { activeControllerId, isServing }: Broker): string {
  if (isServing) return 'not ready yet: applying the seed file'
  if (activeControllerId !== -1) return `not ready yet: waiting for the active controller, node ${activeControllerId}`
  const voters = node.quorumVoters.map(({ nodeId, host, port }) => `${nodeId}@${host}:${port}`)
  const list = voters.length === 0 ? '' : ` (${voters.join(', ')})`
  return `not ready yet: waiting for a leader of the metadata quorum${list}`
}

function readyMessageOf({ listeners }: Broker, config: BrokerConfig): ReadyMessage {
  const access = accessOf(config)
  const first = listeners.find(({ kind }) => kind === 'broker')
  if (first === undefined) return { kind: 'ready', address: null, isSecured: false, access }
  const endpoint = config.node.listeners.find(({ name }) => name === first.name)
  return { kind: 'ready', address: addressText(first), isSecured: endpoint?.securityProtocol !== 'PLAINTEXT', access }
}

function connectNotes({ address, isSecured }: ReadyMessage): string[] {
  if (address === null) return []
  const { OTTLA_BOOTSTRAP_SERVER, OTTLA_PROFILE } = process.env
  const isReached = !isSecured && !OTTLA_BOOTSTRAP_SERVER && !OTTLA_PROFILE && DEFAULT_ADDRESSES.includes(address)
  return isReached ? [] : [connectAdvice(address, isSecured)]
}

/** Tells the parent process that this node is ready. */
function tellParent(message: ReadyMessage): void {
  // Ignore send errors. They mean that the parent has exited, which stops this process anyway.
  if (process.connected) process.send?.(message, undefined, {}, () => {})
}
