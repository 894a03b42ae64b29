import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeMirrorMark } from '#src/kafka-client/admin/mirror-marks.js'
import { commitMark, listProblems, reportStatus } from '#src/tools/mirror/reporter.js'
import { textsOf } from '../problems.js'
import { COMPACTED, fails, Models, outage } from './models.js'

async function setUp(models = new Models()) {
  models.source.create('u', 2)
  const opened = await models.open()
  await opened.pump()
  const { session } = opened
  const kinds = () =>
    listProblems(session)
      .map(({ kind }) => kind)
      .join()
  return { ...opened, models, kinds, texts: () => textsOf(listProblems(session)).join('\n') }
}
type Opened = Awaited<ReturnType<typeof setUp>>

test('a problem is told once, and so is the end of all problems', async () => {
  const { session, state, models } = await setUp()
  const told = new Set<string>()
  for (const texts of [[], ['A.'], ['A.', 'B.'], ['B.'], ['A.'], [], []]) {
    session.report('task', 'other', texts)
    await reportStatus(session, told, true)
    assert.deepEqual(textsOf(models.status!.problems), texts)
  }
  const said = models.said.filter(text => !text.includes('retention.ms'))
  assert.deepEqual(said, ['problem: A.', 'problem: B.', 'problem: A.', 'note: The mirror has no problems now.'])
  await reportStatus(session, told, false)
  const { number, isRunning } = state.values.heartbeat!
  assert.deepEqual([number, isRunning, models.status!.state], [8, false, 'first copy'])
})

test('a partition has no lag in time while it was complete within 2 s', async () => {
  const { session, state, clock, logOf } = await setUp()
  const sentMs = clock.wallTime() - 10
  for (const [ms, sourceEndOffset, expected] of [
    [1989, 1, null],
    [0, 2, sentMs],
    [1, 1, sentMs],
  ] as const) {
    clock.jump(ms)
    logOf().sourceEndOffset = sourceEndOffset
    await reportStatus(session, new Set(), true)
    assert.equal(state.progress.get('t-0')!.currentMs, expected)
  }
})

test('the mark sums the status up', async () => {
  const { session, target, stored, state, clock, logOf } = await setUp()
  const markOf = async (isRunning = true) => {
    await reportStatus(session, new Set(), isRunning)
    await commitMark(session)
    return decodeMirrorMark(target.groups.get('ottla-mirror.m')![0]!.metadata)!
  }
  assert.equal((await markOf(false)).isFirstCopy, true)
  await stored.update(() => ({ checkpoint: { timeMs: 1 } as never }))
  assert.equal((await markOf()).isFirstCopy, true)
  for (const [name, row] of state.topics) state.topics.set(name, { ...row, isUnfinished: false })
  logOf().sourceEndOffset = 4
  logOf('u', 1).stop('why')
  const { firstProblem, ...mark } = await markOf()
  const times = { reportedMs: clock.wallTime(), currentMs: clock.wallTime() - 10 }
  const counts = { lagRecords: 3, partitions: 3, stoppedPartitions: 1, problems: 1 }
  assert.deepEqual(mark, { ...times, ...counts, source: 's:1', isFirstCopy: false })
  assert.match(firstProblem!, /^u-1 is stopped/)
  session.sourceSeenAt = -Infinity
  assert.equal((await markOf()).isSourceUnreachable, true)
  target.on.OffsetCommit = fails(outage())
  await assert.rejects(markOf(), /no answer/)
})

test('stopped partitions are named by their topic if all have the same reason, with a fitting remedy', async () => {
  const cases: [(opened: Opened) => unknown, RegExp][] = [
    [({ logOf }) => logOf().stop('why'), /^Topic 't' is stopped: why\. Its copy is kept\. To give .* delete t`.*$/],
    [({ logOf }) => logOf('u').stop('why', true), /^u-0 is stopped: why\. .* replica without that damage.*$/],
    [({ logOf }) => [0, 1].map(at => logOf('u', at).stop('why')), /^Topic 'u' is stopped: why.*$/],
    [({ logOf }) => [0, 1].map(at => logOf('u', at).stop(`${at}`)), /^u-0 is stopped: 0.*\nu-1 is stopped: 1.*$/],
    [({ logOf }) => [logOf().stop('why', true), logOf().setAbsent('gone')], /stopped: gone.* To give the copy up/],
  ]
  for (const [change, expected] of cases) {
    const opened = await setUp()
    change(opened)
    assert.match(opened.texts(), expected)
  }
  const { session, logOf } = await setUp()
  logOf().stop('why')
  assert.equal(listProblems(session)[0]!.partition, 0)
  const wide = new Models()
  wide.source.create('w', 3)
  const some = await setUp(wide)
  for (const at of [0, 1]) some.logOf('w', at).stop('why')
  assert.match(some.texts(), /^w-0 .*\nw-1 .*$/)
})

test('a silent source, a full staging area, gaps and deleted keys are problems', async () => {
  const cases: [string, (opened: Opened) => unknown][] = [
    ['', ({ clock }) => clock.jump(3989)],
    ['source-unreachable', ({ clock }) => clock.jump(3990)],
    ['', ({ stored }) => (stored.stagedBytes = 10 * 1024 ** 3 - 1)],
    ['staging-full', ({ stored }) => (stored.stagedBytes = 10 * 1024 ** 3)],
    ['records-missing', ({ logOf }) => logOf().seeEmptyTail(3, 0)],
    ['', ({ logOf }) => Object.assign(logOf(), { compaction: { isOn: true, tombstoneMs: 1 } }).seeEmptyTail(3, 0)],
    ['', ({ logOf }) => logOf().suspectTombstones()],
    ['', ({ logOf, session }) => session.withDeletedKeys.add(logOf())],
    [
      'unproven-tombstones',
      ({ logOf, session }) => [logOf().suspectTombstones(), session.withDeletedKeys.add(logOf())],
    ],
  ]
  for (const [expected, change] of cases) {
    const opened = await setUp()
    change(opened)
    assert.equal(opened.kinds(), expected, String(change))
  }
})

test('a partition that fails or is silent for over 10 s is unreadable, unless there is a larger problem', async () => {
  for (const isSilent of [false, true]) {
    const { session, clock, logOf, kinds, texts } = await setUp(new Models('a', COMPACTED))
    if (isSilent) for (const _ of [1, 2, 3]) session.silences.add(logOf(), clock.now() - 10_000)
    else logOf().fail(outage(), clock.now() - 10_000)
    assert.equal(kinds(), '')
    clock.jump(1)
    assert.match(texts(), isSilent ? /^t-0 cannot be read: .*offset 1/ : /^t-0 cannot be read: no answer$/)
    clock.jump(4000)
    assert.equal(kinds(), 'source-unreachable')
    session.sourceSeenAt = clock.now()
    logOf().remember({ stopped: 'why' })
    assert.equal(kinds(), 'partition-stopped')
  }
})
