import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import type { SourceLog } from '#src/tools/mirror/source/source-log.js'
import { COMPACTED, edits, fails, failure, type Model, Models, outage } from './models.js'

async function setUp(models = new Models()) {
  const opened = await models.open()
  await opened.pump()
  return opened
}

/** Runs `change` once, while a response is in flight: the next response of `api` for which `isWanted` is true. */
function inFlight(source: Model, api: string, change: () => unknown, isWanted = (_: string) => true): void {
  source.on[api] = edits(response => {
    if (!isWanted(JSON.stringify(response))) return
    source.on[api] = undefined
    return change()
  })
}

for (const { title, isUnfinished, windowOffset = Infinity, copied, isStaged } of [
  { title: 'goes straight to a first copy', isUnfinished: true, copied: 'a b c COMMIT d', isStaged: false },
  {
    title: 'of a first copy is staged with all after it once a checkpoint needs that',
    isUnfinished: true,
    windowOffset: 0,
    copied: 'a b',
    isStaged: true,
  },
  { title: 'of a finished copy is staged with all after it', isUnfinished: false, copied: 'a b', isStaged: true },
]) {
  test(`a commit ${title}`, async () => {
    const { source, target, stored, state, clock, logOf } = await setUp()
    await stored.update(() => ({ topics: [['t', { ...state.topics.get('t')!, isUnfinished }]] }))
    logOf().transactions.windowOffset = windowOffset
    for (const words of ['b', '+c COMMIT', 'd']) {
      source.write('t', words)
      await clock.advance(130)
    }
    assert.equal(target.read('t'), copied)
    assert.equal(logOf().storedOffset, 5)
    assert.equal(stored.stagedBytes > 0, isStaged)
  })
}

// Half of the staging room is kept for what a checkpoint needs. Topic t has staged batches up to offset 3, and then
// gets another. Topic u has nothing staged, so it needs no room.
for (const { title, fill, neededOffset, storedOffset } of [
  { title: 'is staged while less than half of the room is used', fill: 0.49, neededOffset: 0, storedOffset: 4 },
  { title: 'waits once half of the room is used', fill: 0.5, neededOffset: 0, storedOffset: 3 },
  { title: 'waits if the checkpoint needs only the batches before it', fill: 0.5, neededOffset: 3, storedOffset: 3 },
  {
    title: 'that the checkpoint needs is staged in the second half of the room',
    fill: 0.99,
    neededOffset: 4,
    storedOffset: 4,
  },
  { title: 'that the checkpoint needs waits if the room is full', fill: 1, neededOffset: 4, storedOffset: 3 },
]) {
  test(`a batch ${title}, and other partitions go on`, async () => {
    const models = new Models('a', {}, { stagedBytesMax: 10_000 })
    models.source.create('u')
    const { source, target, stored, clock, logOf } = await setUp(models)
    logOf().transactions.windowOffset = 0
    source.write('t', '+b COMMIT')
    await clock.advance(130)
    stored.stagedBytes = fill * 10_000
    logOf().neededOffset = neededOffset
    for (const topic of ['t', 'u']) source.write(topic, 'c')
    await clock.advance(250)
    assert.equal(logOf().storedOffset, storedOffset)
    assert.equal(target.read('u'), 'c')
  })
}

const DIVERGED = /diverged: it lacks copied records before offset 2/

/** Copies two records of leader epoch 2. Then a leader with `epoch` answers, which lacks the second record. */
async function divergeAt(epoch: number) {
  const models = new Models('')
  models.source.log('t').epoch = 2
  models.source.write('t', 'a b')
  const opened = await setUp(models)
  models.source.log('t').truncate(1)
  models.source.log('t').epoch = epoch
  await opened.topics.sync()
  await models.clock.advance(300)
  return opened
}

test('a new leader stops a diverged partition', async () => {
  const { state } = await divergeAt(3)
  assert.match(state.histories.get('t-0')!.stopped!, DIVERGED)
})

