import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Findings } from '#src/repair/findings.js'
import { formatRanges } from '#src/repair/offset-ranges.js'
import { Remedies, type RepairReport } from '#src/repair/remedies.js'
import type { Task } from '#src/repair/repair-machine.js'
import { PartitionLog } from '#storage/log/log.js'
import {
  BATCH_BYTES,
  batchAt,
  damageOf,
  examineAll,
  filled,
  flip,
  open,
  reopen,
  withContents,
} from '../../storage/integrity/support.js'
import { fileOf, follow } from '../../storage/log/support.js'
import { put, type Rig, records, startMs } from '../../storage/support.js'
import { tiered } from '../../storage/tiered-support.js'
import { range } from '../../support/fixtures/scrub-status.js'
import { type Answering, amongPeers } from './mock-peers.js'

const HOUR_MS = 3_600_000
const COMPACTED = { config: { cleanupPolicy: { compact: true, delete: false } } }

/** Answers with the batches that `filled` writes. */
const intact: Answering = ({ fromOffset, toOffset }) => {
  const batches = Array.from({ length: toOffset - fromOffset }, (_, at) => batchAt(fromOffset + at))
  return { kind: 'intact', nextOffset: toOffset, batches: Buffer.concat(batches), cleanedBelow: 16 }
}

function begin(made: Rig, answer?: Answering, replicas?: number[]) {
  const peers = amongPeers(made, answer, replicas)
  const report = { reason: 'test', ranges: [], sources: [], givenUp: [] } as unknown as RepairReport
  const remedies = new Remedies(peers.parts, peers.partition, report)
  const run = async (task: Task) => (await remedies.run(task))?.message ?? 'done'
  return { ...made, ...peers, report, remedies, run }
}

test('a check examines a suspect after a pause, and forgets one whose segment is gone', async () => {
  const { run, remedies, parts, time, log } = begin(await filled())
  await parts.examiner.examine(log, log.state.segments[1]!)
  remedies.suspects.add(4).add(5)
  const left: string[] = []
  for (time.ms of [1999, 2000]) {
    await run({ type: 'check', rereadsDamage: false })
    left.push(`${[...remedies.suspects]}`)
  }
  assert.deepEqual([left, parts.examiner.checkedBytes], [['4', ''], 8 * BATCH_BYTES])
})

test('a check skips a segment that is removed meanwhile', async t => {
  const { run, remedies, parts, time, log } = begin(await filled())
  remedies.suspects.add(0).add(4)
  time.ms = 2000
  const { mock } = t.mock.method(parts.examiner, 'examine', async () => log.truncateTo(2))
  await run({ type: 'check', rereadsDamage: false })
  assert.equal(mock.callCount(), 1)
})

test('the only replica writes a deleted file again, but patches nothing else, and nothing unexamined', async () => {
  const deleted = await filled()
  records(deleted.log)
  deleted.disk.remove(fileOf(4, '.log'))
  await examineAll(deleted.log)
  const unexamined = await reopen(await filled(), disk => disk.remove(fileOf(4, '.log')))
  const tries = [
    begin(deleted, intact, [1]),
    begin(await withContents({ 4: [4] }), intact, [1]),
    begin(unexamined, intact),
  ]
  for (const { run } of tries) await run({ type: 'patch', findings: new Findings() })
  assert.deepEqual(
    tries.flatMap(({ log }) => damageOf(log)),
    ['derived 8-8', 'batches 5-8', 'unexamined 4-8'],
  )
})

interface Keeping {
  readonly files?: Parameters<typeof withContents>[0]
  readonly missing?: readonly [number, number][]
  readonly suppliers?: readonly number[]
  readonly expendable?: readonly [number, number][]
  readonly logStartOffset?: number
  readonly opening?: object
}

/** Runs `keep` on one of two replicas of a compacted log, and returns the messages about salvages. */
async function keep({ files = { 4: [4, 6] }, missing = [[5, 8]], opening = COMPACTED, ...setting }: Keeping = {}) {
  const made = begin(await withContents(files, opening), () => ({ kind: 'damaged', nextOffset: 16 }))
  const findings = new Findings()
  findings.missing.push(...missing.map(pair => range(...pair)))
  for (const id of setting.suppliers ?? []) findings.suppliers.add(id)
  made.remedies.expendable = { ranges: (setting.expendable ?? []).map(pair => range(...pair)), unreachable: [] }
  made.log.state.logStartOffset = setting.logStartOffset ?? 0
  await made.run({ type: 'keep', findings })
  const salvaged = made.logger.lines.filter(({ message }) => /valid batches were kept/.test(message))
  return { ...made, count: salvaged.length }
}

const countOf = async (setting: Keeping) => (await keep(setting)).count

