import assert from 'node:assert/strict'
import { test } from 'node:test'
import { open, recordPath, reopen } from '../../integrity/support.js'
import { marker, put, type Rig, startMs } from '../../support.js'
import { fileOf, inTransaction } from '../support.js'

const PRODUCER = 7
type Step = 'record' | 'marker' | 'plain'

function write(steps: readonly Step[]): Rig {
  const made = open()
  for (const step of steps) {
    if (step === 'marker') marker(made.log, 'COMMIT', PRODUCER)
    else put(made.log, ['value'], step === 'record' ? inTransaction(PRODUCER) : {})
  }
  made.log.roll(startMs)
  return made
}

/** Starts a log without its integrity record, and with the snapshot of another log. */
async function loadWith(own: readonly Step[], other: readonly Step[]) {
  const path = fileOf(own.length, '.snapshot')
  const { log, restored } = await reopen(write(own), disk => {
    disk.remove(recordPath)
    disk.writeFile(path, write(other).disk.readFile(path))
  })
  return { start: log.state.producers.get(PRODUCER)?.transactionStart, isRebuilt: restored.includes(path) }
}

test('a snapshot that lacks an open transaction is rebuilt', async () => {
  assert.deepEqual(await loadWith(['record', 'plain'], ['record', 'marker']), { start: 0, isRebuilt: true })
})

test('a snapshot in which an ended transaction is still open is rebuilt', async () => {
  assert.deepEqual(await loadWith(['record', 'marker'], ['record', 'plain']), { start: -1, isRebuilt: true })
})

test('a snapshot with the transactions of its batches stays', async () => {
  assert.deepEqual(await loadWith(['marker', 'record'], ['marker', 'record']), { start: 1, isRebuilt: false })
  assert.deepEqual(await loadWith(['record', 'marker'], ['record', 'marker']), { start: -1, isRebuilt: false })
})
