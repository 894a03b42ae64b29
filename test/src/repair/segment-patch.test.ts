import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ANSWER_TAG, type AnswerFields, QUESTION_TAG } from '#protocol/ottla/peer-tag.js'
import type { OffsetRange } from '#protocol/ottla/scrub-tag.js'
import type { Peers } from '#src/repair/ask-peer.js'
import { Examiner } from '#src/repair/examiner.js'
import { Findings } from '#src/repair/findings.js'
import { formatRanges } from '#src/repair/offset-ranges.js'
import { SegmentPatch } from '#src/repair/segment-patch.js'
import type { SourceParts } from '#src/repair/sources.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { rebuildDerived } from '#storage/integrity/derived.js'
import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import type { LogState } from '#storage/log/log-state.js'
import { wholeDamage } from '#storage/segment/damage.js'
import { BATCH_BYTES, batchAt, examineAll, filled, flip, reopen } from '../../storage/integrity/support.js'
import { fileOf } from '../../storage/log/support.js'
import { batchOf, records, startMs } from '../../storage/support.js'

/** Another replica. `has` lists the offsets that it holds (default: all). Each record has the node's id as its value. */
interface Source extends AnswerFields {
  readonly has?: readonly number[]
  readonly damaged?: readonly number[]
  readonly epoch?: number
  readonly startOffset?: number
  /** Whether it has the very batches that node 1 has written. */
  readonly isSame?: boolean
  /** The response that this replica gives to every request. */
  readonly answer?: AnswerFields
}

interface Setting {
  /** Nodes 2, 3 and so on. Null does not answer. */
  readonly sources: readonly (Source | null)[]
  readonly damaged?: readonly number[]
  readonly partition?: Partial<Partition>
  readonly prepare?: (state: LogState) => unknown
  readonly expendable?: OffsetRange[]
  readonly excused?: number[]
  readonly isExact?: boolean
  /** The lag of node 1. The default is unknown. */
  readonly lag?: number
}

const OFFSETS = Array.from({ length: 16 }, (_, offset) => offset)
const except = (...offsets: number[]) => OFFSETS.filter(offset => !offsets.includes(offset))
const only = (offset: number) => [{ fromOffset: offset, toOffset: offset + 1 }]

function answerOf(id: number, source: Source, from: number, to: number): AnswerFields {
  const { has = OFFSETS, damaged = [], epoch = 0, startOffset = 0, answer, isSame, ...facts } = source
  if (answer !== undefined) return answer
  if (from < startOffset) return { kind: 'absent', nextOffset: startOffset }
  if (damaged.includes(from)) return { kind: 'damaged', nextOffset: from + 1 }
  const nextOffset = Math.min(to, ...damaged.filter(offset => offset > from))
  const batches = has
    .filter(offset => offset >= from && offset < nextOffset)
    .map(baseOffset =>
      isSame ? batchAt(baseOffset) : batchOf({ values: [`${id}`], baseOffset, partitionLeaderEpoch: epoch }),
    )
  return { kind: 'intact', nextOffset, batches: Buffer.concat(batches), ...facts }
}

/**
 * Patches node 1's segment with the offsets 4 to 7. If that succeeds, `result` has one character for each of them: the
 * id of the node that has supplied the record, '.' for the original record, or '_' if the record is missing.
 */
async function repair({ sources, damaged = [5], prepare, expendable = [], isExact = false, ...setting }: Setting) {
  const { log, directory } = await reopen(await filled(), disk => {
    for (const offset of damaged) flip(disk, fileOf(4, '.log'), ((offset % 4) + 1) * BATCH_BYTES - 2)
  })
  await examineAll(log)
  prepare?.(log.state)
  const replicas = [1, ...sources.map((_, index) => index + 2)]
  const state = { replicas, isr: replicas, highWatermark: 16, leaderEpoch: 7, topic: { id: log.topicId }, index: 0 }
  const partition = { log, directory, config: log.config, ...state, ...setting.partition } as Partition
  const asked: string[] = []
  const call = async (id: number, _api: unknown, _version: number, request: object) => {
    const range = QUESTION_TAG.read(request)!
    asked.push(`${formatRanges([range])} of ${id}`)
    return ANSWER_TAG.write(answerOf(id, sources[id - 2]!, range.fromOffset, range.toOffset))
  }
  const image = () => ({ cluster: { broker: () => ({ features: [{ name: 'ottla.integrity:a' }] }) } })
  const examiner = new Examiner({ now: () => 0, soon: setImmediate } as never)
  const lagOf = () => setting.lag ?? -1
  const parts = { nodeId: 1, peers: { call } as unknown as Peers, examiner, image, lagOf } as unknown as SourceParts

  const findings = new Findings()
  const permits: number[] = []
  const run = () =>
    new SegmentPatch(parts, partition, log.state.segments[1]!, findings, {
      isExact,
      expendable: { ranges: expendable, unreachable: setting.excused ?? [] },
      requirePermit: async bytes => void permits.push(bytes),
      nowMs: startMs,
    }).run()
  const patched = await run()
  const seen = { findings, asked, log, patched, permits, run }
  if (patched === null) return { ...seen, result: `missing ${formatRanges(findings.missing) || 'nothing'}` }
  await rebuildDerived(log, log.state.damagedSegments[0]!)
  const found = new Map(records(log).map(({ offset, value }) => [offset, String(value).replace(/v../, '.')]))
  return { ...seen, result: [4, 5, 6, 7].map(offset => found.get(offset) ?? '_').join('') }
}

