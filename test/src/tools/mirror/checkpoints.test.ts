import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { LATEST } from '#src/kafka-client/leader-requests.js'
import { Checkpointer } from '#src/tools/mirror/checkpoints.js'
import type { SettingsFollower } from '#src/tools/mirror/settings-follower.js'
import { COMPACTED, edits, fails, failure, Models, outage } from './models.js'
import { at } from './verifying.js'

async function setUp(models = new Models()) {
  const opened = await models.open()
  const { session, topics, clock, state, source } = opened
  const others = { hasSchemas: true, hasSettings: true, syncSchemas: async () => {} }
  const settings = { syncWhileQuiet: async () => others.hasSettings } as SettingsFollower
  const schemas = { sync: () => others.syncSchemas(), catchUp: () => others.hasSchemas }
  const checkpointer = new Checkpointer(session, topics, settings, schemas)
  await opened.pump()
  const take = () => clock.run(checkpointer.step()).then(() => state.values.checkpoint!)
  const waits = () => checkpointer.listWaits().map(({ kind, topic = '' }) => `${kind} ${topic}`.trim())
  /** Runs `change` once during the next checkpoint, just after its final sample of the end offsets. */
  const afterCut = (change: () => unknown) => {
    source.on.Metadata = async (send, { topics }) => {
      if (topics !== null) return send()
      source.on.Metadata = undefined
      await change()
      return send()
    }
  }
  return { ...opened, checkpointer, others, take, waits, afterCut }
}

test('the first checkpoint waits for the first copy, and then finishes the topic', async () => {
  const models = new Models('a b c')
  models.source.log('t').isSilent = () => true
  const { source, session, state, clock, take, waits } = await setUp(models)
  assert.equal(await take(), undefined)
  assert.equal(session.hasCheckpoint, false)
  assert.deepEqual(waits(), ['partition-behind t'])
  source.log('t').isSilent = () => false
  await clock.advance(200)
  assert.deepEqual(waits(), [])
  source.log('t').start = 1
  assert.equal((await take()).number, 1)
  assert.equal(session.hasCheckpoint, true)
  assert.deepEqual(waits(), ['partition-receiving t'])
  assert.deepEqual(state.cuts.get('t-0'), { topic: 't', partition: 0, startOffset: 1, endOffset: 3, lateCommits: [] })
  assert.equal(state.topics.get('t')!.isUnfinished, false)
  assert.equal(state.topics.get('t')!.leftOutSinceMs, null)
  assert.equal((await take()).number, 2)
  assert.deepEqual(waits(), [])
})

test('later checkpoints go on without an unfinished topic, but are not quiet', async () => {
  const models = new Models()
  for (const cluster of [models.source, models.target]) cluster.create('u')
  const { source, target, topics, state, clock, take, waits } = await setUp(models)
  assert.deepEqual((await take()).absentTopics, ['u'])
  target.topics.delete('u')
  source.write('u', 'x')
  source.log('u').isSilent = () => true
  clock.jump(3000)
  await topics.sync()
  await take()
  clock.jump(1000)
  const { number, isQuiet, absentTopics } = await take()
  assert.equal(number, 3)
  assert.equal(isQuiet, false)
  assert.deepEqual(absentTopics, [])
  assert.equal(state.topics.get('u')!.isUnfinished, true)
  assert.deepEqual(waits(), ['partition-behind u'])
})

test('a stopped partition keeps its cut and its offsets, and its topic is left out since the last checkpoint', async () => {
  const models = new Models()
  models.source.create('u', 2)
  models.source.write('u', 'x y', 1)
  models.source.log('u', 1).start = 1
  models.source.groups.set('g', [{ ...at(1)[0]!, topic: 'u', partition: 1 }])
  const { source, state, clock, logOf, take, waits } = await setUp(models)
  await clock.advance(100)
  const { timeMs } = await take()
  const before = structuredClone([state.cuts.get('u-1'), ...state.offsets])
  logOf('u', 1).stop('why')
  source.groups.set('g', [{ ...at(2)[0]!, topic: 'u', partition: 1 }])
  for (const _ of [1, 2]) {
    clock.jump(3000)
    assert.equal((await take()).isQuiet, true)
    assert.equal(state.topics.get('u')!.leftOutSinceMs, timeMs)
  }
  clock.jump(3000)
  assert.deepEqual([state.cuts.get('u-1'), ...state.offsets], before)
  assert.deepEqual(waits(), [])
})

