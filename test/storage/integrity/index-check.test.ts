import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fileOf } from '../log/support.js'
import { put, startMs } from '../support.js'
import { examineAll, flip, open, reopen } from './support.js'

test('a time index that points past the first batch with its timestamp is rebuilt', async () => {
  const made = open()
  for (const value of ['first', 'second']) put(made.log, [value], { timestamp: startMs })
  made.log.roll(startMs)
  const path = fileOf(0, '.timeindex')
  const intact = Buffer.from(made.disk.readFile(path))
  const { log, disk } = await reopen(made, stopped => flip(stopped, path, 11))
  await examineAll(log)
  assert.deepEqual(disk.readFile(path), intact)
})
