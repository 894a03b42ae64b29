/** Tests the configs of a restored cluster: its defaults, and the retention that will apply to its topics. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { restoreDefaults } from '#src/tools/backup/restore/cluster-defaults.js'
import { findExpiringTopics } from '#src/tools/backup/restore/expiry.js'
import { configOf } from '../../../cli/node/configs.js'

const ISR = 'min.insync.replicas'

test('a default of the old cluster is restored unless a new node has another value, and the rest is named', () => {
  const [gzip, kept, lost] = [{ 'compression.type': 'gzip' }, 'win over the files of the nodes', 'of the old brokers']
  for (const [cluster, node, given, expected] of [
    [{}, {}, {}, []],
    [gzip, {}, {}, [`${kept}: compression.type=gzip`]],
    [gzip, {}, gzip, [`${kept}: compression.type=gzip`]],
    [gzip, {}, { 'compression.type': 'lz4' }, [`${lost}: compression.type=gzip`]],
    [{ 'log.retention.ms': '5' }, {}, { 'log.retention.hours': '1' }, [`${lost}: log.retention.ms=5`]],
    [
      { 'max.connections': '7', vendor: '1' },
      gzip,
      {},
      [`${lost}: max.connections=7, vendor=1, compression.type=gzip`],
    ],
    [{}, { 'num.partitions': 'many' }, {}, [`${lost}: num.partitions=many`]],
    [{ [ISR]: '1' }, {}, {}, []],
    [{}, { [ISR]: '2' }, {}, [`${kept}: ${ISR}=2`]],
    [{ [ISR]: '2' }, {}, { [ISR]: '3' }, [`${kept}: ${ISR}=3`, `${lost}: ${ISR}=2`]],
  ] as const) {
    const manifest = { topics: [], brokerOptions: { cluster, node } } as unknown as BackupManifest
    const [, notes] = restoreDefaults(manifest, configOf({ override: given }))
    assert.deepEqual(
      notes.map(note => /(win over|of the old).*?(?=\. To|$)/.exec(note)![0]),
      expected,
    )
  }
})

test('without the options of the old brokers, min.insync.replicas comes from a topic', () => {
  const restore = (inherited: object) =>
    restoreDefaults({ topics: [{ inherited }] } as unknown as BackupManifest, configOf())
  assert.match(String(restore({})[1]), /^the backup lacks the configs of the old brokers, such as min.insync/)
  const [config, notes] = restore({ [ISR]: '2' })
  assert.equal(config.get(ISR), 2)
  assert.match(notes[1]!, /such as default.replication.factor/)
})

test('a topic is announced if retention will trim it within an hour, by its age or its size', () => {
  const broker = configOf()
  const [day, limits] = [86_400_000, { 'retention.ms': '86400000', 'retention.bytes': '10' }]
  for (const [options, ageMs, bytes, limit] of [
    [limits, day, 10, /^$/],
    [limits, day + 1, 11, /^retention.ms=/],
    [limits, day, 11, /^retention.bytes=10$/],
    [limits, undefined, 0, /^$/],
    [{ 'retention.ms': '0' }, 1, 0, /^retention.ms=/],
    [{ 'retention.bytes': '0' }, 0, 1, /^retention.bytes=0$/],
    [{ 'retention.ms': '-1' }, day, 11, /^$/],
    [{ ...limits, 'cleanup.policy': 'compact' }, day + 1, 11, /^$/],
  ] as const) {
    const topics = [{ name: 't', options: new Map(Object.entries(options)), partitions: [{ bytes: 0 }, { bytes }] }]
    const found = findExpiringTopics(topics, broker, () => (ageMs === undefined ? ageMs : 3_600_000 - ageMs), 0)
    assert.match(found[0]?.limit ?? '', limit)
  }
})
