import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeGroups, describePlan } from '#src/tools/mirror/promotion-plan.js'
import { describeStatus } from '#src/tools/mirror/status.js'
import { MirrorState, type StateChange } from '#src/tools/mirror/target/state.js'
import { problemsWith, textsOf } from '../problems.js'

const ID = { topic: 't', partition: 0 }
const SELECTION = { topics: [], exclude: [] }
const SETTINGS = {
  source: 's:1',
  selection: SELECTION,
  copiesGroups: true,
  copiesSchemas: true,
  copiesAcls: false,
  replicationFactor: null,
}
const ORIGIN = { clusterId: 'c', traits: {}, settings: SETTINGS, startedMs: 5, readsRegistry: false }
const CHECKPOINT = {
  number: 1,
  timeMs: 1000,
  isQuiet: true,
  hasExactOffsets: true,
  unprovenProducers: [],
  openProducers: [],
  unprovenTables: [],
  selection: SELECTION,
  absentTopics: [],
}
const HEARTBEAT = {
  number: 1,
  timeMs: 2000,
  isSourceReachable: true,
  isRunning: true,
  isCatchingUp: false,
  waitsFor: [],
}
const TOPIC = { sourceId: null, id: 'id', isUnfinished: false, leftOutSinceMs: null, options: {} }
const CUT = { ...ID, startOffset: 0, endOffset: 10, lateCommits: [] }
const HISTORY = { ...ID, epochs: [], firstLeader: 1, stopped: null, mayLackTombstones: false }
const PROGRESS = { ...ID, endOffset: 10, sourceEndOffset: 10, currentMs: null, stopped: null }
const WRITER = { kind: 'mirror', epoch: 1, nonce: '', name: 'm' } as const

/** Returns the state of a mirror that has copied one partition completely, with `changes` applied. */
function stateWith(...changes: StateChange[]): MirrorState {
  const state = new MirrorState()
  const rows = {
    topics: [['t', TOPIC]],
    cuts: [['t-0', CUT]],
    histories: [['t-0', HISTORY]],
    progress: [['t-0', PROGRESS]],
  } as const
  for (const change of [{ origin: ORIGIN, checkpoint: CHECKPOINT, heartbeat: HEARTBEAT, ...rows }, ...changes]) {
    const record = state.encodeChange(change)
    if (record !== null) state.replay(record)
  }
  return state
}

function summarize(change: StateChange, end?: number, isQuiet = true): string {
  const plan = describePlan('m', stateWith(change), isQuiet, end === undefined ? undefined : new Map([['t-0', end]]))
  return [plan.isCaughtUp, ...plan.missing.map(({ kind }) => kind)].join(' ')
}

test('a plan is caught up only if the source was quiet, and no topic is left out', () => {
  assert.equal(summarize({}), 'true')
  assert.equal(summarize({}, undefined, false), 'false records-after-checkpoint')
  assert.equal(summarize({ topics: [['t', { ...TOPIC, isUnfinished: true }]] }), 'false topic-unfinished')
  assert.equal(summarize({ topics: [['t', { ...TOPIC, leftOutSinceMs: 1 }]] }), 'false topic-left-out')
  assert.equal(summarize({ topics: [['u', { ...TOPIC, id: null, isUnfinished: true }]] }), 'true')
  assert.equal(summarize({ checkpoint: { ...CHECKPOINT, absentTopics: ['u'] } }), 'false topic-not-copied')
  assert.equal(summarize({ checkpoint: { ...CHECKPOINT, unprovenTables: [ID] } }), 'true unproven-values')
  assert.deepEqual(describePlan('m', new MirrorState(), false).missing, [])
})

test('a plan compares the ends of the copies with the checkpoint and with the source', () => {
  const behind = { progress: [['t-0', { ...PROGRESS, endOffset: 5, sourceEndOffset: 11 }]] } as const
  assert.deepEqual([summarize({}, 10), summarize({}, 9)], ['true', 'true records-lost-in-target partition-behind'])
  assert.deepEqual([summarize(behind), summarize(behind, 11)], ['true partition-behind', 'true'])
  assert.equal(summarize({ ...behind, cuts: [['t-0', { ...CUT, paddedEndOffset: 11 }]] }), 'true')
})

test('a plan has the losses of a history, unless they are accepted or lie before the start offset', () => {
  const range = { startOffset: 2, endOffset: 4 }
  const histories = [['t-0', { ...HISTORY, missing: range, deleted: range }]] as const
  const startAt = (startOffset: number) => summarize({ histories, cuts: [['t-0', { ...CUT, startOffset }]] })
  assert.deepEqual([startAt(3), startAt(4)], ['true records-missing records-deleted', 'true records-deleted'])
  const origin = { ...ORIGIN, settings: { ...SETTINGS, allowGaps: ['t'] } }
  assert.equal(summarize({ histories, origin }), 'true')
  const suspect = { ...HISTORY, stopped: 'why', mayLackTombstones: true }
  assert.equal(summarize({ histories: [['t-0', suspect]] }), 'true partition-stopped unproven-tombstones')
})

