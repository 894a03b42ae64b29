import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LOSS_TAG, type ScrubStatus } from '#protocol/ottla/scrub-tag.js'
import { groupByCause } from '#src/tools/doctor/causes.js'
import { examineIntegrity, mergeRanges, offsetsText } from '#src/tools/doctor/damage.js'
import { CheckSkipped } from '#src/tools/doctor/finding.js'
import { damage, range, repair, scrubStatus } from '../../../support/fixtures/scrub-status.js'
import { expectParses } from '../../cli/admin/dry-program.js'

const DAY_MS = 86_400_000

/**
 * Runs the integrity check on brokers 1, 2 and so on with these scrub statuses.
 * The time is one day after the epoch.
 */
function examine(...brokers: readonly (Partial<ScrubStatus> | null)[]) {
  const statuses = new Map(brokers.map((changes, at) => [at + 1, changes && scrubStatus(changes)]))
  const { detail, findings } = examineIntegrity(statuses, DAY_MS)
  for (const { commands = [] } of groupByCause(findings).findings) commands.forEach(expectParses)
  return { detail, findings, texts: findings.map(({ severity, id, problem }) => `${severity} ${id}: ${problem}`) }
}

test('the summary has the oldest pass, and the brokers that cannot scrub', () => {
  assert.equal(examine({ lastPassMs: 5 }, {}).detail, '0 damaged replicas, 0 repairs, no full scrub yet')
  assert.equal(
    examine({ lastPassMs: 0, repairCount: 2 }, null, { lastPassMs: DAY_MS, damagedCount: 1 }).detail,
    '1 damaged replica, 2 repairs, last full scrub 24 hours ago, node 2 cannot scrub',
  )
  assert.deepEqual(examine({ clockSkewMs: 60_000 }).findings, [])
  assert.throws(() => examine(null), CheckSkipped)
})

test('lost records are one error for each partition, and may be given up only if all replicas respond', () => {
  const { texts, findings } = examine(
    { damaged: [damage({ missing: [range(10, 12)] }), damage({ partition: 1 })] },
    {
      damaged: [
        damage({ missing: [range(11, 14)] }),
        damage({ partition: 2, missing: [range(3, 4)], unreachable: [3] }),
      ],
    },
  )
  assert.deepEqual(texts, [
    'error records-damaged: Records of orders-0 are damaged, and no replica has offsets 10-13 intact. Consumers stop there. Node 1 says: 0.log is damaged.',
    'error records-damaged: Records of orders-2 are damaged, and no replica that responds has offset 3 intact. Consumers stop there. Node 2 says: 0.log is damaged.',
    'warning replica-damaged: Node 1 is repairing orders-1. It says of orders-1: 0.log is damaged.',
  ])
  assert.deepEqual(findings[0]!.alternative!.commands, ['ottla cluster give-up-damaged --topic orders --partition 0'])
  assert.equal(findings[1]!.commands, undefined)
  assert.match(findings[1]!.fix, /^Bring node 3 back/)
})

test('records that a broker has skipped by itself are a loss for a week, and not a repair', () => {
  const loss = repair({ givenUp: [range(0, 10)], reason: 'Gone', ...LOSS_TAG.write(true) })
  assert.deepEqual(examine({ repairs: [loss] }).texts, [
    'warning records-lost: Node 1 has lost records of orders-0 (offsets 0-9). It says of orders-0: Gone.',
  ])
  assert.match(examine({ repairs: [{ ...loss, topic: '__consumer_offsets' }] }).findings[0]!.fix, /reset-offsets/)
  assert.deepEqual(examine({ repairs: [{ ...loss, timeMs: -6 * DAY_MS }] }).texts, [])
  const givenUp = repair({ givenUp: [range(0, 10)], timeMs: 1 })
  assert.equal(examine({ repairs: [givenUp] }).findings[0]!.id, 'replica-repaired')
})

test('a repair is a finding for a day, with the latest cause', () => {
  const repairs = [repair(), repair({ partition: 1, timeMs: 1 }), repair({ partition: 2, timeMs: 2, reason: 'Gone.' })]
  assert.deepEqual(examine({ repairs }).texts, [
    'warning replica-repaired: In the last 24 hours, node 1 has repaired orders-2, orders-1. It says of orders-2: Gone.',
  ])
  assert.deepEqual(examine({ repairs: [repair()] }).texts, [])
})

test('a wrong or unconfirmed clock is named with its effect', () => {
  for (const [clockSkewMs, isExpirySuspended, text] of [
    [DAY_MS, false, /^warning clock-skew: The clock of node 1 is 24 hours ahead of the other brokers\.$/],
    [-60_001, true, /is 1 minute behind the other brokers. The broker deletes and expires nothing/],
    [0, true, /is not confirmed by other brokers. The broker deletes/],
  ] as const) {
    assert.match(examine({ clockSkewMs, isExpirySuspended }).texts.join(), text)
  }
})

test('ranges are merged if they touch, and shown with their last offset', () => {
  const merged = mergeRanges([range(30, Infinity), range(8, 10), range(5, 8), range(6, 7), range(11, 12)])
  assert.equal(offsetsText(merged), 'offsets 5-9, 11, 30 and later')
  assert.equal(offsetsText(merged, 1), 'offsets 5-9 and 2 more')
})
