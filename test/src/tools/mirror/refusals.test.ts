import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { explainRefusal, limitProblems } from '#src/tools/mirror/refusals.js'

test('outages, fencing and bugs are no refusals', () => {
  assert.equal(explainRefusal(new Failure('no right')), 'no right')
  const fenced = new Failure('', Status.FAILED, ErrorCode.PRODUCER_FENCED)
  for (const error of [new Failure('', Status.UNREACHABLE), fenced, new Error()])
    assert.throws(() => explainRefusal(error), error)
})

test('a list of problems is cut only if that makes it shorter', () => {
  const lastOf = (count: number) => limitProblems(Array(count).fill('A.'), 'ACLs').slice(10)
  assert.deepEqual([lastOf(11), lastOf(12)], [['A.'], ['There are 2 more problems with ACLs.']])
})