const resultOf = async (setting: Setting) => (await repair(setting)).result

test('an exact patch asks only for the damaged offsets, even of a replica that has purged tombstones', async () => {
  const source = { isSame: true, purgedBelow: 16, cleanedBelow: 16 }
  const { result, asked, patched, log } = await repair({ sources: [source], isExact: true })
  assert.deepEqual(
    { result, asked: new Set(asked), sources: patched!.sources, thinnedBelow: log.state.integrity.thinnedBelow },
    { result: '....', asked: new Set(['5 of 2']), sources: new Set([2]), thinnedBelow: 0 },
  )
})

test('an exact patch writes nothing if the digest would differ, and does not try again', async () => {
  const { result, permits, asked, run } = await repair({ sources: [{}], isExact: true })
  assert.deepEqual({ result, permits }, { result: 'missing nothing', permits: [4 * BATCH_BYTES] })
  assert.deepEqual({ again: await run(), asked }, { again: null, asked: ['5 of 2'] })
})

test('an exact patch is tried again if a replica was only silent', async () => {
  const sources: (Source | null)[] = [null]
  const { findings, run } = await repair({ sources, isExact: true })
  sources[0] = { isSame: true }
  findings.unreachable.clear()
  assert.notEqual(await run(), null)
})

test('an exact patch fails if the other batches have changed since the examination', async () => {
  const prepare = ({ environment }: LogState) =>
    environment.disk
      .open(fileOf(4, '.log'))
      .writeAt(0, batchOf({ values: ['bad'], baseOffset: 4, partitionLeaderEpoch: 0 }))
  assert.equal(await resultOf({ sources: [{ isSame: true }], isExact: true, prepare }), 'missing nothing')
})

test('a deleted file that is still open is patched exactly without another replica', async () => {
  const prepare = ({ segments: [, segment] }: LogState) =>
    segment!.changeDamage('examine', wholeDamage(segment!, 8, 'file', 'it is deleted'))
  const { result, asked } = await repair({ sources: [{}], damaged: [], prepare, isExact: true })
  assert.deepEqual({ result, asked }, { result: '....', asked: [] })
})

test('a mixed patch takes the whole segment from another replica, those in sync first', async () => {
  const { result, patched, log } = await repair({ sources: [{}, {}] })
  assert.deepEqual(
    { result, hasOtherEpochs: patched!.hasOtherEpochs, gapsBelow: log.state.integrity.gapsBelow },
    { result: '2222', hasOtherEpochs: false, gapsBelow: 0 },
  )
  assert.equal(await resultOf({ sources: [{}, {}], partition: { isr: [1, 3] } }), '3333')
})

test('replicas that are damaged in different places complete each other', async () => {
  assert.equal(await resultOf({ sources: [{ damaged: [5] }, { damaged: [7] }], damaged: [4, 7] }), '2332')
  assert.equal(await resultOf({ sources: [{ damaged: [5] }], damaged: [4, 6] }), '2.22')
})

test('a replica that has begun to supply a segment goes on', async () => {
  assert.equal(await resultOf({ sources: [{ damaged: [4] }, {}] }), '3333')
})

test('nothing changes unless every offset has a source', async () => {
  const sources = [null, { damaged: [5, 6] }, { startOffset: 6 }]
  const { result, findings, asked, log } = await repair({ sources, damaged: [5, 6] })
  const { unreachable, damagedToo, suppliers } = findings
  assert.deepEqual(
    { result, unreachable, damagedToo, suppliers },
    { result: 'missing 5', unreachable: new Set([2]), damagedToo: new Set([3, 1]), suppliers: new Set([4]) },
  )
  assert.equal(asked.filter(question => question.endsWith('of 2')).length, 1, 'a silent replica is asked once')
  assert.equal(log.state.segments[1]!.damage[0]!.kind, 'batches')
})

test('a patch asks for the space that it has yet to fill', async () => {
  const { permits } = await repair({ sources: [{ isSame: true }] })
  const batches = permits.map(bytes => bytes / BATCH_BYTES)
  assert.deepEqual(batches, [4, 4, 4, 3, 2], 'for the trial, before the write, and for its three pieces')
})

