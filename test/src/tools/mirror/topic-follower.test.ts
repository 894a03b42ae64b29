import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { MirrorSession } from '#src/tools/mirror/session.js'
import { ModelLog } from '../backup/model-cluster.js'
import { COMPACTED, edits, fails, failure, type Model, Models, outage, STATE_TOPIC } from './models.js'

const ID = { topic: 't', partition: 0 }
const CHECKPOINT = {
  ...{
    number: 1,
    timeMs: 5,
    isQuiet: false,
    hasExactOffsets: true,
    unprovenProducers: [],
    openProducers: [],
    unprovenTables: [],
    absentTopics: [],
  },
  selection: { topics: [], exclude: [] },
}

type Change = (models: Models) => unknown

const problemsOf = ({ problems }: MirrorSession, task = 'topics') => problems.get(task)!.map(({ text }) => text)
const copiesIn = ({ topics }: Model) => [...topics.keys()].filter(name => name !== STATE_TOPIC)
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
  const copiesAtAcls: string[][] = []
  const { source, target, session, topics, logOf } = await models.open(async () => {
    await models.clock.pause(10)
    copiesAtAcls.push(copiesIn(models.target))
  })
  const synced = session.until(() => topics.hasSynced)
  await models.clock.run(Promise.all([topics.sync(), synced]))
  assert.deepEqual(copiesIn(target), ['t', '_own'])
  assert.equal(logOf().leader, 1)
  source.topics.get('t')!.logs.push(new ModelLog())
  source.topics.delete('_own')
  await topics.sync()
  assert.equal(target.topics.get('t')!.logs.length, 2)
  assert.equal(logOf('t', 1).leader, 1)
  assert.deepEqual(copiesAtAcls, [[]])
  assert.deepEqual(problemsOf(session), ["The source shows no topic that matches 'x*'."])
})

for (const { title, checkpoint, isUnfinished } of [
  { title: 'is finished if the last checkpoint proves that it is new', checkpoint: CHECKPOINT, isUnfinished: false },
  {
    title: 'is unfinished if it was absent from the last checkpoint',
    checkpoint: { ...CHECKPOINT, absentTopics: ['t'] },
    isUnfinished: true,
  },
  {
    title: 'is unfinished if the last checkpoint has excluded it',
    checkpoint: { ...CHECKPOINT, selection: { topics: [], exclude: ['t'] } },
    isUnfinished: true,
  },
]) {
  test(`a topic ${title}`, async () => {
    const { source, target, stored, state, topics, clock } = await new Models().open()
    await stored.update(() => ({ checkpoint }))
    const rowsAtCreation: unknown[] = []
    target.on.CreateTopics = edits(() => rowsAtCreation.push(state.topics.get('t')))
    await topics.sync()
    const leftOutSinceMs = isUnfinished ? clock.wallTime() : null
    const options = { 'retention.ms': '-1' }
    const row = { sourceId: source.topics.get('t')!.id, id: null, isUnfinished, leftOutSinceMs, options }
    assert.deepEqual(rowsAtCreation, [row])
    assert.deepEqual(state.topics.get('t'), { ...row, id: target.topics.get('t')!.id })
  })
}

function createWrittenBy(cluster: Model, writer: string): void {
  cluster.create('t')
  cluster.setWriter('t', writer)
}

