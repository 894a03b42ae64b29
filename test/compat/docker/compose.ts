import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SuiteContext } from '../../harness/checks.js'
import { logPath } from '../../harness/folders.js'
import { eventually } from '../../support/wait.js'
import { attachToBroker, projectDirectory } from '../broker.js'
import type { StartedCluster } from '../cluster/started.js'
import type { Docker } from './daemon.js'
import { IMAGE } from './images.js'

const SERVICES = ['node-1', 'node-2', 'node-3']
const HEALTHY_TIMEOUT_MS = 120_000
const EXITED_IN_ORDER = '0'

export interface ComposedCluster extends StartedCluster {
  /** The name of the Docker network. */
  readonly network: string
  /** Removes the containers and their data with `docker compose down -v`. */
  removeAll(): Promise<unknown>
}

/** Starts the nodes of docker-compose.yml. With a `base` image, Compose builds the image first. */
export async function startComposed(context: SuiteContext, docker: Docker, base?: string): Promise<ComposedCluster> {
  const project = `ottla-compat-${process.pid}`
  const file = join(projectDirectory, 'docker-compose.yml')
  // The plugin builds with BuildKit. Debian's older docker-compose must not call `docker build`, which may lack buildx.
  const env = { NODE_IMAGE: base, COMPOSE_DOCKER_CLI_BUILD: '0' }
  const compose = (...args: string[]) => docker.compose(['-p', project, '-f', file, ...args], { env })
  // Find the container by its labels. That is much faster than starting Compose, which may be a Python program.
  const inspect = async (service: string, format: string) => {
    const labels = [`project=${project}`, `service=${service}`].map(
      label => `--filter=label=com.docker.compose.${label}`,
    )
    const id = (await docker.docker(['ps', '--all', '--quiet', ...labels])).trim()
    return (await docker.docker(['inspect', '-f', format, id])).trim()
  }
  const untilHealthy = (service: string) =>
    eventually(
      async () =>
        assert.equal(
          await inspect(service, '{{.State.Health.Status}}'),
          'healthy',
          `${service} did not become healthy`,
        ),
      HEALTHY_TIMEOUT_MS,
      1000,
    )
  // The addresses in docker-compose.yml.
  const addresses = ['127.0.0.1:9192', '127.0.0.1:9292', '127.0.0.1:9392']
  const startAll = async () => {
    await compose('up', '-d', '--no-build')
    await Promise.all(SERVICES.map(untilHealthy))
  }
  const saveLogs = async (name: string) =>
    writeFileSync(logPath(name), await compose('logs', '--no-color').catch(String))
  context.defer(async () => {
    await saveLogs('compose')
    await compose('down', '-v', '--remove-orphans')
  })
  if (base !== undefined) {
    // Like a new user, run the README's command without an image of that name.
    await docker.docker(['image', 'rm', '--no-prune', IMAGE])
    await compose('up', '-d', '--build')
  }
  await startAll()

  const networks = await inspect(SERVICES[0]!, '{{json .NetworkSettings.Networks}}')
  return {
    name: 'Ottla (docker compose up)',
    addresses,
    network: Object.keys(JSON.parse(networks) as object)[0]!,
    kill: async node => {
      await compose('kill', '-s', 'SIGKILL', SERVICES[node]!)
    },
    erase: async node => {
      await compose('rm', '-f', SERVICES[node]!)
      await docker.docker(['volume', 'rm', `${project}_${SERVICES[node]}`])
    },
    start: async node => {
      await compose('up', '-d', '--no-build', SERVICES[node]!)
      await untilHealthy(SERVICES[node]!)
      await attachToBroker(addresses[node]!)
    },
    stop: async () => {
      await compose('stop')
      for (const service of SERVICES) {
        const code = await inspect(service, '{{.State.ExitCode}}')
        if (code !== EXITED_IN_ORDER) throw new Error(`${service} ended with status ${code}`)
      }
    },
    startAll,
    removeAll: async () => {
      await saveLogs('compose-before-down')
      await compose('down', '-v')
    },
  }
}
