import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CutSearch } from '#src/tools/mirror/source/cut-search.js'
import type { GroupReading } from '#src/tools/mirror/source/group-reading.js'
import type { TxnPart } from '#src/tools/transfer/source/cut.js'
import { logAt, modelSession, take } from './sources.js'

/**
 * Sets up the search for a checkpoint's end offsets, after the mirror has copied the batches `words`. The search reads
 * the source's end offset repeatedly, and `ends` lists the results. By default, the source ends where the mirrored log
 * ends.
 */
function searchAfter(words: string, ends: number[] = [], parts: Partial<TxnPart>[] = []) {
  const [world, log] = [modelSession(), logAt(0)]
  take(log, words)
  log.storedOffset = world.model.end = log.endOffset
  const events: string[] = []
  const commits = { ...log, topic: 'commits', leader: 2, parts, setSample: (...all: number[]) => sampled.push(all) }
  const sampled: number[][] = []
  world.source.create('commits')[0]!.end = 77
  const groups = { logs: [commits], catchUp: async () => events.push(await 'catch up') }
  world.source.before = api => {
    if (api === 'ListTransactions' && events.at(-1) !== 'ask') events.push('ask')
    if (api === 'ListOffsets' && search.samples[0]!.length < ends.length) world.model.end = ends[sampled.length]!
  }
  /**
   * The events that happen while the search waits.
   * The search must keep waiting until the last of them has happened.
   */
  const steps: (() => unknown)[] = []
  const until = async (isDone: () => boolean) => {
    await null
    for (const step of steps.splice(0)) {
      assert.equal(isDone(), false)
      step()
    }
    assert.equal(isDone(), true)
  }
  const search: CutSearch = new CutSearch(
    Object.assign(world.session, { until }),
    [log],
    groups as never as GroupReading,
  )
  return Object.assign(world, { log, search, events, sampled, steps })
}

test('without open transactions, two samples prove a cut as soon as the target has their records', async () => {
  const { log, search, steps, sampled, events } = searchAfter('0', [2, 3])
  assert.equal(log.transactions.windowOffset, 1)
  steps.push(
    () => take(log, '1 2'),
    () => Object.assign(log, { storedOffset: 2 }),
    () => Object.assign(log, { storedOffset: 3 }),
  )
  assert.deepEqual(await search.run(), { late: new Set(), guessed: [], assumed: [], isCausal: true })
  assert.deepEqual([search.samples, sampled.join(' '), events], [[[2, 3]], '0,77 1,77', ['catch up']])
  assert.deepEqual([log.transactions.windowOffset, log.neededOffset, log.sourceEndOffset], [2, 3, 3])
  search.close()
  assert.equal(log.transactions.windowOffset, Infinity)
})

test('an end that goes back abandons the checkpoint, and asks for a check of the history', async () => {
  for (const ends of [[1], [4, 3]]) {
    const { log, search } = searchAfter('0 1', ends)
    await assert.rejects(search.run(), /t-0 has a new leader, or records were removed/)
    assert.deepEqual([log.stage.name, search.samples], ['checking', [ends]])
  }
})

test('the wait for the records ends if the leader changes, or too many batches must be remembered', async () => {
  const [moved, full] = [searchAfter('0', [2]), searchAfter('0', [2])]
  moved.steps.push(() => moved.log.setLeader(null, 1, 0))
  await assert.rejects(moved.search.run(), /LEADER_NOT_AVAILABLE/)
  for (const size of [100_000, 100_001]) full.steps.push(() => Object.assign(full.log.transactions, { size }))
  await assert.rejects(full.search.run(), /too far behind/)
})

test('a partition that is being checked holds the checkpoint back, although the target has its records', async () => {
  const { log, session, model } = searchAfter('0')
  log.requireRecheck()
  const until = async (isDone: () => boolean) => assert.equal(isDone(), false)
  const groups = { logs: [], catchUp() {} } as never
  await new CutSearch(Object.assign(session, { until }), [log], groups).run()
  assert.equal(log.neededOffset, model.end)
})

test("an idle coordinator proves at once that its producer's open transaction has no marker", async () => {
  const { search, source, events } = searchAfter('0p7')
  source.transactions.set(7, 'Ongoing')
  assert.deepEqual([(await search.run()).assumed, events], [[], ['ask', 'catch up']])
})

test('a cut without proof is accepted only after two seconds and 24 samples', async () => {
  const [quick, slow] = [searchAfter('0p7'), searchAfter('0p7')]
  Object.assign(slow.session, { pause: async () => Object.assign(slow, { now: await 2000 }) })
  for (const { search } of [quick, slow]) assert.deepEqual((await search.run()).assumed, [7])
  assert.ok(quick.now >= 2000 && quick.now < 2600, `${quick.now}`)
  assert.equal(slow.sampled.length, 1 + 1 + 3 + 7 + 15)
})

test('a transaction whose coordinator never finishes its markers prevents the checkpoint', async () => {
  const { search, source } = searchAfter('0p7')
  source.transactions.set(7, 'PrepareCommit')
  await assert.rejects(search.run(), /the coordinator of producer 7 does not finish/)
})

test('the search goes on while a kept transaction has consumed the records of an aborted one', async () => {
  const part = (producerId: number, slots: number[], slot: number) => {
    const marker = { isCommit: true, offset: 1, slot, timestamp: 1 }
    return { partition: 'in-0', producerId, firstOffset: 0, epoch: 0, slots, marker, consumed: [] }
  }
  const consumer = { ...part(1, [0], 0), consumed: [{ partition: 'in-0', offset: 1 }] }
  const { search, sampled } = searchAfter('0', [], [consumer, part(2, [2], 2)])
  assert.deepEqual([(await search.run()).isCausal, sampled.length], [true, 5])
})
