/** The computations of SCRAM (RFC 5802, section 3). The parameter `transcript` is the RFC's AuthMessage. */
import { hash, pbkdf2, randomUUID, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'
import { type ScramKeys, type ScramMechanism, scramKeys } from '../../../metadata/scram-keys.js'

const INNER_PAD = 0x36
const OUTER_PAD = 0x5c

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

/** Returns a hash as Latin-1 text, because `hash` needs twice the time to return a Buffer. */
function digest(mechanism: ScramMechanism, bytes: Uint8Array): string {
  return hash(mechanism.hash, bytes, 'binary')
}

/**
 * Computes the HMAC (RFC 2104) of the transcript. `key` has the size of a hash, which is half a block. `createHmac`
 * takes twice the time, and leaves a native object for the garbage collector: that is 5 % of a new connection.
 */
export function signature(mechanism: ScramMechanism, key: Uint8Array, transcript: string): Buffer {
  const blockBytes = 2 * mechanism.bytes
  const hashWithKey = (pad: number, text: string, encoding: BufferEncoding): string => {
    const input = Buffer.allocUnsafe(blockBytes + Buffer.byteLength(text, encoding))
    for (let index = 0; index < blockBytes; index++) input[index] = (index < key.length ? key[index]! : 0) ^ pad
    input.write(text, blockBytes, encoding)
    return digest(mechanism, input)
  }
  return Buffer.from(hashWithKey(OUTER_PAD, hashWithKey(INNER_PAD, transcript, 'utf8'), 'latin1'), 'latin1')
}

export function storedKeyOf(mechanism: ScramMechanism, clientKey: Buffer): Buffer {
  return Buffer.from(digest(mechanism, clientKey), 'latin1')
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
