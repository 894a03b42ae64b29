import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { buildFiller, stampForeignProducer } from '#protocol/records/foreign-producers.js'
import { upgradeLegacyBatches } from '#src/kafka-client/copies/legacy-batches.js'
import { type VerifyJob, verifyMirror } from '#src/tools/mirror/verify.js'
import { legacyMessage } from '../../../storage/log/support.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { HOUR_MS, ModelCluster, type ModelLog } from '../backup/model-cluster.js'

const PRODUCER = { producerId: 7, producerEpoch: 0 }

/** Each word takes one offset. `_` is a gap, a word that begins with + is in a transaction, and commas join a batch. */
function write(log: ModelLog, words: string): void {
  for (const type of words.split(' ').filter(Boolean)) {
    if (type === '_') log.end++
    else if (type === 'FILLER') log.append(buildFiller(0))
    else if (type === 'COMMIT' || type === 'ABORT') {
      log.append(buildEndTransactionMarker({ ...PRODUCER, type, coordinatorEpoch: 0, timestamp: 1 }))
    } else if (type[0] === '+') log.write([type.slice(1)], { ...PRODUCER, isTransactional: true, baseSequence: 0 })
    else log.write(type.split(','))
  }
}

function setUp(policy: string, ofSource: string, ofTarget = ofSource) {
  const [source, target] = [new ModelCluster(), new ModelCluster()]
  const [original, copy] = [source, target].map(one => one.create('t', 1, { 'cleanup.policy': policy })[0]!) as [
    ModelLog,
    ModelLog,
  ]
  copy.epoch = 3
  write(original, ofSource)
  write(copy, ofTarget)
  for (const { bytes } of copy.batches) stampForeignProducer(bytes, 0)
  const time = { ms: 0, onPause: () => {} }
  const pause = async (ms: number) => {
    time.ms += ms
    time.onPause()
  }
  const compare = (changes: Partial<VerifyJob> = {}) =>
    verifyMirror({
      ...{ source: { client: source.client, registry: null }, target: target.client, mirroredTopics: ['t'] },
      ...{ selection: { topics: [], exclude: [] }, without: ['schemas', 'hidden'], allowsGaps: () => false },
      ...{ promotedEnds: null, waitMs: 0, bytesPerSecond: Infinity, keysMax: 1000, onProgress() {} },
      clock: { now: () => time.ms, wallTime: () => source.nowMs, pause },
      signal: new AbortController().signal,
      ...changes,
    })
  /** The findings that fail the command, one per line. */
  const verify = async (changes?: Partial<VerifyJob>) => {
    const { wrong, unchecked } = await compare(changes)
    return [...wrong, ...unchecked.map(text => `? ${text}`)].join('\n')
  }
  return { source, target, original, copy, time, compare, verify }
}

const gap = (count: number) => '_ '.repeat(count)
const promotedAt = (end: number) => ({ promotedEnds: new Map([['t-0', end]]) })
const at = (offset: number) => [{ topic: 't', partition: 0, offset, leaderEpoch: -1, metadata: '' }]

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

