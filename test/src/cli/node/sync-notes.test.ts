import assert from 'node:assert/strict'
import { test } from 'node:test'
import { noteSlowSyncs } from '#src/cli/node/sync-notes.js'
import { IoTimes } from '#src/health/directory-watch.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

/** Returns what is logged during ten seconds, if each second has syncs of these durations. */
async function loggedWith(eachSecondMs: readonly number[]) {
  const [times, clock, logger] = [new IoTimes(), new VirtualClock(), keepingLogger()]
  noteSlowSyncs(() => [times], clock, logger)
  for (let second = 0; second < 10; second++) {
    for (const elapsedMs of eachSecondMs) times.add(elapsedMs)
    await clock.advance(1000)
  }
  return logger.lines
}

test('slow syncs name the config once', async () => {
  const lines = await loggedWith(Array(80).fill(12))
  assert.equal(lines.length, 1)
  assert.equal(lines[0]!.level, 'info')
  assert.match(lines[0]!.message, /about 12 ms.*log\.flush\.interval\.messages=9223372036854775807/)
})

test('an idle node on a slow disk logs nothing', async () => {
  assert.deepEqual(await loggedWith([20, 20]), [])
})

test('a few slow syncs among many fast ones log nothing', async () => {
  assert.deepEqual(await loggedWith([...Array(500).fill(1), ...Array(5).fill(90)]), [])
})
