import {
  createDecipheriv,
  createHash,
  createHmac,
  createPrivateKey,
  getCipherInfo,
  type KeyObject,
  pbkdf2Sync,
  timingSafeEqual,
} from 'node:crypto'
import pbe from 'node-forge/lib/pbe.js'
import rc2 from 'node-forge/lib/rc2.js'
import util from 'node-forge/lib/util.js'
import { childOf, childrenOf, type DerElement, integerOf, octetsOf, oidOf, TAG } from '../../runtime/x509/der.js'

/**
 * Decrypts password-protected PKCS #12 stores and PKCS #8 keys, including the legacy ciphers that Java still reads but
 * OpenSSL 3 has disabled. node-forge supplies two things that Node.js lacks: RC2 and PKCS #12 key derivation.
 */

/** Iterations are limited, because deriving a key blocks the event loop. keytool uses 10,000 to 100,000. */
const ITERATIONS_MAX = 1_000_000

const PBES2 = '1.2.840.113549.1.5.13'
const PBKDF2 = '1.2.840.113549.1.5.12'
/** The names of hash functions, by the OID of the hash or of its HMAC. */
const DIGESTS = new Map([
  ['1.3.14.3.2.26', 'sha1'],
  ['2.16.840.1.101.3.4.2.4', 'sha224'],
  ['2.16.840.1.101.3.4.2.1', 'sha256'],
  ['2.16.840.1.101.3.4.2.2', 'sha384'],
  ['2.16.840.1.101.3.4.2.3', 'sha512'],
  ['1.2.840.113549.2.7', 'sha1'],
  ['1.2.840.113549.2.8', 'sha224'],
  ['1.2.840.113549.2.9', 'sha256'],
  ['1.2.840.113549.2.10', 'sha384'],
  ['1.2.840.113549.2.11', 'sha512'],
])
const CIPHERS = new Map([
  ['2.16.840.1.101.3.4.1.2', 'aes-128-cbc'],
  ['2.16.840.1.101.3.4.1.22', 'aes-192-cbc'],
  ['2.16.840.1.101.3.4.1.42', 'aes-256-cbc'],
  ['1.2.840.113549.3.7', 'des-ede3-cbc'],
])
/** The ciphers with the key derivation of PKCS #12. 3DES and RC2 were the defaults of Java 8 and OpenSSL 1. */
const PKCS12_CIPHERS = new Map([
  ['1.2.840.113549.1.12.1.1', { cipher: 'rc4', keyBytes: 16 }],
  ['1.2.840.113549.1.12.1.2', { cipher: 'rc4', keyBytes: 5 }],
  ['1.2.840.113549.1.12.1.3', { cipher: 'des', keyBytes: 24 }],
  ['1.2.840.113549.1.12.1.4', { cipher: 'des', keyBytes: 16 }],
  ['1.2.840.113549.1.12.1.5', { cipher: 'rc2', keyBytes: 16 }],
  ['1.2.840.113549.1.12.1.6', { cipher: 'rc2', keyBytes: 5 }],
])
/** The ciphers of PKCS #5 version 1.5. MD5 with DES was the default of `openssl pkcs8` before OpenSSL 1.1. */
const PBES1_CIPHERS = new Map([
  ['1.2.840.113549.1.5.3', { cipher: 'des', hash: 'md5' }],
  ['1.2.840.113549.1.5.6', { cipher: 'rc2', hash: 'md5' }],
  ['1.2.840.113549.1.5.10', { cipher: 'des', hash: 'sha1' }],
  ['1.2.840.113549.1.5.11', { cipher: 'rc2', hash: 'sha1' }],
])
const BLOCK_BYTES = 8
const PURPOSE = { key: 1, iv: 2, mac: 3 }
export const WRONG_KEY_PASSWORD = 'cannot decrypt the private key: ssl.key.password is wrong'
const WRONG_PASSWORD = 'the password is wrong, or the file is damaged'

/** Thrown for an unsupported encryption algorithm. Callers extend the message with a command to convert the file. */
export class UnsupportedAlgorithm extends Error {}

function unsupported(oid: string): never {
  throw new UnsupportedAlgorithm(`the algorithm ${oid} is not supported`)
}

function lookUp<T>(table: ReadonlyMap<string, T>, algorithm: DerElement): T {
  const oid = oidOf(childOf(algorithm, 0))
  return table.get(oid) ?? unsupported(oid)
}

function iterationsOf(element: DerElement | undefined): number {
  const count = element === undefined ? 1 : integerOf(element)
  if (count < 1 || count > ITERATIONS_MAX) {
    throw new UnsupportedAlgorithm(`${count} iterations: allowed is 1 to ${ITERATIONS_MAX}`)
  }
  return count
}

/** Derives a key as PKCS #12 does. `parameters` has the salt and iterations. `length` defaults to the hash size. */
function derive(password: string, parameters: DerElement[], hash: string, purpose: number, length?: number): Buffer {
  let input = ''
  const digestLength = createHash(hash).digest().length
  const digest = {
    digestLength,
    blockLength: digestLength > 32 ? 128 : 64,
    start: () => (input = ''),
    update: (bytes: string) => (input += bytes),
    digest: () => util.createBuffer(createHash(hash).update(input, 'latin1').digest('binary')),
  }
  const salt = util.createBuffer(octetsOf(parameters[0]).toString('latin1'))
  const key = pbe.generatePkcs12Key(
    password,
    salt,
    purpose,
    iterationsOf(parameters[1]),
    length ?? digestLength,
    digest,
  )
  return Buffer.from(key.getBytes(), 'latin1')
}

