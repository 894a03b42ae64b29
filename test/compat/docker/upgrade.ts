/** Runs the blocks of "Upgrade and roll back" in docs/operate/docker.md word for word, with both Compose files. */
import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, part, type SuiteContext, step } from '../../harness/checks.js'
import { unpackRevision } from '../../releases/builds.js'
import { OLDEST_ROLLING_RELEASE, PREVIOUS_RELEASE } from '../../releases/commits.js'
import { examplesOf } from '../../support/markdown.js'
import { eventually } from '../../support/wait.js'
import { projectDirectory } from '../broker.js'
import { checkSequences, endLoads, goOn, kafkajsLoad, kcatLoad, type Load } from '../cluster/load.js'
import { assertIsrs, kcat, SETTLE_MS } from '../mixed/mixed-cluster.js'
import { copyClient, kafkajsPackages } from '../suites/kafkajs.js'
import { createTopicsAt } from '../three-nodes.js'
import { Checkout, expectSuccess, installCompose, SCRIPT_TIMEOUT_MS } from './checkout.js'
import type { Docker } from './daemon.js'
import { cacheBuildStage, IMAGE } from './images.js'

const OLD = OLDEST_ROLLING_RELEASE
/** The secured cluster is upgraded from the last release. */
const LAST = PREVIOUS_RELEASE
const NEW: string = JSON.parse(readFileSync(join(projectDirectory, 'package.json'), 'utf8')).version
const ADDRESSES = ['localhost:9192', 'localhost:9292', 'localhost:9392']
const BOOTSTRAP = ADDRESSES.join()
const TOPICS = ['upgrade-kafkajs', 'upgrade-kcat']
/** The longest time for which kafkajs may go without an acknowledgement. */
const PAUSE_MS_MAX = 15_000
/** The page's advice for a failure of node 2. */
const FAILED_NODE_FIRST = 'roll 2 1 3'
/** Stands in for a recovery of the logs that takes longer than all retries of the health check. */
const SLOW_NODE = { 'node-3': { command: ['bash', '-c', 'sleep 90; exec /etc/kafka/docker/run'] } }

type Blocks = ReturnType<typeof readBlocks>

/** The image must exist. It has its tag again afterwards. */
export async function upgradeChecks(parent: SuiteContext, docker: Docker, base: string): Promise<void> {
  const blocks = readBlocks()
  const plugin = await installCompose()
  const image = (await docker.docker(['image', 'inspect', '-f', '{{.Id}}', IMAGE])).trim()
  const tags = [OLD, LAST, NEW].map(version => `${IMAGE}:${version}`)
  const removeTags = () => docker.tryDocker(['image', 'rm', '--no-prune', ...tags])
  const cloneOld = async (context: SuiteContext, name: string, version: string) => {
    // The rollback must depend on the tag that the page's commands create, not on one from an earlier run.
    await removeTags()
    context.defer(removeTags)
    context.defer(() => docker.docker(['tag', image, IMAGE]))
    const checkout = new Checkout(context, name, docker, base, plugin)
    await unpackRevision(version, checkout.folder)
    await cacheBuildStage(docker, base, checkout.folder, version)
    return checkout
  }
  await part(parent, 'upgrade', async own => underClients(own, await cloneOld(own, 'upgrade', OLD), blocks))
  await part(parent, 'secure upgrade', async own => secured(own, await cloneOld(own, 'secure-upgrade', LAST), blocks))
}

function readBlocks() {
  const page = readFileSync(join(projectDirectory, 'docs/operate/docker.md'), 'utf8')
  const blocksOf = (section: string) => examplesOf(page).flatMap(one => (one.section === section ? one.code : []))
  const [start] = blocksOf('Three-node cluster with Docker Compose')
  const [startSecure] = blocksOf('Secure the cluster')
  const [functions, upgrade, rollBack, secure, ...unused] = blocksOf('Upgrade and roll back')
  assert.ok(start && startSecure && functions && upgrade && rollBack && secure, 'the page lacks a block')
  assert.deepEqual(unused, [], 'the suite must run each block of the section')
  assert.ok(rollBack.includes(OLD), `the page must roll back to ${OLD}`)
  assert.ok(page.includes(`\`${FAILED_NODE_FIRST}\``), 'the page has other advice for a failed node')
  return { start, startSecure, functions, upgrade, rollBack, secure }
}

