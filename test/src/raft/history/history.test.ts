import assert from 'node:assert/strict'
import { test } from 'node:test'
import { boundedSpans, type EpochSpan, findConflict } from '#src/raft/history/history.js'

function span(epoch: number, startOffset: number, endOffset: number, timeMs = epoch): EpochSpan {
  return { epoch, startOffset, endOffset, timeMs, isFromStart: true, lost: null }
}

function node(spans: EpochSpan[], committedOffset = spans.at(-1)!.endOffset) {
  return { nodeId: 1, spans, committedOffset, followsRecovery: false }
}

test('a history without its founding accepts an old node, but not a younger cluster', () => {
  const trimmed = node([{ ...span(9, 999, 1000, 5000), isFromStart: false }])
  assert.equal(findConflict(trimmed, node([span(1, 0, 30, 4000)])), null)
  assert.equal(findConflict(trimmed, node([span(1, 0, 30, 6000)])), 'otherFounding')
})

test('a recovery leaves out a later log even if it is not known to be committed, but not a superseded one', () => {
  const recovered = node([span(1, 0, 10), span(3, 10, 20), { ...span(99, 20, 500), lost: [7] }])
  assert.equal(findConflict(node([span(1, 0, 10), span(3, 10, 21)], 10), recovered), 'leftOut')
  assert.equal(findConflict(node([span(1, 0, 10), span(2, 10, 30)], 10), recovered), null)
})

test('a long history keeps its founding and its recoveries', () => {
  const spans = Array.from({ length: 500 }, (_, at) => ({ ...span(at + 1, at, at + 1), lost: at === 7 ? [2] : null }))
  const bounded = boundedSpans(spans, 500)
  assert.deepEqual(bounded, [spans[0], spans[7], ...spans.slice(-32)])
  assert.equal(findConflict(node(bounded), node(spans.slice(0, 100))), null)
})
