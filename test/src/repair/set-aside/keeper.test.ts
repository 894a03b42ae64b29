import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { test } from 'node:test'
import { summarizeSetAside } from '#src/handlers/support/log-dir-summaries.js'
import { SetAsideKeeper } from '#src/repair/set-aside/keeper.js'
import { silentLogger } from '#src/runtime/logger.js'
import { setAsideFindings } from '#src/tools/doctor/disks.js'
import { put, rig } from '../../../storage/support.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

test('a loss of an earlier process is reported until it expires, and a stray log stays', async () => {
  const clock = new VirtualClock()
  const earlier = rig()
  for (const value of 'abc') put(earlier.log, [value])
  earlier.log.truncateTo(2, { kind: 'precaution', reason: 'a failover', timeMs: clock.wallTime() - 1 })
  earlier.log.truncateTo(1, { kind: 'loss', reason: 'an election', timeMs: clock.wallTime() })
  earlier.directory.markStray(earlier.log, 0)
  const { directory, disk } = rig({}, earlier.disk.killed(), 0, 'queued')
  const lines = new EventEmitter()
  const logger = { ...silentLogger, warn: (_: object, text: string) => void lines.emit('warning', text) }
  const limits = { retentionMs: 1000, retentionBytes: null }
  const keeper = new SetAsideKeeper({ directories: [directory], clock, logger, limits })
  const warningAfter = async (ms: number): Promise<string> => {
    const warned = once(lines, 'warning')
    await clock.advance(ms)
    const [text] = await warned
    // The simulated disk needs only microtasks to complete the check.
    await new Promise(setImmediate)
    return text
  }
  const findings = () => [...setAsideFindings(1, summarizeSetAside([directory]) as never)].map(({ id }) => id)

  keeper.start()
  assert.match(await warningAfter(1), /events-0 are set aside: an election.*ottla set-aside list \/data/)
  assert.deepEqual(findings(), ['records-set-aside', 'stray-logs'])
  const { entries } = directory.setAside
  assert.match(await warningAfter(5000), /deleted records of events-0 .* log.set.aside.retention.ms/)
  assert.deepEqual(
    entries.filter(({ path }) => disk.exists(path)).map(({ kind }) => kind),
    ['stray'],
  )
  assert.deepEqual([findings(), keeper.lossesGivenUp], [['stray-logs'], 1])
  keeper.close()
})