/** Takes a first checkpoint, which has a new record. `isQuietAfter` takes the next one after a pause. */
async function setUpQuiet() {
  const opened = await setUp()
  const isQuietAfter = async (ms: number) => {
    opened.clock.jump(ms)
    return (await opened.take()).isQuiet
  }
  assert.equal(await isQuietAfter(1000), false)
  return { ...opened, isQuietAfter }
}

test('a checkpoint is quiet after 750 ms without records, if schemas and settings were read again', async () => {
  const { others, isQuietAfter } = await setUpQuiet()
  assert.equal(await isQuietAfter(749), false)
  assert.equal(await isQuietAfter(1), true)
  for (const part of ['hasSchemas', 'hasSettings'] as const) {
    others[part] = false
    assert.equal(await isQuietAfter(0), false, part)
    others[part] = true
  }
})

test('a checkpoint is not quiet until a partition that may lack tombstones has been checked', async () => {
  const { session, logOf, waits, isQuietAfter } = await setUpQuiet()
  logOf().suspectTombstones()
  assert.equal(await isQuietAfter(1000), false)
  assert.deepEqual(waits(), ['unproven-tombstones t'])
  session.withDeletedKeys.add(logOf())
  assert.equal(await isQuietAfter(1000), true)
  assert.deepEqual(waits(), [])
})

test('a quiet checkpoint does not wait for a check of tombstones that an open transaction delays', async () => {
  const { source, clock, logOf, isQuietAfter } = await setUpQuiet()
  assert.equal(await isQuietAfter(1000), true)
  logOf().suspectTombstones()
  source.write('t', '+b')
  await clock.advance(600)
  assert.equal(await isQuietAfter(0), false)
  assert.equal(await isQuietAfter(1000), true)
})

/** Mirrors three records. `rowsAfter` commits or deletes a group's offset, and returns the next checkpoint's rows. */
async function setUpGroup() {
  const { source, state, clock, take } = await setUp(new Models('a b c'))
  const rowsAfter = async (committed: number | 'deleted') => {
    source.groups.set('g', committed === 'deleted' ? [] : at(committed))
    await take()
    return [...state.offsets.values()].map(({ offset, highest, goneSinceMs }) => ({
      offset,
      highest,
      isGone: goneSinceMs !== null,
    }))
  }
  return { clock, rowsAfter }
}

test("a group's offset is stored from 0 up to the cut, with its highest value", async () => {
  const { rowsAfter } = await setUpGroup()
  assert.deepEqual(await rowsAfter(-1), [])
  assert.deepEqual(await rowsAfter(0), [{ offset: 0, highest: 0, isGone: false }])
  assert.deepEqual(await rowsAfter(9), [{ offset: 3, highest: 3, isGone: false }])
  assert.deepEqual(await rowsAfter(1), [{ offset: 1, highest: 3, isGone: false }])
})

test('a deleted offset is forgotten after 8 days', async () => {
  const { clock, rowsAfter } = await setUpGroup()
  for (const offset of [3, 1]) await rowsAfter(offset)
  const gone = { offset: 1, highest: 3, isGone: true }
  assert.deepEqual(await rowsAfter('deleted'), [gone])
  clock.jump(8 * 86_400_000)
  assert.deepEqual(await rowsAfter('deleted'), [gone])
  clock.jump(1)
  assert.deepEqual(await rowsAfter('deleted'), [])
})

test('the offsets of a group are gone only if its coordinator says so', async () => {
  const { source, session, state, take } = await setUp(new Models('a b c'))
  const [refused, asked] = [new Set<string>(), [] as string[]]
  source.on.OffsetFetch = async send => ({
    groups: ((await send()) as { groups: { groupId: string }[] }).groups.map(group => {
      asked.push(group.groupId)
      return { ...group, errorCode: refused.has(group.groupId) ? ErrorCode.GROUP_AUTHORIZATION_FAILED : 0 }
    }),
  })
  const listGone = () => [...state.offsets.values()].filter(row => row.goneSinceMs !== null).map(row => row.group)
  for (const group of ['readable', 'unreadable', 'hidden', 'deleted']) source.groups.set(group, at(1))
  await take()
  for (const group of ['hidden', 'deleted']) source.groups.delete(group)
  for (const group of ['hidden', 'unreadable']) refused.add(group)
  await take()
  const reported = session.problems.get('groups')!.map(({ group }) => group)
  assert.equal(state.offsets.size, 4)
  assert.deepEqual(listGone(), ['deleted'])
  assert.deepEqual(reported, ['unreadable', 'hidden'])

  asked.length = 0
  await take()
  assert.deepEqual([...new Set(asked)].sort(), ['hidden', 'readable', 'unreadable'])

  // Make the target refuse the offsets of more than 100 groups, because the report names only the first 100 groups.
  for (let number = 0; number < 100; number++) refused.add(`g${number}`)
  for (const group of refused) if (group !== 'hidden') source.groups.set(group, at(1))
  await take()
  assert.deepEqual(listGone(), ['deleted'])
})

