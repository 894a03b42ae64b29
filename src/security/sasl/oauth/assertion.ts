import { createPrivateKey, type KeyObject, randomUUID } from 'node:crypto'
import { SignJWT } from 'jose'
import { isObject } from '../../../base/objects.js'
import type { SaslPorts } from '../mechanism.js'
import type { SaslSettings } from '../settings.js'
import { readSmallFile } from '../small-file.js'
import { type JoseObject, parseObject } from './claims.js'

const CLAIM_OPTIONS = {
  iss: 'sasl.oauthbearer.assertion.claim.iss',
  sub: 'sasl.oauthbearer.assertion.claim.sub',
  aud: 'sasl.oauthbearer.assertion.claim.aud',
}

/** Whether the client authenticates to the OAuth provider with a signed JWT (assertion) instead of a secret. */
export function hasAssertion(settings: SaslSettings): boolean {
  return (
    settings.text('sasl.oauthbearer.assertion.file') !== null ||
    settings.text('sasl.oauthbearer.assertion.claim.iss') !== null
  )
}

/**
 * Returns the signed JWT with which a client authenticates to the OAuth provider (RFC 7523). The assertion, template
 * and key files are reread on each call, so they can be rotated. Rejects with SaslConfigError.
 */
export async function makeAssertion(settings: SaslSettings, { disk, clock }: SaslPorts): Promise<string> {
  const read = (file: 'file' | 'template.file' | 'private.key.file'): string => {
    const name = `sasl.oauthbearer.assertion.${file}` as const
    return readSmallFile(disk, settings.nameOf(name), settings.location(name, 'files'))
  }
  if (settings.text('sasl.oauthbearer.assertion.file') !== null) return read('file').trim()
  const template = parseTemplate(
    settings,
    settings.text('sasl.oauthbearer.assertion.template.file') ? read('template.file') : '{}',
  )
  const named = Object.entries(CLAIM_OPTIONS).map(([claim, option]) => [claim, settings.text(option) ?? undefined])
  const now = Math.floor(clock.wallTime() / 1000)
  const claims = {
    ...Object.fromEntries(named),
    ...template.payload,
    iat: now,
    exp: now + settings.get('sasl.oauthbearer.assertion.claim.exp.seconds'),
    nbf: now - settings.get('sasl.oauthbearer.assertion.claim.nbf.seconds'),
    ...(settings.get('sasl.oauthbearer.assertion.claim.jti.include') ? { jti: randomUUID() } : {}),
  }
  const alg = settings.get('sasl.oauthbearer.assertion.algorithm').toUpperCase()
  const key = parseKey(settings, read('private.key.file'))
  try {
    return await new SignJWT(claims).setProtectedHeader({ ...template.header, alg, typ: 'JWT' }).sign(key)
  } catch (error) {
    throw settings.error(
      'sasl.oauthbearer.assertion.algorithm',
      `cannot sign with ${alg} and this key: ${(error as Error).message}`,
    )
  }
}

function parseTemplate(settings: SaslSettings, text: string): { header: JoseObject; payload: JoseObject } {
  const template = parseObject(text)
  const { header = {}, payload = {} } = template ?? {}
  if (template !== null && isObject(header) && isObject(payload)) return { header, payload }
  throw settings.error(
    'sasl.oauthbearer.assertion.template.file',
    'expected JSON of the form {"header": {...}, "payload": {...}}',
  )
}

/** Parses a private key in PEM. Like Kafka, it also accepts a PKCS #8 key as bare base64. */
function parseKey(settings: SaslSettings, text: string): KeyObject {
  const passphrase = settings.get('sasl.oauthbearer.assertion.private.key.passphrase') ?? ''
  try {
    if (text.includes('-----BEGIN')) return createPrivateKey({ key: text, passphrase })
    return createPrivateKey({ key: Buffer.from(text, 'base64'), format: 'der', type: 'pkcs8', passphrase })
  } catch {
    throw settings.error(
      'sasl.oauthbearer.assertion.private.key.file',
      'this is no private key in PEM, or the passphrase is wrong',
    )
  }
}
