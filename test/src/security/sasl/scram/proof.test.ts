import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deriveKeys, mask, signature } from '#src/security/sasl/scram/proof.js'
import { SHA_256 } from '../support.js'

test('proof and signature are those of the example in RFC 7677', async () => {
  const nonce = 'rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0'
  const salt = 'W22ZaJ0SNY7soEsUEjb6gQ=='
  const transcript = `n=user,r=rOprNGfwEbeRWgbNEkqO,r=${nonce},s=${salt},i=4096,c=biws,r=${nonce}`
  const { clientKey, storedKey, serverKey } = await deriveKeys(SHA_256, 'pencil', Buffer.from(salt, 'base64'), 4096)
  assert.equal(
    mask(SHA_256, storedKey, transcript, clientKey).toString('base64'),
    'dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=',
  )
  assert.equal(
    signature(SHA_256, serverKey, transcript).toString('base64'),
    '6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=',
  )
})