test('a replaced leader gets 10 s to learn of that before it stops a diverged partition', async () => {
  const { state, clock, logOf } = await divergeAt(1)
  assert.equal(logOf().stopped, null)
  assert.match(logOf().outage!.message, /FENCED_LEADER_EPOCH/)
  clock.jump(logOf().outage!.sinceAt + 10_000 - clock.now())
  await clock.advance(0)
  assert.match(state.histories.get('t-0')!.stopped!, DIVERGED)
})

test('a check whose leader was replaced meanwhile decides nothing', async () => {
  const { source, session, clock, logOf } = await setUp(new Models('a b'))
  source.on.ListOffsets = edits(({ topics }) => {
    topics[0].partitions[0].offset = 0
    source.on = {}
    logOf().requireRecheck()
  })
  logOf().requireRecheck()
  await clock.run(session.until(() => logOf().stage.name !== 'checking'))
  assert.equal(logOf().stage.name, 'copying')
  assert.equal(session.signal.aborted, false)
})

for (const { title, hasTopicIds = false, options = COMPACTED, start, mayLackTombstones } of [
  {
    title: 'a table without a topic id may lack tombstones if its last batch is gone',
    start: 1,
    mayLackTombstones: true,
  },
  {
    title: 'a table without a topic id lacks no tombstones if its last batch is there',
    start: 0,
    mayLackTombstones: false,
  },
  {
    title: 'a topic without compaction lacks no tombstones if its last batch is gone',
    options: {},
    start: 1,
    mayLackTombstones: false,
  },
  {
    title: 'a table with a topic id lacks no tombstones if its last batch is gone',
    hasTopicIds: true,
    start: 1,
    mayLackTombstones: false,
  },
]) {
  test(title, async () => {
    const models = new Models('a', options)
    models.source.isModern = hasTopicIds
    const { source, clock, logOf } = await setUp(models)
    source.log('t').start = start
    logOf().requireRecheck()
    await clock.advance(200)
    const { stage, history } = logOf()
    assert.equal(stage.name, 'copying')
    assert.equal(history.mayLackTombstones, mayLackTombstones)
  })
}

/** Fails a fetch with `error`, after `meanwhile` has run. Returns the state of the log when the session next wakes. */
async function failFetch(error: Error, meanwhile: (log: SourceLog) => void = () => {}) {
  const { source, session, clock, logOf } = await setUp()
  const log = logOf()
  const seen = new Promise(resolve => {
    source.on.MirrorFetch = () => {
      meanwhile(log)
      const read = () => resolve({ stage: log.stage.name, outage: log.outage?.message ?? null })
      let looks = 0
      session.until(() => ++looks > 1).then(read, () => resolve({ hasSessionEnded: true }))
      return Promise.reject(error)
    }
  })
  return clock.run(seen)
}

function passNewCheck(log: SourceLog): void {
  log.requireRecheck()
  log.passCheck(true)
}

const damage = () => new InvalidRecordError('CORRUPT_MESSAGE', 'bad')

test('an outage during a fetch leads to a check', async () => {
  assert.deepEqual(await failFetch(outage()), { stage: 'checking', outage: 'no answer' })
})

test('an outage during a fetch leads to a check even if the log has passed one meanwhile', async () => {
  assert.deepEqual(await failFetch(outage(), passNewCheck), { stage: 'checking', outage: 'no answer' })
})

test('an outage during a fetch does not affect a partition that has stopped meanwhile', async () => {
  assert.deepEqual(await failFetch(outage(), log => log.stop('why')), { stage: 'stopped', outage: null })
})

test('a damaged response stops the partition', async () => {
  assert.deepEqual(await failFetch(damage()), { stage: 'stopped', outage: null })
})

test('a damaged response is ignored if the log has passed a new check meanwhile', async () => {
  assert.deepEqual(await failFetch(damage(), passNewCheck), { stage: 'copying', outage: null })
})

