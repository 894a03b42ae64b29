import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findLockouts, restricts, selectAcls } from '#src/tools/mirror/acl-selection.js'
import { aclOf } from './acl-words.js'

test('a DENY restricts an ALLOW if they overlap in principal, operation and resource', () => {
  for (const [deny, allow, expected] of [
    ['DENY ann READ TOPIC a', 'ALLOW ann READ TOPIC a', true],
    ['ALLOW ann READ TOPIC a', 'ALLOW ann READ TOPIC a', false],
    ['DENY ann READ TOPIC a', 'DENY ann READ TOPIC a', false],
    ['DENY ann READ GROUP a', 'ALLOW ann READ TOPIC a', false],
    ['DENY bob READ TOPIC a', 'ALLOW ann READ TOPIC a', false],
    ['DENY * READ TOPIC a', 'ALLOW ann READ TOPIC a', true],
    ['DENY ann READ TOPIC a', 'ALLOW * READ TOPIC a', true],
    ['DENY ann WRITE TOPIC a', 'ALLOW ann READ TOPIC a', false],
    ['DENY ann DESCRIBE TOPIC a', 'ALLOW ann READ TOPIC a', true],
    ['DENY ann DESCRIBE_CONFIGS TOPIC a', 'ALLOW ann ALTER_CONFIGS TOPIC a', true],
    ['DENY ann ALL TOPIC a', 'ALLOW ann READ TOPIC a', true],
    ['DENY ann READ TOPIC a', 'ALLOW ann ALL TOPIC a', true],
    ['DENY ann READ TOPIC a', 'ALLOW ann READ TOPIC ab', false],
    ['DENY ann READ TOPIC a+', 'ALLOW ann READ TOPIC ab', true],
    ['DENY ann READ TOPIC ab', 'ALLOW ann READ TOPIC *', true],
  ] as const) {
    assert.equal(restricts(aclOf(deny), aclOf(allow)), expected, `${deny} / ${allow}`)
  }
})

test('the last ACL is selected only if it can concern the selected topics or their users', () => {
  for (const [topics, exclude, texts, expected] of [
    [[], [], ['ALLOW ann READ GROUP g'], true],
    [[], ['x'], ['ALLOW ann READ GROUP g'], false],
    [['a'], [], ['ALLOW * READ TOPIC a', 'ALLOW ann READ GROUP g'], true],
    [['a'], [], ['ALLOW * WRITE TRANSACTIONAL_ID t'], true],
    [[], [], ['ALLOW ann READ GROUP ottla-mirror.m'], false],
    [[], [], ['ALLOW ann READ TOPIC _schemas'], false],
    [[], [], ['ALLOW ann READ TOPIC __ottla_mirror.m'], false],
    [[], ['a'], ['ALLOW ann READ TOPIC a+'], true],
    [[], ['a*'], ['ALLOW ann READ TOPIC ab+'], false],
    [['a'], [], ['ALLOW ann READ TOPIC ab+'], false],
    [['a*z'], [], ['ALLOW ann READ TOPIC ab+'], true],
    [['ab'], [], ['ALLOW ann READ TOPIC a'], false],
    [['ab'], ['b*'], ['ALLOW ann READ TOPIC a+'], true],
    [['b*'], [], ['ALLOW ann READ TOPIC a+'], false],
    [['a'], [], ['ALLOW ann READ TOPIC a', 'ALLOW ann READ GROUP g'], true],
    [['a'], [], ['ALLOW ann READ TOPIC *', 'DENY ann READ TOPIC b'], true],
    [['a'], [], ['ALLOW ann READ TOPIC a', 'DENY ann READ TOPIC b'], false],
  ] as const) {
    const acls = texts.map(aclOf)
    assert.equal(selectAcls(acls, { topics, exclude }).includes(acls.at(-1)!), expected, `${topics} ${texts}`)
  }
})

test('an ACL can lock the mirror out if it denies an operator, or if no ACL grants an operator that resource', () => {
  const wanted = ['DENY op READ TOPIC a', 'DENY ann READ TOPIC a', 'ALLOW op READ TOPIC a'].map(aclOf)
  for (const [texts, count] of [
    [['ALLOW op ALTER CLUSTER', 'ALLOW op ALL TOPIC *'], 1],
    [['ALLOW op ALTER CLUSTER', 'DENY op ALL TOPIC *'], 3],
    [['ALLOW op ALTER CLUSTER', 'ALLOW ann ALL TOPIC *'], 3],
    [['ALLOW op ALTER CLUSTER', 'ALLOW op ALL GROUP *'], 3],
    [['ALLOW op DESCRIBE CLUSTER', 'ALLOW op ALL TOPIC *'], 3],
  ] as const) {
    assert.deepEqual(findLockouts(wanted, texts.map(aclOf)), wanted.slice(0, count), String(texts))
  }
})
