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

/** Flips bits of a record's value. By default these are two, for which no replica has a guess. */
function flip(file: string, value: string, mask = 3): void {
  const bytes = readFileSync(file)
  bytes[bytes.indexOf(value)]! ^= mask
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

const GIVE_UP = 'cluster give-up-damaged --topic orders -p 0'

/** Starts a broker whose only record has turned from `amount=100` into `amount=900`, and lets it find that. */
async function withFlippedAmount(name: string, mask = 8, options = {}) {
  const kafka = await startBroker({ dataDirectory: join(folder.path, name), topics: ['orders'], options })
  await kafka.produce('orders', ['\u001b[2J amount=100'])
  flip(join(folder.path, name, SEGMENT), '100', mask)
  await commandsFor(kafka).fails('cluster scrub', 1, /damage remains in 1 replica/)
  return kafka
}

test('give-up-damaged shows what a flipped bit would change, and calls it a guess', async () => {
  await using kafka = await withFlippedAmount('offer')
  const offer = await commandsFor(kafka).ok(`${GIVE_UP} --dry-run`)
  assert.match(offer, /Before: offset 0, .* value "\\x1b\[2J amount=900"\n {2}After: .* value "\\x1b\[2J amount=100"/)
  assert.match(offer, /This is a guess\..*\n.*--flip-bit/)
})

test('give-up-damaged --flip-bit applies the guess after a confirmation', async () => {
  await using kafka = await withFlippedAmount('choice')
  const { ok, fails } = commandsFor(kafka)
  await fails(`${GIVE_UP} --flip-bit`, 2, /add --yes to change orders-0 on a guess/)
  assert.match(await ok(`${GIVE_UP} --flip-bit --yes`), /Flipped on node 1/)
  assert.match(await ok('consume orders --raw'), /amount=100$/)
})

test('give-up-damaged --flip-bit drops nothing if there is no guess', async () => {
  await using kafka = await withFlippedAmount('no-guess', 3)
  const { fails } = commandsFor(kafka)
  await fails(`${GIVE_UP} --flip-bit --yes`, 1, /nothing was changed: no single bit explains/)
  await fails('cluster scrub', 1, /damage remains in 1 replica/)
})

test('a guess shows no records to a user who may not read the topic', async () => {
  const options = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  await using kafka = await withFlippedAmount('hidden', 8, { ...options, 'allow.everyone.if.no.acl.found': true })
  const { ok } = commandsFor(kafka)
  await ok('acls create --principal ANONYMOUS --operation describe --topic orders --force')
  const offer = await ok(`${GIVE_UP} --dry-run`)
  assert.match(offer, /you need the Read ACL/)
  assert.doesNotMatch(offer, /amount/)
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
