import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BrokerConfig } from '#src/config/broker-config.js'
import { EMPTY_CONFIG } from '#src/config/layers.js'
import { singleNodeProfile } from '#src/config/profiles.js'
import { brokerConfigFrom } from '#src/config/start.js'
import { storeOptionsOf } from '#src/config/tiering/tiering-settings.js'
import { adaptTopicOptions } from '#src/tools/transfer/adapt-options.js'
import { Changes } from '#src/tools/transfer/changes.js'
import { adaptTopic } from '#src/tools/transfer/topic-options.js'

const single = brokerConfigFrom({ properties: EMPTY_CONFIG, profile: singleNodeProfile })
const parse = (text: string) => Object.fromEntries((text.match(/\S+/g) ?? []).map(one => one.split('=')))
const brokerWith = (options: Record<string, string>) =>
  BrokerConfig.ofStatic(single.ok ? single.config.node : assert.fail(), new Map(Object.entries(options)))
const BROKER = brokerWith(parse('min.insync.replicas=3 log.retention.ms=5000 log.segment.bytes=2000000'))
const TIERED = 'remote.storage.enable=true'

/** Adapts the configs of a topic with two replicas. Returns the new configs and the notes, separated by `|`. */
function adapt(options: string, inherited: string, keepsOldRecords = false, broker = BROKER): string {
  const changes = new Changes()
  const topic = { name: 't', options: parse(options), inherited: parse(inherited) }
  const adapted = adaptTopicOptions(topic, { broker, replicationFactor: 2, keepsOldRecords }, changes)
  return [[...adapted].map(one => one.join('=')).join(' '), ...changes.lines].join('|').replaceAll('topic t: ', '')
}

test('each option that the new cluster cannot take is changed or left out, with a note', () => {
  for (const [options, expected] of [
    ['min.insync.replicas=2 remote.storage.enable=false', /^min.insync.replicas=2 remote.storage.enable=false$/],
    ['min.insync.replicas=3', /^min.insync.replicas=2\|min.insync.replicas is 2 instead of 3/],
    ['leader.replication.throttled.replicas=0:1', /^\|[^|]* names replicas of the old cluster$/],
    [TIERED, /^\|[^|]* the nodes have no tiered storage[^|]*$/],
    ['unknown=1 retention.ms=1', /^retention.ms=1\|unknown=1 is left out[^|]*$/],
  ] as const) {
    assert.match(adapt(options, ''), expected)
  }
})

test('a default of the old brokers is kept if it was chosen or decides about records', () => {
  for (const [options, inherited, expected] of [
    ['retention.ms=1', 'retention.ms=2', /^retention.ms=1$/],
    ['', 'segment.bytes=2000000 local.retention.ms=1', /^$/],
    ['', 'segment.bytes=3000000', /^segment.bytes=3000000\|[^|]*the old brokers had this default$/],
    ['', 'segment.bytes=1073741824', /^\|segment.bytes is 2000000 instead of 1073741824/],
    ['', 'min.insync.replicas=2', /^\|min.insync.replicas is 3 instead of 2/],
    ['', 'min.insync.replicas=4', /^min.insync.replicas=2\|/],
    ['', 'segment.ms=soon', /^\|segment.ms=soon is left out[^|]*$/],
  ] as const) {
    assert.match(adapt(options, inherited), expected)
  }
  const tiered = brokerWith(storeOptionsOf('s3://placeholder'))
  assert.match(
    adapt(TIERED, 'local.retention.ms=1', false, tiered),
    /^remote.storage.enable=true local.retention.ms=1\|/,
  )
})

test('keeping old records turns off the retention of topics that delete', () => {
  const unlimited = 'retention.ms=-1 retention.bytes=-1'
  assert.equal(adapt('retention.ms=0', '', true), `${unlimited}|retention.ms is -1 instead of 0, to keep old records`)
  assert.equal(adapt('retention.ms=-1', '', true), unlimited)
  assert.equal(adapt('retention.ms=9223372036854775807', '', true), unlimited)
  assert.equal(adapt('cleanup.policy=compact', '', true), 'cleanup.policy=compact')
})

test('topics share a note about their replication factor, unless it is unchanged or chosen', () => {
  const changes = new Changes()
  const target = { brokerCount: 2, hasTiering: false, defaults: BROKER }
  for (const [name, replicationFactor, chosen] of [
    ['a', 3, null],
    ['b', 3, null],
    ['same', 2, null],
    ['chosen', 3, 2],
  ] as const) {
    const choices = { replicationFactor: chosen, keepsOldRecords: false }
    adaptTopic(target, { name, replicationFactor, options: {}, inherited: {} }, choices, changes)
  }
  assert.deepEqual(changes.lines, ['topics a, b: the replication factor is 2 instead of 3'])
})