test('a bug in a fetch ends the session', async () => {
  assert.deepEqual(await failFetch(new Error('bug')), { hasSessionEnded: true })
})

test('failed checks are repeated ever more rarely, and a source that only refuses is not seen', async () => {
  const { source, target, session, clock, logOf } = await setUp()
  source.errorOf = () => ErrorCode.KAFKA_STORAGE_ERROR
  await clock.advance(200)
  const { sourceSeenAt } = session
  assert.equal(sourceSeenAt, 1000)
  await clock.advance(2000)
  assert.ok(logOf().outage!.count > 5 && logOf().outage!.count < 15, `${logOf().outage!.count} attempts`)
  source.errorOf = () => 0
  source.write('t', 'b')
  await clock.advance(1000)
  assert.equal(target.read('t'), 'a b')
  assert.equal(logOf().outage, null)
  assert.equal(session.sourceSeenAt > sourceSeenAt, true)
})

test('a throttled response is no error, and one of a replaced leader is not copied', async () => {
  const { source, target, session, clock, logOf } = await setUp()
  source.errorOf = () => ErrorCode.THROTTLING_QUOTA_EXCEEDED
  await clock.advance(200)
  assert.deepEqual(logOf().stage, { name: 'copying', outage: null })
  assert.equal(session.silences.sinceAt(logOf()), null)
  source.errorOf = () => 0
  source.write('t', 'x')
  inFlight(source, 'MirrorFetch', () => {
    source.log('t').truncate(1)
    source.write('t', 'b')
    logOf().setLeader(1, 1, 0)
    logOf().passCheck(true)
  })
  await clock.advance(200)
  assert.equal(target.read('t'), 'a b')
})

for (const { title, written, copied } of [
  { title: 'after the intact batches of its response', written: 'b c', copied: 'a b' },
  { title: 'if it is the first of its response', written: 'b', copied: 'a' },
]) {
  test(`a damaged batch stops the partition ${title}, and that is stored`, async () => {
    const { source, target, session, state, clock } = await setUp()
    source.write('t', written)
    const { bytes } = source.log('t').batches.at(-1)!
    bytes[bytes.length - 2]! ^= 1
    await clock.advance(200)
    const { stopped, isSourceDamaged } = state.histories.get('t-0')!
    assert.equal(target.read('t'), copied)
    assert.equal(isSourceDamaged, true)
    assert.equal(session.signal.aborted, false)
    assert.match(stopped!, /damaged batch at or after offset/)
  })
}

for (const { title, start, copied } of [
  { title: 'deleted records are skipped', start: 2, copied: 'a _ c' },
  { title: 'the copy is padded if the source has deleted all records', start: 3, copied: 'a _ FILLER' },
]) {
  test(title, async () => {
    const { source, target, state, clock, logOf } = await setUp()
    source.write('t', 'b c')
    source.log('t').start = start
    await clock.advance(300)
    assert.equal(target.read('t'), copied)
    assert.equal(logOf().outage, null)
    assert.equal(source.count('DescribeProducers'), 0)
    assert.deepEqual(state.histories.get('t-0')!.deleted, { startOffset: 1, endOffset: start })
  })
}

for (const [condition, disturb] of Object.entries<(source: Model, log: SourceLog) => unknown>({
  'on the word of a replaced leader': (source, log) => inFlight(source, 'ListOffsets', () => log.setAbsent('gone')),
  'after another error than out of range': source =>
    (source.errorOf = api => (api === 'Fetch' ? ErrorCode.NOT_LEADER_OR_FOLLOWER : 0)),
})) {
  test(`no deleted records are skipped ${condition}`, async () => {
    const { source, clock, logOf } = await setUp()
    source.write('t', 'b c')
    source.log('t').start = 2
    disturb(source, logOf())
    await clock.advance(150)
    assert.equal(logOf().fetchOffset, 1)
    assert.equal(logOf().history.deleted, undefined)
  })
}

