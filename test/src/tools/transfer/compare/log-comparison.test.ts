/**
 * Tests the comparison of two live logs through `verifyMirror`. The tests in backup/compare cover logs in a backup.
 * `write` in mirror/verifying.ts explains the notation of the logs.
 */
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

const NO_FINDING = /^$/
const gap = (count: number) => '_ '.repeat(count)

interface Scenario {
  readonly source: string
  readonly target: string
  readonly finding?: RegExp
}

function testLogs(policy: string, scenarios: Record<string, Scenario>): void {
  for (const [name, { source, target, finding = NO_FINDING }] of Object.entries(scenarios)) {
    test(`cleanup.policy=${policy}: ${name}`, async () => {
      assert.match(await setUp(policy, source, target).verify(), finding)
    })
  }
}

testLogs('delete', {
  'equal logs have no finding': { source: 'a b,c +d COMMIT', target: 'a b,c +d COMMIT' },
  'the batches may differ': { source: 'a b,c', target: 'a,b c' },
  'the first different record is named': {
    source: 'a b c',
    target: 'a x y',
    finding: /^t-0: the target and the source have different records from offset 1 on\.$/,
  },
  'a missing record before the first different one is named too': {
    source: 'a b c d',
    target: 'a _ c x',
    finding: /^t-0: the target lacks 1 record \(offset 1\)\.\n.* from offset 3 on\.$/,
  },
  'nothing after the first different record is named': {
    source: 'a b',
    target: 'x _ c',
    finding: /^[^\n]* from offset 0 on\.$/,
  },
  'a filler is no record': {
    source: 'a b c',
    target: 'a b FILLER',
    finding: /^t-0: the target lacks 1 record \(offset 2\)\.$/,
  },
  'a shorter target is behind': {
    source: 'a b c',
    target: 'a',
    finding: /^t-0: the target lacks offsets 1 to 2\. The mirror has not copied them\.$/,
  },
  'a longer target is wrong': {
    source: 'a',
    target: 'a b',
    finding: /^t-0: the target has offset 1, but the log ends at 1 in the source\.$/,
  },
  'a record that only the target has is a loss of the source': {
    source: 'a _ c',
    target: 'a b c',
    finding: /^t-0: the source lacks 1 record \(offset 1\), although the topic is not compacted/,
  },
  'different markers are named': {
    source: '+a COMMIT',
    target: '+a ABORT',
    finding: /from offset 1 on \(ABORT instead of COMMIT\)\.$/,
  },
  'an ABORT marker may not be missing': {
    source: '+a ABORT +b COMMIT',
    target: '+a _ +b COMMIT',
    finding: /^t-0: the target lacks 1 record \(offset 1\)\.$/,
  },
  'a marker differs from a record': { source: '+a +b', target: '+a ABORT', finding: /from offset 1 on\.$/ },
  'a transactional record differs from a plain one': {
    source: '+a COMMIT',
    target: 'a _',
    finding: /from offset 0 on/,
  },
})

test('equal records are counted, and markers are not', async () => {
  assert.equal((await setUp('delete', 'a b,c +d COMMIT e').compare()).records, 5)
})

test('every field of a record counts, but not its compression', async () => {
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
})

test('a message in an old format equals its upgraded copy', async () => {
  const { original, copy, compare } = setUp('delete', '_ _')
  original.batches = [0, 1].map(offset => ({ bytes: legacyMessage(offset), end: offset + 1 }))
  copy.batches = original.batches.map(one => ({ ...one, bytes: Buffer.from(upgradeLegacyBatches(one.bytes)) }))
  const { wrong, unchecked, records } = await compare()
  assert.deepEqual({ wrong, unchecked, records }, { wrong: [], unchecked: [], records: 2 })
})

const SHARED_GAPS: Record<string, { policy?: string; log: string; finding?: RegExp }> = {
  'is a loss': {
    log: 'a _ c',
    finding: /^\? t-0: both sides lack 1 record \(offset 1\), although the topic is not compacted/,
  },
  'is a loss at the log start too': { log: '_ b', finding: /both sides lack 1 record \(offset 0\)/ },
  'is normal in a compacted topic': { policy: 'compact', log: 'a=1 _ c=1' },
  'is normal if it has one offset for each transaction': { log: '_ +a COMMIT b _ c +d' },
  'may have 16 offsets more than there are transactions': { log: `+a ${gap(16)} COMMIT _ b` },
  'may not have 17 offsets more': { log: `+a ${gap(16)} COMMIT _ _ b`, finding: /both sides lack 18 records/ },
  'is a loss if it has 17 offsets in a row': {
    log: `+a ${gap(17)} COMMIT`,
    finding: /both sides lack 17 records \(offsets 1 to 17\)/,
  },
}

