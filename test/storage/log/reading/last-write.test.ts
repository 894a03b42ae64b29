import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionLog } from '#storage/log/log.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { append } from '../../support.js'
import { batchOfSize, follow, gather, watched } from '../support.js'

/** Reads from `offset` to the log's end. Returns whether that came from memory, and then compares it with the file. */
function isInMemory(log: PartitionLog, offset = log.logEndOffset - 1, now = 0): boolean {
  const location = readLocation()
  assert.ok(log.locate(offset, 1 << 20, Infinity, true, location))
  const [kept, stored] = [Buffer.alloc(location.length + 6), Buffer.alloc(location.length + 6)]
  if (!log.readLastWrite(location, kept, 3, now)) return false
  log.readInto(location, stored, 3)
  assert.deepEqual(kept, stored)
  return true
}

/** Returns a log whose reader has read offset 0, and which has then got offset 1. */
function followedLog(bytes = 200): PartitionLog {
  const { log } = watched({ segmentBytes: 1 << 20 })
  append(log, batchOfSize(200))
  isInMemory(log)
  append(log, batchOfSize(bytes))
  return log
}

test('a write is kept only if somebody has read since the last one', () => {
  const log = followedLog()
  assert.deepEqual([isInMemory(log), isInMemory(log, 0)], [true, false])
  append(log, batchOfSize(200))
  append(log, batchOfSize(200))
  assert.equal(isInMemory(log), false)
})

test('a write of more than 8 KiB is not kept', () => {
  assert.deepEqual([isInMemory(followedLog(8192)), isInMemory(followedLog(8193))], [true, false])
})

test('a reader gets the second batch of a write alone', () => {
  const log = followedLog()
  isInMemory(log)
  follow(log, { baseOffset: 2, values: ['first'] }, { baseOffset: 3, values: ['second'] })
  assert.deepEqual([isInMemory(log, 2), isInMemory(log, 3)], [true, true])
})

test('a reader that comes more than 50 ms after the first one gets the file', () => {
  const log = followedLog()
  assert.deepEqual([isInMemory(log, 1, 1000), isInMemory(log, 1, 1050), isInMemory(log, 1, 1051)], [true, true, false])
})

for (const [change, apply] of [
  ['a truncation', (log: PartitionLog) => log.truncateTo(1)],
  ['a roll', (log: PartitionLog) => log.roll(0)],
  ['more appends', () => {}],
] as const) {
  test(`after ${change}, a kept write does not stand in for other batches`, () => {
    const log = followedLog()
    apply(log)
    for (const _ of [1, 2]) gather(log, batchOfSize(100))
    log.writeGathered()
    for (const _ of change === 'a roll' ? [1, 2] : []) gather(log, batchOfSize(100))
    log.writeGathered()
    assert.equal(isInMemory(log), false)
  })
}

test('the write of another log displaces a kept write', () => {
  const { directory, log } = watched({})
  append(log, batchOfSize(200))
  assert.equal(isInMemory(log), true)
  const other = { topic: 'other', partition: 0, topicId: log.topicId!, config: log.config, nowMs: 0 }
  append(directory.create(other), batchOfSize(200))
  assert.equal(isInMemory(log), false)
})
