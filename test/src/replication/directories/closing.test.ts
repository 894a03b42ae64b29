import assert from 'node:assert/strict'
import { test } from 'node:test'
import { logCloseProgress } from '#src/replication/directories/closing.js'
import { configOf, rig, startMs, topicId } from '../../../storage/support.js'
import { keepingLogger } from '../../../support/quiet-logger.js'

/** Closes a directory with five logs, and returns the logged messages. */
async function stop({ msPerLog }: { readonly msPerLog: number }): Promise<string[]> {
  const { directory } = rig()
  for (const partition of [1, 2, 3, 4]) {
    directory.create({ topic: 'events', partition, topicId, config: configOf(), nowMs: startMs })
  }
  let now = 0
  const logger = keepingLogger()
  const logProgress = logCloseProgress(directory, { clock: { now: () => now }, logger })
  const onProgress = (closedLogs: number, totalLogs: number): void => {
    now += msPerLog
    logProgress(closedLogs, totalLogs)
  }
  await directory.close(1, log => log.logEndOffset, onProgress)
  return logger.lines.map(({ message }) => message)
}

test('a long stop logs its progress every two seconds', async () => {
  assert.deepEqual(await stop({ msPerLog: 1000 }), [
    'stopping: 2 of 5 logs are synced to disk',
    'stopping: 4 of 5 logs are synced to disk',
  ])
})

test('a short stop logs no progress', async () => {
  assert.deepEqual(await stop({ msPerLog: 100 }), [])
})
