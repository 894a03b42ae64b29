import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Checkpointer } from '#src/tools/mirror/checkpoints.js'
import { promoteMirror } from '#src/tools/mirror/promote.js'
import { listMirrors, readMirrorStatus } from '#src/tools/mirror/status.js'
import type { PromotionJob } from '#src/tools/mirror/types.js'
import { fails, failure, Models, outage, STATE_TOPIC } from './models.js'
import { at } from './verifying.js'

/** Sets up a mirror that has taken a checkpoint after the records 'a b', and has then fetched the records `later`. */
async function setUp(later = '', models = new Models('a b')) {
  const opened = await models.open()
  const { source, session, topics, clock } = opened
  source.groups.set('g', at(1))
  await opened.pump()
  await clock.advance(30)
  const schemas = { sync: async () => {}, catchUp: () => false }
  await clock.run(new Checkpointer(session, topics, {} as never, schemas).step())
  source.write('t', later)
  await clock.advance(130)
  session.end(null)
  models.said.length = 0
  const promote = (changes?: Partial<PromotionJob>) => clock.run(promoteMirror(models.promotion(changes)), 200)
  return { ...opened, models, promote }
}

const kindsOf = ({ missing }: { missing: readonly { kind: string }[] }) => missing.map(one => one.kind).join()

test('a promotion aborts what came after the checkpoint, sets start offsets and groups, and happens once', async () => {
  const models = new Models('a b')
  models.source.log('t').start = 1
  const { target, promote } = await setUp('+c COMMIT +d', models)
  target.groups.set('ottla-mirror.m', [])
  const result = await promote()
  assert.deepEqual([target.read('t'), target.log('t').start], ['_ b c ABORT d ABORT', 1])
  assert.deepEqual([[...target.groups.keys()], target.groups.get('g')![0]!.offset], [['g'], 1])
  assert.deepEqual([target.writerOf('t'), target.writerOf(STATE_TOPIC), models.said], ['', '', []])
  assert.equal(target.log(STATE_TOPIC, 1).start, target.log(STATE_TOPIC, 1).end, 'staged batches are deleted')
  const { abortedTransactions, ends, isCaughtUp, wasPromoted } = result
  const end = { topic: 't', partition: 0, endOffset: 5 }
  assert.deepEqual([abortedTransactions, ends, isCaughtUp, wasPromoted], [2, [end], false, false])
  assert.deepEqual(await promote(), { ...result, wasPromoted: true })
})

test('a promotion that fails at any request is completed by the next, which keeps the records of producers', async () => {
  for (let failingAt = 1, isDone = false; !isDone; failingAt++) {
    const { target, models, promote } = await setUp('+c COMMIT +d')
    let changes = 0
    target.on.WriteCopies =
      target.on.IncrementalAlterConfigs =
      target.on.DeleteGroups =
        send => (++changes === failingAt ? Promise.reject(outage()) : send())
    const message = await promote().then(
      () => '',
      (error: Error) => error.message,
    )
    isDone = changes < failingAt
    const isBegun = target.writerOf(STATE_TOPIC).startsWith('promotion')
    assert.match(message, isDone ? /^$/ : isBegun ? /^the promotion has begun.*no answer$/ : /^no answer$/)
    const isWritable = target.writerOf('t') === ''
    if (isWritable) target.write('t', '+new')
    const strict = { isStrict: true, waitMs: 1000, confirm: fails(new Error('asked')) }
    await promote(isBegun ? strict : {})
    assert.equal(target.read('t'), `a b c ABORT d ABORT${isWritable ? ' new' : ''}`, `${failingAt}`)
    assert.deepEqual([target.writerOf('t'), /was interrupted/.test(String(models.said))], ['', isBegun])
  }
})

