import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Partition } from '#src/replication/partition/partition.js'
import { Examiner } from '#src/replication/repair/examiner.js'
import { formatRanges } from '#src/replication/repair/offset-ranges.js'
import { ANSWER_TAG, type AnswerFields, type Peers, QUESTION_TAG } from '#src/replication/repair/peer-tag.js'
import type { OffsetRange } from '#src/replication/repair/scrub-tag.js'
import { Findings, SegmentPatch } from '#src/replication/repair/segment-patch.js'
import type { SourceParts } from '#src/replication/repair/sources.js'
import { rebuildDerived } from '#storage/integrity/derived.js'
import type { LogState } from '#storage/log/log-state.js'
import { wholeDamage } from '#storage/segment/damage.js'
import { BATCH_BYTES, batchAt, examineAll, filled, flip, reopen } from '../../../storage/integrity/support.js'
import { fileOf } from '../../../storage/log/support.js'
import { batchOf, records, startMs } from '../../../storage/support.js'

/**
 * Another replica. `has` lists the offsets that it holds (default: all).
 * Each record has the node's id as its value.
 */
interface Source extends AnswerFields {
  readonly has?: readonly number[]
  readonly damaged?: readonly number[]
  readonly epoch?: number
  readonly startOffset?: number
  /** The response that this replica gives to every request. */
  readonly answer?: AnswerFields
}

interface Setting {
  readonly sources: readonly (Source | null)[]
  readonly damaged?: readonly number[]
  readonly partition?: Partial<Partition>
  readonly prepare?: (state: LogState) => unknown
  readonly expendable?: OffsetRange[]
  readonly excused?: number[]
  readonly isTrial?: boolean
}

const OFFSETS = Array.from({ length: 16 }, (_, offset) => offset)
const except = (...offsets: number[]) => OFFSETS.filter(offset => !offsets.includes(offset))

function answerOf(id: number, source: Source, from: number, to: number): AnswerFields {
  const { has = OFFSETS, damaged = [], epoch = 0, startOffset = 0, answer, ...facts } = source
  if (answer !== undefined) return answer
  if (from < startOffset) return { kind: 'absent', nextOffset: startOffset }
  if (damaged.includes(from)) return { kind: 'damaged', nextOffset: from + 1 }
  const nextOffset = Math.min(to, ...damaged.filter(offset => offset > from))
  const batches = has
    .filter(offset => offset >= from && offset < nextOffset)
    .map(baseOffset => batchOf({ values: [`${id}`], baseOffset, partitionLeaderEpoch: epoch }))
  return { kind: 'intact', nextOffset, batches: Buffer.concat(batches), ...facts }
}

/**
 * Repairs node 1's segment at offset 4. Returns one character per offset, for the node that has supplied the record:
 * its id, '.' for node 1 itself, or '_' if the record is missing.
 */
async function repair({ sources, damaged = [5], prepare, expendable = [], isTrial = false, ...setting }: Setting) {
  const { log, directory } = await reopen(await filled(), disk => {
    for (const offset of damaged)
      flip(disk, fileOf(offset - (offset % 4), '.log'), ((offset % 4) + 1) * BATCH_BYTES - 2)
  })
  await examineAll(log)
  prepare?.(log.state)
  const replicas = [1, ...sources.map((_, index) => index + 2)]
  const state = { replicas, isr: replicas, highWatermark: 16, topic: { id: log.topicId }, index: 0, config: log.config }
  const partition = { log, directory, ...state, ...setting.partition } as Partition
  const asked: number[] = []
  const call = async (id: number, _api: unknown, _version: number, request: object) => {
    const { fromOffset, toOffset } = QUESTION_TAG.read(request)!
    asked.push(id)
    return ANSWER_TAG.write(answerOf(id, sources[id - 2]!, fromOffset, toOffset))
  }
  const image = () => ({ cluster: { broker: () => ({ features: [{ name: 'ottla.integrity:a' }] }) } })
  const examiner = new Examiner({ now: () => 0, soon: setImmediate } as never)
  const parts = { nodeId: 1, peers: { call } as unknown as Peers, examiner, image } as unknown as SourceParts
  const findings = new Findings()
  const isDone = await new SegmentPatch(parts, partition, findings, {
    expendable: { ranges: expendable, unreachable: setting.excused ?? [] },
    isTrial,
    nowMs: startMs,
  }).run(log.state.segments[1]!)
  if (!isDone || isTrial)
    return { findings, asked, log, result: `${isDone}, missing ${formatRanges(findings.missing)}` }
  await rebuildDerived(log, log.state.damagedSegments[0]!)
  const found = new Map(records(log).map(({ offset, value }) => [offset, String(value).replace(/v../, '.')]))
  return { findings, asked, log, result: OFFSETS.map(offset => found.get(offset) ?? '_').join('') }
}

