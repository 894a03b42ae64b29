import assert from 'node:assert/strict'
import { test } from 'node:test'
import { scramClient } from '#src/security/sasl/scram/client.js'
import { SHA_256 } from '../support.js'

test('the client refuses a foreign nonce, unusual iterations and a wrong signature', async () => {
  const login = scramClient(SHA_256, 'alice', 'secret').begin()
  const nonce = String(await login.step(null)).split('r=')[1]
  const step = (text: string) => login.step(Buffer.from(text))
  await assert.rejects(step('r=other,s=c2FsdA==,i=4096'), /message of the server is invalid/)
  for (const count of [1, 1e9]) await assert.rejects(step(`r=${nonce}x,s=c2FsdA==,i=${count}`), /iterations/)
  await step(`r=${nonce}x,s=c2FsdA==,i=4096`)
  for (const final of ['', 'v=', 'e=other-error', `v=${Buffer.alloc(32).toString('base64')}`]) {
    await assert.rejects(step(final), /signature of the server is invalid/)
  }
})
