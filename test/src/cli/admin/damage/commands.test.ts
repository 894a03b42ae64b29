import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker, startCluster } from '#src/index.js'
import { diagnose, expectFindings, namesOf } from '../../doctor/setups.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const folder = testFolder()
const SEGMENT = 'orders-0/00000000000000000000.log'

/** Flips a bit of a record's value. */
function flip(file: string, value: string): void {
  const bytes = readFileSync(file)
  // Change two bits, because a replica can undo one by itself.
  bytes[bytes.indexOf(value)]! ^= 3
  writeFileSync(file, bytes, { flag: 'r+' })
}

function describeFiles(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map(name => {
    const { size, mtimeMs } = statSync(join(directory, name))
    return `${name} ${size} ${mtimeMs}`
  })
}

test('an operator repairs one damaged replica, and gives up a record that is damaged on all', async () => {
  await using kafka = await startCluster({ brokers: 3, dataDirectory: join(folder.path, 'cluster') })
  const { ok, fails, json } = commandsFor(kafka)
  await ok('topics create orders -p 1 -r 3')
  for (const value of ['first', 'second', 'third', 'fourth']) await ok('produce orders', { input: value })
  assert.match(await ok('cluster scrub'), /^Checked .* on nodes 1, 2 and 3\.\nFound no damage\.\n$/)

  flip(join(kafka.nodes[1]!.directory, SEGMENT), 'second')
  const { repairs } = await json('cluster scrub --topic orders')
  assert.deepEqual(repairs, [{ ...repairs[0], node: 2, ranges: [{ fromOffset: 1, toOffset: 2 }] }])
  assert.match(expectFindings(await diagnose(kafka.bootstrapServers), 'warning replica-repaired').problem, /node 2/)

  for (const node of kafka.nodes) flip(join(node.directory, SEGMENT), 'third')
  const { stdout } = await fails('cluster scrub', 1, /damage remains in 3 replicas/)
  assert.match(stdout, /No replica has offset 2 intact/)
  assert.ok(namesOf(await diagnose(kafka.bootstrapServers)).includes('error records-damaged'))
  assert.equal((await json('cluster give-up-damaged --topic orders -p 0 --yes')).repairs.length, 3)
  assert.match(await ok('cluster scrub'), /Found no damage/)
  assert.equal(await ok('consume orders --raw --allow-gaps'), 'firstsecondfourth')
})

test('scrub needs the permission to alter the cluster', async () => {
  const options = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  await using kafka = await startBroker({ options: { ...options, 'allow.everyone.if.no.acl.found': true } })
  const { ok, fails } = commandsFor(kafka)
  await ok('acls create --principal ANONYMOUS --operation describe --operation cluster-action --cluster --force')
  await fails('cluster scrub', 1, /^ottla: node 1: CLUSTER_AUTHORIZATION_FAILED/)
})

test('scrub --dir checks the directory of a stopped node, and changes nothing', async () => {
  const { ok, fails, json } = commandsFor(null)
  const dataDirectory = join(folder.path, 'single')
  const scrub = `cluster scrub --dir ${dataDirectory}`
  await using kafka = await startBroker({ dataDirectory, topics: ['orders', 'other'] })
  for (const value of ['first', 'second', 'third']) await kafka.produce('orders', [value])
  await fails(scrub, 1, /a running node is using/)
  await kafka.close()
  folder.file(`single/gone-0.${'0'.repeat(32)}-delete/00000000000000000000.log`, 'no batches')
  assert.match(await ok(scrub), /^Checked .* in 3 logs\. Found no damage\.\n$/)
  assert.equal((await json(`${scrub} --topic __cluster_metadata`)).checkedLogs, 1)

  flip(join(dataDirectory, SEGMENT), 'second')
  const before = describeFiles(dataDirectory)
  const { stdout } = await fails(scrub, 1, /found damage in 1 log\n/)
  assert.match(stdout, /orders-0 has damage in offset 1\.\n {2}Cause: .*\nStart the node/)
  assert.deepEqual(describeFiles(dataDirectory), before)

  rmSync(join(dataDirectory, '.lock'))
  await ok(`${scrub} --topic other`)
  assert.ok(!existsSync(join(dataDirectory, '.lock')))
  await fails(`${scrub} --topic order`, 1, /has no log of topic 'order'. Did you mean 'orders'/)
  await fails(`${scrub}/orders-0`, 1, /is not a log directory/)
  await fails(`${scrub} --profile prod`, 2, /cannot be used with/)
})
