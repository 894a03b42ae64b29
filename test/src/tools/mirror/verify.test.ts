import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { at, promotedAt, setUp, write } from './verifying.js'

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
  assert.match(await verify(), /^\? In the source: Some offsets cannot be read: .* of t-0\. Node 1 does not serve/)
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

test('a compacted topic has no retention, a filler is no record, and the target has no further partitions', async () => {
  const { source, target, copy, verify } = setUp('compact', 'a=1 b=1 FILLER', 'a=1 b=1')
  assert.equal(await verify(promotedAt(2)), '')
  for (const { topics } of [source, target]) topics.get('t')!.options['retention.ms'] = '1'
  copy.start = 1
  assert.match(await verify(), /the target lacks 1 record \(offset 0\)/)
  source.create('wide', 1)
  target.create('wide', 2)
  assert.match(await verify(), /partitions is 1 in the source, and 2 in the target/)
})

test('the wait also covers groups, and progress ends at all offsets', async () => {
  const { source, target, time, verify } = setUp('delete', 'a b,c d')
  source.groups.set('g', at(1))
  time.onPause = () => void target.groups.set('g', at(1))
  const calls: string[] = []
  assert.equal(
    await verify({ waitMs: 5000, onProgress: (records, share) => void calls.push(`${records} ${share}`) }),
    '',
  )
  assert.deepEqual(calls, ['1 0.25', '3 0.75', '4 1'])
})
