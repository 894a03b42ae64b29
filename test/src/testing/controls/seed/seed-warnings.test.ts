import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { applySeed } from '#src/testing/controls/seed/apply-seed.js'
import { parseSeedFile } from '#src/testing/controls/seed/seed-file.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { commandsFor } from '../../../cli/admin/run.js'
import { ownNodes } from '../data/own-nodes.js'

const RECORDS = ['anna', 'ben', 'cleo'].map(key => ({ key, value: 'a', partition: 0, timestamp: '2020-01-31' }))

test('a seed file is refused for old times, and warns of unfit partitions, by the defaults that it sets', async t => {
  const kafka = await ownNodes(t, 1, { 'num.partitions': 3 })
  const yaml = `config: { log.retention.ms: 2d }
records:
  kept: { allowExpiry: true, records: ${JSON.stringify(RECORDS)} }
  renewed: { newTimestamps: true, repartition: true, records: ${JSON.stringify(RECORDS)} }`
  const expiring = await parseSeedFile('s.yaml', Buffer.from(yaml.replace('allowExpiry: true, ', '')))
  await assert.rejects(
    applySeed(
      expiring,
      () => kafka.nodes,
      () => null,
    ),
    /s.yaml:3:\d+: records.kept.records\[0\]: .*\(2 days\).*newTimestamps: true.*allowExpiry: true/,
  )

  const seed = await parseSeedFile('s.yaml', Buffer.from(yaml))
  for (let start = 0; start < 2; start++)
    await applySeed(
      seed,
      () => kafka.nodes,
      () => null,
    )
  const warnings = kafka.warnings.filter(text => text.startsWith('s.yaml'))
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /records.kept.records: .*do not fit.*repartition: true/)
  const mistaken = Buffer.from(yaml.replace('repartition: true', 'repartition: key'))
  await assert.rejects(parseSeedFile('s.yaml', mistaken), /repartition: expected true or false/)
})

test('an embedded broker refuses expiring records, unless the topic keeps them or an option replaces the time', async t => {
  const old = [{ value: 'a', timestamp: 5 }]
  await assert.rejects(startBroker({ records: { old } }), /records.old\[0\]: .*7 days/)

  const start = Date.now()
  const records = [{ value: 'a', partition: 7, timestamp: 5 }]
  const kafka = await startBrokerFor(t, {
    topics: { old: { config: { 'retention.ms': -1 } } },
    records: { old, renewed: { newTimestamps: true, repartition: true, records } },
  })
  const { partition, timestamp } = JSON.parse(await commandsFor(kafka).ok('consume renewed --json'))
  assert.deepEqual([partition, timestamp >= start], [0, true])
})

test('a seed over retention.bytes is refused, unless it allows the expiry', async () => {
  const topics = { small: { config: { 'retention.bytes': 1000 } } }
  const records = [{ value: 'x'.repeat(600) }, { value: 'y'.repeat(600) }]
  await assert.rejects(startBroker({ topics, records: { small: records } }), /retention.bytes=1000.*allowExpiry/)
  await (await startBroker({ topics, records: { small: { allowExpiry: true, records } } })).close()
})
