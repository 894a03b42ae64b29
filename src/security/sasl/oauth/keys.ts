/**
 * Reads JSON Web Keys, selects the key for a token and checks signatures. The rules are those of jose4j, which Kafka
 * uses. Libraries for JavaScript have other rules, and refuse key sets that work with Kafka.
 */
import { constants, createHash, createPublicKey, type KeyObject, verify, X509Certificate } from 'node:crypto'
import { promisify } from 'node:util'
import { isObject } from '../../../base/objects.js'
import { quoted } from '../login-steps.js'
import { isAbsentOrText, type JoseObject } from './claims.js'

export interface Algorithm {
  readonly keyType: string
  /** The name of the hash function, or null for EdDSA, which has no separate hash. */
  readonly hash: string | null
  /** The curves that the algorithm works with; null for RSA. */
  readonly curves: readonly string[] | null
  readonly options: object
}

const rsa = (hash: string, options = {}): Algorithm => ({ keyType: 'RSA', hash, curves: null, options })
const ecdsa = (hash: string, curve: string): Algorithm => ({
  keyType: 'EC',
  hash,
  curves: [curve],
  options: { dsaEncoding: 'ieee-p1363' },
})
const pss = (saltLength: number): object => ({ padding: constants.RSA_PKCS1_PSS_PADDING, saltLength })

/** The accepted signature algorithms. Symmetric ones such as HS256 would let any reader of the key set forge tokens. */
export const ALGORITHMS: ReadonlyMap<unknown, Algorithm> = new Map([
  ['RS256', rsa('sha256')],
  ['RS384', rsa('sha384')],
  ['RS512', rsa('sha512')],
  ['PS256', rsa('sha256', pss(32))],
  ['PS384', rsa('sha384', pss(48))],
  ['PS512', rsa('sha512', pss(64))],
  ['ES256', ecdsa('sha256', 'P-256')],
  ['ES384', ecdsa('sha384', 'P-384')],
  ['ES512', ecdsa('sha512', 'P-521')],
  ['EdDSA', { keyType: 'OKP', hash: null, curves: ['Ed25519', 'Ed448'], options: {} }],
])

const RSA_BITS_MIN = 2048
const COORDINATE_BYTES: ReadonlyMap<unknown, number> = new Map([
  ['P-256', 32],
  ['P-384', 48],
  ['P-521', 66],
])

/** The fields in which keys and token headers carry a certificate thumbprint, each with its hash function. */
const THUMBPRINTS = [
  ['x5t', 'sha1'],
  ['x5t#S256', 'sha256'],
] as const
const TEXT_MEMBERS = ['kid', 'use', 'alg', 'x5t', 'x5t#S256', 'x5u']

export interface ProviderKey {
  /** The fields of the JSON Web Key. Missing thumbprints are computed from its certificate. */
  readonly members: JoseObject
  readonly publicKey: KeyObject
}

/** Reads one item of a key set. Throws an error that says why the key cannot be used. */
export function readKey(item: unknown): ProviderKey {
  if (!isObject(item)) throw new Error('it is not a JSON object')
  const wrong = TEXT_MEMBERS.find(name => !isAbsentOrText(item[name]))
  if (wrong !== undefined) throw new Error(`"${wrong}" is not a string`)
  if (!Array.isArray(item.key_ops ?? [])) throw new Error('"key_ops" is not a list')
  const publicKey = parsePublicKey(item)
  const certificate = parseCertificate(item)
  if (certificate === undefined) return { members: item, publicKey }
  if (!certificate.publicKey.equals(publicKey)) throw new Error('the certificate in "x5c" belongs to another key')
  const members = { ...item }
  for (const [name, hash] of THUMBPRINTS) members[name] ??= createHash(hash).update(certificate.raw).digest('base64url')
  return { members, publicKey }
}