async function underClients(context: SuiteContext, checkout: Checkout, blocks: Blocks): Promise<void> {
  const { functions, upgrade, rollBack } = blocks
  const loads: Load[] = []
  const expectState = async (versions: readonly string[]) => {
    assert.deepEqual(await versionsOf(checkout), versions)
    await goOn(loads)
    return expectRecords(loads[0]!)
  }
  context.defer(() => checkout.run('docker compose logs --no-color; docker compose down -v'))
  context.defer(endLoads)

  await step(context, `${OLD} starts, and clients write and read`, async () => {
    await checkout.run(blocks.start)
    loads.push(...(await startLoads()))
    await checkout.pull()
    return expectState([OLD, OLD, OLD])
  })
  const longestPause = watchPauses(context, loads[0]!)

  await step(context, `the upgrade to ${NEW} waits for a missing node, then replaces all`, async () => {
    await upgradeWithMissingNode(checkout, functions + upgrade)
    return expectState([NEW, NEW, NEW])
  })
  await step(context, 'a second upgrade and a plain `up` restart no node', async () => {
    await expectNoRestart(checkout, `${functions}${upgrade.trimEnd()} && docker compose up -d`)
    return expectState([NEW, NEW, NEW])
  })
  await step(context, `the rollback returns to ${OLD}, and waits for a node that starts slowly`, async () => {
    await withOverride(checkout, SLOW_NODE, () => checkout.run(functions + rollBack))
    return expectState([OLD, OLD, OLD])
  })
  await step(context, 'the upgrade stops at a node that does not start', async () => {
    await upgradeWithBrokenNode(checkout, functions + upgrade)
    return expectState([NEW, 'down', OLD])
  })
  await step(context, 'the rollback works when it names the failed node first', async () => {
    await checkout.run(functions + rollBack.replace('roll 1 2 3', FAILED_NODE_FIRST))
    return expectState([OLD, OLD, OLD])
  })

  await check(context, 'writes never pause for long', () => {
    assert.ok(longestPause() < PAUSE_MS_MAX, `kafkajs made no progress for ${longestPause()} ms`)
  })
  for (const load of loads) {
    await check(context, `${load.name}: no record lost, duplicated or out of order`, () => load.stop())
  }
}

/** Stops node 2, and starts it again only when the script says that it waits. Node 1 must keep running until then. */
async function upgradeWithMissingNode(checkout: Checkout, script: string): Promise<void> {
  await checkout.run('docker compose stop node-2')
  const upgrading = checkout.start(script)
  await upgrading.until(() => upgrading.output().includes('Waiting:'), SCRIPT_TIMEOUT_MS)
  assert.deepEqual(await versionsOf(checkout), [OLD, 'down', OLD])
  await checkout.read('docker compose start node-2')
  await expectSuccess(upgrading)
  await assertIsrs(BOOTSTRAP, TOPICS, () => 3)
}

/** Runs the script while node 2 has an invalid config. */
async function upgradeWithBrokenNode(checkout: Checkout, script: string): Promise<void> {
  await withOverride(checkout, { 'node-2': { environment: { KAFKA_NUM_PARTITIONS: 'many' } } }, async () => {
    const upgrading = checkout.start(script)
    assert.equal(await upgrading.ended(SCRIPT_TIMEOUT_MS), 1, upgrading.lastLines())
    assert.match(upgrading.output(), /node-2\S* (is unhealthy|exited)/, 'a node that exits must not use up the timeout')
  })
}

async function withOverride(checkout: Checkout, services: object, body: () => Promise<void>): Promise<void> {
  const override = join(checkout.folder, 'docker-compose.override.yml')
  writeFileSync(override, JSON.stringify({ services }))
  await body().finally(() => rmSync(override))
}

