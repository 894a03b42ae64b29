import assert from 'node:assert/strict'
import { check, part, type SuiteContext, step } from '../../harness/checks.js'
import { toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { clusterChecks, contextOf, installClients, shortClusterChecks } from '../cluster/checks.js'
import { imageChecks } from '../image/checks.js'
import { installLibraries } from '../ordinary/clients/application.js'
import { copyClient, kafkajsPackages } from '../suites/kafkajs.js'
import { kcatSuite } from '../suites/kcat.js'
import { installCompose } from './checkout.js'
import { startComposed } from './compose.js'
import { containerChecks } from './containers.js'
import { type Docker, NoDaemonError, startDocker } from './daemon.js'
import { downAndUp } from './down-and-up.js'
import { httpChecks } from './http.js'
import { baseImage, buildImage, IMAGE } from './images.js'
import { secureChecks } from './secure.js'
import { installTestcontainers, testcontainersChecks } from './testcontainers.js'
import { upgradeChecks } from './upgrade.js'

export const suite = defineSuite({
  about: `Builds the image of the Dockerfile and tests three nodes started with docker-compose.yml, with the clients of
npm run compat -- cluster, from outside and inside their network. Then tests single containers, also as started by the
Kafka modules of Testcontainers for Java and Node.js, and docker-compose.secure.yml. Last, it upgrades and rolls back
both Compose files with the commands of docs/operate/docker.md. Uses the Docker daemon of this machine. If none runs, it
installs and starts one, which needs root.`,
  flags: {
    short: toggle(
      'only test the three nodes, without Java, and kill one; succeed without checks if no daemon can start',
    ),
    containers: toggle('only test single containers'),
    secure: toggle('only test containers with TLS and SASL'),
    upgrade: toggle('only test the upgrade and the rollback with Compose'),
    'no-pull': toggle('do not pull a base image: use a local one, or make one with debootstrap'),
  },
  async install({ flags }) {
    await installLibraries()
    if (flags.short || flags.upgrade) {
      await kcatSuite.install()
    } else {
      if (!flags.containers) await installClients()
      await installTestcontainers()
    }
    if (!flags.short && !flags.containers && !flags.secure) await installCompose()
    if (!('install' in flags && flags.install)) return
    const docker = await daemonFor(flags.short)
    await baseImage(docker, !flags['no-pull']).finally(docker.stop)
  },
  async run(parent, { flags }) {
    const docker = await daemonFor(flags.short)
    parent.defer(docker.stop)
    const base = await baseImage(docker, !flags['no-pull'])
    await step(parent, 'the Dockerfile builds', () => buildImage(docker, base))
    if (flags.secure) return secureChecks(parent, docker)
    if (flags.containers) return singleContainers(parent, docker)
    if (flags.upgrade) return upgradeChecks(parent, docker, base)

    // Both compose files publish the same ports, so this cluster is removed before the other one starts.
    await part(parent, '', async own => {
      const cluster = await startComposed(own, docker, flags.short ? undefined : base)
      const context = contextOf(own, cluster)
      await inside(context, docker, cluster.network)
      await (flags.short ? shortClusterChecks : clusterChecks)(context, cluster)
      await downAndUp(context, cluster)
    })
    if (flags.short) return
    await part(parent, '', context => singleContainers(context, docker))
    await secureChecks(parent, docker)
    await upgradeChecks(parent, docker, base)
  },
})

/**
 * Starts Docker. Without Docker, the short form of the suite is skipped rather than failed, because every CI run
 * includes it, even on machines that cannot run containers.
 */
function daemonFor(isShort: boolean): Promise<Docker> {
  return startDocker().catch(error => {
    if (!isShort || !(error instanceof NoDaemonError)) throw error
    console.log(`SKIPPED: no check has run, because this machine has no Docker.\n${error.message}`)
    return process.exit(0)
  })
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
