import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker } from '#src/testing/start-broker.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

test('internal.metadata.log.segment.bytes sets the size of a segment of the metadata log', async context => {
  const dataDirectory = scratchFolder(context)
  await using _broker = await startBroker({
    dataDirectory,
    options: { 'internal.metadata.log.segment.bytes': '700' },
  })
  const segments = readdirSync(join(dataDirectory, '__cluster_metadata-0')).filter(name => name.endsWith('.log'))
  assert.ok(segments.length > 1, `segments: ${segments.join(', ')}`)
})