/** Builds the public key of a JSON Web Key. Accepts numbers with or without leading zeros, in base64 or base64url. */
function parsePublicKey(item: JoseObject): KeyObject {
  const bytesOf = (name: string): Buffer => {
    const text = item[name]
    if (typeof text !== 'string') throw new Error(`"${name}" is missing`)
    return Buffer.from(text, 'base64')
  }
  const numberOf = (name: string, length = 0): string => {
    const bytes = bytesOf(name)
    const digits = bytes.subarray(bytes.findIndex(byte => byte !== 0))
    return Buffer.concat([Buffer.alloc(Math.max(0, length - digits.length)), digits]).toString('base64url')
  }
  const { kty } = item
  const crv = item.crv as string
  const length = COORDINATE_BYTES.get(crv)
  let key: Record<string, string>
  if (kty === 'RSA') key = { kty, n: numberOf('n'), e: numberOf('e') }
  else if (kty === 'EC') key = { kty, crv, x: numberOf('x', length), y: numberOf('y', length) }
  else if (kty === 'OKP') key = { kty, crv, x: bytesOf('x').toString('base64url') }
  else throw new Error('"kty" is not RSA, EC or OKP')
  try {
    return createPublicKey({ key, format: 'jwk' })
  } catch {
    throw new Error(`it is not a valid ${kty} key, or its curve is not supported`)
  }
}

/** The first certificate of the chain, which is the certificate of the key. */
function parseCertificate({ x5c = [] }: JoseObject): X509Certificate | undefined {
  try {
    return (x5c as string[]).map(text => new X509Certificate(Buffer.from(text, 'base64')))[0]
  } catch {
    throw new Error('"x5c" is not a list of certificates')
  }
}

/**
 * Selects the key for verifying a token, or null. A key must match in `kty`, `kid`, `use` and thumbprint. If several
 * do, they are filtered by `alg` and then by curve, and the first remaining key wins.
 */
export function selectKey(keys: readonly ProviderKey[], header: JoseObject, algorithm: Algorithm): ProviderKey | null {
  const { keyType, curves } = algorithm
  const agree = (a: unknown, b: unknown): boolean => (a ?? b) === (b ?? a) || (a ?? b ?? null) === null
  let fitting = keys.filter(
    ({ members }) =>
      members.kty === keyType &&
      (typeof header.kid !== 'string' || members.kid === header.kid) &&
      agree(members.use, 'sig') &&
      ((members.key_ops as unknown[] | undefined)?.includes('verify') ?? true) &&
      THUMBPRINTS.every(([name]) => agree(members[name], header[name])),
  )
  if (fitting.length > 1) fitting = fitting.filter(({ members }) => agree(members.alg, header.alg))
  if (fitting.length > 1 && curves !== null) {
    fitting = fitting.filter(({ members }) => curves.includes(members.crv as string))
  }
  return fitting[0] ?? null
}

/** Verifies the signature of a token with a key. Resolves with null if it is valid, and otherwise with the reason. */
export async function signatureProblem(token: string, algorithm: Algorithm, key: ProviderKey): Promise<string | null> {
  const { members, publicKey } = key
  const { hash, curves, options } = algorithm
  const name = typeof members.kid === 'string' ? `the key ${quoted(members.kid)}` : 'the key without an id'
  if (curves === null && (publicKey.asymmetricKeyDetails?.modulusLength ?? 0) < RSA_BITS_MIN) {
    return `${name} has fewer than ${RSA_BITS_MIN} bits`
  }
  if (curves?.includes(members.crv as string) === false) return `the curve of ${name} is not ${curves.join(' or ')}`
  const end = token.lastIndexOf('.')
  const signed = Buffer.from(token.slice(0, end))
  const signature = Buffer.from(token.slice(end + 1), 'base64')
  // The asynchronous form of `verify` runs in the thread pool, so it does not block the event loop.
  const isValid = await promisify(verify)(hash, signed, { key: publicKey, ...options }, signature).catch(() => false)
  return isValid ? null : `it was not made with ${name}`
}
