import assert from 'node:assert/strict'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { openStore } from '#src/object-store/open-store.js'
import { freePort } from '../../support/spawned-broker.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import type { Kind, MixedPlan } from '../mixed/node.js'
import { clusterOptions, clusterUsage, placeOf } from '../mixed/options.js'
import { builtOttla, installPrograms } from '../mixed/programs.js'
import { Results, runChecks } from '../mixed/results.js'
import { type S3Server, startS3Server } from '../object-store/servers.js'
import { describeEnd, type Finished, run } from '../process.js'
import { check, type SuiteContext } from '../suite.js'
import { makeTools } from '../suites/tools/tools.js'
import { ToolServer } from '../tool-server.js'
import { GROUP, INPUT, INPUT_PARTITIONS, Ledger, OUTPUT } from './ledger.js'
import { IDLE_GROUP, IDLE_OFFSET, loseCluster, type Site, type Step } from './scenario.js'

const usage = `npm run compat -- backup [options]

Backs up three nodes under transactional load, deletes all their disks, and restores each node by itself. Checks records,
offsets, transactions, groups and schemas, and that damaged and missing objects are named.

  --kafka        back up Apache Kafka, and read the restored cluster also with Kafka's tools
  --folder       back up into a folder instead of an S3 server
  --backups N    how many backups are made (default 5)
${clusterUsage}`

/** `npm run compat -- backup`. Returns the exit status. */
export async function backupMain(args: readonly string[]): Promise<number> {
  const { port, keep, help } = clusterOptions
  const flag = { type: 'boolean', default: false } as const
  const options = { port, keep, help, kafka: flag, folder: flag, backups: { type: 'string', default: '5' } } as const
  const { values } = parseArgs({ args: [...args], options })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const noJava = (): never => assert.fail('this suite uses Java only with --kafka')
  const programs = values.kafka
    ? await installPrograms()
    : { ottla: builtOttla(), kafkaServer: noJava, kafkaTool: noJava }
  const server = values.folder ? null : await startS3Server('minio')
  const results = new Results()
  try {
    const cluster = await MixedCluster.make(planOf(values.kafka ? 'kafka' : 'ottla'), programs, placeOf(values))
    const checks = (context: SuiteContext) => live(cluster, server, Number(values.backups), context)
    await runChecks(cluster, checks, { name: 'backup', match: '', results })
  } finally {
    await server?.stop()
  }
  return results.summary()
}

function planOf(kind: Kind): MixedPlan {
  const nodes = [1, 2, 3].map(id => ({ kind, id, roles: 'broker,controller' }) as const)
  const options = { 'auto.create.topics.enable': 'false' }
  return { nodes, quorum: { kind: 'static', voters: [1, 2, 3] }, directories: 2, isUnderLoad: true, options }
}

async function live(cluster: MixedCluster, server: S3Server | null, backups: number, context: SuiteContext) {
  const isKafka = cluster.kindOf(1) === 'kafka'
  const url = server?.url('backups') ?? join(cluster.folder, 'backups')
  const store = server?.open(url) ?? (await openStore(url))
  const registry = `127.0.0.1:${await freePort()}`
  const command = (...words: string[]) =>
    run(process.execPath, [builtOttla(), ...words], { env: server?.env ?? {}, timeoutMs: 300_000 })
  const succeed = async (...words: string[]): Promise<string> => {
    const finished = await command(...words)
    assert.equal(finished.code, 0, `ottla ${words.join(' ')} ${describeEnd(finished)}`)
    return finished.stdout
  }
  const site: Site = {
    url,
    store,
    addresses: () => cluster.allAddresses.split(','),
    registryUrl: () => (cluster.kindOf(1) === 'kafka' ? null : `http://${registry}`),
    ottla: line => succeed(...line.split(' '), '-b', cluster.allAddresses),
    async loseAndRestore() {
      await Promise.all(cluster.nodes.map(node => node.kill()))
      for (const node of cluster.nodes) node.wipe()
      cluster.node(1).configure({ 'registry.listener': registry })
      for (const { properties } of cluster.nodes) {
        await succeed('restore', url, '--config', properties, '--brokers', '1,2,3', '--label', 'drill')
      }
      await Promise.all(cluster.nodes.map(node => node.startAs('ottla')))
    },
  }
  // Each step needs the earlier ones.
  const step: Step = async (name, body) => {
    let hasPassed = false
    await check(context, name, () => body().then(() => void (hasPassed = true)))
    assert.ok(hasPassed, 'the other checks are left out')
  }
  if (!isKafka) cluster.node(1).configure({ 'registry.listener': registry })
  try {
    await cluster.startAll()
    await loseCluster(site, backups, step)
    if (isKafka) await step("Kafka's tools read the restored cluster", () => readWithTools(site, context))
    await step('verify and restore name a damaged and a missing object', () =>
      expectNamed(site, cluster.folder, command),
    )
  } finally {
    store.close()
  }
}

async function readWithTools(site: Site, context: SuiteContext): Promise<void> {
  const server = new ToolServer()
  const tools = makeTools({ ...context, runTool: (...call) => server.run(...call) })
  const ledger = new Ledger(site.addresses())
  const consume = async (topic: string, count: number, ...flags: string[]) => {
    const lines = await tools.succeed('console-consumer', ['--topic', topic, '--max-messages', `${count}`, ...flags])
    return lines.trim().split('\n')
  }
  try {
    const offsets = await ledger.expectExact()
    const booked = await ledger.values(OUTPUT, 0)
    const committed = ['--partition', '0', '--offset', 'earliest', '--isolation-level', 'read_committed']
    assert.deepEqual(await consume(OUTPUT, booked.length, ...committed), booked)
    const described = await tools.succeed('consumer-groups', ['--describe', '--group', GROUP])
    for (const [at, offset] of offsets.entries()) assert.match(described, new RegExp(`${INPUT} +${at} +${offset} `))
    // Nothing has committed for this group since the restore.
    const inputs = await Promise.all(INPUT_PARTITIONS.map(partition => ledger.values(INPUT, partition)))
    const rest = inputs.flatMap(values => values.slice(IDLE_OFFSET))
    assert.deepEqual((await consume(INPUT, rest.length, '--group', IDLE_GROUP)).sort(), rest.sort())
    assert.equal((await tools.succeed('topics', ['--describe', '--under-replicated-partitions'])).trim(), '')
  } finally {
    ledger.close()
    server.end()
  }
}

async function expectNamed({ store, url }: Site, folder: string, command: (...words: string[]) => Promise<Finished>) {
  const restore = () => command('restore', url, '--data', join(folder, 'again'))
  for (const prefix of ['data/', 'index/']) {
    const { key, size } = (await store.list(prefix)[Symbol.asyncIterator]().next()).value[0]
    const bytes = await store.get(key, size)
    // This is in the offset of a batch, which its own checksum does not cover.
    const damaged = Buffer.from(bytes).fill(bytes[7]! ^ 1, 7, 8)
    for (const change of [() => store.put(key, damaged), () => store.delete([key])]) {
      await change()
      for (const finished of [await command('backup', 'verify', url), await restore()]) {
        assert.ok(finished.code !== 0 && (finished.stdout + finished.stderr).includes(key), describeEnd(finished))
      }
    }
    await store.put(key, bytes)
  }
  for (const finished of [await command('backup', 'verify', url), await restore()]) {
    assert.equal(finished.code, 0, describeEnd(finished))
  }
}
