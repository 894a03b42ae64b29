import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatAbsences, parseAbsences } from '#src/repair/log-ends/absence-file.js'

const LINEAGE = 'ottla.integrity:a'
const place = { topicId: 'T8L3HquYhG7NA021pOoJWw', partition: 2 }
const ABSENCES = [{ ...place, leaderEpoch: 4, wasLeader: true, endOffset: 7, brokers: [{ id: 3, epoch: 30 }] }]
const SAMPLE = Buffer.from(
  'xhzX4BJvdHRsYS5pbnRlZ3JpdHk6YQJPwvceq5iEbs0DTbWk6glbAAAAAgAAAAQBAAAAAAAAAAcCAAAAAwAAAAAAAAAeAAAA',
  'base64',
)

test('a stored absent-replicas file is read, unless it is cut or a byte has changed', () => {
  assert.deepEqual(parseAbsences(LINEAGE, SAMPLE), ABSENCES)
  assert.deepEqual(formatAbsences(LINEAGE, ABSENCES), SAMPLE)
  for (const at of SAMPLE.keys()) {
    const changed = Buffer.from(SAMPLE).fill(SAMPLE[at]! ^ 1, at, at + 1)
    assert.deepEqual([parseAbsences(LINEAGE, changed), parseAbsences(LINEAGE, SAMPLE.subarray(0, at))], [[], []])
  }
  assert.deepEqual(parseAbsences(LINEAGE, Buffer.alloc(4)), [])
})
