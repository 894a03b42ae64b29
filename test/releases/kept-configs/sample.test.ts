import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readKeptConfigs, updateKeptConfigs, valuesOf } from '#src/cli/node/kept-configs.js'
import { scratchFolder, writeInto } from '../../support/system/scratch-folder.js'

/** The file as 0.27.0 writes it. */
const SAMPLE = `{
  "file": "/etc/ottla/server.properties",
  "overrides": {
    "log.retention.hours": {
      "value": "-1",
      "replaced": "168"
    },
    "num.partitions": {
      "value": "3"
    }
  }
}
`

test('a stored kept-configs.json still overrides its properties file', context => {
  const folder = scratchFolder(context)
  writeInto(folder, 'kept-configs.json', SAMPLE)
  const kept = readKeptConfigs(folder)!
  assert.equal(kept.file, '/etc/ottla/server.properties')
  const updated = updateKeptConfigs(kept, { override: {} }, new Map([['log.retention.hours', '168']]))
  assert.deepEqual(valuesOf(updated), { 'log.retention.hours': '-1', 'num.partitions': '3' })
})
