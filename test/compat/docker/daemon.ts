import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { cacheDirectory, logPath } from '../../harness/folders.js'
import { type Finished, type RunOptions, run, runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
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

/** This machine has no Docker daemon and cannot start one. */
export class NoDaemonError extends Error {}

const START_TIMEOUT_MS = 120_000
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
  if (process.getuid?.() !== 0) throw new NoDaemonError('no Docker daemon is running, and only root can start one')
  await systemPackages([
    { packages: ['docker.io', 'iptables'], present: () => succeeds('dockerd', ['--version']) },
    { packages: ['docker-compose'], present: composeIsThere },
  ]).catch(error => {
    throw new NoDaemonError(`cannot install Docker: ${error.message}`)
  })
  const folder = mkdtempSync(join(tmpdir(), 'ottla-docker-'))
  for (const extra of ATTEMPTS) {
    const daemon = await startDaemon(folder, extra)
    if (daemon !== null) return daemon
  }
  rmSync(folder, { recursive: true, force: true })
  throw new NoDaemonError(`cannot start dockerd: see ${logPath('dockerd')}`)
}

async function composeIsThere(): Promise<boolean> {
  return (await succeeds('docker', ['compose', 'version'])) || (await succeeds('docker-compose', ['version']))
}

/** Starts a daemon; returns null if that fails. Tagged images stay in the cache for the next run. */
async function startDaemon(folder: string, extra: readonly string[]): Promise<Docker | null> {
  const socket = `unix://${folder}/docker.sock`
  const places = ['--data-root', join(cacheDirectory, 'docker'), '--exec-root', join(folder, 'exec')]
  const args = ['--host', socket, '--pidfile', join(folder, 'pid'), ...places, ...extra]
  const daemon = new Program('dockerd', ['dockerd', ...args], { niceness: 0 })
  const docker = commands({ DOCKER_HOST: socket }, async () => {
    await docker.tryDocker(['image', 'prune', '--force'])
    await daemon.stop()
    rmSync(folder, { recursive: true, force: true })
  })
  const isReady = async () =>
    existsSync(join(folder, 'docker.sock')) && (await docker.tryDocker(['version'])).code === 0
  return daemon.until(isReady, START_TIMEOUT_MS).then(
    () => docker,
    () => null,
  )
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
