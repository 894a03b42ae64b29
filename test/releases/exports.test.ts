/** Exports and a profile of the first release that wrote them. Never change them to make them pass. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { commandsFor } from '../src/cli/admin/run.js'

const FOLDER = 'test/releases/exports'
const SCHEMAS = 'test/releases/seed-with-schemas'
const withoutCluster = (lines: string) => lines.replaceAll(/,"schemaCluster":"[^"]+"/g, '')

for (const file of ['mixed.jsonl', 'mixed.csv', 'mixed.bytes.jsonl']) {
  test(`release with exports: ${file} gives the bytes that were exported`, async () => {
    const schemas = { 'mixed-value': `${SCHEMAS}/payment.avsc`, 'orders-value': `${SCHEMAS}/order.proto` }
    await using kafka = await startBroker({ schemas, topics: { mixed: { config: { 'retention.ms': -1 } } } })
    const { ok } = commandsFor(kafka)
    const registry = file.includes('bytes') ? '' : ` --registry ${kafka.registryUrl}`
    await ok(`produce mixed --file ${FOLDER}/${file}${registry}`)
    assert.equal(withoutCluster(await ok('consume mixed --json')), readFileSync(`${FOLDER}/mixed.bytes.jsonl`, 'utf8'))
  })
}

test('release with exports: a profile that is in use', async () => {
  assert.deepEqual(await commandsFor(null, { OTTLA_CONFIG_DIR: FOLDER }).json('profiles list'), [
    { name: 'staging', inUse: true, bootstrapServer: 'localhost:9094', registry: 'http://localhost:8081' },
  ])
})

for (const file of ['unions.jsonl', 'unions.csv']) {
  test(`release 0.8.0: ${file} keeps the branches of Avro unions`, async () => {
    const topics = { unions: { config: { 'retention.ms': -1 } } }
    await using kafka = await startBroker({ schemas: { 'unions-value': `${FOLDER}/unions.avsc` }, topics })
    const { ok } = commandsFor(kafka)
    await ok(`produce unions --file ${FOLDER}/${file} --registry ${kafka.registryUrl}`)
    assert.equal(
      withoutCluster(await ok('consume unions --json')),
      readFileSync(`${FOLDER}/unions.bytes.jsonl`, 'utf8'),
    )
  })
}

test('release 0.27.0: foreign-ids.jsonl names the cluster of its schema ids', async () => {
  await using kafka = await startBroker({ topics: { t: { config: { 'retention.ms': -1 } } } })
  const { ok, fails } = commandsFor(kafka)
  await fails(`produce t --file ${FOLDER}/foreign-ids.jsonl`, 4, /nothing was written.*another cluster/)
  await ok(`produce t --file ${FOLDER}/foreign-ids.jsonl --allow-unknown-schemas`)
})
