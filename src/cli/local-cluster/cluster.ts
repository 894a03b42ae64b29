import { type ChildProcess, fork } from 'node:child_process'
import { existsSync } from 'node:fs'
import { basename, relative } from 'node:path'
import { Transform } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { storeOptionsOf } from '../../config/tiering/tiering-settings.js'
import { Failure } from '../../kafka-client/failure.js'
import { printable } from '../../runtime/text.js'
import { type Access, describeAccess } from '../node/exposure.js'
import type { LogLevelName } from '../node/logger.js'
import type { ReadyMessage } from '../node/start.js'
import { loadStartConfig } from '../node/start-config.js'
import { complain, complainOfUsage } from '../output.js'
import { connectAdvice, inQuotes, ownCommand, quotedIfNeeded } from '../own-command.js'
import { onSignals, STOP_MESSAGE } from '../signals.js'
import { type NodesFlags, serviceArguments, servicePorts } from './cluster-layout.js'
import { type NodeProcess, type PreparedNodes, prepareNodes } from './cluster-nodes.js'
import { type ClusterEffect, type ClusterEvent, ClusterPlan } from './cluster-plan.js'
import { checkPortPlan, findUnavailablePorts, type PlannedPort } from './cluster-ports.js'
import { PrefixedLines } from './prefixed-lines.js'

export interface ClusterOptions extends NodesFlags {
  readonly logLevel: LogLevelName
  readonly tieredStorage?: string
}

interface Supervision extends Pick<ClusterOptions, 'override' | 'unset' | 'unsetAll' | 'logLevel'> {
  readonly stopTimeoutMs: number
  /** A line that is printed before the nodes start. */
  readonly summary?: string
}

/** Nodes that have not stopped within this time are killed. */
const STOP_TIMEOUT_MS = 30_000
/** The stop timeout with --nodes. It is longer, because many nodes may sync many partitions to one disk. */
const NODES_STOP_TIMEOUT_MS = 600_000
const NODES_FLAGS = ['data', 'port', 'machines', 'http', 'clusterId'] as const
/** If nodes have not stopped after this long, the command prints which ones it is waiting for. */
const STOP_LATE_MS = 5000
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
const IS_WINDOWS = process.platform === 'win32'
/** The ANSI colours of the nodes' prefixes: cyan, yellow, magenta, green, blue. */
const COLOURS = [36, 33, 35, 32, 34]

/** Returns the paths of the three default properties files that ship with Ottla. */
function defaultFiles(folder: URL): readonly string[] {
  return [1, 2, 3].map(node => {
    const path = fileURLToPath(new URL(`broker-${node}.properties`, folder))
    const fromHere = relative(process.cwd(), path)
    return fromHere.startsWith('..') ? path : fromHere
  })
}

/**
 * Runs one process for each properties file, or --nodes processes, and prints their logs side by side, until a signal
 * stops them. Resolves with the exit status.
 *
 * configFolder: the folder of the default files
 */
export async function cluster(given: readonly string[], flags: ClusterOptions, configFolder: URL): Promise<number> {
  const store = flags.tieredStorage === undefined ? {} : storeOptionsOf(flags.tieredStorage)
  const options = { ...flags, override: { ...store, ...flags.override } }
  if (options.nodes !== undefined) {
    return given.length > 0
      ? complainOfUsage(['allowed are properties files or --nodes, but not both'])
      : runNodes(options)
  }
  const stray = NODES_FLAGS.filter(flag => options[flag] !== undefined)
  if (stray.length > 0) return complainOfUsage(stray.map(flag => `--${flag.replace('Id', '-id')} needs --nodes`))
  const files = given.length > 0 ? given : defaultFiles(configFolder)
  const missing = files.filter(file => !existsSync(file))
  if (missing.length > 0) return complain(missing.map(file => `${file} does not exist; allowed are properties files`))
  const nodes = files.map((file, index) => ({
    name: basename(file, '.properties'),
    args: [file, ...(options.host === undefined ? [] : ['--host', options.host]), ...serviceArguments(options, index)],
    env: {},
  }))
  const ports = files.flatMap((file, index) => portsOfFile(file, index, options))
  try {
    checkPortPlan(ports)
  } catch (error) {
    return complainOfUsage([printable((error as Error).message)])
  }
  return superviseIfFree(nodes, ports, { ...options, stopTimeoutMs: STOP_TIMEOUT_MS })
}

