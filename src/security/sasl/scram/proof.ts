/** The computations of SCRAM (RFC 5802, section 3). The parameter `transcript` is the RFC's AuthMessage. */
import { createHmac, pbkdf2, randomUUID, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'
import { type ScramKeys, type ScramMechanism, scramKeys } from '../../../metadata/scram-keys.js'

export function newNonce(): string {
  return randomUUID().replaceAll('-', '')
}

/**
 * Derives the keys from a password. That takes milliseconds, so it runs off the event loop. Like Kafka, it does not
 * normalize the password.
 */
export async function deriveKeys(
  mechanism: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations: number,
): Promise<ScramKeys> {
  return scramKeys(mechanism, await promisify(pbkdf2)(password, salt, iterations, mechanism.bytes, mechanism.hash))
}

export function signature({ hash }: ScramMechanism, key: Uint8Array, transcript: string): Buffer {
  return createHmac(hash, key).update(transcript).digest()
}

/** XORs `bytes` with the client signature. That turns a client key into a proof, and a proof back into the key. */
export function mask(mechanism: ScramMechanism, storedKey: Uint8Array, transcript: string, bytes: Buffer): Buffer {
  const result = signature(mechanism, storedKey, transcript)
  for (let index = 0; index < result.length; index++) result[index]! ^= bytes[index]!
  return result
}

export function isSameSecret(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && timingSafeEqual(a, b)
}
