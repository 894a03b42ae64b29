import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { MirrorSession } from '#src/tools/mirror/session.js'
import { ModelLog } from '../backup/model-cluster.js'
import { COMPACTED, edits, fails, failure, type Model, Models, outage, STATE_TOPIC } from './models.js'

const ID = { topic: 't', partition: 0 }
const CHECKPOINT = {
  ...{ number: 1, timeMs: 5, isQuiet: false, hasExactOffsets: true, unprovenProducers: [], absentTopics: [] },
  selection: { topics: [], exclude: [] },
}

const problemsOf = ({ problems }: MirrorSession, task = 'topics') => problems.get(task)!.map(({ text }) => text)
const copiesIn = ({ topics }: Model) => [...topics.keys()].filter(name => name !== STATE_TOPIC).join()
const refusesCreation = (errorCode: number) => () => ({ topics: [{ errorCode }] })
const refusesOptions = (errorCode: number) =>
  edits(({ results }) => results.map((one: object) => Object.assign(one, { errorCode })))
/** Returns a hook that applies `change` to each topic in a Metadata response. */
const listing = (change: (name: string) => object | false) =>
  edits(({ topics }) => topics.map((one: { name: string }) => Object.assign(one, change(one.name))))

test('only selected topics get copies, after their ACLs, and a pattern without a topic is reported', async () => {
  const models = new Models('a', {}, { selection: { topics: ['t*', '_*', 'x*'], exclude: ['t2'] } })
  for (const name of ['t2', 'other', '_schemas', '_internal', '_own']) models.source.create(name)
  models.source.on.Metadata = listing(name => name === '_internal' && { isInternal: true })
  const copiesAtAcls: string[] = []
  const { source, target, session, topics, logOf } = await models.open(async () => {
    await models.clock.pause(10)
    copiesAtAcls.push(copiesIn(models.target))
  })
  const synced = session.until(() => topics.hasSynced)
  await models.clock.run(Promise.all([topics.sync(), synced]))
  assert.deepEqual([copiesIn(target), logOf().leader], ['t,_own', 1])
  source.topics.get('t')!.logs.push(new ModelLog())
  source.topics.delete('_own')
  await topics.sync()
  assert.deepEqual([target.topics.get('t')!.logs.length, logOf('t', 1).leader, copiesAtAcls], [2, 1, ['']])
  assert.deepEqual(problemsOf(session), ["The source shows no topic that matches 'x*'."])
})

test('a topic is unfinished unless the last checkpoint proves that it is new', async () => {
  for (const [checkpoint, isUnfinished] of [
    [CHECKPOINT, false],
    [{ ...CHECKPOINT, absentTopics: ['t'] }, true],
    [{ ...CHECKPOINT, selection: { topics: [], exclude: ['t'] } }, true],
  ] as const) {
    const { source, target, stored, state, topics, clock } = await new Models().open()
    await stored.update(() => ({ checkpoint }))
    const rows: unknown[] = []
    target.on.CreateTopics = edits(() => rows.push(state.topics.get('t')))
    await topics.sync()
    const leftOutSinceMs = isUnfinished ? clock.wallTime() : null
    const options = { 'retention.ms': '-1' }
    const row = { sourceId: source.topics.get('t')!.id, id: null, isUnfinished, leftOutSinceMs, options }
    assert.deepEqual([...rows, state.topics.get('t')], [row, { ...row, id: target.topics.get('t')!.id }])
  }
})

test('a topic that cannot be copied is reported, absent from checkpoints, and tried again after 2 s', async () => {
  const writtenBy = (writer: string) => (cluster: Model) => {
    cluster.create('t')
    cluster.setWriter('t', writer)
  }
  const cases: [RegExp, (models: Models) => unknown][] = [
    [/the target has a topic of that name/, ({ target }) => target.create('t')],
    [/the target has a topic of that name/, ({ target }) => writtenBy('restore:1:n:x')(target)],
    [/mirror 'x' has it already/, ({ target }) => writtenBy('mirror:1:n:x')(target)],
    [/its restore at the source has not finished/, ({ source }) => writtenBy('restore:1:n:x')(source)],
    [/cannot be read: TOPIC_AUTH/, ({ source }) => (source.on.DescribeConfigs = refusesOptions(29))],
    [/POLICY_VIOLATION/, ({ target }) => (target.on.CreateTopics = refusesCreation(ErrorCode.POLICY_VIOLATION))],
  ]
  for (const [reason, prepare] of cases) {
    const models = new Models()
    const { source, target, session, topics, clock } = await models.open()
    prepare(models)
    await topics.sync()
    assert.match(problemsOf(session).join(), reason)
    assert.deepEqual([topics.listAbsent(), session.signal.aborted, models.said], [['t'], false, []])
    source.on = target.on = {}
    source.create('t')
    target.topics.delete('t')
    for (const [ms, absent] of [
      [2000, ['t']],
      [1, []],
    ] as const) {
      clock.jump(ms)
      await topics.sync()
      assert.deepEqual([topics.listAbsent(), problemsOf(session).length], [absent, absent.length])
    }
  }
})