/** Returns the ports of the node with this properties file. An invalid file has none: its node reports the mistake. */
function portsOfFile(file: string, index: number, options: ClusterOptions): PlannedPort[] {
  const { override, unset, unsetAll, host } = options
  const loaded = loadStartConfig(file, { override, unset, unsetAll, ...(host !== undefined && { host }) })
  if (!loaded.ok) return []
  const { listeners, roles } = loaded.config.node
  const node = basename(file, '.properties')
  const setting = 'listeners' in options.override ? '--override listeners' : file
  const own = listeners.map(({ name, host, port }) => {
    return { host: host ?? '', port, use: `the listener ${name} of ${node}`, origin: `set in ${setting}`, setting }
  })
  return roles.broker ? [...own, ...servicePorts(options, index, node)] : own
}

async function superviseIfFree(nodes: readonly NodeProcess[], ports: readonly PlannedPort[], options: Supervision) {
  const problems = await findUnavailablePorts(ports)
  return problems.length > 0 ? complain(problems.map(printable)) : supervise(nodes, options)
}

async function runNodes(options: ClusterOptions): Promise<number> {
  let prepared: PreparedNodes
  try {
    prepared = prepareNodes(options)
  } catch (error) {
    const lines = [printable((error as Error).message)]
    return error instanceof Failure ? complainOfUsage(lines) : complain(lines)
  }
  const { nodes, ports, summary, lock } = prepared
  // The overrides are already in the properties files, so that they also apply to a node that is restarted by hand.
  const supervision = { ...options, override: {}, stopTimeoutMs: NODES_STOP_TIMEOUT_MS, summary }
  return superviseIfFree(nodes, ports, supervision).finally(() => lock.release())
}

/** Starts the node processes and performs the effects of `ClusterPlan`. Resolves with the exit status. */
function supervise(nodes: readonly NodeProcess[], options: Supervision): Promise<number> {
  const names = nodes.map(({ name }) => name)
  const width = Math.max(...names.map(name => name.length), 'cluster'.length)
  const hasColours = process.stdout.isTTY === true
  const prefix = (name: string, colour: number): string => {
    const text = `${name.padEnd(width)} | `
    return hasColours ? `\u001b[${colour}m${text}\u001b[0m` : text
  }
  let isSecured = false
  const accesses: Access[] = []
  const plan = new ClusterPlan(
    nodes.map(node => ({ name: node.name, startCommand: startCommand(node) })),
    servers => [connectAdvice(servers, isSecured), describeAccess(accesses, true)],
  )
  const own = prefix('cluster', 1)
  return new Promise(resolve => {
    const children: ChildProcess[] = []
    let timers: readonly NodeJS.Timeout[] = []
    const happened = (event: ClusterEvent): void => {
      const wasStopping = plan.isStopping
      for (const effect of plan.step(event)) perform(effect)
      if (plan.isStopping && !wasStopping) {
        timers = [
          setTimeout(() => happened({ type: 'late' }), STOP_LATE_MS),
          setTimeout(() => happened({ type: 'overdue' }), options.stopTimeoutMs),
        ]
        for (const timer of timers) timer.unref()
      }
    }
    const perform = (effect: ClusterEffect): void => {
      if (effect.type === 'say') process.stdout.write(`${own}${effect.line}\n`)
      else if (effect.type === 'signal') signalNode(children[effect.node], effect.signal)
      else {
        for (const timer of timers) clearTimeout(timer)
        stopListening()
        resolve(effect.status)
      }
    }
    // If the reader of the output exits, as with `| head`, keep the nodes running and discard their output.
    process.stdout.on('error', () => {
      for (const stream of children.flatMap(({ stdout, stderr }) => [stdout, stderr])) stream?.unpipe().resume()
    })
    const stopListening = onSignals(SIGNALS, signal => happened({ type: 'interrupt', signal }))
    // Raise the listener limit, because each node pipes two streams into standard output.
    process.stdout.setMaxListeners(process.stdout.getMaxListeners() + 2 * nodes.length)
    if (options.summary !== undefined) perform({ type: 'say', line: printable(options.summary) })
    nodes.forEach((planned, node) => {
      const child = startNode(planned, options, hasColours)
      children.push(child)
      showOutput(child, prefix(names[node]!, COLOURS[node % COLOURS.length]!))
      child.on('message', (message: ReadyMessage) => {
        if (message.kind !== 'ready') return
        isSecured ||= message.isSecured
        accesses.push(message.access)
        happened({ type: 'ready', node, address: message.address })
      })
      // Use 'close' instead of 'exit', because it is emitted after the last line of output.
      child.once('close', (code, signal) => happened({ type: 'ended', node, code, signal }))
      child.once('error', error => process.stdout.write(`${own}${names[node]}: ${error.message}\n`))
    })
  })
}

