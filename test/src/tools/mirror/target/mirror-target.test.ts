import assert from 'node:assert/strict'
import { test } from 'node:test'
import { COPY_WRITER_OPTION } from '#src/config/copy-writer.js'
import { findCopies } from '#src/tools/mirror/target/mirror-target.js'
import type { Checkpoint, CutRow } from '#src/tools/mirror/target/state.js'
import { TargetWatch } from '#src/tools/mirror/target/target-watch.js'
import { batchesOf } from '../../transfer/batches.js'
import { ModelTarget, offsetRow, STATE_TOPIC, TOPIC_ROW } from './model-target.js'

/** Sets up a mirror target with these topics. Each has one partition with two records, and a checkpoint after them. */
async function mirrorOf(cuts: Record<string, Partial<CutRow>>) {
  const model = new ModelTarget()
  const first = await model.open()
  for (const [topic, cut] of Object.entries(cuts)) {
    model.create(topic)[0]!.write(['a', 'b'])
    await first.update(() => ({
      checkpoint: { absentTopics: [] } as never as Checkpoint,
      topics: [[topic, { ...TOPIC_ROW, id: model.cluster.topics.get(topic)!.id }]],
      cuts: [[`${topic}-0`, { topic, partition: 0, startOffset: 0, endOffset: 2, lateCommits: [], ...cut }]],
      offsets: [[topic, offsetRow('g', 1, { topic })]],
    }))
  }
  return Object.assign(model, { first })
}

test('a new writer claims the copies of its mirror, and no other topics', async () => {
  const model = await mirrorOf({ t: {} })
  model.create('other', 1, 'mirror:1:n:other')
  model.create('restored', 1, 'restore:1:n:m')
  model.cluster.create('plain')
  const { copies, state } = await model.open()
  assert.deepEqual(
    [...model.cluster.topics.values()].map(({ options }) => options[COPY_WRITER_OPTION]),
    ['mirror:2:n:m', 'mirror:2:n:m', 'mirror:1:n:other', 'restore:1:n:m', undefined],
  )
  assert.deepEqual([[...copies.keys()], copies.get('t-0')!.endOffset], [['t-0'], 2])
  assert.deepEqual([state.topics.get('t')!.sourceId, state.cuts.size, state.histories.size], ['source', 1, 0])
  assert.deepEqual([...(await findCopies(model.client, 'm')).keys()], ['t'])
})

test('a copy that the state does not know is stopped, and nothing of its predecessor applies to it', async () => {
  const model = await mirrorOf({ replaced: {}, created: {} })
  await model.first.update(() => ({ topics: [['created', { ...TOPIC_ROW, id: null }]] }))
  for (const name of ['replaced', 'lost']) model.create(name)
  const { state } = await model.open()
  assert.deepEqual([...state.histories.keys()], ['replaced-0', 'lost-0'])
  assert.match(state.histories.get('lost-0')!.stopped!, /state was lost/)
  assert.deepEqual([[...state.cuts.keys()], [...state.offsets.keys()]], [['created-0'], ['created']])
  assert.deepEqual(state.topics.get('created'), { ...TOPIC_ROW, id: model.cluster.topics.get('created')!.id })
  assert.deepEqual(state.values.checkpoint!.absentTopics, ['replaced', 'lost'])
})

test('a mirror forgets the topics that are no longer its copies, but a promotion may have released them', async () => {
  const model = await mirrorOf({ kept: {}, released: {}, deleted: {} })
  await model.first.update(() => ({ topics: [['never created', { ...TOPIC_ROW, id: null }]] }))
  model.cluster.topics.get('released')!.options = {}
  model.cluster.topics.delete('deleted')
  assert.equal((await model.open('promotion')).state.topics.size, 4)
  const { state, copies } = await model.open()
  assert.deepEqual([[...state.topics.keys()], [...copies.keys()]], [['kept'], ['kept-0']])
  assert.deepEqual(state.values.checkpoint!.absentTopics, ['released', 'deleted'])
})

