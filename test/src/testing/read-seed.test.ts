import assert from 'node:assert/strict'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { startBroker, startCluster } from '#src/index.js'
import { heartbeatMember } from '../../support/heartbeat-member.js'
import { scratchFolder, writeInto } from '../../support/system/scratch-folder.js'

test('a broker starts with the records and group configs of a seed file, and resets to them', async t => {
  const yaml = 'records: { t: [a, b] }\ngroups:\n  share:\n    config: { share.auto.offset.reset: earliest }'
  await using kafka = await startBroker({ seed: writeInto(scratchFolder(t), 'seed.yaml', yaml) })
  await kafka.produce('t', 'c')
  await kafka.reset()
  using member = await heartbeatMember(kafka.bootstrapServers, 'share', 't')
  await member.join()
  await member.finish(0, 0)
  assert.deepEqual(await kafka.offsets('share'), [{ topic: 't', partition: 0, offset: 1, end: 2, lag: 1 }])
  assert.equal(kafka.registryUrl, null)
})

test('the schemas of a seed file turn the registry on', async t => {
  const folder = scratchFolder(t)
  writeInto(folder, 'a.avsc', { type: 'record', name: 'A', fields: [{ name: 'id', type: 'int' }] })
  const content = { schemas: { 't-value': 'a.avsc' }, records: { t: [{ value: { id: 7 } }] } }
  await using kafka = await startCluster({ brokers: 1, seed: pathToFileURL(writeInto(folder, 'seed.json', content)) })
  assert.deepEqual(await kafka.records('t'), [{ key: null, value: { id: 7 } }])
})

test('mistakes with a seed file are refused', async t => {
  const seed = writeInto(scratchFolder(t), 'seed.yaml', 'topics: [t]\ngroup: {}')
  await assert.rejects(startBroker({ seed }), /seed.yaml:2:1: group: unknown name; did you mean groups/)
  await assert.rejects(startBroker({ seed: `${seed}.old` }), /cannot read the seed file/)
  await assert.rejects(startBroker({ seed, topics: ['u'] }), /seed: cannot be combined with topics/)
  await assert.rejects(startBroker({ seed: 42 as never }), /seed: expected the path or URL/)
})
