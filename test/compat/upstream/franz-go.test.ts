import assert from 'node:assert/strict'
import { test } from 'node:test'
import { franzGoNodesTests, franzGoTests, versionOfModule } from './franz-go.js'
import { readRecord } from './record.js'

for (const { name } of [franzGoTests, franzGoNodesTests]) {
  test(`the outcomes of ${name} are recorded for the version in go.mod`, () => {
    assert.equal(readRecord(name).version, versionOfModule())
  })
}