test('a writer trusts only a broker that shows its claim, and all of whose answers come from itself', async () => {
  const stale = (model: ModelTarget) => {
    model.cluster.topics.get(STATE_TOPIC)!.options[COPY_WRITER_OPTION] = 'mirror:0:n:m'
  }
  const moving = (model: ModelTarget) =>
    Object.defineProperty(model.client, 'address', { value: model.now++, configurable: true })
  const unlisted = (model: ModelTarget) => Object.assign(model.client, { topics: async () => [] })
  for (const change of [stale, moving, unlisted]) {
    const model = new ModelTarget()
    model.cluster.before = () => change(model)
    await assert.rejects(model.open(), /LEADER_NOT_AVAILABLE/, change.name)
  }
})

test('a promotion pads only the copies that end where their empty tails begin, and aborts in all', async () => {
  const model = await mirrorOf({ a: { paddedEndOffset: 5 }, b: { endOffset: 1, paddedEndOffset: 5 }, c: {} })
  const target = await model.open('promotion')
  await target.padEmptyTails()
  assert.deepEqual([model.list('a'), model.list('b'), model.list('c')], ['0,4 filler', '0', '0'])
  await target.abortOpenTransactions()
  assert.deepEqual(
    model.writes.flatMap(({ abortsOpen, afterOffset }) => (abortsOpen ? afterOffset : [])),
    [5, 2, 2],
  )
})

test('start offsets follow the checkpoint, as far as the copies reach', async () => {
  const model = await mirrorOf({ a: { startOffset: 1 }, b: { startOffset: 9 }, c: {} })
  const target = await model.open()
  model.writes.length = 0
  for (const _ of [1, 2]) await target.followStartOffsets()
  assert.equal(model.writes.map(({ startOffset }) => startOffset).join(), '1,2')
  assert.equal([...target.copies.values()].map(({ startOffset }) => startOffset).join(), '1,2,0')
})

test('trimming deletes the changes before the last snapshot, and the released batches', async () => {
  const model = await mirrorOf({ t: {} })
  const target = await model.open()
  await target.update(() => ({ acls: [] }))
  await target.staging.append([{ key: null, value: null }])
  target.staging.neededOffset = 1
  await target.trim()
  assert.deepEqual([model.log(STATE_TOPIC).start, model.log(STATE_TOPIC, 1).start], [2, 1])
  assert.equal((await model.open()).state.cuts.size, 1)
})

test('the end of a copy rises only when the target has the records', async () => {
  const model = await mirrorOf({ t: {} })
  const target = await model.open()
  const copy = target.copies.get('t-0')!
  model.log('t').truncate(0)
  await assert.rejects(target.append([{ copy, afterOffset: 2, endOffset: 3, records: batchesOf('2') }]), /OUT_OF_ORDER/)
  assert.equal(copy.endOffset, 2)
})

test('the watch asks a copy for its end after each election, and notices lost records', async () => {
  const model = await mirrorOf({ t: {} })
  const target = await model.open()
  const watch = new TargetWatch(target)
  model.writes.length = 0
  model.log('t').start = 1
  for (const _ of [1, 2]) await watch.check()
  assert.deepEqual([model.writes.length, target.copies.get('t-0')!.startOffset], [1, 1])
  model.log('t').truncate(0)
  await assert.rejects(watch.check(), /OUT_OF_ORDER_SEQUENCE_NUMBER/)
})

test('the watch takes a copy for deleted when two listings in a row lack it', async () => {
  const model = await mirrorOf({ t: {} })
  const watch = new TargetWatch(await model.open())
  const { topics } = model.cluster
  const topic = topics.get('t')!
  for (const isListed of [true, false, true, false]) {
    if (isListed) topics.set('t', topic)
    else topics.delete('t')
    model.writes.length = 0
    await watch.check()
    if (!isListed) assert.deepEqual(model.writes, [])
  }
  await assert.rejects(watch.check(), /topic 't': UNKNOWN_TOPIC_ID/)
})
