import assert from 'node:assert/strict'
import { test } from 'node:test'
import { corrupt, filled, reopen, suspectsOf } from '../integrity/support.js'
import { put, startMs, values } from '../support.js'
import { fileOf } from './support.js'

for (const suffix of ['.log', '.index', '.timeindex']) {
  test(`a queued directory stays online if the idle active segment loses its ${suffix} file`, async () => {
    const { log, disk, failures } = await filled({ mode: 'queued' })
    log.roll(startMs)
    await log.sync()
    log.state.active.closeIdleFiles()
    disk.remove(fileOf(16, suffix))

    for (const value of ['a', 'b']) put(log, [value])
    log.roll(startMs)
    await log.sync()
    assert.deepEqual({ failures, values: values(log, 16) }, { failures: [], values: ['a', 'b'] })
  })
}

test('the first append reports an active segment that was deleted since the start as damaged', async () => {
  const made = await reopen(await filled())
  void made.log.state.producers
  made.log.state.active.closeIdleFiles()
  made.disk.remove(fileOf(12, '.log'))

  assert.throws(() => put(made.log, ['a']), corrupt)
  assert.deepEqual({ failures: made.failures, suspects: suspectsOf(made) }, { failures: [], suspects: [12] })
})

test('an append reports an active segment that was deleted after a move had closed it as damaged', async () => {
  const made = await filled()
  made.log.state.active.close()
  made.disk.remove(fileOf(12, '.log'))

  assert.throws(() => put(made.log, ['a']), corrupt)
  assert.deepEqual({ failures: made.failures, suspects: suspectsOf(made) }, { failures: [], suspects: [12] })
})