const OBSTACLES: { title: string; prepare: Change; reason: RegExp }[] = [
  {
    title: 'that the target has already',
    prepare: ({ target }) => target.create('t'),
    reason: /the target has a topic of that name/,
  },
  {
    title: 'that a restore writes to the target',
    prepare: ({ target }) => createWrittenBy(target, 'restore:1:n:x'),
    reason: /the target has a topic of that name/,
  },
  {
    title: 'that another mirror writes to the target',
    prepare: ({ target }) => createWrittenBy(target, 'mirror:1:n:x'),
    reason: /mirror 'x' has it already/,
  },
  {
    title: 'that a restore writes to the source',
    prepare: ({ source }) => createWrittenBy(source, 'restore:1:n:x'),
    reason: /its restore at the source has not finished/,
  },
  {
    title: 'whose configs cannot be read',
    prepare: ({ source }) => (source.on.DescribeConfigs = refusesOptions(ErrorCode.TOPIC_AUTHORIZATION_FAILED)),
    reason: /cannot be read: TOPIC_AUTH/,
  },
  {
    title: 'that the target refuses',
    prepare: ({ target }) => (target.on.CreateTopics = refusesCreation(ErrorCode.POLICY_VIOLATION)),
    reason: /POLICY_VIOLATION/,
  },
]
for (const { title, prepare, reason } of OBSTACLES) {
  test(`a topic ${title} is reported, absent from checkpoints, and tried again after 2 s`, async () => {
    const models = new Models()
    const { source, target, session, topics, clock } = await models.open()
    prepare(models)
    await topics.sync()
    assert.match(problemsOf(session).join(), reason)
    assert.deepEqual(topics.listAbsent(), ['t'])
    assert.equal(session.signal.aborted, false)
    assert.deepEqual(models.said, [])

    source.on = target.on = {}
    source.create('t')
    target.topics.delete('t')
    clock.jump(2000)
    await topics.sync()
    assert.deepEqual(topics.listAbsent(), ['t'])
    assert.equal(problemsOf(session).length, 1)

    clock.jump(1)
    await topics.sync()
    assert.deepEqual(topics.listAbsent(), [])
    assert.deepEqual(problemsOf(session), [])
  })
}

for (const [obstacle, prepare] of Object.entries<Change>({
  'the target has too few brokers': ({ target }) =>
    (target.on.CreateTopics = refusesCreation(ErrorCode.INVALID_REPLICATION_FACTOR)),
  'the source has no leader': ({ source }) =>
    (source.on.Metadata = listing(() => ({ partitions: [], errorCode: ErrorCode.LEADER_NOT_AVAILABLE }))),
})) {
  test(`checkpoints wait five minutes for a topic if ${obstacle}, and not for a deleted one`, async () => {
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
  })
}

for (const [cause, error] of Object.entries({
  'an outage': outage(),
  fencing: failure(ErrorCode.PRODUCER_FENCED),
  'a bug': new Error('bug'),
})) {
  test(`the session ends if ${cause} leaves it unknown whether a copy was created`, async () => {
    const { target, session, topics } = await new Models().open()
    target.on.CreateTopics = fails(error)
    await assert.rejects(topics.sync(), error)
    assert.equal(session.signal.reason, error)
  })
}

