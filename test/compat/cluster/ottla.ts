import { type ChildProcess, spawn } from 'node:child_process'
import { createWriteStream, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { logDirectory } from '../../harness/folders.js'
import { freePort } from '../../harness/ports.js'
import { projectDirectory } from '../broker.js'
import { isAlive, killAndWait, NODES, OVERRIDES, pause, type StartedCluster, untilNodeResponds } from './started.js'

const START_TIMEOUT_MS = 60_000
const STOP_TIMEOUT_MS = 40_000

/** The processes of the cluster. */
interface Processes {
  /** `npm run cluster`, in a separate process group. */
  supervisor: ChildProcess | null
  /** The running nodes, by index. */
  readonly pids: Map<number, number>
  /** The nodes that were restarted without `npm run cluster`. */
  readonly alone: Set<number>
}

interface Files {
  readonly folder: string
  readonly properties: readonly string[]
  readonly addresses: readonly string[]
}

/** Copies `config/broker-{1,2,3}.properties` with free ports and another data directory. */
async function makeFiles(): Promise<Files> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-cluster-'))
  const configs = NODES.map(node => join(projectDirectory, 'config', `broker-${node + 1}.properties`))
  const texts = configs.map(path => readFileSync(path, 'utf8'))
  let all = texts.join('\0').replaceAll('log.dirs=data', `log.dirs=${folder}`)
  const first = await freePort(2 * NODES.length)
  for (const node of NODES) {
    const port = first + 2 * node
    all = all.replaceAll(`:9${node + 1}92`, `:${port}`).replaceAll(`:9${node + 1}93`, `:${port + 1}`)
  }
  const properties = NODES.map(node => join(folder, `broker-${node + 1}.properties`))
  for (const [node, text] of all.split('\0').entries()) writeFileSync(properties[node]!, text)
  return { folder, properties, addresses: NODES.map(node => `localhost:${first + 2 * node}`) }
}

/** Starts `npm run cluster` with the files in config/ on free ports. */
export async function startOttlaCluster(overrides: readonly string[]): Promise<StartedCluster> {
  const files = await makeFiles()
  mkdirSync(logDirectory, { recursive: true })
  const logFile = join(logDirectory, 'cluster.log')
  const log = createWriteStream(logFile)
  const flags = [...OVERRIDES, ...overrides].flatMap(override => ['--override', override])
  const processes: Processes = { supervisor: null, pids: new Map(), alone: new Set() }
  const startAll = async () => {
    const args = ['run', '-s', 'cluster', '--', ...files.properties, ...flags]
    const child = spawn('npm', args, { cwd: projectDirectory, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
    processes.supervisor = child
    await untilAllReady(child, processes.pids, log).catch(error => {
      throw new Error(`${(error as Error).message}: see ${logFile}`)
    })
  }
  const cluster: StartedCluster = {
    name: 'Ottla (npm run cluster)',
    addresses: files.addresses,
    logFile,
    kill: async node => {
      await killAndWait(processes.pids.get(node)!)
      processes.pids.delete(node)
      processes.alone.delete(node)
    },
    erase: async node => rmSync(join(files.folder, `broker-${node + 1}`), { recursive: true }),
    start: async node => {
      const args = [join(projectDirectory, 'dist', 'bundle', 'main.js'), 'start', files.properties[node]!]
      const child = spawn(process.execPath, [...args, '--log-format', 'text', ...flags], {
        stdio: ['ignore', 'pipe', 'pipe'],
      })
      processes.pids.set(node, child.pid!)
      processes.alone.add(node)
      for (const stream of [child.stdout, child.stderr]) stream.pipe(log, { end: false })
      const ended = () => (child.exitCode === null ? null : `a node ended with ${child.exitCode}: see ${logFile}`)
      await untilNodeResponds(files.addresses[node]!, ended)
    },
    stop: async () => {
      const nodes = [...processes.pids.keys()]
      await interrupt(processes)
      const marks = nodes.map(node => join(files.folder, `broker-${node + 1}`, '.kafka_cleanshutdown'))
      const missing = marks.filter(mark => !existsSync(mark))
      if (missing.length > 0) throw new Error(`no controlled shutdown: ${missing.join(', ')} missing in ${logFile}`)
    },
    startAll,
    remove: async () => {
      await interrupt(processes).catch(error => process.stderr.write(`${error}\n`))
      log.end()
      rmSync(files.folder, { recursive: true, force: true })
    },
  }
  try {
    await startAll()
    return cluster
  } catch (error) {
    await cluster.remove()
    throw error
  }
}

/** Resolves when the command reports that all nodes are ready. Rejects if it exits or takes too long. */
async function untilAllReady(
  child: ChildProcess,
  pids: Map<number, number>,
  log: NodeJS.WritableStream,
): Promise<void> {
  let isReady = false
  for (const stream of [child.stdout!, child.stderr!]) {
    stream.pipe(log, { end: false })
    stream.setEncoding('utf8').on('data', (text: string) => {
      for (const [, node, pid] of text.matchAll(/^broker-(\d) .*; process (\d+)/gm))
        pids.set(Number(node) - 1, Number(pid))
      isReady ||= /all 3 nodes are ready/.test(text)
    })
  }
  const deadline = Date.now() + START_TIMEOUT_MS
  while (!isReady) {
    if (child.exitCode !== null || child.signalCode !== null) throw new Error('npm run cluster ended')
    if (Date.now() > deadline) throw new Error('npm run cluster did not report that all nodes are ready')
    await pause(20)
  }
}

/**
 * Sends SIGINT like Ctrl-C in a terminal: to npm, its shell and the command. Also stops nodes that were restarted
 * separately.
 */
async function interrupt({ supervisor, pids, alone }: Processes): Promise<void> {
  const group = supervisor?.pid
  const command = group === undefined ? [] : [-group]
  for (const target of [...command, ...[...alone].map(node => pids.get(node)!)]) {
    if (isAlive(target)) process.kill(target, 'SIGINT')
  }
  const targets = [...command, ...pids.values()]
  const deadline = Date.now() + STOP_TIMEOUT_MS
  while (targets.some(isAlive)) {
    if (Date.now() > deadline) {
      for (const target of targets) if (isAlive(target)) process.kill(target, 'SIGKILL')
      throw new Error(`still running after ${STOP_TIMEOUT_MS} ms`)
    }
    await pause(50)
  }
  pids.clear()
  alone.clear()
}