test('nothing changes in a dry run, at a refusal, or with an incomplete copy in strict mode', async () => {
  const { target, promote } = await setUp()
  const confirm = fails(new Error('declined'))
  const plan = await promote({ isDryRun: true, waitMs: 1000, confirm })
  assert.deepEqual([kindsOf(plan), plan.ends], ['records-after-checkpoint', []])
  await assert.rejects(promote({ confirm }), /declined/)
  await assert.rejects(promote({ isStrict: true, confirm }), { status: 4, message: /--strict.*may be missing/ })
  await assert.rejects(promote({ signal: AbortSignal.abort(new Error('stop')) }), /stop/)
  target.on.WriteCopies = () => ({ copies: null })
  await assert.rejects(promote(), /cannot take records with their offsets/)
  assert.equal(target.writerOf(STATE_TOPIC), 'mirror:1:n:m')
})

test('a refusal names up to ten unfinished topics', async () => {
  for (const [count, hasCheckpoint, expected] of [
    [0, false, /first copy is unfinished/],
    [1, true, /first copy of 't0' is unfinished/],
    [10, false, /'t8', 't9' is unfinished/],
    [11, false, /'t9' and others is unfinished/],
  ] as const) {
    const models = new Models()
    const { stored } = await models.open()
    const row = { sourceId: null, id: 'id', isUnfinished: true, leftOutSinceMs: 0, options: {} }
    const rows = Array.from({ length: count }, (_, index) => [`t${index}`, row] as const)
    const checkpoint = hasCheckpoint && { checkpoint: { timeMs: 0 } as never }
    await stored.update(() => ({ ...checkpoint, topics: [['uncreated', { ...row, id: null }], ...rows] }))
    await assert.rejects(promoteMirror(models.promotion()), expected)
    if (count === 0)
      assert.equal((await promoteMirror(models.promotion({ acceptsUnfinished: true }))).checkpointMs, null)
  }
})

test('records that arrive while the user decides are waited for, or reported if the source is gone by then', async () => {
  for (const [isGone, expected] of [
    [false, '1 true a b c'],
    [true, '2 false a b'],
  ] as const) {
    const { source, target, clock, promote } = await setUp()
    let questions = 0
    const confirm = async () => {
      if (++questions > 1) return
      source.write('t', 'c')
      if (isGone) source.on.all = fails(outage())
      clock.jump(1001)
    }
    const { isCaughtUp } = await promote({ waitMs: 9000, confirm, isStrict: !isGone })
    assert.equal(`${questions} ${isCaughtUp} ${target.read('t')}`, expected)
  }
})

test('a promotion is caught up only if the copies end where the quiet checkpoint did', async () => {
  for (const words of ['', 'late']) {
    const { source, target, clock, promote } = await setUp()
    const confirm = async () => {
      source.on.all = fails(new Error('the source is not needed after a quick answer'))
      target.write('t', words)
      clock.jump(1000)
    }
    assert.equal((await promote({ waitMs: 9000, confirm })).isCaughtUp, words === '')
  }
})

test('a group that is ahead in the target is moved back only on request', async () => {
  for (const [groupOffsets, offset, kinds] of [
    [undefined, 2, 'records-after-checkpoint,group-ahead'],
    ['target', 2, 'records-after-checkpoint'],
    ['source', 1, 'records-after-checkpoint'],
  ] as const) {
    const { target, promote } = await setUp()
    target.groups.set('g', at(2))
    assert.equal(kindsOf(await promote({ groupOffsets, isDryRun: true })), kinds)
    assert.deepEqual([kindsOf(await promote({ groupOffsets })), target.groups.get('g')![0]!.offset], [kinds, offset])
  }
})

