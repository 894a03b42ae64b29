import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { alterScramCredentials } from '#src/controller/access/scram-credentials.js'
import { TestController } from '../support.js'

const VALID = {
  name: 'alice',
  mechanism: 1,
  iterations: 4096,
  salt: Buffer.from('salt'),
  saltedPassword: Buffer.alloc(32),
}

function alter(cluster: TestController, upserted: Partial<typeof VALID>[], deleted: string[] = []) {
  const upsertions = upserted.map(item => ({ ...VALID, ...item }))
  const deletions = deleted.map(name => ({ name, mechanism: 1 }))
  const { results } = cluster.run(alterScramCredentials({ upsertions, deletions })).response
  return Object.fromEntries(results.map(({ user, errorCode }) => [user, errorCode]))
}

test('each user succeeds or fails alone', () => {
  const cluster = new TestController()
  assert.deepEqual(alter(cluster, [{}, { name: 'bob' }, { name: 'bob', mechanism: 2 }], ['carol']), {
    alice: ErrorCode.NONE,
    bob: ErrorCode.DUPLICATE_RESOURCE,
    carol: ErrorCode.RESOURCE_NOT_FOUND,
  })
  assert.deepEqual([...cluster.follower.scram.users(1).keys()], ['alice'])
  assert.deepEqual(alter(cluster, [], ['alice']), { alice: ErrorCode.NONE })
  assert.equal(cluster.follower.scram.users(1).size, 0)
  assert.deepEqual(cluster.notable, [])
})

test('weak and oversized credentials are refused', () => {
  for (const item of [
    { iterations: 4095 },
    { iterations: 16385 },
    { salt: Buffer.alloc(1025) },
    { saltedPassword: Buffer.alloc(0) },
  ]) {
    assert.deepEqual(alter(new TestController(), [item]), { alice: ErrorCode.UNACCEPTABLE_CREDENTIAL })
  }
  assert.throws(() => alter(new TestController(), Array(10_001).fill({})), { code: ErrorCode.POLICY_VIOLATION })
  assert.deepEqual(alter(new TestController({ metadataVersion: 10 }), [{}]), { alice: ErrorCode.UNSUPPORTED_VERSION })
})
