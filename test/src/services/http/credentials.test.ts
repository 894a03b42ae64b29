import assert from 'node:assert/strict'
import { test } from 'node:test'
import { authorizationHeader } from '#src/base/http.js'
import { parseCredentials } from '#src/services/http/credentials.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

test('Basic credentials are UTF-8 or Latin-1, and a password may contain colons', () => {
  for (const encoding of ['utf8', 'latin1'] as const) {
    const header = `basic  ${Buffer.from('jörg:a:ß', encoding).toString('base64')}`
    assert.deepEqual(parseCredentials(header), { username: 'jörg', password: 'a:ß' })
  }
  for (const header of [undefined, 'Basic', 'Basic YQ==', 'Digest a', 'Bearer a b'])
    assert.equal(parseCredentials(header), null)
})

test('any header gives null, or credentials that can be sent again', () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  for (let count = 0; count < 5000; count++) {
    const value = random.bytes(random.below(100)).toString(random.below(2) ? 'base64' : 'latin1')
    const credentials = parseCredentials(`${random.below(2) ? 'Basic' : 'Bearer'} ${value}`)
    if (credentials !== null)
      assert.deepEqual(parseCredentials(authorizationHeader(credentials)), credentials, `seed ${seed}`)
  }
})