test('a claim is repeated while a mirror takes over, but not for ever, and gives way to a finished promotion', async () => {
  for (const [error, times, expected] of [
    [failure(ErrorCode.PRODUCER_FENCED), 2, /^false$/],
    [failure(ErrorCode.PRODUCER_FENCED), 50, /^error 90$/],
    [failure(ErrorCode.POLICY_VIOLATION), 1, /^error 44$/],
  ] as const) {
    const { target, promote } = await setUp()
    let attempts = 0
    target.on.IncrementalAlterConfigs = send => (++attempts <= times ? Promise.reject(error) : send())
    const outcome = promote().then(({ wasPromoted }) => String(wasPromoted))
    assert.match(await outcome.catch(({ message }) => message), expected)
  }
  const { models, promote } = await setUp()
  const confirm = async () => void (await promoteMirror(models.promotion()))
  assert.equal((await promote({ confirm })).wasPromoted, true)
})

test('a mark that cannot be deleted is a problem, and a bug is not explained as an interruption', async () => {
  for (const [error, expected] of [
    [failure(ErrorCode.GROUP_ID_NOT_FOUND), /^$/],
    [failure(ErrorCode.GROUP_AUTHORIZATION_FAILED), /^problem: Alerts report this mirror/],
    [new Error('bug'), /^bug$/],
  ] as const) {
    const { target, models, promote } = await setUp()
    target.on.DeleteGroups = fails(error)
    const outcome = promote().then(() => String(models.said))
    assert.match(await outcome.catch(({ message }) => message), expected)
  }
})

test('a name that is invalid, unknown or without a state is explained', async () => {
  const { target, clock, promote } = await setUp()
  assert.deepEqual(await listMirrors(target.client), ['m'])
  await assert.rejects(readMirrorStatus(target.client, '-m', clock), { status: 2 })
  await assert.rejects(promote({ name: 'other' }), /mirror 'other' does not exist/)
  target.create(STATE_TOPIC, 2)
  await assert.rejects(promote(), /has no mirror's state/)
  target.topics.delete(STATE_TOPIC)
  await assert.rejects(promote(), /the state topic of mirror 'm' was deleted/)
})

test('a promotion waits again if a checkpoint has found records while it compared the groups', async () => {
  const { source, target, clock, models, promote } = await setUp()
  await models.start()
  target.on.OffsetFetch = async send => {
    target.on = {}
    source.write('t', 'c')
    await clock.pause(1000)
    source.write('t', 'd')
    return send()
  }
  assert.deepEqual([(await promote({ waitMs: 9000 })).isCaughtUp, target.read('t')], [true, 'a b c d'])
})

test('a strict promotion refuses while the source has an open transaction', async () => {
  const { source, target, promote } = await setUp()
  source.write('t', '+open')
  source.transactions.set(7, 'Ongoing')
  const strict = { waitMs: 9000, isStrict: true }
  await assert.rejects(promote(strict), { status: 4, message: /Producer 7 has an open transaction in the source/ })
  source.write('t', 'COMMIT')
  assert.deepEqual([(await promote(strict)).missing, target.read('t')], [[], 'a b open COMMIT'])
})

test('a restarted mirror knows the transactions of the batches that it releases at its start', async () => {
  const { source, target, clock, models, promote } = await setUp('+c')
  source.write('t', 'COMMIT')
  const { session, topics, pump } = await models.open()
  await pump()
  await clock.advance(130)
  const { id } = target.topics.get('t')!
  target.on.WriteCopies = (send, { copies }) => (copies.writes[0].topicId === id ? Promise.reject(outage()) : send())
  const schemas = { sync: async () => {}, catchUp: () => false }
  await assert.rejects(clock.run(new Checkpointer(session, topics, {} as never, schemas).step()), /no answer/)
  target.on = {}
  assert.equal(target.read('t'), 'a b c')
  assert.deepEqual([(await promote({ waitMs: 9000, isStrict: true })).missing, target.read('t')], [[], 'a b c COMMIT'])
})

test('a strict promotion refuses a transaction that is not proven to be whole', async () => {
  const { models, promote } = await setUp()
  const { stored, state } = await models.open()
  await stored.update(() => ({ checkpoint: { ...state.values.checkpoint!, unprovenProducers: [7] } }))
  await assert.rejects(promote({ isStrict: true }), { status: 4, message: /producer 7 is not proven to be whole/ })
})
