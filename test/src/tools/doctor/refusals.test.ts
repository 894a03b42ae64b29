/** The doctor's table of refusals covers each error that the source of Produce and Fetch can send. */

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { ErrorCode, type ErrorName } from '#protocol/errors.js'
import { groupBy } from '#src/base/lists.js'
import { REFUSALS } from '#src/tools/doctor/refusals.js'

const FOLDERS = [
  'src/replication/produce',
  'src/replication/fetch',
  'src/replication/partition',
  'src/tiered/reading',
  'protocol/records',
  'storage/producers',
  'storage/log',
]
/** These files serve AlterPartition and ListOffsets. */
const OTHER_PATHS = /partition\/(isr|offset-lookup)\.ts$/
/** The errors that a path only tests for, or translates before a client sees them. */
const NEVER_SENT: readonly ErrorName[] = [
  'NONE',
  'NETWORK_EXCEPTION',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
  'TRANSACTION_COORDINATOR_FENCED',
]
/** A line that only compares an error, or lists it in a set or a type. */
const NO_REFUSAL = /[=!]== (ErrorCode\.\w+|'\w+')|^\s*(ErrorCode\.\w+,|\| '\w+'|\/\/.*|\/?\*.*)$/gm

const sites = FOLDERS.flatMap(folder => readdirSync(folder, { recursive: true }).map(name => `${folder}/${name}`))
  .filter(path => path.endsWith('.ts') && !OTHER_PATHS.test(path))
  .flatMap(path => {
    const code = readFileSync(path, 'utf8').replace(NO_REFUSAL, '')
    const names = [...code.matchAll(/ErrorCode\.(\w+)|'([A-Z_]+)'|\b(invalid)\(/g)].map(
      ([, member, quoted]) => (member ?? quoted ?? 'INVALID_RECORD') as ErrorName,
    )
    return names.filter(name => name in ErrorCode && !NEVER_SENT.includes(name))
  })

test('each error of Produce and Fetch has a finding or an exemption', () => {
  assert.deepEqual(Object.keys(REFUSALS).sort(), [...new Set(sites)].sort())
  for (const [name, refusal] of Object.entries(REFUSALS))
    assert.ok(('findings' in refusal ? refusal.findings : refusal.exemption).length > 0, name)
})

test('a new place that refuses with a known error is compared with the reasons in the table', () => {
  const counts = Object.fromEntries(
    [...groupBy(sites.toSorted(), name => name)].map(([name, all]) => [name, all.length]),
  )
  const advice =
    'Check that the reason and the findings in src/tools/doctor/refusals.ts cover it. Then correct its number here.'
  for (const [name, count] of Object.entries(counts))
    assert.ok(count <= (REVIEWED[name] ?? 0), `${name} is sent in ${count} places. ${advice}`)
})

/** In how many places each error was sent when its reasons were last reviewed. */
const REVIEWED: Readonly<Record<string, number>> = {
  CONCURRENT_TRANSACTIONS: 1,
  CORRUPT_MESSAGE: 12,
  FENCED_LEADER_EPOCH: 1,
  FETCH_SESSION_ID_NOT_FOUND: 2,
  FETCH_SESSION_TOPIC_ID_ERROR: 1,
  INVALID_FETCH_SESSION_EPOCH: 2,
  INVALID_PRODUCER_EPOCH: 2,
  INVALID_PRODUCER_ID_MAPPING: 1,
  INVALID_RECORD: 45,
  INVALID_REQUIRED_ACKS: 1,
  INVALID_TIMESTAMP: 1,
  INVALID_TOPIC_EXCEPTION: 1,
  INVALID_TXN_STATE: 3,
  KAFKA_STORAGE_ERROR: 17,
  MESSAGE_TOO_LARGE: 4,
  NOT_ENOUGH_REPLICAS: 5,
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: 1,
  NOT_LEADER_OR_FOLLOWER: 19,
  OFFSET_MOVED_TO_TIERED_STORAGE: 1,
  OFFSET_OUT_OF_RANGE: 7,
  OUT_OF_ORDER_SEQUENCE_NUMBER: 4,
  POLICY_VIOLATION: 2,
  RECORD_LIST_TOO_LARGE: 1,
  REPLICA_NOT_AVAILABLE: 8,
  REQUEST_TIMED_OUT: 9,
  TOPIC_AUTHORIZATION_FAILED: 4,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: 1,
  UNKNOWN_LEADER_EPOCH: 2,
  UNKNOWN_PRODUCER_ID: 1,
  UNKNOWN_SERVER_ERROR: 9,
  UNKNOWN_TOPIC_ID: 2,
  UNKNOWN_TOPIC_OR_PARTITION: 8,
  UNSUPPORTED_COMPRESSION_TYPE: 4,
}