for (const [name, { policy = 'delete', log, finding = NO_FINDING }] of Object.entries(SHARED_GAPS)) {
  test(`a gap on both sides ${name}; --allow-gaps accepts it`, async () => {
    const { verify } = setUp(policy, log)
    assert.match(await verify(), finding)
    assert.equal(await verify({ allowsGaps: topic => topic === 't' }), '')
  })
}

test('--allow-gaps does not accept a gap that only the target has', async () => {
  assert.match(await setUp('delete', 'a b c', 'a _ c').verify({ allowsGaps: () => true }), /target lacks 1 record/)
})

const LACKS_TOMBSTONE = /^t-0: the target lacks 1 tombstone \(offset 1\)\.$/

testLogs('compact', {
  'each side may have removed other old values': { source: 'a=1 a=2 _ b=2', target: '_ a=2 b=1 b=2' },
  'the source may have removed an old value': { source: '_ z=1 a=2', target: 'a=1 z=1 a=2' },
  'the target may have removed a deleted key': { source: 'a=1 a= z=1', target: '_ _ z=1' },
  'the source may have removed a deleted key': { source: '_ _ z=1', target: 'a=1 a= z=1' },
  'the target may have removed an aborted transaction': { source: '+a=1 ABORT z=1', target: '_ _ z=1' },
  'the source may have removed an aborted transaction': { source: '_ _ z=1', target: '+a=1 ABORT z=1' },
  'an aborted value needs no tombstone': { source: '+a=1 ABORT a= z=1', target: '+a=1 ABORT _ z=1' },
  'a second tombstone may be missing': { source: 'a=1 a= a= z=1', target: 'a=1 a= _ z=1' },
  'a record without a key may be missing': { source: 'keyless z=1', target: '_ z=1' },
  'a value may be missing while its successor is uncommitted': { source: 'a=1 +a=2', target: '_ +a=2' },
  'the COMMIT marker of a remaining record may not be missing': {
    source: 'b=1 +a=1 COMMIT b=2',
    target: '_ +a=1 _ b=2',
    finding: /^t-0: the target lacks 1 record \(offset 2\)/,
  },
  'last values may not be missing': {
    source: 'a=1 b=1',
    target: '_ FILLER',
    finding: /^t-0: the target lacks the last value of 2 keys \(offsets 0 to 1\)/,
  },
  'an aborted value replaces no other': {
    source: 'a=1 +a=2 ABORT',
    target: '_ +a=2 ABORT',
    finding: /lacks the last value of 1 key \(offset 0\)/,
  },
  'a value of both sides needs its tombstone': { source: 'a=1 a= z=1', target: 'a=1 _ z=1', finding: LACKS_TOMBSTONE },
  'a value of the target needs its tombstone': { source: '_ a= z=1', target: 'a=1 _ z=1', finding: LACKS_TOMBSTONE },
  'a committed value needs its tombstone': {
    source: '+a=1 COMMIT a= z=1',
    target: '+a=1 COMMIT _ z=1',
    finding: /lacks 1 tombstone \(offset 2\)/,
  },
  'the target may have no key that the source lacks': {
    source: '_ _ z=1',
    target: 'a=1 _ z=1',
    finding: /^t-0: the target has values for 1 key \(offset 0\) that the source lacks/,
  },
})

test('tables are unchecked if more keys differ than the limit', async () => {
  const { verify } = setUp('compact', 'a=1 b=1 a=2 b=2', '_ _ a=2 b=2')
  assert.match(await verify({ keysMax: 1 }), /^\? t-0: too many keys/)
  assert.equal(await verify({ keysMax: 2 }), '')
})