test('valid batches are kept only where offsets are missing, no replica has more, and there is a batch', async () => {
  assert.equal(await countOf({}), 1)
  assert.equal(await countOf({ missing: [[0, 4]] }), 0)
  assert.equal(await countOf({ missing: [[8, 9]] }), 0)
  assert.equal(await countOf({ suppliers: [2] }), 0)
  assert.equal(await countOf({ files: { 4: [] } }), 0)
})

test('files with damaged bytes, or with a gap in an uncompacted log, are salvaged only when given up', async () => {
  const invalid = { 0: [0, 1, 2, 3, 4, 5], 4: [batchAt(4).fill(0, 30), 5, 6, 7] }
  const withGap = { 0: [0, 1, 2, 3, 4, 5], 4: [7] }
  for (const files of [invalid, withGap]) {
    const setting = { files, opening: {} }
    assert.equal(await countOf(setting), 0)
    assert.equal(await countOf({ ...setting, expendable: [[12, 13]] }), 0)
    assert.equal(await countOf({ ...setting, expendable: [[0, 8]] }), 1)
  }
})

test('damage below the log start need not be given up', async () => {
  const files = { 0: [0, 1, 2, 3, 4, 5], 4: [7] }
  assert.equal(await countOf({ files, opening: {}, expendable: [[4, 8]], logStartOffset: 4 }), 1)
})

test('the report says once that batches were kept, and for a compacted log that records may be missing', async () => {
  const compacted = await keep({ files: { 0: [0], 4: [4] }, missing: [[1, 8]] })
  const plain = await keep({ files: { 0: [0, 1, 2, 3, 4, 5] }, missing: [[3, 4]], opening: {} })
  const kept = 'test; no replica has a better copy, so all valid batches were kept'
  assert.deepEqual(
    [compacted.count, compacted.report.reason, plain.report.reason],
    [2, `${kept}, but records may be missing`, kept],
  )
})

test('the only replica skips the end of a cut file on a full disk', async () => {
  const made = await withContents({ 4: [4, batchAt(5).subarray(0, 30)] })
  const { run, logger, report } = begin(made, undefined, [1])
  made.disk.space = () => ({ totalBytes: 1 << 30, usableBytes: 0 })
  assert.equal(await run({ type: 'keep', findings: new Findings() }), 'done')
  assert.deepEqual([logger.lines.length, formatRanges(report.givenUp)], [1, '5-7'])
  assert.deepEqual(made.directory.setAside.entries, [])
})

test('offsets are given up even if repairs are disabled', async () => {
  const { run, remedies, parts, report } = begin(await withContents({ 4: [4] }), () => ({
    kind: 'absent',
    nextOffset: 16,
  }))
  parts.isEnabled = () => false
  remedies.expendable = { ranges: [range(5, 8)], unreachable: [] }
  assert.equal(await run({ type: 'keep', findings: new Findings() }), 'done')
  assert.equal(formatRanges(report.givenUp), '5-7')
})

test('a leader whose log is too large for our disk reads it again only after an hour', async () => {
  const larger: Answering = ({ toOffset }) => ({ kind: 'intact', nextOffset: toOffset, omittedBytes: 1 << 20 })
  const { run, disk, asked, time } = begin(await filled(), larger)
  disk.space = () => ({ totalBytes: 1 << 30, usableBytes: 0 })
  const counts: number[] = []
  for (time.ms of [1, HOUR_MS, HOUR_MS + 1]) {
    assert.match(await run({ type: 'verify' }), /^it needs \d+ MiB/)
    counts.push(asked.length)
  }
  assert.deepEqual(counts, [1, 1, 2])
})

test('a verification or a purge ends if the log is closed or replaced while it is prepared', async t => {
  for (const [type, isClosed] of [
    ['verify', true],
    ['verify', false],
    ['purge', true],
  ] as const) {
    const { run, log, directory, change } = begin(await filled(), intact)
    const interrupt = async () => (isClosed ? directory.close(7, () => 16) : change({ log: null }))
    t.mock.method(log, type === 'verify' ? 'prepareEpochs' : 'prepare', interrupt)
    const { mock } = t.mock.method(log.state, 'closedError')
    await assert.rejects(run({ type }), error => error === mock.calls[0]?.result)
  }
})

test('a purge copies from the leader, or from another in-sync replica', async () => {
  const sourceOf = async (leaderId: number, isr: number[]) => {
    const { run, change, report } = begin(await filled(), intact)
    change({ leaderId, isr })
    const outcome = await run({ type: 'purge' })
    return report.sources[0] ?? outcome
  }
  assert.deepEqual(
    [await sourceOf(0, [2]), await sourceOf(-1, [1, 2]), await sourceOf(1, [1])],
    [0, 2, 'no other replica is in sync'],
  )
})