for (const start of [2, 3]) {
  test(`a skip to offset ${start} is taken back if the log that answers the next fetch starts earlier`, async () => {
    const { source, target, clock } = await setUp()
    source.write('t', 'b c')
    source.log('t').start = start
    inFlight(source, 'ListOffsets', () => (source.log('t').start = 0))
    await clock.advance(600)
    assert.equal(target.read('t'), 'a b c')
  })
}

test('a fetch out of range at the log start offset is an outage', async () => {
  const { source, clock, logOf } = await setUp()
  source.log('t').start = 1
  source.errorOf = api => (api === 'Fetch' ? ErrorCode.OFFSET_OUT_OF_RANGE : 0)
  await clock.advance(150)
  assert.match(logOf().outage!.message, /OFFSET_OUT_OF_RANGE/)
})

test('if too few offsets are deleted for all markers, the producer that has written last stays open', async () => {
  const models = new Models('')
  const log = models.source.log('t')
  for (const producerId of [1, 2]) log.write(['a'], { producerId, producerEpoch: 0, isTransactional: true })
  const { source, clock, logOf } = await setUp(models)
  const activeProducers = [{ producerId: 1, currentTxnStartOffset: 0 }]
  source.on.DescribeProducers = () => ({ topics: [{ partitions: [{ errorCode: 0, activeProducers }] }] })
  source.write('t', 'x y')
  log.start = 3
  await clock.advance(300)
  assert.deepEqual([...logOf().transactions.open.keys()], [1])
})

for (const { title, before, after, configReads, missing } of [
  {
    title: 'are a loss if the configs, read again, do not explain them',
    before: {},
    after: {},
    configReads: 1,
    missing: { startOffset: 1, endOffset: 4 },
  },
  { title: 'are no loss if the topic has become compacted', before: {}, after: COMPACTED, configReads: 1 },
  { title: 'in a compacted topic need no look at its configs', before: COMPACTED, after: COMPACTED, configReads: 0 },
]) {
  test(`gaps ${title}`, async () => {
    const { source, clock, logOf } = await setUp(new Models('a', before))
    source.topics.get('t')!.options = after
    source.calls.length = 0
    for (const _ of [1, 2]) {
      source.write('t', '_ b')
      await clock.advance(130)
    }
    assert.equal(source.count('DescribeConfigs'), configReads)
    assert.deepEqual(logOf().history.missing, missing)
  })
}

const LOST_MARKER = 'the source may have lost or compacted the end of the transaction at offset 1'
const removeOpenBatch = (source: Model) => source.log('t').batches.splice(1, 1)

/** Copies an open transaction at offset 1. Then the source gets a gap and a record, and `change` runs. */
async function copyGapAfterOpenTransaction(change: (source: Model, log: SourceLog) => unknown) {
  const models = new Models('a +b', { ...COMPACTED, 'delete.retention.ms': '0' })
  const { source, target, session, clock, logOf } = await setUp(models)
  source.write('t', '_ c')
  change(source, logOf())
  await clock.advance(130)
  assert.equal(session.signal.aborted, false)
  return { copied: target.read('t'), stopped: logOf().stopped, hasOutage: logOf().outage !== null }
}

test('a gap after an open transaction is copied if the source still has that transaction', async () => {
  const found = await copyGapAfterOpenTransaction(() => {})
  assert.deepEqual(found, { copied: 'a b _ c', stopped: null, hasOutage: false })
})

test('a gap after an open transaction stops the partition if compaction has removed that transaction', async () => {
  const found = await copyGapAfterOpenTransaction(removeOpenBatch)
  assert.deepEqual(found, { copied: 'a b', stopped: LOST_MARKER, hasOutage: false })
})

test('a gap after an open transaction stops the partition if retention has deleted that transaction', async () => {
  const found = await copyGapAfterOpenTransaction(source => (source.log('t').start = 2))
  assert.deepEqual(found, { copied: 'a b', stopped: LOST_MARKER, hasOutage: false })
})

