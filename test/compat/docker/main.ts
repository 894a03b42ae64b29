import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { check, type SuiteContext } from '../../harness/checks.js'
import { cacheDirectory } from '../../harness/folders.js'
import { installClients } from '../cluster/checks.js'
import { checkCluster } from '../cluster/main.js'
import { imageChecks } from '../image/checks.js'
import { PrintedResults } from '../printed-results.js'
import { copyClient, kafkajsPackages } from '../suites/kafkajs.js'
import { startComposed } from './compose.js'
import { containerChecks } from './containers.js'
import { type Docker, startDocker } from './daemon.js'
import { httpChecks } from './http.js'
import { baseImage, buildImage, IMAGE } from './images.js'
import { secureChecks } from './secure.js'
import { installTestcontainers, testcontainersChecks } from './testcontainers.js'

const usage = `npm run compat -- docker [options]

Builds the image of the Dockerfile and tests three nodes started with docker-compose.yml, with the clients of
npm run compat -- cluster, from outside and inside their network. Then tests single containers, also as started by the
Kafka modules of Testcontainers for Java and Node.js, and docker-compose.secure.yml. Uses the Docker daemon of this
machine. If none runs, it installs and starts one, which needs root.

  --containers only test single containers
  --secure     only test containers with TLS and SASL
  --install    only install what is needed
  --no-pull    do not pull a base image: use a local one, or make one with debootstrap

Everything is installed into ${cacheDirectory}. Set OTTLA_COMPAT to use another folder.
`

/** `npm run compat -- docker`. Returns the exit status. */
export async function dockerMain(args: readonly string[]): Promise<number> {
  const options = {
    install: { type: 'boolean', default: false },
    containers: { type: 'boolean', default: false },
    secure: { type: 'boolean', default: false },
    'no-pull': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  } as const
  const { values } = parseArgs({ args: [...args], options })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  if (!values.containers) await installClients()
  await installTestcontainers()
  const docker = await startDocker()
  try {
    const base = await baseImage(docker, !values['no-pull'])
    if (values.install) return 0
    const runPart = async (checks: typeof secureChecks) => {
      const results = new PrintedResults()
      await checks({ bootstrap: '', prefix: '', match: '', report: results.report }, docker)
      return results.end()
    }
    if (values.containers || values.secure) {
      await buildImage(docker, base)
      return await runPart(values.secure ? secureChecks : singleContainers)
    }
    const cluster = await startComposed(docker, base)
    const status = await checkCluster(
      cluster,
      context => inside(context, docker, cluster.network),
      context => singleContainers(context, docker),
    )
    // Both compose files publish the same ports, so the first cluster must be gone.
    return Math.max(status, await runPart(secureChecks))
  } finally {
    await docker.stop()
  }
}

async function singleContainers(context: SuiteContext, docker: Docker): Promise<void> {
  await containerChecks(context, docker)
  await imageChecks(context, (user, script) =>
    docker.docker(['run', '--rm', '--network', 'none', '--user', user, IMAGE, 'bash', '-ec', script]),
  )
  await httpChecks(context, docker)
  await testcontainersChecks(context, docker)
}

/** Runs a client in a container in the same network. */
async function inside(context: SuiteContext, docker: Docker, network: string): Promise<void> {
  await check(context, 'kafkajs connects through each address inside the Docker network', async () => {
    const packages = await kafkajsPackages()
    copyClient('kafkajs', packages)
    const addresses = ['node-1:9092', 'node-2:9092', 'node-3:9092']
    const place = ['--network', network, '--volume', `${packages}:/client:ro`, '--entrypoint', 'node', IMAGE]
    const program = ['/client/inside.mjs', `${context.prefix}inside`, ...addresses]
    const known = await docker.docker(['run', '--rm', ...place, ...program], { timeoutMs: 60_000 })
    assert.equal(known.trim(), addresses.join(','), 'brokers must advertise their names inside the network')
  })
}
