import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toLogger } from '#src/testing/logger.js'
import { keepingLogger } from '../../support/quiet-logger.js'

test("the user's logger gets a client's text escaped", () => {
  const logger = keepingLogger()
  toLogger(logger)
    .child({})
    .warn({ groups: ['a\u202eb'], count: 1 }, 'denied a\u202e\nb')
  const fields = { groups: ['a\\u202eb'], count: 1 }
  assert.deepEqual(logger.lines, [{ level: 'warn', message: 'denied a\\u202e\\nb', fields }])
})

test('a console gets an ordinary error as it is, and one with a line break in its message escaped', () => {
  const errors: Error[] = []
  const keep = (_: string, fields: unknown) => void errors.push((fields as { err: Error }).err)
  const logger = toLogger({ info: keep, warn: keep, error: keep })
  const ordinary = new RangeError('too large')
  for (const err of [ordinary, new RangeError('a\nb')]) logger.error({ err }, 'failed')
  assert.equal(errors[0], ordinary)
  assert.match(errors[1]!.stack!, /^RangeError: a\\nb\n +at /)
})
