/** Tests the comparison of two live logs through `verifyMirror`. The tests in backup/compare cover logs in a backup. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { upgradeLegacyBatches } from '#src/kafka-client/copies/legacy-batches.js'
import { legacyMessage } from '../../../../storage/log/support.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { HOUR_MS } from '../../backup/model-cluster.js'
import { promotedAt, setUp, write } from '../../mirror/verifying.js'

const gap = (count: number) => '_ '.repeat(count)

test('the first difference of a partition is named', async () => {
  for (const [source, target, expected] of [
    ['a b,c +d COMMIT', 'a b,c +d COMMIT', /^$/],
    ['a b,c', 'a,b c', /^$/],
    ['a b c', 'a x y', /^t-0: the target and the source have different records from offset 1 on\.$/],
    ['a b c d', 'a _ c x', /^t-0: the target lacks 1 record \(offset 1\)\.\n.* from offset 3 on\.$/],
    ['a b c', 'a b FILLER', /^t-0: the target lacks 1 record \(offset 2\)\.$/],
    ['a b c', 'a', /^t-0: the target lacks offsets 1 to 2\. The mirror has not copied them\.$/],
    ['a', 'a b', /^t-0: the target has offset 1, but the log ends at 1 in the source\.$/],
    ['a _ c', 'a b c', /^t-0: the source lacks 1 record \(offset 1\), although the topic is not compacted/],
    ['+a COMMIT', '+a ABORT', /from offset 1 on \(ABORT instead of COMMIT\)\.$/],
    ['+a ABORT +b COMMIT', '+a _ +b COMMIT', /^t-0: the target lacks 1 record \(offset 1\)\.$/],
    ['+a +b', '+a ABORT', /from offset 1 on\.$/],
    ['a b', 'x _ c', /^[^\n]* from offset 0 on\.$/],
    ['+a COMMIT', 'a _ ', /from offset 0 on/],
  ] as const) {
    assert.match(await setUp('delete', source, target).verify(), expected, `${source} | ${target}`)
  }
  assert.equal((await setUp('delete', 'a b,c +d COMMIT e', 'a b,c +d COMMIT e').compare()).records, 5)
})

test('every field of a record counts, but not its encoding or format', async () => {
  const bytes = (text: string) => Buffer.from(text)
  const header = { key: 'h', value: bytes('1') }
  const record = { timestamp: 5, key: bytes('k'), value: bytes('v'), headers: [header] }
  const headers = [[], [header, header], [{ ...header, key: 'i' }], [{ ...header, value: null }]]
  for (const change of [
    { timestamp: 6 },
    { key: null },
    { value: bytes('w') },
    ...headers.map(headers => ({ headers })),
  ]) {
    const { original, copy, verify } = setUp('delete', '')
    original.append(buildBatch({ records: [record], compression: 'gzip' }))
    copy.append(buildBatch({ records: [record] }))
    original.append(buildBatch({ records: [record] }))
    copy.append(buildBatch({ records: [{ ...record, ...change }] }))
    assert.match(await verify(), /from offset 1 on\.$/, JSON.stringify(change))
    ;[original.batches, copy.batches] = [copy.batches, original.batches]
    assert.match(await verify(), /from offset 1 on\.$/, `the source has ${JSON.stringify(change)}`)
  }
  const { original, copy, compare } = setUp('delete', '_ _')
  original.batches = [0, 1].map(offset => ({ bytes: legacyMessage(offset), end: offset + 1 }))
  copy.batches = original.batches.map(one => ({ ...one, bytes: Buffer.from(upgradeLegacyBatches(one.bytes)) }))
  const { wrong, unchecked, records } = await compare()
  assert.deepEqual([wrong, unchecked, records], [[], [], 2])
})

test('a gap on both sides is a loss, unless compaction, transactions or the user explain it', async () => {
  for (const [policy, words, expected] of [
    ['delete', 'a _ c', /^\? t-0: both sides lack 1 record \(offset 1\), although the topic is not compacted/],
    ['delete', '_ b', /both sides lack 1 record \(offset 0\)/],
    ['compact', 'a=1 _ c=1', /^$/],
    ['delete', '_ +a COMMIT b _ c +d', /^$/],
    ['delete', `+a ${gap(16)} COMMIT _ b`, /^$/],
    ['delete', `+a ${gap(16)} COMMIT _ _ b`, /both sides lack 18 records/],
    ['delete', `+a ${gap(17)} COMMIT`, /both sides lack 17 records \(offsets 1 to 17\)/],
  ] as const) {
    const { verify } = setUp(policy, words)
    assert.match(await verify(), expected, words)
    assert.equal(await verify({ allowsGaps: topic => topic === 't' }), '')
  }
  assert.match(await setUp('delete', 'a b c', 'a _ c').verify({ allowsGaps: () => true }), /target lacks 1 record/)
})

test('compacted logs may differ in their records, but not in their tables', async () => {
  for (const [source, target, expected] of [
    ['a=1 a=2 _ b=2', '_ a=2 b=1 b=2', /^$/],
    ['a=1 a= z=1', '_ _ z=1', /^$/],
    ['_ _ z=1', 'a=1 a= z=1', /^$/],
    ['+a=1 ABORT z=1', '_ _ z=1', /^$/],
    ['_ _ z=1', '+a=1 ABORT z=1', /^$/],
    ['+a=1 ABORT a= z=1', '+a=1 ABORT _ z=1', /^$/],
    ['a=1 a= a= z=1', 'a=1 a= _ z=1', /^$/],
    ['keyless z=1', '_ z=1', /^$/],
    ['b=1 +a=1 COMMIT b=2', '_ +a=1 _ b=2', /^t-0: the target lacks 1 record \(offset 2\)/],
    ['a=1 +a=2', '_ +a=2', /^$/],
    ['_ z=1 a=2', 'a=1 z=1 a=2', /^$/],
    ['a=1 b=1', '_ FILLER', /^t-0: the target lacks the last value of 2 keys \(offsets 0 to 1\)/],
    ['a=1 +a=2 ABORT', '_ +a=2 ABORT', /lacks the last value of 1 key \(offset 0\)/],
    ['a=1 a= z=1', 'a=1 _ z=1', /^t-0: the target lacks 1 tombstone \(offset 1\)\.$/],
    ['_ a= z=1', 'a=1 _ z=1', /^t-0: the target lacks 1 tombstone \(offset 1\)\.$/],
    ['+a=1 COMMIT a= z=1', '+a=1 COMMIT _ z=1', /lacks 1 tombstone \(offset 2\)/],
    ['_ _ z=1', 'a=1 _ z=1', /^t-0: the target has values for 1 key \(offset 0\) that the source lacks/],
  ] as const) {
    assert.match(await setUp('compact', source, target).verify(), expected, `${source} | ${target}`)
  }
  const { verify } = setUp('compact', 'a=1 b=1 a=2 b=2', '_ _ a=2 b=2')
  assert.match(await verify({ keysMax: 1 }), /^\? t-0: too many keys/)
  assert.equal(await verify({ keysMax: 2 }), '')
})

test('only a committed later record of the same side explains a missing value', async () => {
  for (const [later, expected] of [
    ['a=2', /^$/],
    ['+a=2 COMMIT', /^$/],
    ['+a=2 ABORT', /^t-0: the target lacks the last value/],
    ['b=2', /^t-0: the target lacks the last value/],
    ['_ b=2', /^\? .* Compaction may have removed their later records/],
  ] as const) {
    const pair = setUp('compact', 'a=1 z=1', '_ z=1')
    write(pair.copy, later)
    assert.match(await pair.verify(promotedAt(2)), expected, later)
  }
  for (const [later, expected] of [
    ['a=2', /^$/],
    ['+a=2 ABORT', /has values for 1 key/],
    ['_ b=1', /no later record explains/],
  ] as const) {
    const { target, original, verify } = setUp('compact', '_ z=1', 'a=1 z=1')
    target.before = api => api === 'checking Fetch' && original.end === 2 && write(original, later)
    assert.match(await verify(), expected, later)
  }
})

test('a value whose tombstone expires during the comparison is not called wrong', async () => {
  for (const side of ['source', 'target'] as const) {
    const logs = ['a=1 b=1 a= z=1', '_ b=1 _ z=1'] as const
    const pair = side === 'source' ? setUp('compact', logs[0], logs[1]) : setUp('compact', logs[1], logs[0])
    const topic = pair[side].topics.get('t')!
    topic.options['delete.retention.ms'] = '0'
    pair[side].responseBytes = 1
    pair[side].before = () => pair[side].fetchedBytes > 0 && topic.logs[0]!.compact()
    assert.match(
      await pair.verify({ without: ['schemas', 'hidden', 'configs'] }),
      /^\? .* 1 key \(offset 0\).* Compaction may/,
    )
  }
})

test('records before a start offset are not compared, also within a batch', async () => {
  const { original, copy, compare } = setUp('delete', 'a,b,c d')
  original.start = copy.start = 2
  assert.equal((await compare()).records, 2)
})

test('a partition that runs out of keys leaves them to the others', async () => {
  const { source, target, verify } = setUp('compact', 'a=1 b=1 c=1 d=1 e=1 z=1', '_ _ _ _ _ z=1')
  const [original, copy] = [source, target].map(one => one.create('u', 1, { 'cleanup.policy': 'compact' })[0]!)
  const equal = 'y=1 '.repeat(200)
  write(original!, `${equal} a=1 b=1 a=2 b=2`)
  write(copy!, `${equal} _ _ a=2 b=2`)
  assert.equal(await verify({ keysMax: 2 }), '? t-0: too many keys differ by compaction to compare the tables.')
})

test('a slow source is compared in full, and empty responses prove nothing', async () => {
  const { source, original, verify } = setUp('compact', 'a=1 b=1', '_ FILLER')
  const { batches } = original
  let emptyResponses = 10
  source.before = api => api === 'checking Fetch' && (original.batches = emptyResponses-- > 0 ? [] : batches)
  assert.match(await verify(), /^t-0: the target lacks the last value of 2 keys/)
  emptyResponses = Infinity
  const unread = '? t-0 cannot be read: in the source, no records arrive from offset 0 on.'
  assert.equal(await verify(), unread)

  // With --allow-gaps, the comparison uses ListOffsets by timestamp to find out whether records exist at the offsets
  // that it could not fetch.
  const { ListOffsets } = source.handlers
  for (const [offset, expected] of [
    [1, unread],
    [-1, ''],
  ] as const) {
    source.handlers.ListOffsets = (request: { topics: [{ partitions: [{ timestamp: number }] }] }) =>
      request.topics[0].partitions[0].timestamp < 0
        ? ListOffsets!(request as never)
        : { topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode: 0, offset }] }] }
    assert.equal(await verify({ allowsGaps: () => true }), expected)
    assert.equal(await verify(), unread)
  }
})

test('a wrong base offset or checksum is damage, also if both sides have it', async () => {
  for (const [claimed, responseBytes] of [
    [3, Infinity],
    [3, 1],
    [0, Infinity],
    [64, Infinity],
    [64, 1],
  ] as const) {
    const { source, target, original, copy, verify } = setUp('compact', 'a=1 b=1 c=1 d=1 e=1')
    for (const log of [original, copy]) batch.stamp(log.batches[1]!.bytes, 0, claimed, 0)
    source.responseBytes = target.responseBytes = responseBytes
    assert.equal(await verify(), '? t-0 cannot be read: in the target, the batch at offset 1 is damaged.', `${claimed}`)
  }
  const { original, verify } = setUp('delete', 'a b')
  original.batches[1]!.bytes[17]! ^= 1
  assert.equal(await verify(), '? t-0 cannot be read: in the source, the batch at offset 1 is damaged.')
})

test('the target may delete records early only by its retention', async () => {
  const { source, target, original, copy, verify } = setUp('delete', 'a b c')
  const configure = (options: object) =>
    [source, target].map(one => Object.assign(one.topics.get('t')!.options, options))
  original.start = 2
  assert.equal(await verify(), '')
  ;[original.start, copy.start] = [0, 2]
  assert.equal(await verify(), 't-0: the target lacks 2 records (offsets 0 to 1).')
  configure({ 'retention.ms': String(source.nowMs + HOUR_MS) })
  assert.match(await verify(), /lacks 2 records/)
  configure({ 'retention.ms': String(HOUR_MS) })
  assert.equal(await verify(), '')
  configure({ 'retention.ms': '-1', 'retention.bytes': '0' })
  assert.equal(await verify(), '')
})

test('a right copy has no difference while both sides get records, compact and delete', async () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 60; round++) {
    const { source, target, original, copy, verify } = setUp('compact,delete', '')
    for (const { topics } of [source, target]) topics.get('t')!.options['delete.retention.ms'] = '0'
    const writeOne = () => {
      const word = `k${random.below(12)}=${random.below(4) || ''}`
      for (const log of [original, copy]) write(log, word)
    }
    for (let count = 0; count < 30; count++) writeOne()
    source.responseBytes = target.responseBytes = 100 + random.below(500)
    source.before = target.before = api => {
      assert.match(api, /^(partition|Metadata|checking Fetch|OffsetFetch|List.*|Describe.*)$/)
      if (random.below(3) === 0) writeOne()
      if (random.below(20) === 0) original.start = Math.min(original.end, original.start + random.below(8))
      if (random.below(4) === 0) copy.start = original.start
      if (random.below(8) > 0) return
      const log = random.below(2) === 0 ? original : copy
      const last = log.batches.at(-1)!
      log.compact()
      if (log.batches.at(-1) !== last) log.batches.push(last)
    }
    assert.doesNotMatch(await verify(), /^[^?]|cannot be read/, `SEED=${random.seed}`)
  }
})

test('records before the start of the target are lost, unless the source deletes them during the comparison', async () => {
  const { source, original, copy, verify } = setUp('delete', 'a b c')
  source.nowMs = original.timestamp
  copy.start = 3
  assert.match(await verify(), /^t-0: the target lacks 3 records \(offsets 0 to 2\)\.$/)
  const { Fetch } = source.handlers
  source.handlers.Fetch = request => {
    const response = Fetch!(request)
    original.start = 3
    return response
  }
  assert.equal(await verify(), '')
})

test('a log that refuses its own start offset is unchecked, and a bug is not taken for an unreadable log', async () => {
  const { source, verify } = setUp('delete', 'a b')
  source.errorOf = api => (api === 'Fetch' ? ErrorCode.OFFSET_OUT_OF_RANGE : 0)
  assert.match(await verify(), /^\? t-0 cannot be read: in the source, offset 0: OFFSET_OUT_OF_RANGE\.$/)
  source.handlers.Fetch = () => assert.fail('a bug')
  await assert.rejects(verify(), { name: 'AssertionError', message: 'a bug' })
})
