/** Runs scenario.ts with three processes, whose disks are deleted and restored one by one. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { openStore } from '#src/object-store/open-store.js'
import type { SuiteContext } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { describeEnd } from '../../harness/process.js'
import { atEnd } from '../../support/system/at-end.js'
import { makeTools } from '../suites/tools/tools.js'
import { withToolServer } from '../tool-server.js'
import type { Drill } from './drill.js'
import { GROUP, INPUT, INPUT_PARTITIONS, Ledger, OUTPUT } from './ledger.js'
import { IDLE_GROUP, IDLE_OFFSET, loseCluster, type Site } from './scenario.js'

const MIN_ISR = 'min.insync.replicas'

export async function lostCluster(drill: Drill, backups: number, usesFolder: boolean): Promise<void> {
  const { cluster, server } = drill
  const isKafka = cluster.kindOf(1) === 'kafka'
  const url = usesFolder ? join(cluster.folder, 'backups') : drill.url('backups')
  const store = usesFolder ? await openStore(url) : server.open(url)
  const registry = `127.0.0.1:${await freePort()}`
  const site: Site = {
    url,
    store,
    addresses: () => cluster.allAddresses.split(','),
    registryUrl: () => (cluster.kindOf(1) === 'kafka' ? null : `http://${registry}`),
    ottla: line => drill.ottla(line),
    async loseAndRestore() {
      await Promise.all(cluster.nodes.map(node => node.kill()))
      for (const node of cluster.nodes) node.wipe()
      // Only the backup can tell the new nodes that the old ones had 2.
      for (const node of cluster.nodes) node.configure({ [MIN_ISR]: undefined })
      cluster.node(1).configure({ 'registry.listener': registry })
      for (const { file } of cluster.nodes) {
        await drill.ottla(`restore ${url} --config ${file} --brokers 1,2,3 --label drill`)
      }
      await Promise.all(cluster.nodes.map(node => node.startAs('ottla')))
    },
  }
  if (!isKafka) cluster.node(1).configure({ 'registry.listener': registry })
  using _store = atEnd(() => store.close())
  await cluster.startAll()
  await loseCluster(site, backups, (name, body) => drill.step(name, body))
  await drill.check(`topics keep the ${MIN_ISR} of the old brokers`, async () => {
    assert.deepEqual(await drill.options(`--topic ${INPUT} ${MIN_ISR}`), { [MIN_ISR]: '2' })
  })
  if (isKafka) await drill.step("Kafka's tools read the restored cluster", () => readWithTools(site, drill.context))
  await drill.step('verify and restore name a damaged and a missing object', () => expectNamed(site, drill))
}

async function readWithTools(site: Site, context: SuiteContext): Promise<void> {
  const tools = makeTools(withToolServer(context))
  const ledger = new Ledger(site.addresses())
  context.defer(() => ledger.close())
  const consume = async (topic: string, count: number, ...flags: string[]) => {
    const lines = await tools.succeed('console-consumer', ['--topic', topic, '--max-messages', `${count}`, ...flags])
    return lines.trim().split('\n')
  }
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
}

async function expectNamed({ store, url }: Site, drill: Drill): Promise<void> {
  const restore = () => drill.attempt(`restore ${url} --data ${join(drill.cluster.folder, 'again')}`)
  for (const prefix of ['data/', 'index/']) {
    const { key, size } = (await store.list(prefix)[Symbol.asyncIterator]().next()).value[0]
    const bytes = await store.get(key, size)
    // This is in the offset of a batch, which its own checksum does not cover.
    const damaged = Buffer.from(bytes).fill(bytes[7]! ^ 1, 7, 8)
    for (const change of [() => store.put(key, damaged), () => store.delete([key])]) {
      await change()
      for (const finished of [await drill.attempt(`backup verify ${url}`), await restore()]) {
        assert.ok(finished.code !== 0 && (finished.stdout + finished.stderr).includes(key), describeEnd(finished))
      }
    }
    await store.put(key, bytes)
  }
  for (const finished of [await drill.attempt(`backup verify ${url}`), await restore()]) {
    assert.equal(finished.code, 0, describeEnd(finished))
  }
}