/** Covers what differs for the secured cluster: the check authenticates, the CA is kept, and its key leaves the nodes. */
async function secured(context: SuiteContext, checkout: Checkout, blocks: Blocks): Promise<void> {
  const functions = blocks.functions + blocks.secure
  const ottla = 'docker compose run --rm --no-deps -T -u root -v "$PWD:/client:ro" -w /client node-1'
  const admin = '-b node-1:9092 --command-config admin.properties'
  const select = 'export COMPOSE_FILE=docker-compose.secure.yml\n'
  const written: string[] = []
  // The client trusts only the CA that was copied at the first start.
  const expectState = async (version: string) => {
    assert.deepEqual(await versionsOf(checkout, select), [version, version, version])
    written.push(`record ${written.length}`)
    await checkout.read(`${select}echo ${written.at(-1)} | ${ottla} produce orders ${admin}`)
    assert.equal(await checkout.read(`${select}${ottla} consume orders ${admin}`), written.join('\n'))
  }
  context.defer(() => checkout.run(`${select}docker compose logs --no-color; docker compose down -v`))

  await step(context, `${LAST} starts`, async () => {
    await checkout.run(`${blocks.startSecure}env | grep -E '^(ADMIN_PASSWORD|NODE_PASSWORD|TOKEN_SECRET)=' > .env`)
    await checkout.run(`${select}docker compose up --wait node-1 node-2 node-3`)
    await checkout.run(`${select}${ottla} topics create orders --partitions 1 ${admin}`)
    await checkout.pull()
    await expectState(LAST)
  })
  await step(context, `the upgrade reaches ${NEW}, and a plain \`up\` then restarts no node`, async () => {
    await checkout.run(functions + blocks.upgrade)
    await expectNoRestart(checkout, 'docker compose up -d', select)
    await expectState(NEW)
    for (const node of ['node-1', 'node-2', 'node-3']) {
      const files = await checkout.read(`${select}docker compose exec -T ${node} ls -A /etc/kafka/secrets`)
      assert.equal(files, `ca.pem\n${node}.pem`)
    }
  })
  await step(context, `the rollback returns to ${LAST}`, async () => {
    await checkout.run(functions + blocks.rollBack.replace(OLD, LAST))
    await expectState(LAST)
  })
}

/** Returns the version in the container of each node, or `down`. `select` is a line that selects the Compose file. */
async function versionsOf(checkout: Checkout, select = ''): Promise<string[]> {
  const ask = "docker compose exec -T node-$node bash -c 'ottla health && ottla --version'"
  const versionOf = async (node: number) =>
    (await checkout.read(`${select}node=${node}; ${ask} || echo down`)).split('\n').at(-1)!
  return Promise.all([1, 2, 3].map(versionOf))
}

async function expectNoRestart(checkout: Checkout, script: string, select = ''): Promise<void> {
  const starts = `${select}docker inspect -f '{{.Name}} {{.State.StartedAt}}' $(docker compose ps -q node-{1,2,3})`
  const before = await checkout.read(starts)
  await checkout.run(select + script)
  assert.equal(await checkout.read(starts), before)
}

/** Starts kafkajs, with a producer and a consumer group, and librdkafka. Both write with acks=all. */
async function startLoads(): Promise<Load[]> {
  const packages = await kafkajsPackages()
  copyClient('kafkajs', packages)
  await createTopicsAt(ADDRESSES[0]!, TOPICS, 6)
  await eventually(() => assertIsrs(BOOTSTRAP, TOPICS, () => 3), SETTLE_MS)
  return [kafkajsLoad(BOOTSTRAP, TOPICS[0]!, packages), kcatLoad(BOOTSTRAP, TOPICS[1]!)]
}

/** Reads the topic of kafkajs from the start, because its group would not notice the loss of records it has read. */
async function expectRecords(kafkajs: Load): Promise<string> {
  const acknowledged = kafkajs.written()
  // The topic keeps growing, so kcat might never reach its end. It stops at the present time instead.
  const range = ['-o', 'beginning', '-o', `e@${Date.now() + 1}`, '-e']
  const read = await kcat(['-b', BOOTSTRAP, '-C', '-t', TOPICS[0]!, ...range, '-q', '-f', '%p %s\n'])
  checkSequences(read.trimEnd().split('\n'), acknowledged)
  return `all ${acknowledged} acknowledged records are there`
}

/** Returns a function that tells the longest time for which the client has reported no progress, in ms. */
function watchPauses(context: SuiteContext, load: Load): () => number {
  let last = { written: load.written(), at: Date.now() }
  let longestMs = 0
  const timer = setInterval(() => {
    longestMs = Math.max(longestMs, Date.now() - last.at)
    if (load.written() > last.written) last = { written: load.written(), at: Date.now() }
  }, 100)
  context.defer(() => clearInterval(timer))
  return () => longestMs
}
