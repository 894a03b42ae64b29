import { createPrivateKey, type KeyObject, type X509Certificate } from 'node:crypto'
import { parseCertificate } from '../../runtime/x509/certificate.js'
import { readElement } from '../../runtime/x509/der.js'
import { decryptKey, UnsupportedAlgorithm, WRONG_KEY_PASSWORD } from './password-ciphers.js'

/** Reads and writes PEM. Line breaks are optional, because values in a properties file lose them. */

interface Block {
  readonly label: string
  readonly body: string
}

function parseBlocks(text: string): Block[] {
  const marks = [...text.matchAll(/-----(BEGIN|END) ([A-Z\d ]{1,40})-----/g)]
  // PEM blocks are ASCII, so the encoding of the comments around them does not matter.
  if (marks.length === 0 && text.includes('\0')) throw new Error('it is binary or UTF-16; save it as PEM in UTF-8')
  const blocks: Block[] = []
  for (let i = 0; i < marks.length; i += 2) {
    const [begin, end] = [marks[i]!, marks[i + 1]]
    if (begin[1] !== 'BEGIN' || end?.[1] !== 'END' || end[2] !== begin[2]) {
      throw new Error(`the PEM block ${begin[2]} is incomplete`)
    }
    // Turn the escapes `\n` and `\r` into line breaks. PEM text from environment variables often has them.
    const body = text.slice(begin.index + begin[0].length, end.index).replace(/\\[rn]/g, '\n')
    blocks.push({ label: begin[2]!, body })
  }
  return blocks
}

export function pemText(label: string, der: Buffer, headers = ''): string {
  const lines = der.toString('base64').replace(/.{1,64}/g, '$&\n')
  return `-----BEGIN ${label}-----\n${headers}${lines}-----END ${label}-----\n`
}

export function keyText(key: KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' }) as string
}

/** Reads all certificates in PEM text, and ignores everything else. Throws if there is no certificate. */
export function readPemCertificates(text: string): X509Certificate[] {
  const blocks = parseBlocks(text).filter(({ label }) => label.endsWith('CERTIFICATE'))
  if (blocks.length === 0) throw new Error('there is no PEM block CERTIFICATE')
  return blocks.map(({ body }) => parseCertificate(Buffer.from(body, 'base64')))
}

/** The headers of a key that is encrypted in OpenSSL's traditional format. */
const ENCRYPTION = /^\s*Proc-Type: 4,ENCRYPTED\s*(DEK-Info: (?:AES[\w-]+,[\dA-Fa-f]{32}|[\w-]+,[\dA-Fa-f]{16}))/

const CONVERT_KEY =
  'convert the key with: openssl pkcs8 -topk8 -v2 aes-256-cbc -provider default -provider legacy -in OLD.key -out NEW.key'

/** Reads a private key in PKCS #8, PKCS #1 or SEC 1 from PEM text. Throws unless there is exactly one key. */
export function readPemKey(text: string, password: string | null): KeyObject {
  const blocks = parseBlocks(text).filter(({ label }) => label.endsWith('PRIVATE KEY'))
  if (blocks.length !== 1) throw new Error(`expected one PEM block PRIVATE KEY, but found ${blocks.length}`)
  const { label, body } = blocks[0]!
  const encryption = ENCRYPTION.exec(body)
  const isEncrypted = encryption !== null || label.startsWith('ENCRYPTED')
  if (isEncrypted && password === null) throw new Error('the private key is encrypted, but ssl.key.password is not set')
  const headers = encryption === null ? '' : `Proc-Type: 4,ENCRYPTED\n${encryption[1]}\n\n`
  const der = Buffer.from(body.slice(encryption?.[0].length), 'base64')
  try {
    return createPrivateKey({ key: pemText(label, der, headers), passphrase: password ?? '' })
  } catch (cause) {
    if (!isEncrypted) throw new Error('the private key is damaged', { cause })
    if (encryption === null) return openOldKey(der, password ?? '')
    const cipher = /DEK-Info: ([\w-]+)/.exec(encryption[1]!)![1]!
    const isKnown = /^(AES|DES-EDE3)/.test(cipher)
    throw new Error(isKnown ? WRONG_KEY_PASSWORD : `the cipher ${cipher} is not supported; ${CONVERT_KEY}`, { cause })
  }
}

/** Reads a private key for a command that takes no password. */
export function readPlainKey(text: string): KeyObject {
  if (/(BEGIN |4,)ENCRYPTED/.test(text)) throw new Error('the key is encrypted; decrypt it with `openssl pkey`')
  return readPemKey(text, null)
}

/** Decrypts a PKCS #8 key with the legacy ciphers that OpenSSL 3 has turned off. */
function openOldKey(der: Buffer, password: string): KeyObject {
  try {
    return decryptKey(readElement(der), password)
  } catch (cause) {
    if (!(cause instanceof UnsupportedAlgorithm)) throw cause
    throw new Error(`${WRONG_KEY_PASSWORD}, or ${cause.message}; ${CONVERT_KEY}`, { cause })
  }
}
