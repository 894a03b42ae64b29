import { createHash, createPrivateKey, type KeyObject, timingSafeEqual, type X509Certificate } from 'node:crypto'
import { parseCertificate } from '../../runtime/x509/certificate.js'
import { childOf, octetsOf, readElement } from '../../runtime/x509/der.js'
import { WRONG_KEY_PASSWORD } from './password-ciphers.js'
import type { KeyEntry, Store } from './stores.js'

/*
 * Java's own key store format:
 *
 *   magic, version, count, entries, SHA-1 checksum that depends on the password
 *   entry: kind, alias, date, then a protected key with its chain, or one trusted certificate
 */
export const JKS_MAGIC = 'feedfeed'
const KEY_ENTRY = 1
const TRUSTED_ENTRY = 2
const DIGEST_BYTES = 20
const CHECKSUM_SALT = Buffer.from('Mighty Aphrodite')

/** Reads a JKS store. As in Java, its checksum is verified only if a password is given. */
export function readJks(bytes: Buffer, password: string | null): Store {
  let at = JKS_MAGIC.length / 2
  const take = (length: number): Buffer => {
    at += length
    if (at > bytes.length) throw new Error('the JKS file is damaged or incomplete')
    return bytes.subarray(at - length, at)
  }
  const int32 = () => take(4).readUInt32BE()
  const text = () => take(take(2).readUInt16BE()).toString()
  const version = int32()
  const certificate = (): X509Certificate => {
    if (version > 1) text()
    return parseCertificate(take(int32()))
  }
  const keys: KeyEntry[] = []
  const trusted: X509Certificate[] = []
  for (let entries = int32(); entries > 0; entries--) {
    const [kind, alias] = [int32(), text(), take(8)]
    if (kind === TRUSTED_ENTRY) {
      trusted.push(certificate())
      continue
    }
    if (kind !== KEY_ENTRY) throw new Error('the JKS file has an entry of an unknown kind')
    const protectedKey = take(int32())
    const chain: X509Certificate[] = []
    for (let count = int32(); count > 0; count--) chain.push(certificate())
    if (chain.length > 0) keys.push({ alias, chain, unlock: keyPassword => unlock(protectedKey, keyPassword ?? '') })
  }
  const [content, checksum] = [bytes.subarray(0, at), take(DIGEST_BYTES)]
  if (password !== null && !timingSafeEqual(digest(password, CHECKSUM_SALT, content), checksum)) {
    throw new Error('the password is wrong, or the file is damaged')
  }
  return { keys, trusted }
}

function digest(password: string, ...parts: readonly Buffer[]): Buffer {
  return createHash('sha1').update(Buffer.from(password, 'utf16le').swap16()).update(Buffer.concat(parts)).digest()
}

/** Decrypts a JKS key. The input has a salt, the key XORed with a chain of digests, and a checksum of the key. */
function unlock(protectedKey: Buffer, password: string): KeyObject {
  const bytes = octetsOf(childOf(readElement(protectedKey), 1))
  const key = Buffer.from(bytes.subarray(DIGEST_BYTES, -DIGEST_BYTES))
  let mask = bytes.subarray(0, DIGEST_BYTES)
  for (let i = 0; i < key.length; i++) {
    if (i % DIGEST_BYTES === 0) mask = digest(password, mask)
    key[i]! ^= mask[i % DIGEST_BYTES]!
  }
  if (key.length === 0 || !timingSafeEqual(digest(password, key), bytes.subarray(-DIGEST_BYTES))) {
    throw new Error(WRONG_KEY_PASSWORD)
  }
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' })
}