test('offsets are exact only if all groups were read, and their commits are readable or the source is still', async () => {
  const { source, session, state, clock, take } = await setUp()
  const isExact = async () => (await take()).hasExactOffsets
  assert.equal(await isExact(), true)
  source.groups.set('g', at(1))
  assert.equal(await isExact(), false)
  clock.jump(750)
  assert.equal(await isExact(), true)
  source.on.OffsetFetch = edits(({ groups }) => (groups[0].errorCode = ErrorCode.GROUP_AUTHORIZATION_FAILED))
  assert.equal(await isExact(), false)
  assert.deepEqual(
    state.problems.map(({ kind }) => kind),
    ['group-not-copied'],
  )
  source.on = {}
  session.problems.set('hidden', [{ kind: 'source-hides-groups', text: 'Hidden.' }])
  assert.equal(await isExact(), false)
})

test('a mirror that copies no groups stores no offsets, and does not call them exact', async () => {
  const { source, state, take } = await setUp(new Models('a', {}, { copiesGroups: false }))
  source.groups.set('g', at(1))
  assert.equal((await take()).hasExactOffsets, false)
  assert.equal(state.offsets.size, 0)
})

test('what changes after the cut abandons the checkpoint, and the status tells why once it is overdue', async () => {
  const { source, state, clock, checkpointer, take, waits, afterCut } = await setUp()
  const changes = [
    [() => source.create('u'), /partitions were added/],
    [() => source.create('__consumer_offsets'), /partitions were added/],
    [() => source.log('t').epoch++, /t-0 has a new leader/],
  ] as const
  const { Metadata } = source.handlers
  source.handlers.Metadata = request => {
    const { topics, ...rest } = Metadata!(request) as { topics: { name: string }[] }
    return { ...rest, topics: topics.map(one => ({ ...one, isInternal: one.name.startsWith('__') })) }
  }
  for (const [change, reason] of changes) {
    await clock.advance(200)
    await take()
    const { number } = await take()
    afterCut(change)
    await assert.rejects(take(), reason)
    assert.equal(state.values.checkpoint!.number, number)
    assert.deepEqual(waits(), [])
  }
  clock.jump(2000)
  assert.deepEqual(waits(), [])
  clock.jump(1)
  assert.deepEqual(waits(), ['task-failing', 'partition-behind t'])
  assert.match(checkpointer.listWaits()[0]!.text, /has failed: t-0 has a new leader/)
  await take()
  clock.jump(2001)
  assert.deepEqual(waits(), [])
})

test('an overdue checkpoint names the partition whose records it waits for', async () => {
  const { source, clock, checkpointer, take, waits } = await setUp()
  await take()
  await take()
  source.write('t', 'b')
  source.log('t').isSilent = () => true
  void checkpointer.step()
  await clock.advance(10)
  assert.deepEqual(waits(), [])
  clock.jump(2000)
  assert.deepEqual(waits(), ['partition-behind t'])
})

/** Takes a checkpoint, and then lets the mirror fetch a committed transaction. */
async function setUpStagedCommit() {
  const opened = await setUp()
  await opened.take()
  opened.source.write('t', '+b COMMIT')
  await opened.clock.advance(200)
  return opened
}

test('a checkpoint releases its commits and stores the histories only once it has the schemas', async () => {
  const { target, session, state, others, logOf, take } = await setUpStagedCommit()
  others.syncSchemas = fails(outage())
  await assert.rejects(take(), /no answer/)
  assert.equal(target.read('t'), 'a')
  assert.equal(logOf().transactions.windowOffset, Infinity)

  others.syncSchemas = async () => {}
  logOf().remember({ caughtUpOffset: 1 })
  await take()
  assert.equal(target.read('t'), 'a b COMMIT')
  assert.equal(state.histories.get('t-0')!.caughtUpOffset, 1)
  assert.equal(session.signal.aborted, false)
})

