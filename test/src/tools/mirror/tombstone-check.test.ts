import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ZERO_UUID } from '#protocol/schema.js'
import { TombstoneChecks } from '#src/tools/mirror/tombstone-check.js'
import { COMPACTED, edits, Models } from './models.js'

/**
 * Sets up a mirror that has copied the records `copied`. The mirror suspects that compaction has removed tombstones
 * from the source before they were copied.
 */
async function setUp(copied: string) {
  const opened = await new Models(copied, COMPACTED).open()
  const { source, session, state, pump, logOf } = opened
  await pump()
  logOf().suspectTombstones()
  await session.storeHistories([logOf()])
  const checks = new TombstoneChecks(session)
  const check = async () => {
    await checks.step()
    if (session.withDeletedKeys.has(logOf())) return 'deleted'
    return state.histories.get('t-0')!.mayLackTombstones ? 'unknown' : 'complete'
  }
  /** Replaces the log of the source. */
  const rewrite = (words: string, timestamp = 1) => {
    Object.assign(source.log('t'), { batches: [], end: 0, timestamp })
    source.write('t', words)
  }
  return { ...opened, check, rewrite }
}

test('a value that the source lacks means a missed tombstone, unless its key has a later record', async () => {
  for (const [copied, atSource, expected] of [
    ['a=1 b=1', 'a=1 b=1', 'complete'],
    ['a=1 b=1', '_ b=1', 'deleted'],
    ['a=1 b=1 c=1', 'a=1 _ c=1', 'deleted'],
    ['a=1 a=2', '_ a=2', 'complete'],
    ['a=1 a= b=1', '_ _ b=1', 'complete'],
    ['keyless b=1', '_ b=1', 'complete'],
    ['a=1 _ _ b=1', 'a=1 c=1 d=1 b=1', 'complete'],
    ['a=1 b=1', '_ b=1 a=2', 'complete'],
    ['a=1 b=1', '_ b=1 c=1 a=2', 'complete'],
    ['a=1 b=1', '_ b=1 c=1 keyless', 'deleted'],
    ['a=1 a=2 b=1', 'a=1 _ b=1', 'deleted'],
    ['a=1 a=2 COMMIT', '_ _ COMMIT', 'deleted'],
  ] as const) {
    const { check, rewrite } = await setUp(copied)
    rewrite(atSource)
    assert.equal(await check(), expected, `${copied} / ${atSource}`)
  }
})

test('without topic ids, a last value that only the source has shows that its topic is a new one', async () => {
  for (const [copied, atSource, expected] of [
    ['a=1 b=1', 'a=1 b=1 c=1', 'complete'],
    ['_ a= b=1', 'c=1 _ b=1', 'deleted'],
    ['a=1 _ b=1', 'a=1 c= b=1', 'complete'],
    ['_ a=2', 'a=1 a=2', 'complete'],
    ['_ b=1', 'a=1 b=1 a=2', 'complete'],
    ['a=1 _ COMMIT', 'a=1 c=1 COMMIT', 'deleted'],
  ] as const) {
    const { check, rewrite, logOf } = await setUp(copied)
    logOf().topicId = ZERO_UUID
    rewrite(atSource)
    assert.equal(await check(), expected, `${copied} / ${atSource}`)
  }
})

test('a record of another time is another record, and records before a start offset do not count', async () => {
  const { check, rewrite } = await setUp('a=1')
  rewrite('a=1', 2)
  assert.equal(await check(), 'deleted')
  for (const side of ['source', 'target'] as const) {
    const opened = await setUp('a=1 b=1')
    opened.rewrite('_ b=1')
    opened[side].log('t').start = 1
    assert.equal(await opened.check(), 'complete', side)
  }
})

test('the check waits while a transaction is open, and leaves out partitions that are not copied or not suspect', async () => {
  assert.equal(await (await setUp('a=1 +b=1')).check(), 'unknown')
  const { source, session, logOf, check } = await setUp('a=1')
  const checksOf = async () => {
    source.calls.length = 0
    await new TombstoneChecks(session).step()
    return source.calls.length
  }
  logOf().stop('why')
  assert.deepEqual([await check(), await checksOf()], ['unknown', 0])
  logOf().remember({ stopped: null, mayLackTombstones: false })
  assert.equal(await checksOf(), 0)

  const models = new Models('a=1', COMPACTED)
  const behind = await models.open()
  await behind.topics.sync()
  behind.logOf().suspectTombstones()
  await new TombstoneChecks(behind.session).step()
  assert.equal(behind.logOf().history.mayLackTombstones, true)
})

test('a check that has found deleted keys is repeated ever more rarely, until new records repair them', async () => {
  const { source, clock, check, rewrite } = await setUp('a=1 b=1')
  rewrite('_ b=1')
  assert.equal(await check(), 'deleted')
  clock.jump(2000)
  assert.equal(await check(), 'deleted')
  source.write('t', 'a=2')
  clock.jump(15_999)
  assert.equal(await check(), 'deleted')
  clock.jump(1)
  assert.equal(await check(), 'complete')
})

test('values after the last suspect gap do not count, until the next gap', async () => {
  for (const hasNewGap of [false, true]) {
    const { source, target, clock, logOf, check, rewrite } = await setUp('a=1 b=1')
    rewrite('_ b=1')
    await check()
    rewrite('_ b=1 _ a=2')
    target.write('t', 'c=1 a=2')
    const records = Buffer.concat(target.log('t').batches.map(({ bytes }) => bytes))
    logOf().replay({ copy: logOf().copy, afterOffset: 0, endOffset: 4, records })
    logOf().seeEnd(source.log('t').end, 0)
    if (hasNewGap) logOf().suspectTombstones()
    clock.jump(2000)
    assert.equal(await check(), hasNewGap ? 'deleted' : 'complete')
  }
})

test('a gap that turns up during a check needs another check, and the end of the session proves nothing', async () => {
  const { source, session, clock, logOf, check } = await setUp('a=1')
  source.on.Fetch = edits(() => logOf().suspectTombstones())
  assert.equal(await check(), 'unknown')
  source.on = {}
  clock.jump(1999)
  assert.equal(await check(), 'unknown')
  clock.jump(1)
  source.on.Fetch = edits(() => session.end(new Error('ended')))
  await assert.rejects(check(), /ended/)
  assert.equal(logOf().history.mayLackTombstones, true)
})
