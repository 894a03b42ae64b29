import {
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  type ScramKeys,
  type ScramMechanism,
} from '../../../metadata/scram-keys.js'
import { encodeSaslName } from '../login-steps.js'
import type { ClientLogin, ClientMechanism } from '../mechanism.js'
import { parseServerFinal, parseServerFirst } from './messages.js'
import { deriveKeys, isSameSecret, mask, newNonce, signature } from './proof.js'

type KeysOf = (salt: Buffer, iterations: number) => Promise<ScramKeys>

/** Creates the client side of SCRAM. With `isToken`, `user` is a token id and `password` is its HMAC in base64. */
export function scramClient(
  mechanism: ScramMechanism,
  user: string,
  password: string,
  isToken = false,
): ClientMechanism {
  // Cache the derived keys. All nodes send the same salt, so only the first login has to derive them.
  let last: { salt: Buffer; iterations: number; keys: Promise<ScramKeys> } | null = null
  const keysOf: KeysOf = (salt, iterations) => {
    if (last === null || last.iterations !== iterations || !last.salt.equals(salt)) {
      last = { salt, iterations, keys: deriveKeys(mechanism, password, salt, iterations) }
    }
    return last.keys
  }
  let lastOffered: readonly string[] = []
  const begin: ClientMechanism['begin'] = (_host, offered = lastOffered) => {
    lastOffered = offered
    return beginLogin(mechanism, user, isToken, keysOf)
  }
  const client = { name: mechanism.name, begin }
  if (isToken) return client
  const matches: ClientMechanism['matches'] = async ({ salt, iterations, storedKey }) =>
    isSameSecret((await keysOf(Buffer.from(salt), iterations)).storedKey, storedKey)
  return { ...client, user, matches, offered: () => lastOffered }
}

function beginLogin(mechanism: ScramMechanism, user: string, isToken: boolean, keysOf: KeysOf): ClientLogin {
  const nonce = newNonce()
  const bare = `n=${encodeSaslName(user)},r=${nonce}${isToken ? ',tokenauth=true' : ''}`
  let expected: Buffer | null = null
  return {
    async step(challenge) {
      if (challenge === null) return Buffer.from(`n,,${bare}`)
      if (expected !== null) {
        const given = parseServerFinal(challenge)
        if (given !== null && isSameSecret(given, expected)) return null
        throw new Error('the SCRAM signature of the server is invalid')
      }
      const first = parseServerFirst(challenge)
      if (!first?.nonce.startsWith(nonce)) throw new Error('the first SCRAM message of the server is invalid')
      if (first.iterations < SCRAM_ITERATIONS_MIN || first.iterations > SCRAM_ITERATIONS_MAX) {
        const allowed = `${SCRAM_ITERATIONS_MIN} to ${SCRAM_ITERATIONS_MAX}`
        throw new Error(`the server asks for ${first.iterations} SCRAM iterations instead of ${allowed}`)
      }
      const withoutProof = `c=biws,r=${first.nonce}`
      const transcript = `${bare},${challenge},${withoutProof}`
      const { clientKey, storedKey, serverKey } = await keysOf(first.salt, first.iterations)
      expected = signature(mechanism, serverKey, transcript)
      return Buffer.from(`${withoutProof},p=${mask(mechanism, storedKey, transcript, clientKey).toString('base64')}`)
    },
  }
}
