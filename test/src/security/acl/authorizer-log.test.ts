import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AuthorizerLog } from '#src/security/acl/authorizer-log.js'
import type { DecidingRule } from '#src/security/acl/decision.js'
import { anonymousSession } from '#src/security/session.js'
import { allow } from '../../../support/acls.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

const REQUEST = { session: anonymousSession('10.0.0.1'), apiName: 'Vote' }
const CLIENT = { principal: 'User:ANONYMOUS', client: '10.0.0.1', api: 'Vote' }

function begin() {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  return { clock, lines: logger.lines, log: new AuthorizerLog(clock, logger) }
}

test('a line names the ACL or the built-in rule that has decided', () => {
  const { log, lines } = begin()
  const acl = allow('*', 'READ', 'GROUP', 'g')
  const entry = { ...acl, id: '1', patternType: acl.resourcePatternType }
  const rules: DecidingRule[] = [entry, 'SuperUser', 'DefaultAllow', 'DefaultDeny']
  for (const rule of rules) log.decided('debug', REQUEST, 'DESCRIBE', 'GROUP', 'g', rule)
  const asked = { ...CLIENT, operation: 'DESCRIBE', resourceType: 'GROUP', resourceName: 'g' }
  assert.deepEqual(
    lines.map(({ message, fields }) => [message, fields]),
    [
      ['operation allowed', { ...asked, rule: 'ALLOW READ on LITERAL:g for User:* from *' }],
      ['operation allowed', { ...asked, rule: 'SuperUser' }],
      ['operation allowed', { ...asked, rule: 'DefaultAllow' }],
      ['operation denied', { ...asked, rule: 'DefaultDeny' }],
    ],
  )
})

test('a long resource name is cut', () => {
  const { log, lines } = begin()
  log.decided('info', REQUEST, 'READ', 'GROUP', 'g'.repeat(32_767), 'DefaultDeny')
  assert.equal((lines[0]!.fields as { resourceName: string }).resourceName, 'g'.repeat(300))
})

test('requests before the ACLs are loaded cause one warning a second, which counts the others', () => {
  const { log, lines, clock } = begin()
  for (const ms of [0, 0, 999, 1, 1000]) {
    clock.jump(ms)
    log.notLoaded(REQUEST)
  }
  assert.deepEqual(
    lines.map(({ level, fields }) => [level, fields]),
    [
      ['warn', CLIENT],
      ['warn', { ...CLIENT, linesLeftOut: 2 }],
      ['warn', CLIENT],
    ],
  )
  assert.match(lines[0]!.message, /not loaded yet.*super\.users/)
})