test('checkpoints wait five minutes for a topic that may soon be there, and not for a deleted one', async () => {
  for (const prepare of [
    ({ target }: Models) => (target.on.CreateTopics = refusesCreation(ErrorCode.INVALID_REPLICATION_FACTOR)),
    ({ source }: Models) => (source.on.Metadata = listing(() => ({ partitions: [], errorCode: 5 }))),
  ]) {
    const models = new Models()
    const { source, topics, clock } = await models.open()
    prepare(models)
    for (const ms of [0, 297_000]) {
      clock.jump(ms)
      await topics.sync()
      assert.throws(() => topics.listAbsent(), /topic 't' has no copy yet/)
    }
    clock.jump(3000)
    await topics.sync()
    assert.deepEqual(topics.listAbsent(), ['t'])
    source.topics.delete('t')
    await topics.sync()
    assert.deepEqual(topics.listAbsent(), [])
  }
})

test('the session ends if nobody knows whether a copy was created', async () => {
  for (const error of [outage(), failure(ErrorCode.PRODUCER_FENCED), new Error('bug')]) {
    const { target, session, topics } = await new Models().open()
    target.on.CreateTopics = fails(error)
    await assert.rejects(topics.sync(), error)
    assert.equal(session.signal.reason, error)
  }
  const { source, target, session, topics } = await new Models().open()
  source.on.DescribeConfigs = refusesOptions(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  await assert.rejects(topics.sync(), /topic 't': UNKNOWN_TOPIC_OR_PARTITION/)
  assert.deepEqual([copiesIn(target), session.signal.aborted], ['', false])
})

test('the user is told of a chain of mirrors, and of another replication factor', async () => {
  const models = new Models('a', { 'ottla.copy.writer': 'mirror:1:n:x' })
  models.target.brokerCount = 1
  await (await models.open()).topics.sync()
  assert.match(models.said.join('\n'), /^note: .*factor is 1 instead of 2.*note: Topic 't' is itself mirrored/s)
})

test('a partition stops when the source no longer has it, and its copy does not grow', async () => {
  const cases: [RegExp, (models: Models) => unknown][] = [
    [/^null 1$/, () => {}],
    [/^null null$/, ({ source }) => (source.log('u', 1).leader = -1)],
    [/^null 0$/, ({ source }) => (source.log('u', 1).leader = 0)],
    [/^null null$/, ({ source }) => (source.on.Metadata = listing(() => ({ partitions: [], topicId: ZERO_UUID })))],
    [/was deleted at the source/, ({ source }) => source.topics.delete('u')],
    [/created again/, ({ source }) => source.create('u', 3)],
    [/no such partition/, ({ source }) => source.topics.get('u')!.logs.pop()],
    [/no longer selected/, ({ job }) => Object.assign(job.settings.selection, { exclude: ['u'] })],
  ]
  for (const [expected, change] of cases) {
    const models = new Models()
    models.source.create('u', 2)[1]!.leader = 1
    const { session, topics, logOf } = await models.open()
    await topics.sync()
    change(models)
    await topics.sync()
    assert.match(`${logOf('u', 1).stopped} ${logOf('u', 1).leader}`, expected)
    assert.deepEqual([session.logs.length, topics.listAbsent()], [3, []])
  }
})

test('nothing is read from another cluster at the address of the source', async () => {
  const models = new Models()
  models.source.create('u')
  const { source, topics, logOf } = await models.open()
  await topics.sync()
  source.topics.delete('u')
  await topics.sync()
  source.clusterId = 'other'
  await assert.rejects(topics.sync(), /another cluster \(other\) answers/)
  assert.deepEqual([logOf().leader, logOf('u').stage.name], [null, 'absent'])
})

test('of the brokers, the one with the latest leaders is believed', async () => {
  for (const views of [
    [[0], [1], [0]],
    [[], [-1], []],
    [[-1], [-1, -1], [-1]],
  ]) {
    const { source, topics } = await new Models().open()
    await topics.sync()
    const left = [...views]
    source.on.Metadata = edits(({ topics: [topic] }, request) => {
      if (request.topics !== null) return
      const [first] = topic.partitions
      topic.partitions = left.shift()!.map((leaderEpoch, partitionIndex) => ({ ...first, leaderEpoch, partitionIndex }))
    })
    await topics.sync()
    assert.equal(String(topics.listed.get('t')!.partitions.map(one => one.leaderEpoch)), String(views[1]))
  }
})

test('the id of a topic is stored when an upgraded source first tells it', async () => {
  const { source, state, topics, logOf } = await new Models().open()
  source.isModern = false
  for (const _ of [1, 2]) await topics.sync()
  assert.deepEqual([state.topics.get('t')!.sourceId, logOf().stopped], [null, null])
  source.isModern = true
  await topics.sync()
  const { id } = source.topics.get('t')!
  assert.deepEqual([state.topics.get('t')!.sourceId, logOf().topicId, logOf().stopped], [id, id, null])
})

test('the source is listed each second, and four times as often while a leader is lost', async () => {
  const { source, topics, clock, logOf } = await new Models().open()
  const interval = async () => {
    const before = source.calls.length
    for (let ms = 250; ms < 2000; ms += 250) {
      clock.jump(250)
      await topics.syncIfDue()
      if (source.calls.length > before) return ms
    }
    return null
  }
  await topics.syncIfDue()
  assert.equal(await interval(), 1000)
  logOf().fail(outage(), 0)
  assert.equal(await interval(), 250)
  source.topics.delete('t')
  await topics.sync()
  assert.equal(await interval(), 1000)
})

test('a source is probed for hidden names each minute, more often while it has some, and not if accepted', async () => {
  for (const [changes, isHiding, probedAt] of [
    [{}, false, '0,60'],
    [{}, true, '0,10,59'],
    [{ copiesGroups: false }, true, ''],
    [{ acceptsHidden: true }, true, ''],
  ] as const) {
    const { source, topics, clock } = await new Models('a', {}, changes).open()
    const times: number[] = []
    source.on.DescribeGroups = () => {
      times.push(clock.now() / 1000 - 1)
      return { groups: [{ errorCode: isHiding ? ErrorCode.GROUP_AUTHORIZATION_FAILED : 0 }] }
    }
    for (const seconds of [0, 9, 1, 49, 1]) {
      clock.jump(1000 * seconds)
      await topics.sync()
    }
    assert.deepEqual([times.join(), topics.mayHideGroups], [probedAt, isHiding && probedAt !== ''])
  }
})

test('a hidden schemas topic is a problem only if the mirror reads it', async () => {
  for (const [copiesSchemas, registry, count] of [
    [true, null, 1],
    [false, null, 0],
    [true, {}, 0],
  ] as const) {
    const models = new Models('a', {}, { copiesSchemas })
    Object.assign(models.job.source, { registry })
    models.source.on.Metadata = listing(name => name === '_schemas' && { errorCode: 29 })
    const { session, topics } = await models.open()
    await topics.sync()
    assert.deepEqual([problemsOf(session, 'hidden').length, topics.mayHideGroups], [count, false])
  }
})

test('a topic stays compacted, with the shortest retention of tombstones that it has had', async () => {
  const { source, topics, logOf } = await new Models().open()
  await topics.sync()
  for (const [policy, ms, expected] of [
    ['delete', 9, 'false 9 undefined'],
    ['compact', 50, 'true 50 true'],
    ['compact', 60, 'true 50 true'],
    ['compact', 40, 'true 40 true'],
    ['delete', 30, 'true 40 true'],
  ] as const) {
    source.topics.get('t')!.options = { 'cleanup.policy': policy, 'delete.retention.ms': String(ms) }
    await topics.readCompaction('t')
    const { compaction, history } = logOf()
    assert.equal(`${compaction.isOn} ${compaction.tombstoneMs} ${history.wasCompacted}`, expected)
  }
})

test('unreadable options count as compaction for now, but do not explain gaps for good', async () => {
  const models = new Models()
  await (await models.open()).topics.sync()
  const { source, session, topics, logOf } = await models.open()
  source.on.DescribeConfigs = refusesOptions(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  await topics.sync()
  await topics.syncOptions()
  assert.deepEqual([logOf().compaction, logOf().history.wasCompacted], [{ isOn: true, tombstoneMs: 0 }, undefined])
  assert.match(problemsOf(session, 'topic options').join(), /cannot be read/)
  source.on.DescribeConfigs = edits(({ results }) => (results[0].configs[0].value = 'compact'))
  await topics.readCompaction('t')
  assert.deepEqual([logOf().compaction.tombstoneMs, logOf().history.wasCompacted], [86_400_000, true])

  source.on = {}
  const next = await models.open()
  await next.topics.sync()
  const reads = source.count('DescribeConfigs')
  await next.topics.sync()
  assert.deepEqual([next.logOf().compaction.isOn, source.count('DescribeConfigs')], [false, reads])
})

test('changed options are applied, unless the target refuses them or the topic was created again', async () => {
  const { source, target, session, state, topics } = await new Models().open()
  await topics.sync()
  const retentionAfter = async (ms: string) => {
    source.topics.get('t')!.options['retention.ms'] = ms
    await topics.syncOptions()
    const values = [target.topics.get('t')!, state.topics.get('t')!].map(({ options }) => options['retention.ms'])
    return [...values, problemsOf(session, 'topic options').length]
  }
  assert.deepEqual(await retentionAfter('5'), ['5', '5', 0])
  source.calls.length = 0
  await retentionAfter('5')
  assert.deepEqual(source.calls, ['DescribeConfigs'])
  target.on.IncrementalAlterConfigs = fails(failure(ErrorCode.POLICY_VIOLATION))
  assert.deepEqual(await retentionAfter('6'), ['5', null, 1])
  target.on = {}
  source.create('t')
  assert.deepEqual(await retentionAfter('1'), ['5', null, 0])
  source.calls.length = 0
  await retentionAfter('1')
  assert.deepEqual(source.calls, [])
})

test('a new session continues after its staged batches, and forgets the losses that the user accepts', async () => {
  const models = new Models('a _ b')
  const { source, session, stored, clock, pump } = await models.open()
  await pump()
  const topic = { ...stored.state.topics.get('t')!, isUnfinished: false }
  await stored.update(() => ({ topics: [['t', topic]] }))
  source.write('t', '+c COMMIT')
  await clock.advance(200)
  session.end(null)
  for (const [allowGaps, sourceEndOffset, expected] of [
    [[], 1, [3, 5, 5, { startOffset: 1, endOffset: 2 }]],
    [['t'], 9, [3, 5, 9, null]],
  ] as const) {
    const progress = { ...ID, endOffset: 3, sourceEndOffset, currentMs: null, stopped: null }
    await (await models.open()).stored.update(() => ({ progress: [['t-0', progress]] }))
    Object.assign(models.job.settings, { allowGaps })
    const log = (await models.open()).logOf()
    assert.deepEqual([log.copy.endOffset, log.endOffset, log.sourceEndOffset, log.history.missing], expected)
  }
})

test('a table whose copy has lost records of the checkpoint is unproven, once', async () => {
  for (const [options, endOffset, known, expected] of [
    [COMPACTED, 2, [], [ID]],
    [COMPACTED, 2, [{ ...ID, topic: 'u' }], [{ ...ID, topic: 'u' }, ID]],
    [COMPACTED, 1, undefined, undefined],
    [{}, 2, [], []],
  ] as const) {
    const models = new Models('a', options)
    const { session, stored, pump } = await models.open()
    await pump()
    session.end(null)
    const checkpoint = { ...CHECKPOINT, ...(known && { unprovenTables: known }) }
    await stored.update(() => ({ checkpoint, cuts: [['t-0', { ...ID, startOffset: 0, endOffset, lateCommits: [] }]] }))
    for (const _ of [1, 2]) assert.deepEqual((await models.open()).state.values.checkpoint!.unprovenTables, expected)
  }
})

test('the user is told if the target may have compacted what the source now keeps', async () => {
  const models = new Models()
  const { source, topics } = await models.open()
  await topics.sync()
  const notesAfter = async (policy: string) => {
    source.topics.get('t')!.options['cleanup.policy'] = policy
    await topics.syncOptions()
    return models.said.filter(text => text.includes("'t' is no longer compacted")).length
  }
  source.topics.get('t')!.options['retention.ms'] = '5'
  assert.equal(await notesAfter('delete'), 0)
  assert.deepEqual(
    [await notesAfter('compact'), await notesAfter('compact,delete'), await notesAfter('delete')],
    [0, 0, 1],
  )
})

test('a topic without an id that was missing stays stopped after a restart, until its last batch is seen', async () => {
  for (const [isModern, words, expected] of [
    [false, 'a=1 b=1', null],
    [false, '_ _ c=1', /^the topic was deleted/],
    [true, '_ _ c=1', null],
  ] as const) {
    const models = new Models('a=1 b=1', COMPACTED)
    const source = Object.assign(models.source, { isModern })
    const first = await models.open()
    await first.pump()
    const topic = source.topics.get('t')!
    source.topics.delete('t')
    await first.topics.sync()
    first.session.end(new Error('stopped'))

    source.topics.set('t', topic)
    Object.assign(source.log('t'), { batches: [], end: 0 })
    source.write('t', words)
    const { pump, logOf } = await models.open()
    await pump()
    assert.match(String(logOf().stopped), expected ?? /^null$/, `${isModern} ${words}`)
  }
})