for (const failingWrite of [1, 2]) {
  test(`the session ends if the target refuses write ${failingWrite} of a checkpoint`, async () => {
    const { target, session, take } = await setUpStagedCommit()
    let writes = 0
    const refuse = fails(failure(ErrorCode.POLICY_VIOLATION))
    target.on.WriteCopies = send => (++writes === failingWrite ? refuse() : send())
    await assert.rejects(take(), /error 44/)
    assert.equal(session.signal.aborted, true)
  })
}

/** Returns a function that takes a checkpoint. With `hasGap`, a gap and a transaction arrive just after its cut. */
async function setUpGaps(options: Record<string, string>) {
  const { source, clock, take, afterCut } = await setUp(new Models('+a COMMIT', options))
  return async ({ hasGap }: { hasGap: boolean }) => {
    if (hasGap) afterCut(() => Promise.all([source.write('t', '_ +b COMMIT'), clock.pause(200)]))
    return { unprovenTables: (await take()).unprovenTables!.length }
  }
}

test('gaps beside transactions abandon at most three checkpoints of a compacted topic in a row', async () => {
  const take = await setUpGaps(COMPACTED)
  const abandoned = { message: 'records were removed from t-0' }
  await assert.rejects(take({ hasGap: true }), abandoned)
  assert.deepEqual(await take({ hasGap: false }), { unprovenTables: 0 })

  for (let count = 0; count < 3; count++) await assert.rejects(take({ hasGap: true }), abandoned)
  assert.deepEqual(await take({ hasGap: true }), { unprovenTables: 1 })
  assert.deepEqual(await take({ hasGap: false }), { unprovenTables: 0 })
})

test('gaps beside transactions abandon no checkpoint of a topic without compaction', async () => {
  const take = await setUpGaps({})
  for (const hasGap of [true, false, true, true, true, true, false]) {
    assert.deepEqual(await take({ hasGap }), { unprovenTables: 0 })
  }
})

test('an empty tail becomes padding, unless records turn up that are not stored yet', async () => {
  const { source, target, state, clock, logOf, take, afterCut } = await setUp(new Models('+a COMMIT _'))
  logOf().seeEmptyTail(3, clock.wallTime())
  await clock.advance(250)
  await take()
  assert.equal(state.cuts.get('t-0')!.endOffset, 2)
  assert.equal(state.cuts.get('t-0')!.paddedEndOffset, 3)
  target.on.WriteCopies = send => clock.pause(1000).then(send)
  afterCut(() => Promise.all([source.write('t', '+b'), clock.pause(200)]))
  await assert.rejects(take(), /t-0 has new records after a gap/)
})

test('the pause between checkpoints is short while batches are staged, and grows with the source', async () => {
  const { source, session, state, clock, checkpointer, take } = await setUp()
  const restAfter = async (change: () => unknown) => {
    await take()
    const startedAt = clock.now()
    change()
    return (await clock.run(checkpointer.rest().then(() => clock.now()))) - startedAt
  }
  assert.equal(await restAfter(() => {}), 800)
  assert.equal(await restAfter(() => source.write('t', '+b COMMIT')), 100)
  const row = { ...at(0)[0]!, group: 'g', type: 'classic', highest: 0, goneSinceMs: null }
  const addOffsets = () => Array.from({ length: 9999 }, (_, key) => state.offsets.set(`${key}`, row))
  assert.equal(await restAfter(addOffsets), 1000)
  state.offsets.clear()
  assert.equal(await restAfter(() => session.end(null)), 0)
})

test('commits that come too late for the cut are listed, and stay out of the copy', async () => {
  const { source, target, state, take } = await setUp()
  await take()
  // After each ListOffsets request, append the next element of `writes` to the source ('+b' is a transactional record).
  // The first request reads the start offsets, and the others read the end offsets. The mirror chooses the checkpoint's
  // offsets after the fifth reading of the end offsets.
  const writes = ['', '+b COMMIT', '', '', '+c COMMIT']
  source.on.ListOffsets = edits(() => source.write('t', writes.shift() ?? ''))
  await take()
  const { lateCommits, endOffset } = state.cuts.get('t-0')!
  assert.deepEqual(lateCommits, [4])
  assert.equal(endOffset, 5)
  assert.equal(target.read('t'), 'a b COMMIT c')
})

