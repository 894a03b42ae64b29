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

test('an id expires later by as much as the clock may be ahead', () => {
  const run = transactionScript()
  run('config idExpirationMs=1000 expiryLagMs=3600000')
  run('given id Empty producer=1/0')
  assert.deepEqual(run('advance 7200000'), ['at 7200000', 'append id tombstone'])
})

test('a transaction times out if it starts more than a day in the future', () => {
  const run = transactionScript()
  run('given skewed Ongoing producer=1/0 ahead=86400000 t-0')
  run('given wrong Ongoing producer=2/0 ahead=86400001 t-0')
  run('sweep')
  assert.match(run('state skewed')[0]!, /^Ongoing/)
  assert.match(run('state wrong')[0]!, /^PrepareAbort/)
})
