import assert from 'node:assert/strict'
import { test } from 'node:test'
import { configOf, put, rig, startMs, topicId } from '../../support.js'

const turn = (): Promise<void> => new Promise(resolve => setImmediate(resolve))

test('two logs at a time sync in the background, and a sync for which somebody waits starts at once', async () => {
  const { disk, directory } = rig()
  const logs = Array.from({ length: 10 }, (_, partition) => {
    const log = directory.create({ topic: 'many', partition, topicId, config: configOf({}), nowMs: startMs })
    put(log, ['a'])
    return log
  })
  await Promise.all(logs.map(log => log.sync()))
  const from = disk.trace.length
  const syncing = () =>
    disk.trace.slice(from).flatMap(line => /^sync \/data\/many-(\d)\/0+\.log$/.exec(line)?.[1] ?? [])
  const release = disk.holdSyncs()
  for (const log of logs) {
    put(log, ['b'])
    log.roll(startMs)
    put(log, ['c'])
  }
  logs[5]!.syncInBackground()
  await turn()
  assert.deepEqual(syncing(), ['0', '1'])
  const waited = logs[9]!.sync()
  assert.deepEqual(syncing(), ['0', '1', '9'])
  release()
  await waited
  for (let round = 0; round < 1000 && logs.some(log => log.recoveryPoint < 2); round++) await turn()
  assert.deepEqual(
    logs.map(log => log.recoveryPoint),
    [2, 2, 2, 2, 2, 3, 2, 2, 2, 3],
  )
})
