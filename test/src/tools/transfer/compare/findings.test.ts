import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, type ErrorName } from '#protocol/errors.js'
import { COPY_WRITER_OPTION } from '#src/config/copy-writer.js'
import { differingConfigs, readLiveConfigs } from '#src/tools/transfer/compare/configs.js'
import { Findings, surveyRanges } from '#src/tools/transfer/compare/findings.js'
import { ModelCluster } from '../../backup/model-cluster.js'

function reading() {
  const cluster = new ModelCluster()
  return { cluster, client: cluster.client, findings: new Findings(), signal: new AbortController().signal }
}

test('a partition that does not tell both of its offsets makes the comparison incomplete', async () => {
  for (const refused of [0, 1]) {
    const one = reading()
    for (const name of ['a', 'b', 'unwanted']) one.cluster.create(name)[0]!.end = 3
    let requests = 0
    one.cluster.errorOf = (_, topic) =>
      topic === 'b' && requests++ % 2 === refused ? ErrorCode.OFFSET_NOT_AVAILABLE : 0
    const ranges = await surveyRanges(one, new Map(Object.entries({ a: 0, b: 0 })))
    assert.deepEqual([...ranges.values()], [{ topic: 'a', partition: 0, start: 0, end: 3 }])
    assert.match(one.findings.comparison.unchecked.join(), /No leader tells the offsets of b-0/)
    assert.equal(one.findings.isComplete, false)
  }
  assert.throws(() => new Findings().unreadable('Offsets', new TypeError('a bug')), /a bug/)
})

test('configs that are refused fail the comparison only if they are needed', async () => {
  const configs = [
    { name: 'own', value: '1', configSource: 1 },
    { name: 'inherited', value: '2', configSource: 5 },
    { name: 'secret', value: null, configSource: 1 },
  ]
  const read = async (kind: 'topic' | 'group', name: ErrorName, isNeeded = true, isKafka4 = false) => {
    const one = reading()
    one.cluster.isKafka4 = isKafka4
    const results = [{ resourceName: name, errorCode: ErrorCode[name], configs }]
    Object.assign(one.client, { toAny: async () => ({ results }) })
    const found = await readLiveConfigs(one, kind, [name], () => isNeeded)
    return [found.get(name), one.findings.comparison.unchecked.length, one.findings.isComplete]
  }
  const all = { own: '1', inherited: '2' }
  assert.deepEqual(await read('topic', 'NONE'), [{ own: { own: '1' }, all }, 0, true])
  assert.deepEqual(await read('group', 'NONE', true, true), [{ own: {}, all }, 0, true])
  assert.deepEqual(await read('group', 'NONE'), [undefined, 0, true])
  assert.deepEqual(await read('topic', 'UNKNOWN_TOPIC_OR_PARTITION'), [undefined, 0, true])
  assert.deepEqual(await read('topic', 'TOPIC_AUTHORIZATION_FAILED'), [undefined, 1, false])
  assert.deepEqual(await read('topic', 'TOPIC_AUTHORIZATION_FAILED', false), [undefined, 1, true])
})

test('configs are compared by their effective values, without the writer of a copy', () => {
  const own = { pinned: '1', added: '1', [COPY_WRITER_OPTION]: 'writer' }
  const live = { own, all: { ...own, same: '1', changed: '1' } }
  assert.deepEqual(differingConfigs({ same: '1', changed: '2' }, live, { pinned: '1' }), ['changed', 'added'])
})
