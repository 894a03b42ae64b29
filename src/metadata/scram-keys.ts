import { createHash, createHmac, pbkdf2, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'

/** A variant of SCRAM (RFC 5802). */
export interface ScramMechanism {
  readonly name: string
  /** The id of the mechanism in records and requests. */
  readonly type: number
  readonly hash: 'sha256' | 'sha512'
  /** Size of a hash. */
  readonly bytes: number
}

export const SCRAM_MECHANISMS: readonly ScramMechanism[] = [
  { name: 'SCRAM-SHA-256', type: 1, hash: 'sha256', bytes: 32 },
  { name: 'SCRAM-SHA-512', type: 2, hash: 'sha512', bytes: 64 },
]

export const SCRAM_ITERATIONS_MIN = 4096
export const SCRAM_ITERATIONS_MAX = 16_384
const SALT_BYTES = 32

export interface ScramKeys {
  /** The key with which a client proves that it knows the password. A server never stores it. */
  readonly clientKey: Buffer
  readonly storedKey: Buffer
  readonly serverKey: Buffer
}

export function scramKeys({ hash }: ScramMechanism, saltedPassword: Uint8Array): ScramKeys {
  const hmac = (text: string): Buffer => createHmac(hash, saltedPassword).update(text).digest()
  const clientKey = hmac('Client Key')
  return { clientKey, storedKey: createHash(hash).update(clientKey).digest(), serverKey: hmac('Server Key') }
}

/** Derives a salt that looks like those of Kafka's tools: 130 bits in base 36. */
export function textSalt(seed: Uint8Array | string): Buffer {
  const bits = BigInt(`0x${createHash('sha256').update(seed).digest('hex')}`)
  return Buffer.from(BigInt.asUintN(130, bits).toString(36), 'latin1')
}

/** Hashes a password, and returns it as AlterUserScramCredentials takes it. */
export async function toUpsertion(
  name: string,
  password: string,
  { type: mechanism, bytes, hash }: ScramMechanism,
  iterations: number,
  salt: Uint8Array = textSalt(randomBytes(SALT_BYTES)),
) {
  return {
    name,
    mechanism,
    iterations,
    salt,
    saltedPassword: await promisify(pbkdf2)(password, salt, iterations, bytes, hash),
  }
}