test('offsets are not given up while a replica is silent, unless it was given up too', async () => {
  const setting = { sources: [null], expendable: only(5) }
  assert.equal(await resultOf(setting), 'missing 5')
  assert.equal(await resultOf({ ...setting, excused: [3] }), 'missing 5')
  assert.equal(await resultOf({ ...setting, excused: [2] }), '._..')
})

test('only offsets that no replica has are given up, and their gap is recorded', async () => {
  const sources = [{ damaged: [5] }]
  const expendable = [{ fromOffset: 5, toOffset: 7 }]
  const { result, patched, log } = await repair({ sources, expendable, damaged: [5, 6] })
  assert.deepEqual(
    { result, givenUp: patched!.givenUp, gapsBelow: log.state.integrity.gapsBelow },
    { result: '2_22', givenUp: only(5), gapsBelow: 6 },
  )
  assert.equal(await resultOf({ sources, expendable: only(6) }), 'missing 5')
})

test('offsets below the log start offset may be missing', async () => {
  const prepare = (state: LogState) => Object.assign(state, { logStartOffset: 6 })
  assert.equal(await resultOf({ sources: [null], prepare }), '__..')
  assert.equal(await resultOf({ sources: [null], prepare, damaged: [5, 6] }), 'missing 6')
})

test('batches of another leader epoch are taken if they are committed on both sides', async () => {
  const from = (committedBelow: number, partition = {}) =>
    repair({ sources: [{ epoch: 3, committedBelow }], partition })
  assert.equal((await from(8)).patched!.hasOtherEpochs, true)
  for (const refused of [from(5), from(8, { highWatermark: 5 }), from(8, { isPassedOver: true })]) {
    const { result, findings } = await refused
    assert.deepEqual({ result, waitsFor: [...findings.unreachable] }, { result: 'missing 5', waitsFor: [2] })
  }
})

test('batches of another leader epoch are taken if both logs match the same leader', async () => {
  const from = (matchedEpoch: number, setting: Partial<Setting>) =>
    resultOf({ sources: [{ epoch: 3, matchedEpoch }], ...setting })
  assert.equal(await from(7, { lag: 0 }), '2222')
  assert.equal(await from(7, { partition: { isLeader: true } }), '2222')
  assert.equal(await from(6, { lag: 0 }), 'missing 5', 'the other replica has another leader')
  assert.equal(await from(7, {}), 'missing 5', 'our log is not confirmed')
  assert.equal(await from(-1, {}), 'missing 5', 'neither log is confirmed')
})

test('a source with a hole is the last choice, and is taken only if the log may have gaps', async () => {
  const holed = { has: except(5) }
  const gapsBelow = (offset: number) => (state: LogState) => state.integrity.noteGap(offset)
  assert.equal(await resultOf({ sources: [holed, {}] }), '2322')
  assert.equal(await resultOf({ sources: [holed], damaged: [4, 5, 6] }), 'missing 5')
  assert.equal(await resultOf({ sources: [holed], prepare: gapsBelow(5) }), 'missing 5')
  assert.equal(await resultOf({ sources: [holed], prepare: gapsBelow(6) }), '2_22')
  const { patched } = await repair({ sources: [holed], expendable: only(5), prepare: gapsBelow(6) })
  assert.deepEqual(patched!.givenUp, only(5))
})

test('the hole of a source is a gap if its compaction has passed it', async () => {
  const holed = { has: except(5) }
  assert.equal(await resultOf({ sources: [{ ...holed, cleanedBelow: 8 }, {}] }), '2_22')
  assert.equal(await resultOf({ sources: [{ ...holed, thinnedBelow: 6 }, {}] }), '2_22')
  assert.equal(await resultOf({ sources: [{ ...holed, cleanedBelow: 5 }, {}] }), '2322')
})

test('damaged or overlapping batches from a source are refused', async () => {
  const broken = batchAt(5).fill(1, 70, 71)
  const wide = batchOf({ values: ['a', 'b'], baseOffset: 4, partitionLeaderEpoch: 0 })
  const twice = Buffer.concat([batchAt(5), batchAt(5)])
  for (const batches of [broken, batchAt(5).subarray(0, -1), twice, batchAt(6), wide, Buffer.alloc(70)]) {
    const answer = { kind: 'intact', nextOffset: 6, batches }
    const { patched } = await repair({ sources: [{ answer }, { isSame: true }], isExact: true })
    assert.deepEqual(patched!.sources, new Set([3]))
  }
})

test('a batch that reaches into the next segment needs the whole log', async () => {
  const batches = batchOf({ values: ['a', 'b'], baseOffset: 7, partitionLeaderEpoch: 0 })
  const answer = { kind: 'intact', nextOffset: 9, batches, committedBelow: 16 }
  assert.equal((await repair({ sources: [{ answer }], damaged: [7] })).findings.wholeLogFrom, 2)
})

