import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DirectoryId, isOnlineDirectory, isReservedDirectoryId, sortedUuids } from '#src/metadata/directory-id.js'

const own = 'prYxjz8gn12GKunKXS-oCg'

test('the first hundred ids are reserved', () => {
  const low = (value: number) => Buffer.from([...Array(15).fill(0), value]).toString('base64url')
  const reserved = [low(0), low(1), low(99), low(100), own].map(isReservedDirectoryId)
  assert.deepEqual(reserved, [true, true, true, false, false])
  assert.deepEqual([DirectoryId.MIGRATING, DirectoryId.UNASSIGNED, DirectoryId.LOST], [low(0), low(1), low(2)])
})

test('a replica is online if its directory is online or unknown', () => {
  const cases = [own, 'another', DirectoryId.UNASSIGNED, DirectoryId.MIGRATING, DirectoryId.LOST]
  assert.deepEqual(
    cases.map(id => isOnlineDirectory(id, [own])),
    [true, false, true, true, false],
  )
  assert.equal(isOnlineDirectory('another', []), true)
})

const uuid = (hex: string) => Buffer.from(hex, 'hex').toString('base64url')
const zeros = '0000000000000000'

test('uuids are sorted by two signed halves', () => {
  const expected = [
    uuid(`8000000000000000${zeros}`),
    uuid(`90e75248888bf1b4${zeros}`),
    uuid(`e7695fd33a013899${zeros}`),
    uuid(`ffffffffffffffff${zeros}`),
    uuid(`${zeros}8000000000000000`),
    uuid(`${zeros}ffffffffffffffff`),
    uuid(`${zeros}0000000000000001`),
    uuid(`0100000000000000${zeros}`),
    uuid(`7fffffffffffffff${zeros}`),
  ]
  assert.deepEqual(sortedUuids(expected.toReversed()), expected)
  assert.deepEqual(sortedUuids(expected.toSorted()), expected)
})

test('directory ids in a snapshot from Kafka are already sorted', () => {
  const written = ['kOdRSiK8bGTaDoFkOFRJeg', '52lX0zoBJOpmfBFilSFQcA']
  assert.deepEqual(sortedUuids(written.toReversed()), written)
})
