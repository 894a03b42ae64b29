import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { Program } from '../../harness/program.js'
import { until } from '../../support/wait.js'
import { builtOttla, OVERRIDES, projectDirectory } from '../broker.js'
import { NODES, type StartedCluster } from './started.js'

const STOP_TIMEOUT_MS = 40_000

interface Files {
  readonly properties: readonly string[]
  readonly addresses: readonly string[]
}

/** Copies `config/broker-{1,2,3}.properties` with free ports and another data directory. */
async function makeFiles(folder: string): Promise<Files> {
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
  return { properties, addresses: NODES.map(node => `localhost:${first + 2 * node}`) }
}

/** Starts `npm run cluster` with the files in config/ on free ports. */
export async function startOttlaCluster(context: SuiteContext, overrides: readonly string[]): Promise<StartedCluster> {
  const folder = temporaryFolder(context, 'cluster')
  const { properties, addresses } = await makeFiles(folder)
  const dataOf = (node: number) => join(folder, `broker-${node + 1}`)
  const flags = [...OVERRIDES, ...overrides].flatMap(override => ['--override', override])
  /** The process ids of the running nodes, by index. */
  const pids = new Map<number, number>()
  /** The process groups of `npm run cluster` and of the nodes that were restarted without it, as negative ids. */
  const groups: number[] = []
  const launch = (command: readonly string[]) => {
    const program = new Program('cluster', [...command, ...flags], { cwd: projectDirectory, niceness: 0 })
    groups.push(-program.pid)
    return program
  }
  const startAll = async () => {
    const program = launch(['npm', 'run', '-s', 'cluster', '--', ...properties])
    await program.until(() => /all 3 nodes are ready/.test(program.output()))
    for (const [, node, pid] of program.output().matchAll(/^broker-(\d) .*; process (\d+)/gm))
      pids.set(Number(node) - 1, Number(pid))
  }
  /** Sends SIGINT to npm, its shell and the cluster command, as Ctrl-C in a terminal does. */
  const interrupt = async () => {
    const targets = [...groups, ...pids.values()]
    for (const group of groups.splice(0)) send('SIGINT', group)
    pids.clear()
    await untilGone(targets).catch(error => {
      for (const target of targets) send('SIGKILL', target)
      throw error
    })
  }
  context.defer(interrupt)
  await startAll()

  return {
    name: 'Ottla (npm run cluster)',
    addresses,
    kill: async node => {
      process.kill(pids.get(node)!, 'SIGKILL')
      await untilGone([pids.get(node)!])
      pids.delete(node)
    },
    erase: async node => rmSync(dataOf(node), { recursive: true }),
    start: async node => {
      const program = launch([process.execPath, builtOttla(), 'start', properties[node]!, '--log-format', 'text'])
      pids.set(node, program.pid)
      await program.untilServing(addresses[node]!)
    },
    stop: async () => {
      const marks = [...pids.keys()].map(node => join(dataOf(node), '.kafka_cleanshutdown'))
      await interrupt()
      const missing = marks.filter(mark => !existsSync(mark))
      if (missing.length > 0) throw new Error(`no controlled shutdown: ${missing.join(', ')} missing`)
    },
    startAll,
  }
}

/** Polls until these processes have ended. They are not children of this process, so there is no exit event. */
async function untilGone(targets: readonly number[]): Promise<void> {
  const wait = { what: 'the nodes to end', timeoutMs: STOP_TIMEOUT_MS, pause: 20 }
  await until(() => !targets.some(target => send(0, target)), Boolean, wait)
}

/** Sends a signal to a process or process group, and returns whether that target exists. */
function send(signal: NodeJS.Signals | 0, target: number): boolean {
  try {
    return process.kill(target, signal)
  } catch {
    return false
  }
}