test('only a committed later record of a promoted target explains that it lacks a value', async () => {
  const findingsAfter = (later: string) => {
    const { copy, verify } = setUp('compact', 'a=1 z=1', '_ z=1')
    write(copy, later)
    return verify(promotedAt(2))
  }
  assert.equal(await findingsAfter('a=2'), '')
  assert.equal(await findingsAfter('+a=2 COMMIT'), '')
  assert.match(await findingsAfter('+a=2 ABORT'), /^t-0: the target lacks the last value/)
  assert.match(await findingsAfter('b=2'), /^t-0: the target lacks the last value/)
  assert.match(await findingsAfter('_ b=2'), /^\? .* Compaction may have removed their later records/)
})

test('only a committed later record of the source explains that it lacks a value', async () => {
  const findingsAfter = (later: string) => {
    const { target, original, verify } = setUp('compact', '_ z=1', 'a=1 z=1')
    target.before = api => api === 'checking Fetch' && original.end === 2 && write(original, later)
    return verify()
  }
  assert.equal(await findingsAfter('a=2'), '')
  assert.match(await findingsAfter('+a=2 ABORT'), /has values for 1 key/)
  assert.match(await findingsAfter('_ b=1'), /no later record explains/)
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

const UNREAD = '? t-0 cannot be read: in the source, no records arrive from offset 0 on.'

/** The source's first responses are empty, although it has two values that the target lacks. */
function setUpSlowSource(emptyResponses: number) {
  const pair = setUp('compact', 'a=1 b=1', '_ FILLER')
  const { batches } = pair.original
  pair.source.before = api => api === 'checking Fetch' && (pair.original.batches = emptyResponses-- > 0 ? [] : batches)
  return pair
}

test('a slow source is compared in full', async () => {
  assert.match(await setUpSlowSource(10).verify(), /^t-0: the target lacks the last value of 2 keys/)
})

test('empty responses prove nothing', async () => {
  assert.equal(await setUpSlowSource(Infinity).verify(), UNREAD)
})

test('with --allow-gaps, empty responses are a gap if ListOffsets finds no record by timestamp', async () => {
  const findings = (found: { offset: number }, job = { allowsGaps: () => true }) => {
    const { source, verify } = setUpSlowSource(Infinity)
    const { ListOffsets } = source.handlers
    source.handlers.ListOffsets = (request: { topics: [{ partitions: [{ timestamp: number }] }] }) =>
      request.topics[0].partitions[0].timestamp < 0
        ? ListOffsets!(request as never)
        : { topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode: 0, ...found }] }] }
    return verify(job)
  }
  assert.equal(await findings({ offset: -1 }), '')
  assert.equal(await findings({ offset: 1 }), UNREAD)
  for (const offset of [-1, 1]) assert.equal(await findings({ offset }, { allowsGaps: () => false }), UNREAD)
})

for (const { baseOffset, responseBytes } of [
  { baseOffset: 3, responseBytes: Infinity },
  { baseOffset: 3, responseBytes: 1 },
  { baseOffset: 0, responseBytes: Infinity },
  { baseOffset: 64, responseBytes: Infinity },
  { baseOffset: 64, responseBytes: 1 },
]) {
  test(`base offset ${baseOffset} instead of 1 on both sides is damage (responseBytes ${responseBytes})`, async () => {
    const { source, target, original, copy, verify } = setUp('compact', 'a=1 b=1 c=1 d=1 e=1')
    for (const log of [original, copy]) batch.stamp(log.batches[1]!.bytes, 0, baseOffset, 0)
    source.responseBytes = target.responseBytes = responseBytes
    assert.equal(await verify(), '? t-0 cannot be read: in the target, the batch at offset 1 is damaged.')
  })
}

test('a wrong checksum is damage', async () => {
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

test('a log that refuses its own start offset is unchecked', async () => {
  const { source, verify } = setUp('delete', 'a b')
  source.errorOf = api => (api === 'Fetch' ? ErrorCode.OFFSET_OUT_OF_RANGE : 0)
  assert.match(await verify(), /^\? t-0 cannot be read: in the source, offset 0: OFFSET_OUT_OF_RANGE\.$/)
})

test('a bug is not taken for an unreadable log', async () => {
  const { source, verify } = setUp('delete', 'a b')
  source.handlers.Fetch = () => assert.fail('a bug')
  await assert.rejects(verify(), { name: 'AssertionError', message: 'a bug' })
})
