import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { InvalidRecordError } from '#protocol/records/error.js'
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

test('a commit goes straight to a first copy, and is staged with all after it once a checkpoint needs that', async () => {
  for (const [isUnfinished, windowOffset, expected] of [
    [true, Infinity, 'a b c COMMIT d'],
    [true, 0, 'a b'],
    [false, Infinity, 'a b'],
  ] as const) {
    const { source, target, stored, state, clock, logOf } = await setUp()
    await stored.update(() => ({ topics: [['t', { ...state.topics.get('t')!, isUnfinished }]] }))
    logOf().transactions.windowOffset = windowOffset
    for (const words of ['b', '+c COMMIT', 'd']) {
      source.write('t', words)
      await clock.advance(130)
    }
    assert.deepEqual(
      [target.read('t'), logOf().storedOffset, stored.stagedBytes > 0],
      [expected, 5, expected === 'a b'],
    )
  }
})

test('half of the staging room is kept for what a checkpoint needs, and other partitions need no room', async () => {
  for (const [fill, neededOffset, storedOffset] of [
    [0.49, 0, 4],
    [0.5, 0, 3],
    [0.5, 3, 3],
    [0.99, 4, 4],
    [1, 4, 3],
  ]) {
    const models = new Models('a', {}, { stagedBytesMax: 10_000 })
    models.source.create('u')
    const { source, target, stored, clock, logOf } = await setUp(models)
    logOf().transactions.windowOffset = 0
    source.write('t', '+b COMMIT')
    await clock.advance(130)
    stored.stagedBytes = fill! * 10_000
    logOf().neededOffset = neededOffset!
    for (const topic of ['t', 'u']) source.write(topic, 'c')
    await clock.advance(250)
    assert.deepEqual([logOf().storedOffset, target.read('u')], [storedOffset, 'c'], `${fill} ${neededOffset}`)
  }
})

test('a new leader stops a diverged partition, but a replaced one gets 10 s to learn of that', async () => {
  for (const epoch of [3, 1]) {
    const models = new Models('')
    models.source.log('t').epoch = 2
    models.source.write('t', 'a b')
    const { source, state, topics, clock, logOf } = await setUp(models)
    source.log('t').truncate(1)
    source.log('t').epoch = epoch
    await topics.sync()
    await clock.advance(300)
    if (epoch === 1) {
      assert.deepEqual([logOf().stopped, /FENCED_LEADER_EPOCH/.test(logOf().outage!.message)], [null, true])
      clock.jump(logOf().outage!.sinceAt + 10_000 - clock.now())
      await clock.advance(0)
    }
    assert.match(state.histories.get('t-0')!.stopped!, /diverged: it lacks copied records before offset 2/)
  }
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
  assert.deepEqual([logOf().stage.name, session.signal.aborted], ['copying', false])
})

test('a last batch that is gone raises doubts only for a table of a source without topic ids', async () => {
  for (const [isModern, options, start, isSuspect] of [
    [false, COMPACTED, 1, true],
    [false, COMPACTED, 0, false],
    [false, {}, 1, false],
    [true, COMPACTED, 1, false],
  ] as const) {
    const models = new Models('a', options)
    models.source.isModern = isModern
    const { source, clock, logOf } = await setUp(models)
    source.log('t').start = start
    logOf().requireRecheck()
    await clock.advance(200)
    const { stage, history } = logOf()
    assert.deepEqual([stage.name, history.mayLackTombstones, history.skippedBefore], ['copying', isSuspect, undefined])
  }
})

test('a filler where the source has records is remembered', async () => {
  const models = new Models('a FILLER')
  const { source, state, clock, logOf } = await setUp(models)
  source.log('t').batches.pop()
  source.log('t').end = 1
  source.write('t', 'b')
  logOf().requireRecheck()
  await clock.advance(200)
  assert.equal(state.histories.get('t-0')!.skippedBefore, 2)
})

test('an error of a fetch leads to a check, damage stops the partition, and a bug ends the session', async () => {
  const damage = new InvalidRecordError('CORRUPT_MESSAGE', 'bad')
  const cases = [
    [outage(), null, 'checking no answer'],
    [outage(), 'copying', 'checking no answer'],
    [outage(), 'stopped', 'stopped undefined'],
    [damage, null, 'stopped undefined'],
    [damage, 'copying', 'copying undefined'],
    [new Error('bug'), null, 'ended'],
  ] as const
  for (const [error, meanwhile, expected] of cases) {
    const { source, session, clock, logOf } = await setUp()
    const log = logOf()
    const seen = new Promise(resolve => {
      source.on.MirrorFetch = () => {
        if (meanwhile === 'stopped') log.stop('why')
        if (meanwhile === 'copying') [log.requireRecheck(), log.passCheck(true)]
        const read = () => resolve(`${log.stage.name} ${log.outage?.message}`)
        let looks = 0
        session.until(() => ++looks > 1).then(read, () => resolve('ended'))
        return Promise.reject(error)
      }
    })
    assert.equal(await clock.run(seen), expected, `${error.message} ${meanwhile}`)
  }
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
  assert.deepEqual([target.read('t'), logOf().outage, session.sourceSeenAt > sourceSeenAt], ['a b', null, true])
})