test('the session goes on if a topic vanishes before its copy is created', async () => {
  const { source, target, session, topics } = await new Models().open()
  source.on.DescribeConfigs = refusesOptions(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  await assert.rejects(topics.sync(), /topic 't': UNKNOWN_TOPIC_OR_PARTITION/)
  assert.deepEqual(copiesIn(target), [])
  assert.equal(session.signal.aborted, false)
})

test('the user is told of a chain of mirrors, and of another replication factor', async () => {
  const models = new Models('a', { 'ottla.copy.writer': 'mirror:1:n:x' })
  models.target.brokerCount = 1
  await (await models.open()).topics.sync()
  assert.match(models.said.join('\n'), /^note: .*factor is 1 instead of 2.*note: Topic 't' is itself mirrored/s)
})

/** Returns the log of partition u-1 after `change`. Its leader was node 1. Asserts that the copy does not grow. */
async function logAfter(change: Change) {
  const models = new Models()
  models.source.create('u', 2)[1]!.leader = 1
  const { session, topics, logOf } = await models.open()
  await topics.sync()
  change(models)
  await topics.sync()
  assert.equal(session.logs.length, 3)
  assert.deepEqual(topics.listAbsent(), [])
  return logOf('u', 1)
}

const LEADER_CHANGES: { title: string; change: Change; leader: number | null }[] = [
  { title: 'keeps its leader if nothing changes', change: () => {}, leader: 1 },
  { title: 'loses its leader', change: ({ source }) => (source.log('u', 1).leader = -1), leader: null },
  { title: 'moves to node 0', change: ({ source }) => (source.log('u', 1).leader = 0), leader: 0 },
  {
    title: 'has no leader if its topic is listed without an id and partitions',
    change: ({ source }) => (source.on.Metadata = listing(() => ({ partitions: [], topicId: ZERO_UUID }))),
    leader: null,
  },
]
for (const { title, change, leader } of LEADER_CHANGES) {
  test(`a partition ${title}, and does not stop`, async () => {
    const log = await logAfter(change)
    assert.equal(log.stopped, null)
    assert.equal(log.leader, leader)
  })
}

const STOPS: { title: string; change: Change; reason: RegExp }[] = [
  { title: 'is deleted', change: ({ source }) => source.topics.delete('u'), reason: /was deleted at the source/ },
  {
    title: 'is created again with more partitions',
    change: ({ source }) => source.create('u', 3),
    reason: /created again/,
  },
  {
    title: 'no longer has it',
    change: ({ source }) => source.topics.get('u')!.logs.pop(),
    reason: /no such partition/,
  },
  {
    title: 'is excluded',
    change: ({ job }) => Object.assign(job.settings.selection, { exclude: ['u'] }),
    reason: /no longer selected/,
  },
]
for (const { title, change, reason } of STOPS) {
  test(`a partition stops if its topic ${title}`, async () => {
    assert.match((await logAfter(change)).stopped!, reason)
  })
}

test('nothing is read from another cluster at the address of the source', async () => {
  const models = new Models()
  models.source.create('u')
  const { source, topics, logOf } = await models.open()
  await topics.sync()
  source.topics.delete('u')
  await topics.sync()
  source.clusterId = 'other'
  await assert.rejects(topics.sync(), /another cluster \(other\) answers/)
  assert.equal(logOf().leader, null)
  assert.equal(logOf('u').stage.name, 'absent')
})

// `latest` and `stale` are the leader epochs of the partitions that a broker lists.
for (const { title, latest, stale } of [
  { title: 'a higher leader epoch', latest: [1], stale: [0] },
  { title: 'a partition that the others lack', latest: [-1], stale: [] },
  { title: 'more partitions', latest: [-1, -1], stale: [-1] },
]) {
  test(`of three brokers, the one that lists ${title} is believed`, async () => {
    const { source, topics } = await new Models().open()
    await topics.sync()
    const views = [stale, latest, stale]
    source.on.Metadata = edits(({ topics: [topic] }, request) => {
      if (request.topics !== null) return
      const [first] = topic.partitions
      topic.partitions = views
        .shift()!
        .map((leaderEpoch, partitionIndex) => ({ ...first, leaderEpoch, partitionIndex }))
    })
    await topics.sync()
    const epochs = topics.listed.get('t')!.partitions.map(one => one.leaderEpoch)
    assert.deepEqual(epochs, latest)
  })
}

test('the id of a topic is stored when an upgraded source first tells it', async () => {
  const { source, state, topics, logOf } = await new Models().open()
  source.isModern = false
  for (const _ of [1, 2]) await topics.sync()
  assert.equal(state.topics.get('t')!.sourceId, null)
  assert.equal(logOf().stopped, null)
  source.isModern = true
  await topics.sync()
  const { id } = source.topics.get('t')!
  assert.equal(state.topics.get('t')!.sourceId, id)
  assert.equal(logOf().topicId, id)
  assert.equal(logOf().stopped, null)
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

for (const { title, settings = {}, isHiding, probedAtSeconds, mayHideGroups } of [
  { title: 'is probed for hidden names each minute', isHiding: false, probedAtSeconds: [0, 60], mayHideGroups: false },
  {
    title: 'is probed more often while it hides groups',
    isHiding: true,
    probedAtSeconds: [0, 10, 59],
    mayHideGroups: true,
  },
  {
    title: 'is not probed for hidden groups if groups are not copied',
    settings: { copiesGroups: false },
    isHiding: true,
    probedAtSeconds: [],
    mayHideGroups: false,
  },
  {
    title: 'is not probed if the user accepts hidden names',
    settings: { acceptsHidden: true },
    isHiding: true,
    probedAtSeconds: [],
    mayHideGroups: false,
  },
]) {
  test(`a source ${title}`, async () => {
    const { source, topics, clock } = await new Models('a', {}, settings).open()
    const times: number[] = []
    source.on.DescribeGroups = () => {
      times.push(clock.now() / 1000 - 1)
      return { groups: [{ errorCode: isHiding ? ErrorCode.GROUP_AUTHORIZATION_FAILED : 0 }] }
    }
    for (const seconds of [0, 9, 1, 49, 1]) {
      clock.jump(1000 * seconds)
      await topics.sync()
    }
    assert.deepEqual(times, probedAtSeconds)
    assert.equal(topics.mayHideGroups, mayHideGroups)
  })
}

for (const { title, copiesSchemas, registry = null, problems } of [
  { title: 'is a problem if the mirror reads it', copiesSchemas: true, problems: 1 },
  { title: 'is no problem if schemas are not copied', copiesSchemas: false, problems: 0 },
  { title: 'is no problem if the schemas come from a registry', copiesSchemas: true, registry: {}, problems: 0 },
]) {
  test(`a hidden schemas topic ${title}`, async () => {
    const models = new Models('a', {}, { copiesSchemas })
    Object.assign(models.job.source, { registry })
    models.source.on.Metadata = listing(
      name => name === '_schemas' && { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED },
    )
    const { session, topics } = await models.open()
    await topics.sync()
    assert.equal(problemsOf(session, 'hidden').length, problems)
    assert.equal(topics.mayHideGroups, false)
  })
}

test('a topic stays compacted, with the shortest retention of tombstones that it has had', async () => {
  const { source, topics, logOf } = await new Models().open()
  await topics.sync()
  const compactionAfter = async (policy: string, ms: number) => {
    source.topics.get('t')!.options = { 'cleanup.policy': policy, 'delete.retention.ms': String(ms) }
    await topics.readCompaction('t')
    return { ...logOf().compaction, wasCompacted: logOf().history.wasCompacted }
  }
  assert.deepEqual(await compactionAfter('delete', 9), { isOn: false, tombstoneMs: 9, wasCompacted: undefined })
  assert.deepEqual(await compactionAfter('compact', 50), { isOn: true, tombstoneMs: 50, wasCompacted: true })
  assert.deepEqual(await compactionAfter('compact', 60), { isOn: true, tombstoneMs: 50, wasCompacted: true })
  assert.deepEqual(await compactionAfter('compact', 40), { isOn: true, tombstoneMs: 40, wasCompacted: true })
  assert.deepEqual(await compactionAfter('delete', 30), { isOn: true, tombstoneMs: 40, wasCompacted: true })
  await compactionAfter('compact', 0)
  assert.equal((await compactionAfter('compact', 50)).tombstoneMs, 0)
})

test('unreadable options count as compaction for now, but do not explain gaps for good', async () => {
  const models = new Models()
  await (await models.open()).topics.sync()
  const { source, session, topics, logOf } = await models.open()
  source.on.DescribeConfigs = refusesOptions(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  await topics.sync()
  await topics.syncOptions()
  assert.deepEqual(logOf().compaction, { isOn: true, tombstoneMs: 0, isGuess: true })
  assert.equal(logOf().history.wasCompacted, undefined)
  assert.match(problemsOf(session, 'topic options').join(), /cannot be read/)
  source.on.DescribeConfigs = edits(({ results }) => (results[0].configs[0].value = 'compact'))
  await topics.readCompaction('t')
  assert.equal(logOf().compaction.tombstoneMs, 86_400_000)
  assert.equal(logOf().history.wasCompacted, true)

  source.on = {}
  const next = await models.open()
  await next.topics.sync()
  const reads = source.count('DescribeConfigs')
  await next.topics.sync()
  assert.equal(next.logOf().compaction.isOn, false)
  assert.equal(source.count('DescribeConfigs'), reads)
})

test('changed options are applied, unless the target refuses them or the topic was created again', async () => {
  const { source, target, session, state, topics } = await new Models().open()
  await topics.sync()
  const retentionAfter = async (ms: string) => {
    source.topics.get('t')!.options['retention.ms'] = ms
    await topics.syncOptions()
    return {
      inTarget: target.topics.get('t')!.options['retention.ms'],
      inState: state.topics.get('t')!.options['retention.ms'],
      problems: problemsOf(session, 'topic options').length,
    }
  }
  assert.deepEqual(await retentionAfter('5'), { inTarget: '5', inState: '5', problems: 0 })
  source.calls.length = 0
  await retentionAfter('5')
  assert.deepEqual(source.calls, ['DescribeConfigs'])

  target.on.IncrementalAlterConfigs = fails(failure(ErrorCode.POLICY_VIOLATION))
  assert.deepEqual(await retentionAfter('6'), { inTarget: '5', inState: null, problems: 1 })

  target.on = {}
  source.create('t')
  assert.deepEqual(await retentionAfter('1'), { inTarget: '5', inState: null, problems: 0 })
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

  const resume = async (stored: { sourceEndOffset: number }, settings: { allowGaps: string[] }) => {
    const progress = { ...ID, endOffset: 3, ...stored, currentMs: null, stopped: null }
    await (await models.open()).stored.update(() => ({ progress: [['t-0', progress]] }))
    Object.assign(models.job.settings, settings)
    const { copy, endOffset, sourceEndOffset, history } = (await models.open()).logOf()
    return { copiedOffset: copy.endOffset, endOffset, sourceEndOffset, missing: history.missing }
  }
  assert.deepEqual(await resume({ sourceEndOffset: 1 }, { allowGaps: [] }), {
    copiedOffset: 3,
    endOffset: 5,
    sourceEndOffset: 5,
    missing: { startOffset: 1, endOffset: 2 },
  })
  assert.deepEqual(await resume({ sourceEndOffset: 9 }, { allowGaps: ['t'] }), {
    copiedOffset: 3,
    endOffset: 5,
    sourceEndOffset: 9,
    missing: null,
  })
})

const OTHER_ID = { ...ID, topic: 'u' }
// The copy ends at offset 1, so it has lost a record if the cut of the checkpoint ends at offset 2.
for (const { title, options = COMPACTED, endOffset, before, after } of [
  {
    title: 'a table whose copy has lost records of the checkpoint is unproven, once',
    endOffset: 2,
    before: [],
    after: [ID],
  },
  {
    title: 'a table whose copy has lost records is added to the other unproven tables',
    endOffset: 2,
    before: [OTHER_ID],
    after: [OTHER_ID, ID],
  },
  {
    title: 'a table whose copy has all records of the checkpoint is not unproven',
    endOffset: 1,
    before: [],
    after: [],
  },
  {
    title: 'a topic without compaction is not unproven if its copy has lost records',
    options: {},
    endOffset: 2,
    before: [],
    after: [],
  },
]) {
  test(title, async () => {
    const models = new Models('a', options)
    const { session, stored, pump } = await models.open()
    await pump()
    session.end(null)
    const checkpoint = { ...CHECKPOINT, unprovenTables: before }
    await stored.update(() => ({ checkpoint, cuts: [['t-0', { ...ID, startOffset: 0, endOffset, lateCommits: [] }]] }))
    for (const _ of [1, 2]) assert.deepEqual((await models.open()).state.values.checkpoint!.unprovenTables, after)
  })
}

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
  assert.equal(await notesAfter('compact'), 0)
  assert.equal(await notesAfter('compact,delete'), 0)
  assert.equal(await notesAfter('delete'), 1)
})

for (const { title, hasTopicIds, records, staysStopped } of [
  {
    title: 'without an id resumes if its last batch is seen',
    hasTopicIds: false,
    records: 'a=1 b=1',
    staysStopped: false,
  },
  {
    title: 'without an id stays stopped if its last batch is gone',
    hasTopicIds: false,
    records: '_ _ c=1',
    staysStopped: true,
  },
  {
    title: 'with the same id resumes even if its last batch is gone',
    hasTopicIds: true,
    records: '_ _ c=1',
    staysStopped: false,
  },
]) {
  test(`after a restart, a once missing topic ${title}`, async () => {
    const models = new Models('a=1 b=1', COMPACTED)
    const source = Object.assign(models.source, { isModern: hasTopicIds })
    const first = await models.open()
    await first.pump()
    const topic = source.topics.get('t')!
    source.topics.delete('t')
    await first.topics.sync()
    first.session.end(new Error('stopped'))

    source.topics.set('t', topic)
    Object.assign(source.log('t'), { batches: [], end: 0 })
    source.write('t', records)
    const { pump, logOf } = await models.open()
    await pump()
    if (staysStopped) assert.match(logOf().stopped!, /^the topic was deleted/)
    else assert.equal(logOf().stopped, null)
  })
}
