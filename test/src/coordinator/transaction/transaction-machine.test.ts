import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sourceFolder, testTranscripts } from '../../../support/transcript.js'
import { transactionScript } from './transaction-script.js'

testTranscripts(sourceFolder(import.meta.url, 'transcripts'), transactionScript)

test('ids expire in steps of 1,000, without a pause between the steps', () => {
  const run = transactionScript()
  run('config idExpirationMs=1000')
  for (let id = 0; id < 1001; id++) run(`given id-${id} Empty producer=${id}/0`)
  const lines = run('advance 3600000')
  assert.deepEqual(
    [lines[0], ...lines.slice(1000)],
    ['at 3600000', 'append id-999 tombstone', 'at 3600000', 'append id-1000 tombstone'],
  )
})
