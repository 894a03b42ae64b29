/** Tests the commands on clusters that have one id, as those of an image do by default. */
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { startPair } from '../../tools/mirror/mirroring.js'
import { testFolder } from './folder.js'
import { commandsFor } from './run.js'

const { path } = testFolder()
const options = { 'offsets.topic.num.partitions': 1 }

/** Founds a cluster with the shared id. Resolves with the options that start it. */
async function foundCluster() {
  const dataDirectory = mkdtempSync(`${path}/node`)
  const kafka = await startBroker({ dataDirectory })
  await kafka.close()
  const file = `${dataDirectory}/meta.properties`
  writeFileSync(file, readFileSync(file, 'utf8').replace(kafka.clusterId, '5L6g3nShT-eMCtK--X86sw'))
  return { dataDirectory, options }
}

test('a migration is mirrored, verified and promoted', async context => {
  const { source, target, start, promote } = await startPair(context, await foundCluster(), await foundCluster())
  await source.produce('orders', [{ value: 'a' }])
  await (await start()).settled()
  assert.match(await commandsFor(target).ok('mirror verify'), /1 equal record/)
  assert.equal((await promote()).isCaughtUp, true)
})

test('a wiped node needs --take-over, and its empty backup does not replace the last one with records', async () => {
  await using original = await startBroker(await foundCluster())
  await original.produce('orders', [{ value: 'a' }])
  await commandsFor(original).ok(`backup ${path}/wiped`)

  await using wiped = await startBroker(await foundCluster())
  await commandsFor(wiped).fails(`backup ${path}/wiped`, 1, /with another history.*--take-over/)
  await commandsFor(wiped).ok(`backup ${path}/wiped --take-over --keep 1ms`)
  assert.equal(JSON.parse(await commandsFor(null).ok(`backup list ${path}/wiped --json`)).length, 2)
})

test('a cluster continues its backups at another address and with all topics created again', async () => {
  const cluster = await foundCluster()
  for (const value of ['before', 'after']) {
    await using kafka = await startBroker(cluster)
    await kafka.produce('orders', [{ value }])
    await commandsFor(kafka).ok(`backup ${path}/same`)
    await commandsFor(kafka).ok('topics delete orders --yes')
  }
})
