import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TopicTiering } from '#src/kafka-client/admin/tier-options.js'
import { localRetentionFindings, type TieredPartition, uploadFindings } from '#src/tools/doctor/uploads.js'

const GIB = 2 ** 30
const MINUTE_MS = 60_000
const NO_LIMIT = { ms: null, bytes: null }

interface Facts extends Partial<TopicTiering> {
  readonly waitingGib: number
  /** Kafka's brokers do not tell it. */
  readonly waitingMinutes?: number
}

/** A partition with 20 GiB on a disk of 100 GiB, of which 10 GiB are free. */
function partitionWith({ waitingGib, waitingMinutes, ...options }: Facts): TieredPartition {
  const local = { ms: MINUTE_MS, bytes: null }
  const counts = { remoteBytes: 0, remoteSegments: 0, copyLagSegments: 1, deleteLagBytes: 0, deleteLagSegments: 0 }
  const lag = { copyLagBytes: waitingGib * GIB, copyLagMs: (waitingMinutes ?? 0) * MINUTE_MS }
  return {
    ...{ topic: 'events', partition: 0, leader: 1, replicas: [1], isr: [1] },
    tiering: { total: NO_LIMIT, local, isCopyDisabled: false, hasCopyLag: false, segmentBytes: GIB, ...options },
    log: {
      bytes: 20 * GIB,
      directory: { path: '/data', totalBytes: 100 * GIB, usableBytes: 10 * GIB },
      tier: waitingMinutes === undefined ? null : { ...counts, ...lag, failure: null },
    },
    offsets: { start: 0, localStart: 100, uploadedEnd: 120 - waitingGib, end: 120 },
  }
}

const problemsOf = (...all: Facts[]) => [...uploadFindings(all.map(partitionWith))].map(({ problem }) => problem)

test('an upload is behind after 15 minutes, and sooner if the backlog of a disk exceeds its free space', () => {
  assert.deepEqual(problemsOf({ waitingGib: 6, waitingMinutes: 14 }), [])
  assert.deepEqual(problemsOf({ waitingGib: 1, waitingMinutes: 15 }), [
    'Node 1 is behind with the uploads of events-0: 1024 MiB wait, the oldest for 15 minutes. /data has 10240 MiB left.',
  ])
  assert.equal(problemsOf({ waitingGib: 6, waitingMinutes: 2 }, { waitingGib: 6, waitingMinutes: 0 }).length, 1)
  assert.deepEqual(problemsOf({ waitingGib: 12, waitingMinutes: 0 }), [])
  assert.deepEqual(problemsOf({ waitingGib: 12, waitingMinutes: 99, isCopyDisabled: true }), [])
})

test("on Kafka's brokers, the backlog is estimated from offsets", () => {
  assert.deepEqual(problemsOf({ waitingGib: 4 }), [])
  assert.match(problemsOf({ waitingGib: 5 })[0]!, /events-0: 5120 MiB wait\./)
  assert.deepEqual(problemsOf({ waitingGib: 5, hasCopyLag: true }), [])
})

test('a local retention in bytes is never reached if the disk is smaller, unless a time limits it too', () => {
  const countWith = (local: TopicTiering['local']) =>
    [...localRetentionFindings([partitionWith({ waitingGib: 0, local })])].length
  assert.equal(countWith({ ms: null, bytes: 200 * GIB }), 1)
  assert.equal(countWith({ ms: null, bytes: 50 * GIB }), 0)
  assert.equal(countWith({ ms: MINUTE_MS, bytes: 200 * GIB }), 0)
})
