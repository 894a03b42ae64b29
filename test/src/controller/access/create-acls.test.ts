import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { createAcls } from '#src/controller/access/create-acls.js'
import { allow, type Creation } from '../../../support/acls.js'
import { TestController } from '../support.js'

const acl = allow('alice', 'READ', 'TOPIC', 't')

function create(controller: TestController, creations: Creation[]) {
  const { records, response } = controller.run(createAcls({ creations }))
  return [records.length, response.results.map(({ errorCode }) => errorCode)]
}

test('an ACL is stored once, and an invalid one fails alone', () => {
  const controller = new TestController()
  assert.deepEqual(create(controller, [acl, { ...acl, principal: 'alice' }, acl]), [
    1,
    [0, ErrorCode.INVALID_REQUEST, 0],
  ])
  assert.deepEqual(create(controller, [acl]), [0, [0]])
})

test('address ranges need metadata.version 4.4-IV1', () => {
  const creations = [{ ...acl, host: '10.0.0.0/8' }]
  assert.deepEqual(create(new TestController({ metadataVersion: 31 }), creations), [0, [ErrorCode.UNSUPPORTED_VERSION]])
  assert.deepEqual(create(new TestController({ metadataVersion: 32 }), creations), [1, [0]])
})

test('a request creates at most 10,000 ACLs', () => {
  const creations = Array.from({ length: 10_001 }, (_, i) => allow(`user-${i}`, 'READ', 'TOPIC', 't'))
  assert.throws(() => create(new TestController(), creations), { code: ErrorCode.POLICY_VIOLATION })
})
