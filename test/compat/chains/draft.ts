/** Writes certificates field by field, including those that no tool would issue. */
import { constants, generateKeyPairSync, type KeyObject, sign } from 'node:crypto'
import { encode, encodeOid, sequence, TAG } from '#src/runtime/x509/der.js'
import { DAY_MS, encodeTime } from '#src/runtime/x509/validity.js'

export const HOST = 'kafka.a.test'

export interface Draft {
  version: number
  serial: number
  subject: Buffer
  /** Null for the subject of the issuer. */
  issuerName: Buffer | null
  from: Buffer
  until: Buffer
  /** 'rsa-BITS', 'ed25519', 'ed448' or a curve. Drafts with the same kind and slot have the same key. */
  keyKind: string
  keySlot: number
  /** How this certificate signs others. */
  digest: keyof typeof SIGNATURES
  isForged: boolean
  extensions: Record<string, { readonly value: Buffer; readonly isCritical: boolean } | undefined>
}

const [RSA, ECDSA, NIST] = ['1.2.840.113549.1.1', '1.2.840.10045.4', '2.16.840.1.101.3.4']
/** The identifiers with RSA and with ECDSA. */
const SIGNATURES = {
  md5: [`${RSA}.4`],
  sha1: [`${RSA}.5`, `${ECDSA}.1`],
  sha224: [`${RSA}.14`, `${ECDSA}.3.1`],
  sha256: [`${RSA}.11`, `${ECDSA}.3.2`],
  sha384: [`${RSA}.12`, `${ECDSA}.3.3`],
  sha512: [`${RSA}.13`, `${ECDSA}.3.4`],
  'sha3-256': [`${NIST}.3.14`, `${NIST}.3.10`],
  ripemd160: ['1.3.36.3.3.1.2'],
  pss: [`${RSA}.10`],
}

export const bytes = (tag: number, ...values: number[]) => encode(tag, Buffer.from(values))
export const text = (tag: number, value: string) => encode(tag, Buffer.from(value))
export const integer = (value: number) => bytes(TAG.integer, value)
export const TRUE = bytes(TAG.boolean, 255)
export const inDays = (days: number) => encodeTime(Date.now() + days * DAY_MS)
export const attribute = (oid: string, value: Buffer) => encode(TAG.set, sequence(encodeOid(oid), value))
export const organization = (value: string) => attribute('2.5.4.10', text(TAG.utf8, value))
export const named = (commonName: string, tag: number = TAG.utf8) =>
  sequence(organization('shop'), attribute('2.5.4.3', text(tag, commonName)))

const keys = new Map<string, { readonly privateKey: KeyObject; readonly pem: string; readonly publicDer: Buffer }>()

export function loadKey({ keyKind, keySlot }: Draft) {
  const id = `${keyKind}/${keySlot}`
  if (!keys.has(id)) {
    const { privateKey, publicKey } = generateKey(keyKind)
    const pem = String(privateKey.export({ type: 'pkcs8', format: 'pem' }))
    keys.set(id, { privateKey, pem, publicDer: publicKey.export({ type: 'spki', format: 'der' }) })
  }
  return keys.get(id)!
}

function generateKey(kind: string) {
  if (kind.startsWith('rsa')) return generateKeyPairSync('rsa', { modulusLength: Number(kind.slice(4)) })
  if (kind.startsWith('ed')) return generateKeyPairSync(kind as 'ed25519')
  if (kind === 'explicit P-256') return generateKeyPairSync('ec', { namedCurve: 'P-256', paramEncoding: 'explicit' })
  return generateKeyPairSync('ec', { namedCurve: kind })
}

/** A valid certificate. Level 0 is that of the peer, and the others are authorities. */
export function createDraft(level: number): Draft {
  return {
    version: 3,
    serial: 1,
    subject: named(level === 0 ? HOST : `ca ${level}`),
    issuerName: null,
    from: inDays(-10),
    until: inDays(10),
    keyKind: 'P-256',
    keySlot: level,
    digest: 'sha256',
    isForged: false,
    extensions: level === 0 ? {} : { '2.5.29.19': { value: sequence(TRUE), isCritical: true } },
  }
}

function chooseSignature({ keyKind, digest }: Draft): { algorithm: Buffer; hash: string | null; options?: object } {
  if (keyKind.startsWith('ed'))
    return { algorithm: sequence(encodeOid(keyKind === 'ed448' ? '1.3.101.113' : '1.3.101.112')), hash: null }
  const [withRsa = '', withEcdsa] = SIGNATURES[digest]
  if (!keyKind.startsWith('rsa'))
    return { algorithm: sequence(encodeOid(withEcdsa ?? `${ECDSA}.3.2`)), hash: withEcdsa ? digest : 'sha256' }
  if (digest !== 'pss') return { algorithm: sequence(encodeOid(withRsa), encode(TAG.null)), hash: digest }
  const sha256 = sequence(encodeOid(`${NIST}.2.1`), encode(TAG.null))
  const parameters = [sha256, sequence(encodeOid(`${RSA}.8`), sha256), integer(32)]
  const algorithm = sequence(
    encodeOid(withRsa),
    sequence(...parameters.map((one, at) => encode(TAG.explicit + at, one))),
  )
  return { algorithm, hash: 'sha256', options: { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 } }
}

export function issue(draft: Draft, issuer: Draft): Buffer {
  const { algorithm, hash, options } = chooseSignature(issuer)
  const extensions = Object.entries(draft.extensions).flatMap(([oid, one]) =>
    one === undefined
      ? []
      : [sequence(encodeOid(oid), ...(one.isCritical ? [TRUE] : []), encode(TAG.octets, one.value))],
  )
  const signed = sequence(
    ...(draft.version === 1 ? [] : [encode(TAG.explicit, integer(draft.version - 1))]),
    integer(draft.serial),
    algorithm,
    draft.issuerName ?? issuer.subject,
    sequence(draft.from, draft.until),
    draft.subject,
    loadKey(draft).publicDer,
    ...(extensions.length === 0 ? [] : [encode(TAG.explicit + 3, sequence(...extensions))]),
  )
  const signature = sign(hash, draft.isForged ? algorithm : signed, { key: loadKey(issuer).privateKey, ...options })
  return sequence(signed, algorithm, bytes(TAG.bits, 0, ...signature))
}
