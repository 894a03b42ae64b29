import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Acceptances, Report } from '#src/tools/transfer/report.js'
import { trim, widen } from '#src/tools/transfer/source/losses.js'
import { ByteThrottle } from '#src/tools/transfer/throttle.js'
import { textsOf } from '../problems.js'

test('a report has each sentence once, and at most 100 of them', () => {
  const fill = (count: number) => {
    const report = new Report()
    for (let at = 0; at < 2 * count; at++) {
      report.problem('task-failing', `${at % count}.`, { remedy: 'Wait.' })
      report.note(`${at % count}.`)
    }
    return [report.problems.length, textsOf(report.problems).at(-1), report.problems.at(-1)!.kind, report.notes.at(-1)]
  }
  assert.deepEqual(fill(100), [100, '99. Wait.', 'task-failing', '99.'])
  assert.deepEqual(fill(101), [101, 'There are 1 more.', 'other', 'There are 1 more.'])
})

test('each flag accepts only its own kinds of problems', () => {
  const kinds = ['records-missing', 'records-deleted', 'source-hides-topics', 'source-hides-groups', 'other'] as const
  const accepted = (acceptances: Acceptances) => {
    const report = new Report(acceptances)
    for (const kind of kinds) report.problem(kind, kind, { topic: 'orders' })
    return kinds.filter(kind => !textsOf(report.problems).includes(kind))
  }
  assert.deepEqual([accepted({}), accepted({ allowGaps: ['other'], acceptsHidden: false })], [[], []])
  assert.deepEqual(
    [accepted({ allowGaps: ['o*s'] }), accepted({ acceptsHidden: true })],
    [kinds.slice(0, 2), kinds.slice(2, 4)],
  )
})

test('a range of lost records grows at its end, and shrinks with the start of the log', () => {
  const range = { startOffset: 2, endOffset: 4 }
  assert.deepEqual(
    [widen(null, range), widen(range, { startOffset: 7, endOffset: 9 })],
    [range, { startOffset: 2, endOffset: 9 }],
  )
  assert.deepEqual(
    [1, 2, 3, 4].map(offset => trim(range, offset)?.startOffset),
    [2, 2, 3, undefined],
  )
  assert.equal(trim(null, 0), null)
})

test('a throttle spreads bytes over time, and lets a slow job make up for half a second', async () => {
  let nowMs = 0
  const pauses: number[] = []
  const pause = async (ms: number) => {
    await Promise.resolve()
    pauses.push(ms)
    nowMs += ms
  }
  const throttle = new ByteThrottle({ now: () => nowMs, wallTime: () => nowMs, pause }, 1000)
  const { signal } = new AbortController()
  await throttle.spend(100, signal)
  await throttle.spend(0, signal)
  nowMs += 5000
  await throttle.spend(400, signal, 20)
  await throttle.spend(400, signal)
  await throttle.spend(400, AbortSignal.abort())
  assert.deepEqual(pauses, [100, 20, 280])
})