export function verifyMac(macData: DerElement, content: Buffer, password: string): void {
  const [mac, ...parameters] = childrenOf(macData)
  const hash = lookUp(DIGESTS, childOf(mac, 0))
  const key = derive(password, parameters, hash, PURPOSE.mac)
  const [actual, expected] = [createHmac(hash, key).update(content).digest(), octetsOf(childOf(mac, 1))]
  if (actual.length !== expected.length || !timingSafeEqual(actual, expected)) throw new Error(WRONG_PASSWORD)
}

/** Decrypts a PKCS #8 private key (EncryptedPrivateKeyInfo). */
export function decryptKey(info: DerElement, password: string): KeyObject {
  const [algorithm, encrypted] = [childOf(info, 0), octetsOf(childOf(info, 1))]
  try {
    return createPrivateKey({ key: decrypt(algorithm, encrypted, password), format: 'der', type: 'pkcs8' })
  } catch (cause) {
    throw cause instanceof UnsupportedAlgorithm ? cause : new Error(WRONG_KEY_PASSWORD, { cause })
  }
}

export function decrypt(algorithm: DerElement, encrypted: Buffer, password: string): Buffer {
  const parameters = childOf(algorithm, 1)
  const oid = oidOf(childOf(algorithm, 0))
  if (oid === PBES2) return decryptPbes2(parameters, encrypted, password)
  if (PBES1_CIPHERS.has(oid)) return decryptPbes1(algorithm, encrypted, password)
  const { cipher, keyBytes } = lookUp(PKCS12_CIPHERS, algorithm)
  const key = derive(password, childrenOf(parameters), 'sha1', PURPOSE.key, keyBytes)
  const iv = derive(password, childrenOf(parameters), 'sha1', PURPOSE.iv, BLOCK_BYTES)
  return decipherOld(cipher, key, iv, encrypted)
}

function decryptPbes1(algorithm: DerElement, encrypted: Buffer, password: string): Buffer {
  const { cipher, hash } = lookUp(PBES1_CIPHERS, algorithm)
  const [salt, iterations] = childrenOf(childOf(algorithm, 1))
  let derived = Buffer.concat([Buffer.from(password), octetsOf(salt)])
  for (let left = iterationsOf(iterations); left > 0; left--) derived = createHash(hash).update(derived).digest()
  return decipherOld(
    cipher,
    derived.subarray(0, BLOCK_BYTES),
    derived.subarray(BLOCK_BYTES, 2 * BLOCK_BYTES),
    encrypted,
  )
}

function decipherOld(cipher: string, key: Buffer, iv: Buffer, encrypted: Buffer): Buffer {
  if (cipher === 'rc4') return rc4(key, encrypted)
  // 3DES with a repeated key equals single DES or two-key 3DES, so repeat the key to 24 bytes and use one cipher.
  if (cipher === 'des') return decipher('des-ede3-cbc', Buffer.alloc(3 * BLOCK_BYTES, key), iv, encrypted)
  const decryption = rc2.createDecryptionCipher(key.toString('latin1'), key.length * 8)
  decryption.start(iv.toString('latin1'))
  decryption.update(util.createBuffer(encrypted.toString('latin1')))
  if (!decryption.finish()) throw new Error(WRONG_PASSWORD)
  return Buffer.from(decryption.output.getBytes(), 'latin1')
}

function rc4(key: Buffer, encrypted: Buffer): Buffer {
  const state = Uint8Array.from({ length: 256 }, (_, index) => index)
  let j = 0
  const swap = (i: number, extra: number): number => {
    j = (j + state[i]! + extra) % 256
    const [first, second] = [state[i]!, state[j]!]
    state[i] = second
    state[j] = first
    return state[(first + second) % 256]!
  }
  for (let i = 0; i < 256; i++) swap(i, key[i % key.length]!)
  j = 0
  return Buffer.from(encrypted.map((byte, index) => byte ^ swap((index + 1) % 256, 0)))
}

function decryptPbes2(parameters: DerElement, encrypted: Buffer, password: string): Buffer {
  const [derivation, scheme] = [childOf(parameters, 0), childOf(parameters, 1)]
  const oid = oidOf(childOf(derivation, 0))
  if (oid !== PBKDF2) unsupported(oid)
  const [salt, iterations, ...optional] = childrenOf(childOf(derivation, 1))
  const hmac = optional.find(({ tag }) => tag === TAG.sequence)
  const hash = hmac === undefined ? 'sha1' : lookUp(DIGESTS, hmac)
  const cipher = lookUp(CIPHERS, scheme)
  const key = pbkdf2Sync(password, octetsOf(salt), iterationsOf(iterations), getCipherInfo(cipher)!.keyLength, hash)
  return decipher(cipher, key, octetsOf(childOf(scheme, 1)), encrypted)
}

function decipher(cipher: string, key: Buffer, iv: Buffer, encrypted: Buffer): Buffer {
  try {
    const decryption = createDecipheriv(cipher, key, iv)
    return Buffer.concat([decryption.update(encrypted), decryption.final()])
  } catch (cause) {
    throw new Error(WRONG_PASSWORD, { cause })
  }
}