test('a replica that has purged tombstones only before the segment supplies a patch', async () => {
  const { result, log } = await repair({ sources: [{ purgedBelow: 4, cleanedBelow: 12, committedBelow: 16 }] })
  const { purgedBelow, thinnedBelow } = log.state.integrity
  assert.deepEqual({ result, purgedBelow, thinnedBelow }, { result: '2222', purgedBelow: 0, thinnedBelow: 8 })
})

test('if either replica has purged tombstones from the segment on, the whole log must be replaced', async () => {
  const theirs = await repair({ sources: [{ purgedBelow: 5, committedBelow: 16 }] })
  const ours = await repair({ sources: [{ committedBelow: 16 }], prepare: state => state.integrity.notePurged(5) })
  for (const { result, findings } of [theirs, ours]) {
    const { wholeLogFrom, undamaged } = findings
    assert.deepEqual(
      { result, wholeLogFrom, undamaged },
      { result: 'missing nothing', wholeLogFrom: 2, undamaged: new Set([2]) },
    )
  }
})

test('a replica that is damaged or out of sync supplies no whole log, but its records are not lost', async () => {
  for (const source of [{ isDamaged: true, committedBelow: 16 }, { committedBelow: 0 }]) {
    const { result, findings } = await repair({ sources: [{ purgedBelow: 5, ...source }] })
    assert.deepEqual({ result, waitsFor: [...findings.unreachable] }, { result: 'missing 5', waitsFor: [2] })
  }
})

test('offsets that another replica of a tiered log has uploaded are not reported as lost', async () => {
  const found = async (isTiered: boolean, answered: object, logStartOffset = 0) => {
    const prepare = (state: LogState) => {
      state.logStartOffset = logStartOffset
      Object.defineProperty(state, 'isTiered', { value: isTiered })
    }
    const answer = { kind: 'absent', nextOffset: 8, committedBelow: 6, ...answered }
    const { wholeLogFrom, unreachable } = (await repair({ sources: [{ answer }], prepare })).findings
    return wholeLogFrom !== null ? 'fetch again' : unreachable.size > 0 ? 'wait' : 'lost'
  }
  assert.equal(await found(true, {}), 'fetch again')
  assert.equal(await found(true, { isDamaged: true }), 'wait')
  assert.equal(await found(true, { committedBelow: 5 }), 'lost')
  assert.equal(await found(true, {}, 6), 'lost', 'the records are deleted')
  assert.equal(await found(false, {}), 'lost')
})

test('a gap at the end of a repaired segment is recorded', async () => {
  const { result, log } = await repair({ sources: [{ has: except(7), cleanedBelow: 8 }], damaged: [7] })
  assert.deepEqual({ result, gapsBelow: log.state.integrity.gapsBelow }, { result: '222_', gapsBelow: 8 })
})

test('a patch ends if it cannot write a piece', async t => {
  t.mock.method(SegmentRewrite.prototype, 'add', () => Promise.reject(new Error('cannot write')))
  await assert.rejects(repair({ sources: [{}] }), /cannot write/)
})

test('an answer that gets no further than the question counts as none', async () => {
  const stuck = { answer: { kind: 'damaged', nextOffset: 5 } } as const
  const { result, findings } = await repair({ sources: [stuck] })
  assert.deepEqual([result, findings.damagedToo], ['missing 5', new Set([1])])
})

test('a patch changes nothing if its source fails after the trial', async () => {
  let count = 0
  const fickle = {
    get damaged() {
      return count++ === 0 ? [] : [5]
    },
  }
  assert.equal(await resultOf({ sources: [fickle] }), 'missing 5')
})

test('no exact patch is tried for a segment without a digest', async () => {
  const prepare = ({ segments: [, segment] }: LogState) => {
    const { missingDigest: _, ...damage } = segment!.damage[0]!
    segment!.changeDamage('examine', [damage])
  }
  assert.deepEqual((await repair({ sources: [{ isSame: true }], isExact: true, prepare })).asked, [])
})

test('in a compacted log, a source may have a gap although it has not compacted yet', async () => {
  const prepare = (state: LogState) =>
    Object.defineProperty(state, 'config', {
      value: { ...state.config, cleanupPolicy: { compact: true, delete: false } },
    })
  assert.equal(await resultOf({ sources: [{ has: except(5) }], prepare }), '2_22')
})

test('only a replica that knows of no damage counts as undamaged', async () => {
  for (const isDamaged of [true, false]) {
    const { findings } = await repair({ sources: [{ isDamaged }] })
    assert.equal(findings.undamaged.has(2), !isDamaged)
  }
})
