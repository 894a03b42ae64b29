import assert from 'node:assert/strict'
import { test } from 'node:test'
import { liveConfig } from '#src/broker/live-config.js'
import { REPLICATION_OPTIONS } from '#src/broker/replication-config.js'
import type { Chore, Housekeeping } from '#src/replication/housekeeping/housekeeping.js'
import { addChores } from '#src/replication/housekeeping/replica-chores.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { RECORDED_PROPERTIES, started } from '../../config/recorded.js'
import {
  batchOf,
  produceTo,
  type ReplicaSetting,
  replicaSetting,
  restartBroker,
  settingWithTopic,
} from '../../handlers/replica-support.js'

const DAY_MS = 86_400_000

/** Initial delay and period of each chore, with these options of the broker. */
async function schedule(options: Record<string, string> = {}) {
  const { broker } = await replicaSetting()
  const brokerConfig = started({ ...RECORDED_PROPERTIES, ...options })
  const chores = new Map<string, readonly [number, number]>()
  const housekeeping = {
    add: ({ name, initialDelayMs, intervalMs }: Chore) => void chores.set(name, [initialDelayMs, intervalMs()]),
  }
  const config = liveConfig(() => brokerConfig, REPLICATION_OPTIONS)
  addChores(housekeeping as unknown as Housekeeping, broker.replicas, { config, logger: keepingLogger() })
  chores.delete('removal of deleted files')
  chores.delete('timed log flush')
  chores.delete('resume point checkpoint')
  return Object.fromEntries(chores)
}

test('each background task has the initial delay and the period that it has in Kafka', async () => {
  assert.deepEqual(await schedule(), {
    'log retention': [30_000, 300_000],
    'recovery point checkpoint': [30_000, 60_000],
    'log start offset checkpoint': [30_000, 60_000],
    'the sync of deleted offsets': [30_000, 60_000],
    'high watermark checkpoint': [0, 5000],
    'ISR expiration': [0, 15_000],
    'producer expiration': [600_000, 600_000],
  })
})

test('each background task follows its own options', async () => {
  const options = {
    'log.initial.task.delay.ms': '1',
    'log.retention.check.interval.ms': '2',
    'log.flush.scheduler.interval.ms': '3',
    'log.flush.offset.checkpoint.interval.ms': '4',
    'log.flush.start.offset.checkpoint.interval.ms': '5',
    'replica.high.watermark.checkpoint.interval.ms': '6',
    'replica.lag.time.max.ms': '1400',
    'producer.id.expiration.check.interval.ms': '8',
  }
  assert.deepEqual(await schedule(options), {
    'log retention': [1, 2],
    'log flush': [1, 3],
    'recovery point checkpoint': [1, 4],
    'log start offset checkpoint': [1, 5],
    'the sync of deleted offsets': [1, 5],
    'high watermark checkpoint': [0, 6],
    'ISR expiration': [0, 700],
    'producer expiration': [8, 8],
  })
})

/**
 * Restarts a broker whose log `t-0` has one expired record, and returns when that is deleted, in ms after the start.
 */
async function expiryAfterRestart(
  cleanupPolicy: PartitionConfig['cleanupPolicy'],
  options: Parameters<typeof replicaSetting>[0] = {},
): Promise<number> {
  const first = await settingWithTopic()
  produceTo(first.client, batchOf(['old'], { timestamp: first.clock.wallTime() }))
  const { clock } = first
  await clock.advance(DAY_MS)
  const { broker } = await restartBroker(first, { config: { cleanupPolicy, retentionMs: 3_600_000 } }, options)
  broker.replicas.startHousekeeping()
  const { log } = broker.replicas.partitionOf('t', 0)
  for (let elapsedMs = 0; elapsedMs < 1_000_000; elapsedMs += 1000) {
    if (log.logStartOffset === 1) return elapsedMs
    await clock.advance(1000)
  }
  return Infinity
}

test('after a restart expired segments are deleted after 30 s, those of compacted topics after 15 s', async () => {
  assert.equal(await expiryAfterRestart({ delete: true, compact: false }), 30_000)
  assert.equal(await expiryAfterRestart({ delete: true, compact: true }), 15_000)
})

test('segments do not expire without delete in cleanup.policy, nor those of compacted topics without the cleaner', async () => {
  assert.equal(await expiryAfterRestart({ delete: false, compact: false }), Infinity)
  assert.equal(await expiryAfterRestart({ delete: false, compact: true }), Infinity)
  const withoutCleaner = { config: { cleanerEnabled: false } }
  assert.equal(await expiryAfterRestart({ delete: true, compact: true }, withoutCleaner), Infinity)
})

/** Whether the log has no record that is not flushed. */
function isFlushed({ broker }: ReplicaSetting): boolean {
  const { log } = broker.replicas.partitionOf('t', 0)
  return log.recoveryPoint === log.logEndOffset
}

test('flush.ms counts from the first unflushed record, without an initial delay', async () => {
  const setting = await settingWithTopic(1, { config: { flushMs: 1000 } })
  const { broker, client, clock } = setting
  // The first record arrives before housekeeping starts.
  for (const isFirst of [true, false, false]) {
    produceTo(client, batchOf(['a']))
    if (isFirst) broker.replicas.startHousekeeping()
    await clock.advance(900)
    produceTo(client, batchOf(['b']))
    assert.equal(isFlushed(setting), false)
    await clock.advance(150)
    assert.equal(isFlushed(setting), true)
    await clock.advance(5000)
  }
})

test('a new flush.ms applies to the records that are waiting', async () => {
  const setting = await settingWithTopic()
  const { broker, client, clock } = setting
  broker.replicas.startHousekeeping()
  produceTo(client, batchOf(['a']))
  const { log, config } = broker.replicas.partitionOf('t', 0)
  for (const flushMs of [Infinity, DAY_MS, 1000]) {
    log.updateConfig({ ...config, flushMs })
    await clock.advance(2000)
    assert.equal(isFlushed(setting), flushMs === 1000)
  }
})

test('a record that arrives during a flush waits for its own flush.ms', async () => {
  const setting = await settingWithTopic(1, { config: { flushMs: 1000 } })
  const { broker, client, clock } = setting
  broker.replicas.startHousekeeping()
  produceTo(client, batchOf(['a']))
  await clock.advance(900)
  const { log } = broker.replicas.partitionOf('t', 0)
  log.syncInBackground()
  const batch = batchOf(['b'])
  log.append(batch, 0, batch.length, { origin: 'client', leaderEpoch: 0, nowMs: clock.wallTime() })
  await clock.advance(900)
  assert.deepEqual([log.recoveryPoint, log.logEndOffset], [1, 2])
  await clock.advance(150)
  assert.equal(isFlushed(setting), true)
})

test('with log.flush.scheduler.interval.ms, logs are checked only after the initial delay and at that interval', async () => {
  const setting = await replicaSetting({ config: { initialTaskDelayMs: 5000, flushCheckMs: 5000 } })
  const { broker, client, clock } = setting
  broker.createTopic('t', 1, { config: { flushMs: 1000 } })
  broker.replicas.startHousekeeping()
  for (let round = 0; round < 2; round++) {
    produceTo(client, batchOf(['a']))
    await clock.advance(4800)
    assert.equal(isFlushed(setting), false)
    await clock.advance(300)
    assert.equal(isFlushed(setting), true)
  }
})