test('a gap after an open transaction waits while the source sends no records for that transaction', async () => {
  const found = await copyGapAfterOpenTransaction(source => (source.log('t').isSilent = offset => offset === 1))
  assert.deepEqual(found, { copied: 'a b', stopped: null, hasOutage: true })
})

test('the probe for an open transaction decides nothing if the partition is gone before its response', async () => {
  const found = await copyGapAfterOpenTransaction((source, log) => {
    let probes = 0
    const isSecondProbe = () => ++probes === 2
    removeOpenBatch(source)
    inFlight(source, 'Fetch', () => log.setAbsent('gone'), isSecondProbe)
  })
  assert.deepEqual(found, { copied: 'a b', stopped: 'gone', hasOutage: false })
})

test('partitions that are behind take turns, and being crowded out is no silence', async () => {
  const models = new Models('')
  for (const name of ['u', 'v']) models.source.create(name)
  const { source, session, clock, logOf } = await setUp(models)
  await clock.advance(100)
  const fetches: string[][] = []
  source.on.MirrorFetch = (send, { topics }) => {
    fetches.push(topics.map(({ topic }: { topic: string }) => topic))
    return clock.pause(1).then(send)
  }
  const add = session.silences.add.bind(session.silences)
  const silent: string[] = []
  session.silences.add = (log, now) => {
    silent.push(log.topic)
    add(log, now)
  }
  source.responseBytes = 1
  for (const name of ['u', 'v']) source.write(name, 'a b c')
  await clock.advance(20)
  assert.deepEqual(fetches, [
    ['t', 'u', 'v'],
    ['v', 'u', 't'],
    ['u', 'v', 't'],
    ['v', 'u', 't'],
    ['u', 'v', 't'],
    ['v', 't', 'u'],
  ])
  assert.deepEqual(silent, [])

  source.write('t', 'a')
  source.log('t').isSilent = () => true
  await clock.advance(500)
  assert.notEqual(session.silences.sinceAt(logOf('t')), null)
  assert.equal(session.silences.sinceAt(logOf('u')), null)
  source.log('t').isSilent = () => false
  await clock.advance(130)
  assert.equal(session.silences.sinceAt(logOf()), null)
})

for (const { title, leaders, bytesPerSecond = Infinity, maxBytes } of [
  { title: 'the pump of a single leader fetches up to 4 MiB', leaders: 1, maxBytes: 4 << 20 },
  {
    title: 'each leader has one pump for its own partitions, with a share of the bytes',
    leaders: 4,
    maxBytes: 3 << 20,
  },
  {
    title: 'a throttled pump fetches the bytes of a quarter of a second',
    leaders: 1,
    bytesPerSecond: 4000,
    maxBytes: 1000,
  },
]) {
  test(title, async () => {
    const models = new Models('')
    models.job.bytesPerSecond = bytesPerSecond
    for (let leader = 2; leader <= leaders; leader++) models.source.create(`t${leader}`)[0]!.leader = leader
    const { source, clock } = await setUp(models)
    await clock.advance(200)
    const requests: object[] = []
    source.on.MirrorFetch = edits((_, { topics, maxBytes, maxWaitMs }) =>
      requests.push({ topicCount: topics.length, maxBytes, maxWaitMs }),
    )
    await clock.advance(240)
    assert.deepEqual(requests, Array(leaders).fill({ topicCount: 1, maxBytes, maxWaitMs: 100 }))
  })
}

