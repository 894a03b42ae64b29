import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { decodeRecord } from '#src/serde/registry/stored/decode.js'
import { encodeKey, encodeRecord } from '#src/serde/registry/stored/encode.js'
import type { RegistryRecord } from '#src/serde/registry/stored/records.js'
import { randomFor } from '../../../../support/random.js'
import { schemaRecord } from '../../../../support/registry/schemas-topic.js'

/** What Confluent's registry 8.0.0 and Karapace 4.1.4 wrote for a few requests. */
function recorded(name: string): [string, string][] {
  const lines = readFileSync(`test/vectors/schemas-topic-${name}.tsv`, 'utf8').split('\n').filter(Boolean)
  return lines.map(line => line.split('\t') as [string, string])
}

function decoded(key: string, value: string | null): RegistryRecord {
  const record = decodeRecord(key, value, 0)
  assert.ok(record !== null && record.type !== 'UNREADABLE', key)
  return record
}

test("Confluent's records are written back with the same key bytes and equal values", () => {
  for (const [key, value] of recorded('confluent')) {
    const encoded = encodeRecord(decoded(key, value || null))
    assert.equal(encoded.key.toString(), key)
    assert.deepEqual(JSON.parse(String(encoded.value)), JSON.parse(value || 'null'))
  }
})

test("Karapace's records mean the same as Confluent's", () => {
  const confluent = recorded('confluent').map(pair => decoded(...pair))
  assert.deepEqual(
    recorded('karapace').map(pair => decoded(...pair)),
    [confluent[0], confluent[1], confluent[3]],
  )
})

test('old keys, missing and unknown fields, BOM and CRLF are accepted', () => {
  const old = decoded(
    '{"subject":"a","version":1,"magic":0,"keytype":"SCHEMA"}',
    '\ufeff{"id":3,\r\n"schema":"x","ts":1}',
  )
  assert.deepEqual(encodeRecord(old), encodeRecord(schemaRecord('a', 3, 'x')))
  assert.equal(
    encodeKey(decoded('{"keytype":"CONFIG","subject":null,"magic":0}', '')),
    '{"keytype":"CONFIG","magic":0}',
  )
  assert.equal(decodeRecord('{"keytype":"NOOP","magic":0}', 'anything', 0), null)
})

test('rules and unusual names survive a round trip', () => {
  const rule = {
    name: 'r',
    kind: 'CONDITION',
    tags: ['t'],
    params: JSON.parse('{"__proto__":"x","length":""}'),
    disabled: true,
  }
  const record: RegistryRecord = {
    type: 'CONFIG',
    subject: '\\u00ab\ud800\0',
    value: { normalize: false, defaultRuleSet: { domainRules: [rule] } },
  }
  const { key, value } = encodeRecord(record)
  assert.deepEqual(decoded(String(key), String(value)), record)
})

test('randomly damaged records are unreadable, or can be replayed and written', t => {
  const random = randomFor(t)
  const samples = recorded('confluent')
  const state = new RegistryState()
  const junk = ['null', '[]', '{}', '-1', '1e99', '""', 'true', '[null]', '{"toString":1}', '"', '']
  const damage = (text: string) =>
    text.replace(/"[^"]*"|\w+/g, token => (random.below(15) === 0 ? random.pick(junk) : token))
  for (let round = 0; round < 5000; round++) {
    const [key, value] = random.pick(samples)
    const record = decodeRecord(damage(key), damage(value), 0)
    if (record === null || record.type === 'UNREADABLE') continue
    state.replay(record)
    const again = encodeRecord(record)
    assert.deepEqual(encodeRecord(decoded(String(again.key), String(again.value))), again)
  }
})
