import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LOG_ENDS_TAG } from '#protocol/ottla/log-ends-tag.js'
import type { MetadataDelta } from '#src/metadata/delta.js'
import { DirectoryId } from '#src/metadata/directory-id.js'
import { NO_LEADER } from '#src/metadata/image.js'
import { LogEndReporter, type LogEndReporterParts } from '#src/repair/log-ends/log-end-reporter.js'

/** A reporter whose partitions have just lost their leaders. They share one log, whose last epoch has no records. */
function leaderless(count: number) {
  const topic = { id: DirectoryId.LOST }
  const log = {
    areEpochsLoaded: true,
    logEndOffset: 9,
    state: { epochFile: { isComplete: true } },
    epochEntries: () => [
      [1, 0],
      [2, 9],
    ],
    prepareEpochs: async () => {
      log.areEpochsLoaded = true
    },
  }
  const shared = { topic, log, directory: {}, leaderId: NO_LEADER, leaderEpoch: 3, highWatermark: 8 }
  const hosted = Array.from({ length: count }, (_, index) => ({ ...shared, index }))
  const parts = { nodeId: 1, topics: { byId: () => ({ hosted }) }, absent: { absenceOf: () => {} }, onNews: () => {} }
  const reporter = new LogEndReporter(parts as unknown as LogEndReporterParts)
  const topics = new Map([[topic.id, { ...topic, partitions: [...hosted.keys()] }]])
  reporter.onMetadata({ topics, brokers: new Map() } as unknown as MetadataDelta)
  return { reporter, hosted, log }
}

test('100,000 log ends take 25 heartbeats, and are repeated in turn until their partitions have leaders', () => {
  const { reporter, hosted } = leaderless(100_000)
  assert.deepEqual(reporter.take(false).ends, [])
  const sizes: number[] = []
  while (reporter.hasNews) sizes.push(reporter.take(true).ends.length)
  assert.deepEqual(sizes, Array(25).fill(4000))
  hosted[0]!.leaderId = 2
  assert.equal(reporter.take(true).ends[0]!.partition, 1)
  const logEnds = reporter.take(true)
  assert.equal(logEnds.ends[0]!.partition, 4001)
  assert.deepEqual(LOG_ENDS_TAG.read(LOG_ENDS_TAG.write(logEnds)), logEnds)
  reporter.reportAgain()
  assert.ok(reporter.hasNews)
})

test('a log is reported when its epochs are loaded, without an epoch that has no records', async () => {
  const { reporter, log } = leaderless(1)
  log.areEpochsLoaded = false
  assert.deepEqual([reporter.take(true).ends, reporter.hasNews], [[], false])
  await Promise.resolve()
  assert.ok(reporter.hasNews)
  assert.deepEqual(reporter.take(true).ends[0]!.epochs, [{ epoch: 1, startOffset: 0 }])
})