test('a slow source is compared in full, and empty responses prove nothing', async () => {
  const { source, original, verify } = setUp('compact', 'a=1 b=1', '_ FILLER')
  const { batches } = original
  let emptyResponses = 10
  source.before = api => api === 'checking Fetch' && (original.batches = emptyResponses-- > 0 ? [] : batches)
  assert.match(await verify(), /^t-0: the target lacks the last value of 2 keys/)
  emptyResponses = Infinity
  const unread = '? t-0 cannot be read: in the source, no records arrive from offset 0 on.'
  assert.equal(await verify(), unread)

  // With --allow-gaps, a lookup by timestamp decides.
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

test('records that retention has deleted before they were copied show as a gap, or in a group', async () => {
  const { source, target, original, copy, verify } = setUp('delete', 'a b c d', 'a _ _ d')
  original.start = 3
  assert.match(await verify(), /^\? t-0: both sides lack 2 records \(offsets 1 to 2\)/)
  copy.start = 3
  for (const [offset, expected] of [
    [3, /^$/],
    [2, /^\? Group 'g' has not read offset 2 of t-0/],
  ] as const) {
    for (const { groups } of [source, target]) groups.set('g', at(offset))
    assert.match(await verify(), expected)
    assert.equal(await verify({ allowsGaps: () => true }), '')
  }
})

test('after a promotion, the source must have nothing but ABORT markers beyond its end', async () => {
  for (const [later, expected] of [
    ['', /^$/],
    ['ABORT', /^$/],
    ['COMMIT', /^t-0: the target lacks offset 2\. The source has them beyond the end of the promotion/],
    ['ABORT x y', /^t-0: the target lacks offsets 3 to 4\./],
  ] as const) {
    assert.match(await setUp('delete', `a +b ${later}`, 'a +b ABORT new').verify(promotedAt(2)), expected, later)
  }
  assert.match(await setUp('delete', 'a b', 'a').verify(promotedAt(2)), /the target lacks 1 record \(offset 1\)/)
})

test('the offset of a group must come to lie between two readings of the source', async () => {
  for (const [offset, ends, expected] of [
    [0, {}, /^Group 'g' has offset 3 in t-0 in the source, and 0 in the target\.$/],
    [1, {}, /^$/],
    [3, {}, /^$/],
    [4, {}, /and 4 in the target/],
    [4, promotedAt(4), /^$/],
    [null, {}, /and none in the target/],
  ] as const) {
    const { source, target, verify } = setUp('delete', 'a b c d')
    source.groups.set('g', at(1)).set('ottla-backup.daily', at(1))
    target.before = () => source.groups.set('g', at(3))
    if (offset !== null) target.groups.set('g', at(offset))
    assert.match(await verify(ends), expected)
    assert.equal(await verify({ without: ['schemas', 'hidden', 'groups'] }), '')
  }
})

test('the target gets a bounded time to catch up', async () => {
  const { source, target, copy, time, verify } = setUp('delete', 'a b', 'a')
  assert.match(await verify({ waitMs: 5000 }), /lacks offset 1/)
  assert.equal(time.ms, 5000)
  source.groups.set('g', at(1))
  const steps = [() => target.groups.set('g', at(1)), () => write(copy, 'b'), () => source.groups.set('h', at(1))]
  time.onPause = () => steps.shift()!()
  assert.deepEqual([await verify({ waitMs: 5000 }), time.ms], ['', 6000])
})

test('topics, partitions and configs are compared', async () => {
  const { source, target, compare, verify } = setUp('delete', 'a')
  source.create('lacking')
  source.create('grown', 2, { 'segment.ms': '5', 'min.insync.replicas': '2', 'confluent.tier': 'on' })
  target.create('grown', 1, { 'segment.ms': '6', 'min.insync.replicas': '1', 'retention.ms': '9' })
  for (const name of ['deleted', 'own']) target.create(name)
  const { wrong, changed } = await compare({ mirroredTopics: ['deleted'] })
  assert.deepEqual(wrong, [
    "The target lacks topic 'lacking'.",
    "The source lacks topic 'deleted'.",
    "Topic 'grown': the number of partitions is 2 in the source, and 1 in the target.",
    "Topic 'grown': retention.ms is -1 in the source, and 9 in the target.",
    "Topic 'grown': segment.ms is 5 in the source, and 6 in the target.",
  ])
  assert.deepEqual(
    changed.map(text => text.split(' ')[2]),
    ['min.insync.replicas', 'confluent.tier'],
  )
  assert.doesNotMatch(await verify({ without: ['schemas', 'hidden', 'configs'] }), /\.ms/)
  assert.equal(
    await verify({ selection: { topics: ['t', 'x*'], exclude: [] } }),
    "? In the source: No selected topic matches 'x*'.",
  )
})

test('what cannot be read is named, and old brokers are not asked for group configs', async () => {
  const { source, target, verify } = setUp('delete', 'a')
  for (const { groups } of [source, target]) groups.set('g', at(1))
  const { DescribeConfigs } = source.handlers
  const types = new Set<number>()
  source.handlers.DescribeConfigs = (request: { resources: { resourceType: number }[] }) => {
    for (const { resourceType } of request.resources) types.add(resourceType)
    return DescribeConfigs!(request as never)
  }
  for (const [isKafka4, expected] of [
    [false, [2]],
    [true, [2, 32]],
  ] as const) {
    source.isKafka4 = isKafka4
    assert.deepEqual([await verify(), [...types]], ['', expected])
  }
  source.errorOf = api => (api === 'ListOffsets' ? ErrorCode.KAFKA_STORAGE_ERROR : 0)
  assert.match(await verify(), /^\? In the source: Some offsets cannot be read: .* of t-0\.$/)
  source.errorOf = () => 0
  const topic = source.topics.get('t')!
  target.before = () => source.topics.delete('t')
  assert.equal(await verify({ mirroredTopics: [] }), '? Partitions left out: 1.')
  target.before = () => source.topics.set('t', topic)
  source.topics.set('t', topic)
  target.errorOf = api => (api === 'ListGroups' ? ErrorCode.COORDINATOR_NOT_AVAILABLE : 0)
  assert.match(await verify(), /^\? Group 'g' .*\n\? In the target: Some groups cannot be read/)
})

test('the throttle limits the bytes of each cluster', async () => {
  const { source, time, verify } = setUp('delete', 'a b c')
  assert.equal(await verify({ bytesPerSecond: 10 }), '')
  assert.ok(time.ms >= 100 * source.fetchedBytes - 500 && time.ms <= 200 * source.fetchedBytes, `${time.ms} ms`)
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