test('a share group without lag has finished what the mirror had seen before it asked', async () => {
  const { source, state, take } = await setUp(new Models('a b c'))
  source.on.ListGroups = () => ({ errorCode: 0, groups: [{ groupId: 's', groupType: 'Share' }] })
  const offsetsWithLag = async (lag: number) => {
    source.on.DescribeShareGroupOffsets = () => {
      const partitions = [{ errorCode: 0, partitionIndex: 0, startOffset: 1, lag }]
      return { groups: [{ errorCode: 0, topics: [{ topicName: 't', partitions }] }] }
    }
    await take()
    return [...state.offsets.values()].map(({ offset }) => offset)
  }
  assert.deepEqual(await offsetsWithLag(1), [1])
  assert.deepEqual(await offsetsWithLag(0), [3])
  assert.deepEqual(await offsetsWithLag(-1), [1])
})

test('a checkpoint names a share group that may have finished only some records after its start offset', async () => {
  const { source, take } = await setUp(new Models('a b c'))
  source.on.ListGroups = () => ({ errorCode: 0, groups: [{ groupId: 's', groupType: 'Share' }] })
  const namedWithLag = async (lag: number) => {
    const partitions = [{ errorCode: 0, partitionIndex: 0, startOffset: 1, lag }]
    source.on.DescribeShareGroupOffsets = () => ({
      groups: [{ errorCode: 0, topics: [{ topicName: 't', partitions }] }],
    })
    return (await take()).unprovenShareGroups
  }
  const [all, some] = [await namedWithLag(0), await namedWithLag(1)]
  const [none, unknown] = [await namedWithLag(2), await namedWithLag(-1)]
  assert.deepEqual({ all, some, none, unknown }, { all: [], some: ['s'], none: [], unknown: ['s'] })
})

/** Takes checkpoints until the partitions of topic 'u' are idle. Topic 't' stays busy, because it had a transaction. */
async function setUpIdle(partitions = 1) {
  const models = new Models('+a COMMIT')
  models.source.create('u', partitions)
  const opened = await setUp(models)
  await opened.clock.advance(1000)
  for (let count = 0; count < 4; count++) await opened.take()
  /** Takes a checkpoint, and returns the topics of each request for high watermarks. */
  const listSampled = async () => {
    const sampled: string[][] = []
    opened.source.on.ListOffsets = edits((_, { topics }) => {
      if (topics[0].partitions[0].timestamp === LATEST) sampled.push(topics.map((one: { name: string }) => one.name))
    })
    await opened.take()
    return sampled
  }
  return { ...opened, listSampled }
}

test('an idle partition is sampled once, after the busy ones, and its new records are in the checkpoint', async () => {
  const { source, target, state, logOf, listSampled } = await setUpIdle()
  source.write('u', 'x')
  assert.deepEqual(await listSampled(), [['t'], ['t'], ['u']])
  assert.equal(state.cuts.get('u-0')!.endOffset, 1)
  assert.equal(target.read('u'), 'x')
  assert.equal(logOf('u').transactions.isIdle, false)
})

test('a transaction in an idle partition abandons one checkpoint, and the next one samples all partitions', async () => {
  const { source, target, take } = await setUpIdle(2)
  source.write('u', '+x COMMIT', 0)
  await assert.rejects(take(), /u-0 was idle, and has a new transaction/)
  assert.equal(target.read('u', 0), '')
  source.write('u', '+y COMMIT', 1)
  await take()
  assert.equal(target.read('u', 0), 'x COMMIT')
  assert.equal(target.read('u', 1), 'y COMMIT')
})

test('a partition with an open transaction never becomes idle', async () => {
  const { transactions } = (await setUp(new Models('+a'))).logOf()
  for (let count = 0; count < 1000; count++) transactions.closeWindow()
  assert.equal(transactions.isIdle, false)
})

test('idle partitions add less to the pause between checkpoints', async () => {
  const { source, state, clock, checkpointer, take } = await setUpIdle(100)
  await take()
  const startedAt = clock.now()
  source.write('t', '+b COMMIT')
  const row = { ...at(0)[0]!, group: 'g', type: 'classic', highest: 0, goneSinceMs: null }
  for (let key = 0; key < 9999; key++) state.offsets.set(`${key}`, row)
  assert.equal((await clock.run(checkpointer.rest().then(() => clock.now()))) - startedAt, 1003)
})
