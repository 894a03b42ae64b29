import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AuditLog } from '#src/request/audit/audit-log.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

const actor = { principal: 'User:alice', client: '10.0.0.7' }

function openLog() {
  const [clock, logger] = [new VirtualClock(), keepingLogger()]
  const fields = () => logger.lines.map(line => line.fields as Record<string, unknown>)
  return { clock, fields, log: new AuditLog(clock, logger) }
}

test('floods of refusals and of other changes do not hide a deletion, and the omitted lines are counted', async () => {
  const { clock, fields, log } = openLog()
  for (let count = 0; count < 3000; count++) {
    log.write('DeleteTopics', actor, { object: 'topic a', result: 'TOPIC_AUTHORIZATION_FAILED' })
    log.write('CreateTopics', actor, { object: 'topic a', result: 'OK' })
  }
  log.write('DeleteTopics', actor, { object: 'topic orders', result: 'OK' })
  assert.equal(fields().length, 100 + 2000 + 1)
  assert.equal(fields().at(-1)!.object, 'topic orders')

  await clock.advance(10_000)
  assert.deepEqual(fields().slice(2101), [
    { action: 'DeleteTopics', linesLeftOut: 2900, principals: ['User:alice'] },
    { action: 'CreateTopics', linesLeftOut: 1000, principals: ['User:alice'] },
  ])
  log.write('CreateTopics', actor, { object: 'topic later', result: 'OK' })
  assert.equal(fields().at(-1)!.object, 'topic later')
})

test('all texts are escaped and cut, and a long list of details continues on the next line', () => {
  const { fields, log } = openLog()
  const text = `a\n\u001b[2J\u009b\u202e${'x'.repeat(30_000)}`
  const details = Array.from({ length: 51 }, () => text)
  log.write('AlterConfigs', { principal: text, client: text, clientId: text }, { object: text, details, result: 'OK' })
  assert.deepEqual(
    fields().map(line => (line.details as string[]).length),
    [50, 1],
  )
  for (const value of fields().flatMap(line => Object.values(line).flat()))
    assert.match(value as string, /^[ -~]{1,303}$/)
})

test('changes that were already in effect are no failures, and their flood hides none', async () => {
  const [clock, logger] = [new VirtualClock(), keepingLogger()]
  const log = new AuditLog(clock, logger)
  for (let count = 0; count < 200; count++) {
    log.write('CreateTopics', actor, { object: 'topic a', result: 'TOPIC_ALREADY_EXISTS' })
  }
  log.write('CreateTopics', actor, { object: 'topic a', result: 'TOPIC_AUTHORIZATION_FAILED' })
  await clock.advance(10_000)
  assert.deepEqual(
    [...new Set(logger.lines.map(({ level, message }) => `${level}: ${message}`))],
    [
      'info: administrative change was not needed',
      'info: administrative change failed',
      'info: the audit log left out lines about unneeded changes',
    ],
  )
})