/**
 * Sends a signal to a node. On Windows and Deno, an IPC message replaces SIGTERM: Windows kills a process at once on
 * any signal, and Deno reports a signalled process as killed even if it exits with status 0.
 */
function signalNode(child: ChildProcess | undefined, signal: 'SIGTERM' | 'SIGKILL'): void {
  const usesMessage = IS_WINDOWS || process.versions.deno !== undefined
  // Ignore a failure to send the message: it means that the node is already ending.
  if (usesMessage && signal === 'SIGTERM') child?.send(STOP_MESSAGE, () => {})
  else if (process.versions.deno === undefined) child?.kill(signal)
  else if (child?.pid !== undefined) signalOnDeno(child.pid, signal)
}

/**
 * Sends a signal with `process.kill`. Deno's `child.kill` is unsuitable: it works only once, drops the child's last
 * output, and misreports a clean exit.
 */
function signalOnDeno(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    // ESRCH means that the node has just ended. Its 'close' event will follow.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** The command that starts one node in a POSIX shell, or in PowerShell on Windows. */
function startCommand({ args, env }: NodeProcess): string {
  const variables = Object.entries(env).map(([name, value]) =>
    IS_WINDOWS ? `$env:${name}=${inQuotes(value)};` : `${name}=${quotedIfNeeded(value)}`,
  )
  return [...variables, ownCommand(), 'start', ...args.map(quotedIfNeeded)].join(' ')
}

/** Starts a node in its own process group. Otherwise Ctrl-C would reach it twice: from the terminal and from us. */
function startNode(node: NodeProcess, options: Supervision, hasColours: boolean): ChildProcess {
  const overrides = Object.entries(options.override).flatMap(([name, value]) => ['--override', `${name}=${value}`])
  const unset = [...(options.unset ?? []).map(name => `--unset=${name}`), ...(options.unsetAll ? ['--unset-all'] : [])]
  const args = ['start', ...node.args, '--log-level', options.logLevel, '--log-format', 'text', ...overrides, ...unset]
  return fork(process.argv[1]!, args, {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    env: { ...process.env, ...node.env, ...(hasColours && { FORCE_COLOR: '1' }) },
  })
}

/** Prints the output of a process with a prefix before each line. */
function showOutput(child: ChildProcess, prefix: string): void {
  for (const stream of [child.stdout, child.stderr]) {
    const lines = new PrefixedLines(prefix)
    const prefixed = new Transform({
      transform: (chunk: Buffer, _encoding, done) => done(null, lines.push(chunk)),
      flush: done => done(null, lines.end()),
    })
    stream?.pipe(prefixed).pipe(process.stdout, { end: false })
  }
}
