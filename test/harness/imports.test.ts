import assert from 'node:assert/strict'
import { test } from 'node:test'
import { needsBundle } from './imports.js'

const needs = (name: string) => needsBundle([`dist/test/${name}.test.js`])

test('tests of the log and of Raft run without the bundle', () => {
  assert.deepEqual(['storage/log/writing/appender', 'src/raft/driver'].filter(needs), [])
})

test('a test that starts the command needs the bundle', () => assert.ok(needs('src/cli/json-errors')))

test('a test needs the bundle if its helper starts the command', () => assert.ok(needs('src/cli/admin/commands')))

test("a test that loads a console's page needs the bundle", () => assert.ok(needs('src/testing/controls/single-node')))