const resultOf = async (setting: Setting) => (await repair(setting)).result

test('only the damaged offsets come from other replicas, those in sync first', async () => {
  const { result, findings, log } = await repair({ sources: [{}, {}] })
  assert.deepEqual(
    [result, [...findings.sources], findings.areEpochsWrong, log.state.integrity.gapsBelow],
    ['.....2..........', [2], false, 0],
  )
  assert.equal(await resultOf({ sources: [{}, {}], partition: { isr: [1, 3] } }), '.....3..........')
  assert.equal(await resultOf({ sources: [{ damaged: [5] }, { damaged: [7] }], damaged: [4, 7] }), '....2332........')
  assert.equal(await resultOf({ sources: [{ damaged: [5] }], damaged: [4, 6] }), '....2.2.........')
})

test('nothing changes unless every offset has a source', async () => {
  const { result, findings, asked, log } = await repair({
    sources: [null, { damaged: [5, 6] }, { startOffset: 6 }],
    damaged: [5, 6],
  })
  assert.deepEqual([result, [...findings.unreachable], [...findings.damagedToo]], ['false, missing 5', [2], [3, 1]])
  assert.deepEqual([asked.filter(id => id === 2).length, log.state.segments[1]!.damage[0]!.kind], [1, 'batches'])
  const trial = await repair({ sources: [{}], isTrial: true })
  assert.deepEqual([trial.result, trial.log.state.segments[1]!.damage[0]!.kind], ['true, missing ', 'batches'])
})

test('offsets are not given up while a replica is silent, unless it was given up too', async () => {
  const setting = { sources: [null], expendable: [{ fromOffset: 5, toOffset: 6 }] }
  assert.equal(await resultOf(setting), 'false, missing 5')
  assert.equal(await resultOf({ ...setting, excused: [3] }), 'false, missing 5')
  assert.equal(await resultOf({ ...setting, excused: [2] }), '....._..........')
})

test('offsets that were given up, or that are below the log start offset, may be missing', async () => {
  const sources = [{ damaged: [5] }]
  const { result, findings, log } = await repair({
    sources,
    expendable: [{ fromOffset: 5, toOffset: 7 }],
    damaged: [5, 6],
  })
  assert.deepEqual(
    [result, formatRanges(findings.givenUp), log.state.integrity.gapsBelow],
    ['....._2.........', '5', 6],
  )
  assert.equal(await resultOf({ sources, expendable: [{ fromOffset: 6, toOffset: 7 }] }), 'false, missing 5')
  const startAt = (logStartOffset: number) => (state: LogState) => Object.assign(state, { logStartOffset })
  assert.equal(await resultOf({ sources: [null], prepare: startAt(6) }), '______..........')
  assert.equal(await resultOf({ sources: [null], prepare: startAt(6), damaged: [5, 6] }), 'false, missing 6')
})

test('batches of another leader epoch are taken only if they are committed on both sides', async () => {
  const result = (committedBelow: number, partition = {}) =>
    resultOf({ sources: [{ epoch: 3, committedBelow }], partition })
  for (const refused of [result(5), result(6, { highWatermark: 5 }), result(6, { isPassedOver: true })]) {
    assert.equal(await refused, 'false, missing 5')
  }
  assert.equal((await repair({ sources: [{ epoch: 3, committedBelow: 6 }] })).findings.areEpochsWrong, true)
})

test('a log that has lost the epochs of its first records takes the committed batches of another replica', async () => {
  const lost = {
    partition: { isPassedOver: true },
    prepare: ({ epochs }: LogState) => [epochs.clear(), epochs.assign(4, 6)],
  }
  const result = (epoch: number, committedBelow: number) => resultOf({ ...lost, sources: [{ epoch, committedBelow }] })
  assert.equal(await result(3, 5), 'false, missing 5', 'it is not committed')
  assert.equal(await result(5, 6), 'false, missing 5', 'it is newer than our next batch')
  assert.doesNotMatch(await result(3, 6), /missing/)
})

test('a source with a hole is the last choice, and is taken only if the log may have gaps', async () => {
  const holed = { has: except(5) }
  assert.equal(await resultOf({ sources: [holed, {}] }), '.....3..........')
  assert.equal(await resultOf({ sources: [holed], damaged: [4, 5, 6] }), 'false, missing 5')
  const expendable = [{ fromOffset: 5, toOffset: 6 }]
  const { findings } = await repair({ sources: [holed], expendable, prepare: state => state.integrity.noteGap(6) })
  assert.deepEqual(findings.givenUp, expendable)
  assert.equal(await resultOf({ sources: [holed], prepare: state => state.integrity.noteGap(6) }), '....._..........')
  assert.equal(await resultOf({ sources: [holed], prepare: state => state.integrity.noteGap(5) }), 'false, missing 5')
  assert.equal(await resultOf({ sources: [{ ...holed, cleanedBelow: 8 }, {}] }), '....._..........')
  assert.equal(await resultOf({ sources: [{ ...holed, cleanedBelow: 5 }, {}] }), '.....3..........')
})

