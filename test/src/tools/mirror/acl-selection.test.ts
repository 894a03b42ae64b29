import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findLockouts, restricts, selectAcls } from '#src/tools/mirror/acl-selection.js'
import type { TopicSelection } from '#src/tools/transfer/source/selection.js'
import { aclOf } from './acl-words.js'

const isRestriction = (deny: string, allow: string) => restricts(aclOf(deny), aclOf(allow))

test('only a DENY restricts, and only an ALLOW is restricted', () => {
  assert(isRestriction('DENY ann READ TOPIC a', 'ALLOW ann READ TOPIC a'))
  assert(!isRestriction('ALLOW ann READ TOPIC a', 'ALLOW ann READ TOPIC a'))
  assert(!isRestriction('DENY ann READ TOPIC a', 'DENY ann READ TOPIC a'))
})

test('a DENY restricts an ALLOW if their principals overlap', () => {
  assert(isRestriction('DENY * READ TOPIC a', 'ALLOW ann READ TOPIC a'))
  assert(isRestriction('DENY ann READ TOPIC a', 'ALLOW * READ TOPIC a'))
  assert(!isRestriction('DENY bob READ TOPIC a', 'ALLOW ann READ TOPIC a'))
})

test('a DENY restricts an ALLOW if their operations overlap, also by implication', () => {
  assert(isRestriction('DENY ann DESCRIBE TOPIC a', 'ALLOW ann READ TOPIC a'))
  assert(isRestriction('DENY ann DESCRIBE_CONFIGS TOPIC a', 'ALLOW ann ALTER_CONFIGS TOPIC a'))
  assert(isRestriction('DENY ann ALL TOPIC a', 'ALLOW ann READ TOPIC a'))
  assert(isRestriction('DENY ann READ TOPIC a', 'ALLOW ann ALL TOPIC a'))
  assert(!isRestriction('DENY ann WRITE TOPIC a', 'ALLOW ann READ TOPIC a'))
})

test('a DENY restricts an ALLOW if their resources overlap', () => {
  assert(isRestriction('DENY ann READ TOPIC a+', 'ALLOW ann READ TOPIC ab'))
  assert(isRestriction('DENY ann READ TOPIC ab', 'ALLOW ann READ TOPIC *'))
  assert(!isRestriction('DENY ann READ TOPIC a', 'ALLOW ann READ TOPIC ab'))
  assert(!isRestriction('DENY ann READ GROUP a', 'ALLOW ann READ TOPIC a'))
})

/** Whether the mirror selects this ACL. `beside` is another ACL of the source. */
function isSelected(text: string, options: Partial<TopicSelection> & { beside?: string } = {}): boolean {
  const { topics = [], exclude = [], beside } = options
  const acl = aclOf(text)
  return selectAcls(beside === undefined ? [acl] : [aclOf(beside), acl], { topics, exclude }).includes(acl)
}

test('the ACLs of all groups are selected only if all topics are', () => {
  assert(isSelected('ALLOW ann READ GROUP g'))
  assert(!isSelected('ALLOW ann READ GROUP g', { exclude: ['x'] }))
})

test('an ACL for a group or a transactional id is selected if its principal can be a user of a selected topic', () => {
  assert(isSelected('ALLOW ann READ GROUP g', { topics: ['a'], beside: 'ALLOW ann READ TOPIC a' }))
  assert(isSelected('ALLOW ann READ GROUP g', { topics: ['a'], beside: 'ALLOW * READ TOPIC a' }))
  assert(isSelected('ALLOW * WRITE TRANSACTIONAL_ID t', { topics: ['a'] }))
})

test("the ACLs of the mirror's own resources and of the schemas are never selected", () => {
  assert(!isSelected('ALLOW ann READ GROUP ottla-mirror.m'))
  assert(!isSelected('ALLOW ann READ TOPIC __ottla_mirror.m'))
  assert(!isSelected('ALLOW ann READ TOPIC _schemas'))
})

test('an ACL for a prefix is selected if a selected topic can have that prefix', () => {
  assert(isSelected('ALLOW ann READ TOPIC ab+', { topics: ['a*z'] }))
  assert(isSelected('ALLOW ann READ TOPIC a+', { topics: ['ab'], exclude: ['b*'] }))
  assert(!isSelected('ALLOW ann READ TOPIC ab+', { topics: ['a'] }))
  assert(!isSelected('ALLOW ann READ TOPIC a+', { topics: ['b*'] }))
})

test('an ACL for a prefix is left out only if all topics with that prefix are excluded', () => {
  assert(isSelected('ALLOW ann READ TOPIC a+', { exclude: ['a'] }))
  assert(!isSelected('ALLOW ann READ TOPIC ab+', { exclude: ['a*'] }))
})

test('a literal name is not taken for a prefix', () => {
  assert(!isSelected('ALLOW ann READ TOPIC a', { topics: ['ab'] }))
})

test('a DENY for another topic is selected only if it restricts a selected ALLOW', () => {
  assert(isSelected('DENY ann READ TOPIC b', { topics: ['a'], beside: 'ALLOW ann READ TOPIC *' }))
  assert(!isSelected('DENY ann READ TOPIC b', { topics: ['a'], beside: 'ALLOW ann READ TOPIC a' }))
})

const DENIES_OPERATOR = aclOf('DENY op READ TOPIC a')
const WANTED = [DENIES_OPERATOR, aclOf('DENY ann READ TOPIC a'), aclOf('ALLOW op READ TOPIC a')]
const lockoutsWith = (...ofTarget: string[]) => findLockouts(WANTED, ofTarget.map(aclOf))

test('if the target grants an operator its topics, only a DENY for that operator can lock the mirror out', () => {
  assert.deepEqual(lockoutsWith('ALLOW op ALTER CLUSTER', 'ALLOW op ALL TOPIC *'), [DENIES_OPERATOR])
})

test('if the target grants no operator a topic, any ACL for a topic can lock the mirror out', () => {
  assert.deepEqual(lockoutsWith('ALLOW op ALTER CLUSTER', 'DENY op ALL TOPIC *'), WANTED)
  assert.deepEqual(lockoutsWith('ALLOW op ALTER CLUSTER', 'ALLOW ann ALL TOPIC *'), WANTED)
  assert.deepEqual(lockoutsWith('ALLOW op ALTER CLUSTER', 'ALLOW op ALL GROUP *'), WANTED)
})

test('a principal that may only describe the cluster is no operator', () => {
  assert.deepEqual(lockoutsWith('ALLOW op DESCRIBE CLUSTER', 'ALLOW op ALL TOPIC *'), WANTED)
})