test('a throttled response is no error, and one of a replaced leader is not copied', async () => {
  const { source, target, session, clock, logOf } = await setUp()
  source.errorOf = () => ErrorCode.THROTTLING_QUOTA_EXCEEDED
  await clock.advance(200)
  assert.deepEqual([logOf().stage, session.silences.sinceAt(logOf())], [{ name: 'copying', outage: null }, null])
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

test('a damaged batch stops the partition after the intact ones, and that is stored', async () => {
  for (const [words, expected] of [
    ['b c', 'a b'],
    ['b', 'a'],
  ] as const) {
    const { source, target, session, state, clock } = await setUp()
    source.write('t', words)
    const { bytes } = source.log('t').batches.at(-1)!
    bytes[bytes.length - 2]! ^= 1
    await clock.advance(200)
    const { stopped, isSourceDamaged } = state.histories.get('t-0')!
    assert.deepEqual([target.read('t'), isSourceDamaged, session.signal.aborted], [expected, true, false])
    assert.match(stopped!, /damaged batch at or after offset/)
  }
})

test('deleted records are skipped, and a log without any is padded', async () => {
  for (const [start, expected] of [
    [2, 'a _ c'],
    [3, 'a _ FILLER'],
  ] as const) {
    const { source, target, state, clock, logOf } = await setUp()
    source.write('t', 'b c')
    source.log('t').start = start
    await clock.advance(300)
    assert.deepEqual([target.read('t'), logOf().outage, source.count('DescribeProducers')], [expected, null, 0])
    assert.deepEqual(state.histories.get('t-0')!.deleted, { startOffset: 1, endOffset: start })
  }
})

test('nothing is skipped on the word of a replaced leader, or for another error', async () => {
  for (const isReplaced of [true, false]) {
    const { source, clock, logOf } = await setUp()
    source.write('t', 'b c')
    source.log('t').start = 2
    if (isReplaced) inFlight(source, 'ListOffsets', () => logOf().setAbsent('gone'))
    else source.errorOf = api => (api === 'Fetch' ? ErrorCode.NOT_LEADER_OR_FOLLOWER : 0)
    await clock.advance(150)
    assert.deepEqual([logOf().fetchOffset, logOf().history.deleted], [1, undefined])
  }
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

test('a gap is a loss only if the options, read again, do not explain it', async () => {
  for (const [before, after, reads, missing] of [
    [{}, {}, 1, { startOffset: 1, endOffset: 4 }],
    [{}, COMPACTED, 1, undefined],
    [COMPACTED, COMPACTED, 0, undefined],
  ] as const) {
    const { source, clock, logOf } = await setUp(new Models('a', before))
    source.topics.get('t')!.options = after
    source.calls.length = 0
    for (const _ of [1, 2]) {
      source.write('t', '_ b')
      await clock.advance(130)
    }
    assert.deepEqual([source.count('DescribeConfigs'), logOf().history.missing], [reads, missing])
  }
})

test('a gap after an open transaction is copied only if the source still has that transaction', async () => {
  const removed = /^a b the source may have lost or compacted the end of the transaction at offset 1$/
  const cases: [RegExp, (source: Model, replace: () => void) => unknown][] = [
    [/^a b _ c null$/, () => {}],
    [removed, source => source.log('t').batches.splice(1, 1)],
    [removed, source => (source.log('t').start = 2)],
    [/^a b null$/, source => (source.log('t').isSilent = offset => offset === 1)],
    [
      /^a b gone$/,
      (source, replace) => [source.log('t').batches.splice(1, 1), inFlight(source, 'Fetch', replace, isEarly)],
    ],
  ]
  let probes = 0
  const isEarly = () => ++probes === 2
  for (const [expected, change] of cases) {
    const models = new Models('a +b', { ...COMPACTED, 'delete.retention.ms': '0' })
    const { source, target, session, clock, logOf } = await setUp(models)
    source.write('t', '_ c')
    change(source, () => logOf().setAbsent('gone'))
    await clock.advance(130)
    assert.match(`${target.read('t')} ${logOf().stopped}`, expected)
    assert.deepEqual([session.signal.aborted, logOf().outage !== null], [false, expected.test('a b null')])
  }
})

test('partitions that are behind take turns, and being crowded out is no silence', async () => {
  const models = new Models('')
  for (const name of ['u', 'v']) models.source.create(name)
  const { source, session, clock, logOf } = await setUp(models)
  await clock.advance(100)
  const fetches: string[] = []
  source.on.MirrorFetch = (send, { topics }) => {
    fetches.push(topics.map(({ topic }: { topic: string }) => topic).join(''))
    return clock.pause(1).then(send)
  }
  const add = session.silences.add.bind(session.silences)
  session.silences.add = (log, now) => [fetches.push(`silent ${log.topic}`), add(log, now)]
  source.responseBytes = 1
  for (const name of ['u', 'v']) source.write(name, 'a b c')
  await clock.advance(20)
  assert.deepEqual(fetches, ['tuv', 'vut', 'uvt', 'vut', 'uvt', 'vtu'])
  source.write('t', 'a')
  source.log('t').isSilent = () => true
  await clock.advance(500)
  assert.deepEqual(
    ['t', 'u'].map(name => session.silences.sinceAt(logOf(name)) !== null),
    [true, false],
  )
  source.log('t').isSilent = () => false
  await clock.advance(130)
  assert.equal(session.silences.sinceAt(logOf()), null)
})

test('each leader has one pump for its own partitions, with a share of the bytes', async () => {
  for (const [leaders, bytesPerSecond, maxBytes] of [
    [1, Infinity, 4 << 20],
    [4, Infinity, 3 << 20],
    [1, 4000, 1000],
  ]) {
    const models = new Models('')
    models.job.bytesPerSecond = bytesPerSecond!
    for (let leader = 2; leader <= leaders!; leader++) models.source.create(`t${leader}`)[0]!.leader = leader
    const { source, clock } = await setUp(models)
    await clock.advance(200)
    const requests: string[] = []
    source.on.MirrorFetch = edits((_, one) => requests.push(`${one.topics.length} ${one.maxBytes} ${one.maxWaitMs}`))
    await clock.advance(240)
    assert.deepEqual(requests, Array(leaders).fill(`1 ${maxBytes} 100`))
  }
})

test('idle partitions are only swept, less often the more there are', async () => {
  const models = new Models('')
  for (const log of models.source.create('u', 499)) log.leader = 1
  const { source, clock, pump } = await models.open()
  const fetches: string[] = []
  source.on.MirrorFetch = (send, request) => {
    fetches.push(`${Math.round(clock.now() - 1000)} ms: ${request.topics.length} ${request.maxWaitMs}`)
    return Object.assign(request, { maxWaitMs: 0 }) && send()
  }
  await pump()
  while (fetches.length === 0) await clock.settle()
  source.write('t', 'a')
  await clock.advance(100)
  clock.jump(2000)
  await clock.advance(49)
  assert.deepEqual(fetches, ['10 ms: 2 100', '60 ms: 2 100', '80 ms: 1 29', '100 ms: 1 9', '2110 ms: 2 100'])
})

test('the throttle and a slow target hold the pump back', async () => {
  const models = new Models('a b c d e f')
  models.source.responseBytes = 1
  models.job.bytesPerSecond = models.source.log('t').batches[0]!.bytes.length * 10
  const throttled = await setUp(models)
  await throttled.clock.advance(240)
  assert.equal(throttled.target.read('t'), 'a b c')

  const { source, target, clock, logOf } = await setUp()
  target.on.WriteCopies = send => clock.pause(1000).then(send)
  source.responseBytes = 1
  source.write('t', 'b c d')
  await clock.advance(500)
  assert.deepEqual([logOf().endOffset, logOf().storedOffset], [2, 1])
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
  assert.deepEqual([target.read('t'), epochsAtWrites, session.signal.aborted], ['a b c', [1, 2], false])
})

test('a failed write ends the session and its fetches', async () => {
  const { source, target, session, pumps, clock, logOf } = await setUp()
  target.on.WriteCopies = fails(failure(ErrorCode.POLICY_VIOLATION))
  source.write('t', 'b')
  await clock.advance(200)
  assert.deepEqual([session.signal.aborted, logOf().storedOffset], [true, 1])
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
  assert.deepEqual([logOf().stopped, logOf().sourceEndOffset], ['gone', 1])
})

test('a lost segment stops the partition if it had an open transaction, whose marker it may have had too', async () => {
  for (const [lostBatches, expected] of [
    [0, /^a b _ _ _ c null$/],
    [1, /^a b the source may have lost or compacted the end of the transaction at offset 1$/],
  ] as const) {
    const { source, target, clock, logOf } = await setUp(new Models('a +b'))
    source.write('t', '_ _ _ +c')
    source.log('t').batches.splice(1, lostBatches)
    await clock.advance(130)
    assert.match(`${target.read('t')} ${logOf().stopped}`, expected)
  }
})
