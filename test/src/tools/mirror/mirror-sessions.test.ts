import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { readMirrorStatus } from '#src/tools/mirror/status.js'
import { textsOf } from '../problems.js'
import { COMPACTED, edits, fails, failure, Models, outage, STATE_TOPIC } from './models.js'
import { at } from './verifying.js'

const epochOf = ({ target }: Models) => Number(target.writerOf(STATE_TOPIC).split(':')[1])
const problemsOf = ({ said }: Models) => said.filter(text => text.startsWith('problem'))

test('a mirror runs all its tasks, and says farewell', async () => {
  const models = new Models('a=1 b=1 _ c=1', { ...COMPACTED, 'delete.retention.ms': '0' })
  const { source, target, clock } = models
  const mirror = await models.start()
  source.write('t', '_ d=1')
  source.groups.set('g', at(1))
  source.log('t').start = 1
  source.log('t').batches.splice(1, 1)
  source.topics.get('t')!.options['segment.ms'] = '5000'
  await clock.advance(2400)
  const copied = [target.read('t'), target.log('t').start, target.topics.get('t')!.options['segment.ms']]
  assert.deepEqual([...copied, ...target.groups.keys()], ['1 1 _ 1 _ 1', 1, '5000', 'ottla-mirror.m', 'g'])
  assert.deepEqual([models.status!.state, models.status!.problems[0]!.kind], ['following', 'unproven-tombstones'])
  assert.equal(await mirror.stop(), 'stopped')
  assert.equal((await readMirrorStatus(target.client, 'm', clock)).state, 'not running')
  await clock.advance(200)
  assert.deepEqual([clock.timerCount, epochOf(models)], [0, 1])
})

test('a start that cannot work leaves the running mirror alone', async () => {
  const elsewhere = (change: object) => edits(({ brokers }) => brokers.map((one: object) => Object.assign(one, change)))
  const sameId = (models: Models) => (models.target.clusterId = 'model')
  const cases: [RegExp, (models: Models) => unknown][] = [
    [/are the same cluster/, sameId],
    [/^null$/, models => [sameId(models), (models.target.on.Metadata = elsewhere({ port: 2 }))]],
    [/^null$/, models => [sameId(models), (models.target.on.Metadata = elsewhere({ host: 'other.invalid' }))]],
    [/follows cluster model \(s:1\), but this source is cluster new/, ({ source }) => (source.clusterId = 'new')],
    [/is being promoted/, ({ target }) => target.setWriter(STATE_TOPIC, 'promotion:1:n:m')],
    [/was promoted/, ({ target, source }) => [target.setWriter(STATE_TOPIC, ''), (source.on.all = fails(outage()))]],
    [/cannot take records/, ({ target }) => (target.on.WriteCopies = () => ({ copies: null }))],
  ]
  for (const [expected, change] of cases) {
    const models = new Models('')
    await models.open()
    change(models)
    const { ended } = await models.start(0)
    assert.match(String(ended), expected)
    assert.equal(epochOf(models) === 2, ended === null)
  }
})

test('a mirror tells who has fenced it', async () => {
  const cases: [RegExp, (models: Models) => unknown][] = [
    [/another process has taken over/, ({ target }) => target.setWriter(STATE_TOPIC, 'mirror:2:other:m')],
    [/another process has taken over/, ({ target }) => target.setWriter(STATE_TOPIC, 'mirror:1:other:m')],
    [/is being promoted/, ({ target }) => target.setWriter(STATE_TOPIC, 'promotion:2:n:m')],
    [/which had the state of mirror 'm', was deleted/, ({ target }) => target.topics.delete(STATE_TOPIC)],
  ]
  for (const [expected, change] of cases) {
    const models = new Models('')
    const mirror = await models.start(0)
    change(models)
    await models.clock.advance(1100)
    assert.match(String(mirror.ended), expected)
    if (models.target.topics.has(STATE_TOPIC)) assert.deepEqual(problemsOf(models), [])
  }
})

test('an outage or a loss in the target is told once and begins a new session, and other errors end the mirror', async () => {
  const { OUT_OF_ORDER_SEQUENCE_NUMBER, POLICY_VIOLATION } = ErrorCode
  for (const [error, expected] of [
    [outage(), [null, 3, 1]],
    [failure(OUT_OF_ORDER_SEQUENCE_NUMBER), [null, 3, 1]],
    [failure(POLICY_VIOLATION), ['error 44', 1, 0]],
  ] as const) {
    const models = new Models('')
    models.target.on.WriteCopies = (send, { copies }) => (copies.writer ? Promise.reject(error) : send())
    const { ended } = await models.start(1200)
    assert.deepEqual([ended, epochOf(models), problemsOf(models).length], expected)
  }
})

test('a broker that still shows an earlier writer does not end the mirror', async () => {
  const models = new Models('')
  await models.open()
  const mirror = await models.start(0)
  models.target.setWriter(STATE_TOPIC, 'mirror:1:n:m')
  await models.clock.advance(1100)
  assert.deepEqual([mirror.ended, epochOf(models)], [null, 3])
})

test('the state topic gets three replicas or more, waits for absent nodes, and is not shared', async () => {
  const { INVALID_REPLICATION_FACTOR, POLICY_VIOLATION, TOPIC_ALREADY_EXISTS } = ErrorCode
  for (const [brokerCount, replicationFactor, code, expected] of [
    [5, null, INVALID_REPLICATION_FACTOR, /^3 null$/],
    [2, null, INVALID_REPLICATION_FACTOR, /^2 null$/],
    [3, 4, INVALID_REPLICATION_FACTOR, /^4 error 38$/],
    [3, 1, POLICY_VIOLATION, /^3 error 44$/],
    [3, 1, TOPIC_ALREADY_EXISTS, /^3 another process has taken over/],
  ] as const) {
    const models = new Models('', {}, { replicationFactor })
    let factor = 0
    models.target.brokerCount = brokerCount
    models.target.on.CreateTopics = (_, { topics }) => {
      factor = topics[0].replicationFactor
      throw failure(code)
    }
    const { ended } = await models.start(0)
    assert.match(`${factor} ${ended}`, expected)
  }
})

test('a mirror stops although the target hangs, without a further session', async () => {
  const models = new Models('')
  const mirror = await models.start(0)
  models.target.on.WriteCopies = () => new Promise(() => {})
  const startedAt = models.clock.now()
  assert.deepEqual([await mirror.stop(), models.clock.now() - startedAt, epochOf(models)], ['stopped', 2000, 1])
})

test('the source counts as reachable while it answers with its own id, even if the target is slow', async () => {
  for (const [clusterId, isReachable] of [
    ['model', true],
    ['other', false],
  ] as const) {
    const models = new Models('')
    const { source, clock } = models
    await models.start(0)
    source.on.all = (send, { topics }) => (topics?.length === 0 ? send() : new Promise(() => {}))
    source.clusterId = clusterId
    await clock.advance(4600)
    assert.equal(models.status!.state !== 'source unreachable', isReachable)
  }
})

test('what the source may hide stays a problem after a restart, until the source is asked again', async () => {
  const models = new Models('')
  const { stored } = await models.open()
  const kinds = ['source-hides-topics', 'source-hides-groups', 'group-not-copied', 'task-failing'] as const
  await stored.update(() => ({ problems: kinds.map(kind => ({ kind, text: kind })) }))
  models.source.on.Metadata = (send, { topics }) => (topics === null ? new Promise(() => {}) : send())
  await models.start(600)
  assert.deepEqual([textsOf(models.status!.problems), models.status!.checkpointMs], [kinds.slice(0, 3), null])
})