test('idle partitions are only swept, less often the more there are', async () => {
  const models = new Models('')
  for (const log of models.source.create('u', 499)) log.leader = 1
  const { source, clock, pump } = await models.open()
  const fetches: object[] = []
  source.on.MirrorFetch = (send, request) => {
    fetches.push({
      atMs: Math.round(clock.now() - 1000),
      topicCount: request.topics.length,
      maxWaitMs: request.maxWaitMs,
    })
    return Object.assign(request, { maxWaitMs: 0 }) && send()
  }
  await pump()
  while (fetches.length === 0) await clock.settle()
  source.write('t', 'a')
  await clock.advance(100)
  clock.jump(2000)
  await clock.advance(49)
  assert.deepEqual(fetches, [
    { atMs: 10, topicCount: 2, maxWaitMs: 100 },
    { atMs: 60, topicCount: 2, maxWaitMs: 100 },
    { atMs: 80, topicCount: 1, maxWaitMs: 29 },
    { atMs: 100, topicCount: 1, maxWaitMs: 9 },
    { atMs: 2110, topicCount: 2, maxWaitMs: 100 },
  ])
})

test('the throttle holds the pump back', async () => {
  const models = new Models('a b c d e f')
  models.source.responseBytes = 1
  models.job.bytesPerSecond = models.source.log('t').batches[0]!.bytes.length * 10
  const throttled = await setUp(models)
  await throttled.clock.advance(240)
  assert.equal(throttled.target.read('t'), 'a b c')
})

test('a slow target holds the pump back', async () => {
  const { source, target, clock, logOf } = await setUp()
  target.on.WriteCopies = send => clock.pause(1000).then(send)
  source.responseBytes = 1
  source.write('t', 'b c d')
  await clock.advance(500)
  assert.equal(logOf().endOffset, 2)
  assert.equal(logOf().storedOffset, 1)
})

test('the batches of a new leader are stored after those of the old one, and after their history', async () => {
  const { source, target, session, state, topics, clock } = await setUp()
  const epochsAtWrites: number[] = []
  let delayMs = 1000
  target.on.WriteCopies = async (send, { copies }) => {
    if (copies.writes[0].topicId !== target.topics.get('t')!.id) return send()
    epochsAtWrites.push(state.histories.get('t-0')!.epochs.length)
    await clock.pause(delayMs)
    return send()
  }
  source.write('t', 'b')
  await clock.advance(130)
  delayMs = 0
  Object.assign(source.log('t'), { leader: 2, epoch: 1 })
  source.write('t', 'c')
  await topics.sync()
  await clock.advance(1000)
  assert.equal(target.read('t'), 'a b c')
  assert.deepEqual(epochsAtWrites, [1, 2])
  assert.equal(session.signal.aborted, false)
})

test('a failed write ends the session and its fetches', async () => {
  const { source, target, session, pumps, clock, logOf } = await setUp()
  target.on.WriteCopies = fails(failure(ErrorCode.POLICY_VIOLATION))
  source.write('t', 'b')
  await clock.advance(200)
  assert.equal(session.signal.aborted, true)
  assert.equal(logOf().storedOffset, 1)
  source.calls.length = 0
  logOf().requireRecheck()
  pumps.startLoops()
  await clock.advance(200)
  assert.deepEqual(source.calls, [])
})

test('a response for a partition that is gone by now does not raise its lag', async () => {
  const { source, clock, logOf } = await setUp()
  source.write('t', 'b')
  inFlight(source, 'MirrorFetch', () => logOf().setAbsent('gone'))
  await clock.advance(50)
  assert.equal(logOf().stopped, 'gone')
  assert.equal(logOf().sourceEndOffset, 1)
})

// A lost segment that had an open transaction may have had its marker too.
for (const { title, lostBatches, copied, stopped } of [
  { title: 'after an open transaction is skipped', lostBatches: 0, copied: 'a b _ _ _ c', stopped: null },
  { title: 'that had an open transaction stops the partition', lostBatches: 1, copied: 'a b', stopped: LOST_MARKER },
]) {
  test(`a lost segment ${title}`, async () => {
    const { source, target, clock, logOf } = await setUp(new Models('a +b'))
    source.write('t', '_ _ _ +c')
    source.log('t').batches.splice(1, lostBatches)
    await clock.advance(130)
    assert.equal(target.read('t'), copied)
    assert.equal(logOf().stopped, stopped)
  })
}
