import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker } from '#src/testing/start-broker.js'

test('internal.metadata.log.segment.bytes sets the size of a segment of the metadata log', async context => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'ottla-quorum-'))
  context.after(() => rmSync(dataDirectory, { recursive: true, force: true }))
  await using _broker = await startBroker({
    dataDirectory,
    options: { 'internal.metadata.log.segment.bytes': '700' },
  })
  const segments = readdirSync(join(dataDirectory, '__cluster_metadata-0')).filter(name => name.endsWith('.log'))
  assert.ok(segments.length > 1, `segments: ${segments.join(', ')}`)
})