test('damaged or overlapping batches from a source are refused', async () => {
  const broken = batchAt(5).fill(1, 70, 71)
  const wide = batchOf({ values: ['a', 'b'], baseOffset: 4, partitionLeaderEpoch: 0 })
  for (const batches of [
    broken,
    batchAt(5).subarray(0, -1),
    Buffer.concat([batchAt(5), batchAt(5)]),
    batchAt(6),
    wide,
    Buffer.alloc(70),
  ]) {
    assert.equal(await resultOf({ sources: [{ batches }, {}] }), '.....3..........')
  }
})

test('a replica that has purged tombstones only before the damage supplies a patch', async () => {
  const { result, log } = await repair({ sources: [{ purgedBelow: 5, cleanedBelow: 12, committedBelow: 16 }] })
  const { purgedBelow, thinnedBelow } = log.state.integrity
  assert.deepEqual(
    { result, purgedBelow, thinnedBelow },
    { result: '.....2..........', purgedBelow: 0, thinnedBelow: 8 },
  )
})

test('if either replica has purged tombstones after the damage, the whole log must be replaced', async () => {
  const theirs = await repair({ sources: [{ purgedBelow: 6, committedBelow: 16 }] })
  const ours = await repair({ sources: [{ committedBelow: 16 }], prepare: state => state.integrity.notePurged(6) })
  for (const { result, findings } of [theirs, ours]) {
    assert.deepEqual({ result, from: findings.wholeLogFrom }, { result: 'false, missing ', from: 2 })
  }
})

test('if all replicas are damaged, they are mixed only where no deleted key can return', async () => {
  const prepare = (state: LogState) => state.integrity.notePurged(7)
  const from = (source: Source) => repair({ sources: [{ isDamaged: true, committedBelow: 16, ...source }], prepare })
  assert.equal((await from({ purgedBelow: 7, cleanedBelow: 7 })).result, '.....2..........')
  for (const source of [{ purgedBelow: 8, cleanedBelow: 8 }, { cleanedBelow: 6 }]) {
    const { result, findings } = await from(source)
    assert.deepEqual({ result, waitsFor: [...findings.unreachable] }, { result: 'false, missing 5', waitsFor: [2] })
  }
})

test('a hole among the batches of this replica is not copied into the new segment', async () => {
  const prepare = ({ segments: [, segment] }: LogState) => {
    segment!.changeDamage('examine', [{ ...segment!.damage[0]!, endPosition: 4 * BATCH_BYTES }])
  }
  assert.equal(await resultOf({ sources: [{}], prepare }), '.....222........')
})

test('a segment whose batches are all readable needs no other replica, even after compaction', async () => {
  const prepare = (state: LogState) => {
    state.integrity.notePurged(7)
    state.segments[1]!.changeDamage('examine', wholeDamage(state.segments[1]!, 8, 'file', 'it is deleted'))
  }
  const { result, asked } = await repair({ sources: [{}], damaged: [], prepare })
  assert.deepEqual([result, asked], ['................', []])
})

test('uncommitted batches are taken if they have the epoch of our next record', async () => {
  const prepare = (state: LogState) => state.epochs.assign(3, 6)
  assert.equal((await repair({ sources: [{ epoch: 3 }], prepare, isTrial: true })).result, 'true, missing ')
  assert.equal((await repair({ sources: [{ epoch: 2 }], prepare, isTrial: true })).result, 'false, missing 5')
})

test('offsets that another replica of a tiered log has uploaded are not reported as lost', async () => {
  const waitsFor = async (isTiered: boolean, committedBelow: number) => {
    const prepare = (state: LogState) => Object.defineProperty(state, 'isTiered', { value: isTiered })
    const answer = { kind: 'absent', nextOffset: 8, committedBelow }
    return String([...(await repair({ sources: [{ answer }], prepare })).findings.unreachable])
  }
  assert.deepEqual([await waitsFor(true, 6), await waitsFor(true, 5), await waitsFor(false, 6)], ['2', '', ''])
})

test('a gap at the end of a repaired segment is recorded', async () => {
  const { result, log } = await repair({ sources: [{ has: except(7), cleanedBelow: 8 }], damaged: [7] })
  assert.deepEqual([result, log.state.integrity.gapsBelow], ['......._........', 8])
})