test('a purge rolls the log only if the active segment may keep deleted keys', async () => {
  for (const [purgedBelow, activeBaseOffset] of [
    [12, 12],
    [13, 16],
  ] as const) {
    const { run, log } = begin(await filled(), intact)
    log.state.integrity.purgedBelow = purgedBelow
    await run({ type: 'purge' })
    assert.deepEqual([log.activeBaseOffset, damageOf(log)], [activeBaseOffset, []])
  }
  const { run, log, report } = begin(open(), intact)
  put(log, ['only'])
  assert.deepEqual([await run({ type: 'purge' }), report.sources], ['done', []])
})

test('a repair that has found something ends with a sync', async t => {
  const { mock } = t.mock.method(PartitionLog.prototype, 'sync')
  const { run, report } = begin(await filled())
  const before = mock.callCount()
  await run({ type: 'finish' })
  report.reason = ''
  await run({ type: 'finish' })
  assert.equal(mock.callCount() - before, 1)
})

test('a flipped bit is offered only after the other replicas have failed to supply it', async () => {
  for (const missing of [[], [range(5, 6)]]) {
    const made = await reopen(await filled(), disk => flip(disk, fileOf(4, '.log'), 2 * BATCH_BYTES - 2))
    await examineAll(made.log)
    const findings = new Findings()
    findings.missing.push(...missing)
    const { run, remedies } = begin(made)
    await run({ type: 'keep', findings })
    assert.deepEqual(damageOf(made.log), ['batches 5-6'])
    assert.equal(remedies.guesses.length, missing.length)
  }
})

test('a batch that a bit has moved within a gap of compaction is not salvaged while there is a guess', async () => {
  const made = open(undefined, COMPACTED)
  follow(made.log, Buffer.concat([batchAt(0), batchAt(4), batchAt(9)]))
  made.log.roll(startMs)
  flip(made.disk, fileOf(0, '.log'), BATCH_BYTES + 7, 2)
  await examineAll(made.log)
  const { run, remedies } = begin(made, undefined, [1])
  await run({ type: 'keep', findings: new Findings() })
  assert.deepEqual(damageOf(made.log), ['batches 0-10'])
  assert.equal(remedies.guesses.length, 1)
})

/** Runs `keep` for a tiered log in which the segment at `baseOffset` is empty. */
async function keepTiered(baseOffset: number, highestRemoteOffset: number, changes = {}, replicas?: number[]) {
  const made = await withContents({ [baseOffset]: [] }, { config: tiered({}) })
  const { run, log, change, report } = begin(made, undefined, replicas)
  log.noteUploaded(highestRemoteOffset)
  change({ areUploadsKnown: true, ...changes })
  const findings = new Findings(new Set(replicas === undefined ? [2] : []))
  findings.missing.push(range(baseOffset, baseOffset + 4))
  if ((await run({ type: 'keep', findings })).includes('object store')) return `waits ${formatRanges(findings.missing)}`
  return report.givenUp.length > 0 ? 'skipped' : `missing ${formatRanges(findings.missing)}`
}

test('lost first files that are uploaded, or may be, do not count as missing', async () => {
  assert.equal(await keepTiered(0, 3), 'waits ')
  assert.equal(await keepTiered(0, -1, { areUploadsKnown: false }), 'waits ')
  assert.equal(await keepTiered(0, 2), 'missing 0-3')
  assert.equal(await keepTiered(4, 7), 'missing 4-7')
})

test('the only replica skips a lost file only if the object store does not have it', async () => {
  assert.equal(await keepTiered(4, 3, {}, [1]), 'skipped')
  assert.equal(await keepTiered(4, 7, {}, [1]), 'missing 4-7')
  assert.equal(await keepTiered(4, -1, { areUploadsKnown: false }, [1]), 'missing 4-7')
})

test('a tiered log is fetched again if the others leave its damage to the store, but not for lost first files', async () => {
  const wholeLogFrom = async (baseOffset: number) => {
    const absent: Answering = () => ({ kind: 'absent', nextOffset: 12, committedBelow: 16 })
    const { run, log, change } = begin(await withContents({ [baseOffset]: [] }, { config: tiered({}) }), absent)
    log.noteUploaded(11)
    change({ areUploadsKnown: true })
    const findings = new Findings()
    await run({ type: 'patch', findings })
    return findings.wholeLogFrom
  }
  assert.deepEqual([await wholeLogFrom(4), await wholeLogFrom(0)], [2, null])
})

test('a tiered leader verifies only its local records, if the store has the others', async () => {
  const verify = async (highestRemoteOffset: number) => {
    const leader: Answering = (question, ...rest) =>
      question.fromOffset < 8 ? { kind: 'absent', nextOffset: 8, committedBelow: 16 } : intact(question, ...rest)
    const { run, log } = begin(await filled({ config: tiered({}) }), leader)
    log.noteUploaded(highestRemoteOffset)
    return run({ type: 'verify' })
  }
  assert.deepEqual([await verify(7), await verify(6)], ['done', 'node 2 cannot supply its whole log intact'])
})
