import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  encodeEndpoints,
  endpointBytes,
  type LeaderHint,
  writeCurrentLeader,
  writeEndpoints,
} from '#src/replication/partition/leader-hint.js'
import { hex } from '../../../support/fixtures/hex.js'

const hint = (leaderId: number, host: string | null, rack: string | null = null): LeaderHint => ({
  leaderId,
  leaderEpoch: 5,
  endpoint: host === null ? null : { host, port: 9092, rack },
})

/** Calls `write` on a buffer full of garbage, and returns the bytes that it has written. */
function written(write: (target: Buffer, at: number) => number): Buffer {
  const target = Buffer.alloc(64, 0xee)
  return target.subarray(3, write(target, 3))
}

test('CurrentLeader is its tag, its size, the leader id, the leader epoch and an empty tag section', () => {
  const bytes = written((target, at) => writeCurrentLeader(target, at, 1, hint(2, null)))
  assert.deepEqual(bytes, hex('01 09 00000002 00000005 00'))
})

test('NodeEndpoints has each known address once', () => {
  const hints = [hint(2, 'a'), null, hint(4, null), hint(3, 'b', 'r'), hint(2, 'a')]
  assert.deepEqual(encodeEndpoints(hints), hex('03 00000002 0261 00002384 00 00 00000003 0262 00002384 0272 00'))
})

test('there is no NodeEndpoints without an address, and hints after the given count are left out', () => {
  assert.equal(encodeEndpoints([null, hint(4, null), hint(2, 'a')], 2), null)
})

test('the size limit of an endpoint holds for the longest host and rack', () => {
  const long = hint(2, 'h'.repeat(32_767), 'é'.repeat(16_383))
  const arrayLengthBytes = 1
  assert.equal(encodeEndpoints([long])!.length, arrayLengthBytes + endpointBytes(long))
})

test('a response ends with no tagged field, or with NodeEndpoints as tag 0', () => {
  const ending = (endpoints: Buffer | null) => written((target, at) => writeEndpoints(target, at, endpoints))
  assert.deepEqual(ending(null), hex('00'))
  assert.deepEqual(ending(hex('0a0b0c')), hex('01 00 03 0a0b0c'))
})
