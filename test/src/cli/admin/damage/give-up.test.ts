import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { giveUpDamaged } from '#src/cli/admin/damage/give-up.js'
import { damage, range, repair, scrubStatus } from '../../../../support/fixtures/scrub-status.js'
import { expectParses } from '../dry-program.js'
import { runScripted } from './scripted-brokers.js'

const ORDERS = { topic: 'orders', partition: 0 }
const YES = { ...ORDERS, yes: true }
const MISSING = [range(12, 15)]
const IDLE = scrubStatus()
const LOST = scrubStatus({ damaged: [damage({ missing: MISSING })] })
const REPAIRED = scrubStatus({ repairs: [repair({ givenUp: MISSING, sources: [] })] })
/** The broker's scripted responses, up to and including its response to the 'give-up' request. */
const ASKED = Array(4).fill(LOST)

test('give-up-damaged sends the missing ranges to the damaged replicas, and waits for their repair', async () => {
  const trying = scrubStatus({ damaged: [damage()] })
  const elsewhere = scrubStatus({ damaged: [damage({ partition: 1, missing: [range(0, 5)] })] })
  const script = [trying, trying, ...ASKED, REPAIRED]
  const { status, lines, changes } = await runScripted(giveUpDamaged, YES, script, [elsewhere], ['kafka'])
  assert.deepEqual(changes, [{ node: 1, action: 'give-up', ...ORDERS, ranges: MISSING, unreachable: [] }])
  assert.deepEqual(lines.slice(0, 3), [
    'No replica has offsets 12-14 of orders-0 intact.',
    '  Node 1: 0.log is damaged.',
    'Gave up offsets 12-14 of orders-0 on node 1.',
  ])
  assert.match(lines.at(-1)!, /ottla transactions hanging orders -b/)
  expectParses(lines.at(-1)!.trim())
  assert.equal(status, 0)
})

test('give-up-damaged changes nothing without consent, or without lost records', async () => {
  for (const [options, script, expected, text] of [
    [ORDERS, [LOST], 2, /add --yes to give up offsets 12-14 of orders-0 for good/],
    [{ ...YES, dryRun: true }, [LOST], 0, /Dry run: would give up offsets 12-14/],
    [{ ...YES, partition: 1 }, [LOST], 1, /has no partition 1/],
    [YES, [IDLE], 0, /^No replica of orders-0 reports records/],
    [YES, ['kafka'], 1, /cannot tell .* runs Kafka/],
    [YES, [scrubStatus({ damaged: [damage({ unreachable: [2] })] })], 1, /cannot tell .* when all replicas respond/],
  ] as const) {
    const { status, stdout, stderr, changes } = await runScripted(giveUpDamaged, options, script)
    assert.match(stdout + stderr, text)
    assert.deepEqual([status, changes], [expected, []])
  }
})

test('a replica that does not respond may have the records, so giving them up needs a flag', async () => {
  const cutOff = scrubStatus({ damaged: [damage({ missing: MISSING, unreachable: [2] })] })
  for (const [own, other] of [
    [cutOff, [IDLE]],
    [LOST, []],
  ] as const) {
    const refused = await runScripted(giveUpDamaged, YES, [own], other)
    assert.deepEqual([refused.status, refused.changes], [1, []])
    assert.match(refused.stdout, /^No replica that responds has .*\n.*\nThe records may be intact on node 2\.\n$/)
    assert.match(refused.stderr, /bring node 2 back, or add --ignore-unreachable/)
    const forced = await runScripted(
      giveUpDamaged,
      { ...YES, ignoreUnreachable: true },
      [own, own, own, REPAIRED],
      other,
    )
    assert.deepEqual([forced.status, forced.changes.length], [0, 1])
  }
  const late = await runScripted(giveUpDamaged, YES, [LOST, LOST, cutOff], [IDLE])
  assert.deepEqual([late.status, late.changes], [1, []])
  assert.match(late.stderr, /stopped responding meanwhile/)
})

test('give-up-damaged fails if the replica stays damaged', async () => {
  const lacking = (from: number, to: number) => scrubStatus({ damaged: [damage({ missing: [range(from, to)] })] })
  for (const [last, cause] of [
    [lacking(11, 15), /has found more damage/],
    [lacking(12, 16), /has found more damage/],
    [ErrorCode.INVALID_REQUEST, /refuses the request/],
  ] as const) {
    const { status, stdout, stderr } = await runScripted(giveUpDamaged, YES, [...ASKED, last])
    assert.match(stderr, cause)
    assert.doesNotMatch(stdout, /set aside/)
    assert.equal(status, 1)
  }
})
