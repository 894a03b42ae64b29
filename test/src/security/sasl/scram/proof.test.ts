import assert from 'node:assert/strict'
import { createHash, createHmac } from 'node:crypto'
import { test } from 'node:test'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { deriveKeys, mask, signature, storedKeyOf } from '#src/security/sasl/scram/proof.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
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

test('signatures and stored keys are those of OpenSSL, for each mechanism and any length of the transcript', t => {
  const random = new SeededRandom(testSeed())
  t.diagnostic(`SEED=${random.seed}`)
  for (const mechanism of SCRAM_MECHANISMS) {
    for (let length = 0; length < 300; length++) {
      const key = random.bytes(mechanism.bytes)
      // Random bytes decode to characters of every UTF-8 length.
      const transcript = random.bytes(length).toString()
      assert.deepEqual(
        signature(mechanism, key, transcript),
        createHmac(mechanism.hash, key).update(transcript).digest(),
      )
      assert.deepEqual(storedKeyOf(mechanism, key), createHash(mechanism.hash).update(key).digest())
    }
  }
})
