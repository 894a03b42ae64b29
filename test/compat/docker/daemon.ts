import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { cacheDirectory, logDirectory } from '../../harness/folders.js'
import { type Finished, type RunOptions, run, runOrThrow } from '../../harness/process.js'
import { succeeds, systemPackages } from '../cache.js'

/** A running Docker daemon. */
export interface Docker {
  /** Environment variables with which other programs find this daemon. */
  readonly env: Readonly<Record<string, string>>
  /** Runs `docker` and returns its standard output. Throws if it fails. */
  docker(args: readonly string[], options?: RunOptions): Promise<string>
  /** Runs `docker` and returns its result, even if it fails. */
  tryDocker(args: readonly string[], options?: RunOptions): Promise<Finished>
  /** Runs `docker compose`, or the older `docker-compose`. */
  compose(args: readonly string[], options?: RunOptions): Promise<string>
  /** Stops the daemon if this process started it. */
  stop(): Promise<void>
}

const START_TIMEOUT_MS = 30_000
const COMMAND_TIMEOUT_MS = 900_000
/** Options for kernels that lack features which Docker uses by default. */
const ATTEMPTS: readonly (readonly string[])[] = [
  [],
  ['--storage-driver=vfs'],
  ['--storage-driver=vfs', '--iptables=false'],
]

/** Returns the Docker daemon of this machine, or installs and starts one. */
export async function startDocker(): Promise<Docker> {
  if (await succeeds('docker', ['version'])) return commands({}, async () => {})
  await systemPackages([
    { packages: ['docker.io', 'iptables'], present: () => succeeds('dockerd', ['--version']) },
    { packages: ['docker-compose'], present: composeIsThere },
  ])
  if (process.getuid?.() !== 0) throw new Error('no Docker daemon is running, and only root can start one')
  const folder = mkdtempSync(join(tmpdir(), 'ottla-docker-'))
  for (const extra of ATTEMPTS) {
    const daemon = await startDaemon(folder, extra)
    if (daemon !== null) return daemon
  }
  rmSync(folder, { recursive: true, force: true })
  throw new Error(`cannot start dockerd: see ${join(logDirectory, 'dockerd.log')}`)
}

async function composeIsThere(): Promise<boolean> {
  return (await succeeds('docker', ['compose', 'version'])) || (await succeeds('docker-compose', ['version']))
}

/** Starts a daemon; returns null if that fails. Tagged images stay in the cache for the next run. */
async function startDaemon(folder: string, extra: readonly string[]): Promise<Docker | null> {
  mkdirSync(logDirectory, { recursive: true })
  const log = openSync(join(logDirectory, 'dockerd.log'), 'w')
  const socket = `unix://${folder}/docker.sock`
  const places = ['--data-root', join(cacheDirectory, 'docker'), '--exec-root', join(folder, 'exec')]
  const args = ['--host', socket, '--pidfile', join(folder, 'pid'), ...places, ...extra]
  // Use a new process group, so that Ctrl-C does not stop the daemon before its containers.
  const child = spawn('dockerd', args, { stdio: ['ignore', log, log], detached: true })
  closeSync(log)
  const ended = new Promise<void>(resolve => child.once('exit', () => resolve()))
  const stop = async () => {
    child.kill('SIGTERM')
    const timer = setTimeout(() => child.kill('SIGKILL'), START_TIMEOUT_MS)
    await ended
    clearTimeout(timer)
    rmSync(folder, { recursive: true, force: true })
  }
  const docker = commands({ DOCKER_HOST: socket }, async () => {
    await docker.tryDocker(['image', 'prune', '--force'])
    await stop()
  })
  const deadline = Date.now() + START_TIMEOUT_MS
  while (isRunning(child) && Date.now() < deadline) {
    if ((await docker.tryDocker(['version'])).code === 0) return docker
    await new Promise(resolve => setTimeout(resolve, 200))
  }
  child.kill('SIGKILL')
  await ended
  return null
}

function isRunning(child: ChildProcess): boolean {
  return child.exitCode === null && child.signalCode === null
}

function commands(env: Readonly<Record<string, string>>, stop: () => Promise<void>): Docker {
  const withEnvironment = (options: RunOptions): RunOptions => {
    return { timeoutMs: COMMAND_TIMEOUT_MS, ...options, env: { ...env, ...options.env } }
  }
  return {
    env,
    docker: async (args, options = {}) => (await runOrThrow('docker', args, withEnvironment(options))).stdout,
    tryDocker: (args, options = {}) => run('docker', args, withEnvironment(options)),
    compose: async (args, options = {}) => {
      const isPlugin = await succeeds('docker', ['compose', 'version'])
      const [command, ...first] = isPlugin ? (['docker', 'compose'] as const) : (['docker-compose'] as const)
      return (await runOrThrow(command, [...first, ...args], withEnvironment(options))).stdout
    },
    stop,
  }
}
