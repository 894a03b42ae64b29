import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import {
  createToken,
  expireToken,
  type NewToken,
  renewToken,
  TOKENS_MAX,
} from '#src/controller/access/delegation-tokens.js'
import { TestController } from '../support.js'

const options = {
  'delegation.token.secret.key': 'key',
  'delegation.token.expiry.time.ms': '100',
  'delegation.token.max.lifetime.ms': '250',
  'delegation.token.expiry.check.interval.ms': '1000',
}
const ASKED = { owner: 'User:alice', requester: 'User:admin', renewers: ['User:bob'], maxLifetimeMs: -1 }

function attempt(cluster: TestController, more: Partial<NewToken> = {}) {
  return cluster.run(createToken({ ...ASKED, ...more }, cluster.now)).response
}

function create(cluster: TestController) {
  const created = attempt(cluster)
  assert.ok('token' in created)
  return created
}

test('owner and renewers move the expiry within the lifetime', () => {
  const cluster = new TestController({ options })
  const { token, hmac } = create(cluster)
  const change = (command: typeof renewToken, user: string, periodMs: number, now: number) =>
    cluster.run(command({ hmac, requester: `User:${user}`, periodMs }, now)).response
  assert.deepEqual([token.expirationTimestamp, token.maxTimestamp], [100, 250])
  assert.equal(change(renewToken, 'alice', Infinity, 90), 190)
  assert.equal(change(renewToken, 'bob', -1, 180), 250)
  assert.equal(change(expireToken, 'bob', 20, 180), 200)
  for (const command of [renewToken, expireToken]) {
    assert.throws(() => change(command, 'admin', 1, 190), { code: ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH })
    assert.throws(() => change(command, 'alice', 1, 201), { code: ErrorCode.DELEGATION_TOKEN_EXPIRED })
  }
  assert.equal(change(expireToken, 'alice', -1, 300), 300)
  assert.throws(() => change(expireToken, 'alice', -1, 300), { code: ErrorCode.DELEGATION_TOKEN_NOT_FOUND })
})

test('an unlimited lifetime survives the log', () => {
  const cluster = new TestController({
    options: { ...options, 'delegation.token.max.lifetime.ms': '9223372036854775807' },
  })
  const { tokenId } = create(cluster).token
  assert.equal(cluster.follower.delegationTokens.tokens.get(tokenId)?.maxTimestamp, Infinity)
})

test('the sweep removes all expired tokens and no others', () => {
  const cluster = new TestController({ options })
  for (let count = 0; count < 1100; count++) create(cluster)
  cluster.now = 999
  const { token } = create(cluster)
  assert.deepEqual([cluster.tick(), cluster.controller.deadline], [[], 1000])
  cluster.now = 1000
  cluster.tick()
  assert.deepEqual([...cluster.follower.delegationTokens.tokens.keys()], [token.tokenId])
})

test('tokens need a secret and a recent metadata.version, and are bounded', () => {
  assert.deepEqual(attempt(new TestController()), { errorCode: ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED })
  assert.deepEqual(attempt(new TestController({ options, metadataVersion: 13 })), {
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
  })
  const cluster = new TestController({ options })
  assert.deepEqual(attempt(cluster, { renewers: Array(600).fill('User:bob') }), {
    errorCode: ErrorCode.POLICY_VIOLATION,
  })
  const { token } = create(cluster)
  for (let id = 1; id < TOKENS_MAX; id++) {
    cluster.image.replay({
      type: 'DelegationTokenRecord',
      version: 0,
      value: { ...token, renewers: [], tokenId: `${id}` },
    })
  }
  assert.deepEqual(attempt(cluster), { errorCode: ErrorCode.POLICY_VIOLATION })
})