test('a plan repeats the problems of a mirror without their remedies', () => {
  const problems = [
    { kind: 'staging-full', text: 'Full.', remedy: 'Wait.' },
    { kind: 'records-missing', text: 'Gap.' },
  ] as const
  const { missing } = describePlan('m', stateWith({ problems }), true)
  assert.deepEqual(textsOf(missing), ['The mirror has reported: Full.', 'Gap.'])
})

test('the choice of offsets decides which groups are a problem', () => {
  const groups = { ahead: [{ ...ID, group: 'a', offset: 5, sourceOffset: null }], active: ['b'] }
  const kinds = ([undefined, 'source', 'target'] as const).map(side =>
    String(describeGroups(groups, side).map(one => one.kind)),
  )
  assert.deepEqual(kinds, ['group-ahead,group-not-copied', 'group-not-copied', ''])
  assert.match(describeGroups(groups, undefined)[0]!.text, /but has no offset in the source/)
})

test('the state of a status follows the writer, the heartbeat and the first copy', () => {
  const stateOf = (change: StateChange, nowMs = 2000) => describeStatus('m', stateWith(change), WRITER, nowMs).state
  const unfinished = { topics: [['t', { ...TOPIC, isUnfinished: true }]] } as const
  assert.deepEqual([stateOf({}, 17_000), stateOf({}, 17_001)], ['following', 'not running'])
  assert.equal(stateOf({ heartbeat: { ...HEARTBEAT, isRunning: false } }), 'not running')
  assert.equal(stateOf({ heartbeat: { ...HEARTBEAT, isSourceReachable: false } }), 'source unreachable')
  assert.equal(stateOf({ heartbeat: { ...HEARTBEAT, isCatchingUp: true } }), 'catching up')
  assert.equal(stateOf(unfinished), 'first copy')
  assert.equal(stateOf({ ...unfinished, progress: [['t-0', { ...PROGRESS, stopped: 'why' }]] }), 'following')
  assert.equal(describeStatus('m', stateWith(), { ...WRITER, kind: 'promotion' }, 0).state, 'promoting')
})

test('the lag of a status leaves out stopped partitions, and grows while the mirror is silent', () => {
  const waitsFor = [{ kind: 'partition-behind', text: 'Behind.' }] as const
  const state = stateWith({
    heartbeat: { ...HEARTBEAT, waitsFor },
    problems: problemsWith('Problem.'),
    progress: [
      ['t-0', { ...PROGRESS, sourceEndOffset: 13, currentMs: 1500 }],
      ['t-1', { ...PROGRESS, partition: 1, sourceEndOffset: 50, currentMs: 0, stopped: 'why' }],
    ],
  })
  const brief = (writer: typeof WRITER | null, nowMs: number) => {
    const { lagRecords, lagMs, problems, waitsFor } = describeStatus('m', state, writer, nowMs)
    return [lagRecords, lagMs, problems.length, waitsFor.length]
  }
  assert.deepEqual(
    [brief(WRITER, 3000), brief(WRITER, 31_500), brief(null, 3000)],
    [
      [3, 500, 1, 1],
      [3, 30_000, 1, 0],
      [0, 0, 0, 0],
    ],
  )
})

test('a state refuses foreign and newer records, and a snapshot replaces all before it', () => {
  const state = stateWith({ acls: ['key'] })
  for (const text of ['', 'null', '{"version":1}', '{"version":"2"}', '{"version":0,"change":{}}']) {
    assert.throws(() => state.replay(Buffer.from(text)), /no mirror has written/, text)
  }
  assert.throws(() => state.replay(Buffer.from('{"version":2,"change":{}}')), /needs a newer Ottla/)
  assert.equal(
    state.encodeChange({
      cuts: [
        ['t-0', { ...CUT }],
        ['u-0', null],
      ],
      acls: ['key'],
    }),
    null,
  )
  assert.notEqual(state.encodeChange({ cuts: [['t-0', { ...CUT, paddedEndOffset: 11 }]] }), null)
  assert.notEqual(state.encodeChange({ acls: [] }), null)
  state.replay(stateWith({ cuts: [['t-0', null]] }).encodeSnapshot())
  assert.deepEqual([state.cuts.size, state.values.acls, state.topics.size], [0, undefined, 1])
})

test('a group at offset 0 is not said to skip records', () => {
  const textOf = (offset: number, sourceOffset: number | null) =>
    describeGroups(
      { ahead: [{ group: 'g', topic: 't', partition: 0, offset, sourceOffset }], active: [] },
      undefined,
    )[0]!.text
  assert.match(textOf(0, null), /would read from the beginning, and may repeat records\.$/)
  assert.match(textOf(3, null), /may skip or repeat records\.$/)
  assert.match(textOf(3, 0), /would skip records\.$/)
})

test('a promotion reports the share groups whose acknowledgements the target lacks', () => {
  const checkpoint = { ...CHECKPOINT, unprovenShareGroups: ['workers'] }
  const { missing } = describePlan('m', stateWith({ checkpoint }), true)
  assert.deepEqual(textsOf(missing), ["Share group 'workers' may get acknowledged records again."])
})
