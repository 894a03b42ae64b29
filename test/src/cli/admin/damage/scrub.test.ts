import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { LOSS_TAG } from '#protocol/ottla/scrub-tag.js'
import { scrub } from '#src/cli/admin/damage/scrub.js'
import { damage, range, repair, scrubStatus } from '../../../../support/fixtures/scrub-status.js'
import { expectParses } from '../dry-program.js'
import { runScripted } from './scripted-brokers.js'

const IDLE = scrubStatus()
const RUNNING = scrubStatus({ requested: { isRunning: true, checkedBytes: 0, totalBytes: 1024 } })

test('scrub waits for the check and the repair, and reports only new repairs', async () => {
  const old = repair({ partition: 7 })
  const before = scrubStatus({ repairs: [old] })
  const repairs = [
    old,
    repair({ sources: [2, 3], givenUp: [range(11, 12)] }),
    repair({ ranges: [], sources: [], reason: '0.index is wrong.' }),
  ]
  const first = [before, before, { ...before, requested: RUNNING.requested }]
  const repairing = scrubStatus({ repairs: [old], damaged: [damage()] })
  const script = [...first, repairing, repairing, scrubStatus({ repairs })]
  const { status, stderr, lines, changes } = await runScripted(scrub, {}, script, [IDLE])
  assert.deepEqual(lines, [
    'Checked 2.0 KiB on nodes 1 and 2.',
    'Node 1 repaired offsets 10-19 of orders-0 with records from nodes 2 and 3, but gave up offset 11.',
    '  Cause: 0.log is damaged.',
    'Node 1 repaired a file of orders-0.',
    '  Cause: 0.index is wrong.',
    'All replicas are intact now.',
  ])
  assert.deepEqual([status, stderr], [0, 'Waiting for repairs on node 1.\n'])
  assert.deepEqual(
    changes.map(({ node, action, topic }) => `${node} ${action} ${topic}`),
    ['1 scrub null', '2 scrub null'],
  )
})

test('scrub names the records that were lost before it', async () => {
  const loss = repair({ givenUp: [range(0, 10)], ...LOSS_TAG.write(true) })
  const { lines } = await runScripted(scrub, {}, [scrubStatus({ repairs: [loss] })])
  assert.deepEqual(lines.slice(1), [
    'Before this scrub, node 1 lost offsets 0-9 of orders-0.',
    'Found no other damage.',
  ])
})

test('scrub names the offsets that remain damaged, and the next step', async () => {
  const lost = scrubStatus({ damaged: [damage({ missing: [range(12, 13)] })] })
  const waiting = scrubStatus({ damaged: [damage({ partition: 1, unreachable: [3] })] })
  const { status, lines, stderr } = await runScripted(scrub, {}, [lost], [waiting])
  assert.deepEqual(lines.slice(1), [
    'Node 1 has damage in offsets 10-19 of orders-0.',
    '  Cause: 0.log is damaged.',
    '  No replica has offset 12 intact. To go on without these records, run:',
    '    ottla cluster give-up-damaged --topic orders --partition 0 -b broker.invalid:1',
    'Node 2 has damage in offsets 10-19 of orders-1.',
    '  Cause: 0.log is damaged.',
    '  The records may be intact on node 3, which did not respond.',
    '  The repair goes on by itself when a replica that has them is back.',
  ])
  expectParses(lines[4]!.trim())
  assert.deepEqual([status, stderr], [1, 'ottla: damage remains in 2 replicas\n'])
})

test('scrub fails if it cannot vouch for all replicas of a broker', async () => {
  const forgotten = scrubStatus({ requested: { isRunning: false, checkedBytes: 0, totalBytes: 0 } })
  for (const [reason, message, script] of [
    ['down', /^Node 4 is down/, []],
    ['down', /^Node 4 does not respond/, [IDLE, RUNNING, 'hang']],
    ['unsupported', /runs Kafka/, ['kafka']],
    ['restarted', /restarted/, [IDLE, RUNNING, forgotten]],
    ['restarted', /restarted/, [IDLE, IDLE, scrubStatus({ checkedBytes: 1023 })]],
    ['restarted', /restarted/, [scrubStatus({ repairCount: 1 }), IDLE]],
    ['refused', /refuses the request: INVALID_REQUEST\.$/, [IDLE, ErrorCode.INVALID_REQUEST, IDLE]],
    ['offline-directory', /\/data/, ['offline']],
    ['too-much-damage', /has 1 more/, [scrubStatus({ damagedCount: 1 })]],
  ] as const) {
    const { status, stdout, stderr } = await runScripted(scrub, { json: true }, [IDLE], [IDLE], [IDLE], script)
    const { intact, unchecked } = JSON.parse(stdout)
    assert.deepEqual([status, intact, unchecked], [1, false, [{ ...unchecked[0], node: 4, reason }]])
    assert.match(unchecked[0].message, message)
    assert.equal(stderr, 'ottla: the scrub is incomplete on node 4\n')
  }
  const { lines } = await runScripted(scrub, {}, ['kafka'])
  assert.deepEqual(lines, ['Not checked: Node 1 runs Kafka, which cannot scrub.'])
})

test('scrub --topic ignores other topics, and brokers without its replicas', async () => {
  const other = scrubStatus({ damaged: [damage({ topic: 'other' })], repairs: [repair({ topic: 'other' })] })
  const { status, lines, changes } = await runScripted(scrub, { topic: 'orders' }, [IDLE, other], [IDLE], [IDLE], [])
  assert.deepEqual([status, lines], [0, ['Checked 3.0 KiB on nodes 1, 2 and 3.', 'Found no damage.']])
  assert.equal(changes[0]!.topic, 'orders')
  const unknown = await runScripted(scrub, { topic: 'order' }, [IDLE])
  assert.deepEqual([unknown.status, unknown.changes], [1, []])
  assert.match(unknown.stderr, /topic 'order' does not exist. Did you mean 'orders'/)
})

test('scrub counts the repairs that a status no longer lists', async () => {
  const { lines } = await runScripted(scrub, {}, [IDLE, scrubStatus({ repairCount: 3, repairs: [repair()] })])
  assert.deepEqual(lines.slice(3), ['The logs of the nodes name 2 more repairs.', 'All replicas are intact now.'])
})
