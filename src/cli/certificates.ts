import { X509Certificate } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Failure, Status, usage } from '../kafka-client/failure.js'
import { CertificateAuthority } from '../security/tls/certificate-authority.js'
import { writeDurableFile } from './durable-file.js'
import { say } from './output.js'

export interface CertificatesOptions {
  readonly out: string
  /** The values of --node, each as NAME or NAME=HOST,HOST. */
  readonly node?: readonly string[]
  readonly client?: readonly string[]
  readonly days?: string
  /** Replaces existing keys and certificates of nodes and clients. */
  readonly renew?: boolean
}

const DAYS_DEFAULT = 365
const DAYS_MAX = 36_500
export const AUTHORITY_DAYS_MIN = 3650
const LOOPBACK = ['localhost', '127.0.0.1', '::1']

interface CertificateSubject {
  readonly name: string
  readonly hosts: readonly string[]
}

interface NewFile {
  readonly path: string
  readonly text: string
  readonly kind: 'secret' | 'public'
}

/** `ottla certificates`. Returns the exit status. */
export function certificates(options: CertificatesOptions): number {
  try {
    for (const line of writeCertificates(options, Date.now())) say(line)
    return 0
  } catch (error) {
    process.stderr.write(`ottla: ${(error as Error).message}\n`)
    return error instanceof Failure ? error.status : Status.FAILED
  }
}

/** Writes the certificates, after checking all arguments and existing files. Returns messages for the user. */
export function writeCertificates(options: CertificatesOptions, now: number): string[] {
  const { out } = options
  const days = parseDays(options.days)
  const holders = parseSubjects(options)
  const [caPath, caKeyPath] = [join(out, 'ca.pem'), join(out, 'ca.key')]
  const existing = readAuthority(caPath, caKeyPath)
  const authority = existing ?? CertificateAuthority.create({ now, days: Math.max(days, AUTHORITY_DAYS_MIN) })
  const lines = [`${existing === null ? 'Created' : 'Using'} the certificate authority ${caPath}`]
  const files: NewFile[] = []
  if (existing === null) {
    files.push({ path: caKeyPath, text: authority.key, kind: 'secret' })
    files.push({ path: caPath, text: authority.certificate, kind: 'public' })
  }
  for (const { name, hosts } of holders) {
    const { key, certificate, chain } = authority.issue({ name, hosts, now, days })
    const base = join(out, name)
    const own: NewFile[] = [
      { path: `${base}.key`, text: key, kind: 'secret' },
      { path: `${base}.crt`, text: certificate, kind: 'public' },
      { path: `${base}.pem`, text: key + chain, kind: 'secret' },
    ]
    const present = own.filter(({ path }) => existsSync(path))
    if (present.length > 0 && options.renew !== true) {
      const problem =
        present.length < own.length ? 'lacks one of its three files' : keepProblem(own[1]!, authority, now)
      if (problem !== null)
        throw new Error(`the existing certificate ${base} ${problem}; --renew replaces it and its key`)
      lines.push(`Kept ${base}.pem; --renew replaces it`)
      continue
    }
    files.push(...own)
    const what = `User:CN=${name}${hosts.length === 0 ? '' : ` at ${hosts.join(', ')}`}`
    const until = new X509Certificate(certificate).validTo
    lines.push(
      `${present.length === 0 ? 'Created' : 'Replaced'} ${base}.pem, .crt and .key for ${what}, until ${until}`,
    )
  }
  for (const { path, text, kind } of files) writeDurableFile(path, text, kind)
  return lines
}

export function parseDays(text = String(DAYS_DEFAULT)): number {
  const days = Number(text)
  if (!/^\d+$/.test(text) || days < 1 || days > DAYS_MAX) throw usage(`--days '${text}': allowed is 1 to ${DAYS_MAX}`)
  return days
}

function parseSubjects({ node = [], client = [] }: CertificatesOptions): CertificateSubject[] {
  const nodes = node.length + client.length === 0 ? ['localhost'] : node
  const holders = [...nodes.map(parseNode), ...client.map(name => ({ name, hosts: [] }))]
  // Compare names in lower case, because they become file names, and some file systems ignore case.
  const taken = new Set(['ca'])
  for (const { name } of holders) {
    if (!/^\w[\w.@-]*$/.test(name)) throw usage(`invalid name '${name}': allowed are letters, digits and . _ - @`)
    if (taken.has(name.toLowerCase())) throw usage(`the name '${name}' is taken by another certificate`)
    taken.add(name.toLowerCase())
  }
  return holders
}

function parseNode(text: string): CertificateSubject {
  const at = text.indexOf('=')
  if (at < 0) return { name: text, hosts: [...new Set([text, ...LOOPBACK])] }
  return { name: text.slice(0, at), hosts: text.slice(at + 1).split(/\s*,\s*/) }
}

export function readAuthority(path: string, keyPath: string): CertificateAuthority | null {
  if (!existsSync(path) && !existsSync(keyPath)) return null
  try {
    return CertificateAuthority.fromPem(readFileSync(path, 'utf8'), readFileSync(keyPath, 'utf8'))
  } catch (cause) {
    throw new Error(`cannot use the authority in ${path} and ${keyPath}: ${(cause as Error).message}`, { cause })
  }
}

/** Returns why the existing certificate cannot be kept, or null if it can. */
function keepProblem(wanted: NewFile, authority: CertificateAuthority, now: number): string | null {
  const hostsOf = ({ subjectAltName = '' }: X509Certificate) => subjectAltName.split(', ').sort().join()
  try {
    const existing = new X509Certificate(readFileSync(wanted.path))
    if (!existing.verify(new X509Certificate(authority.certificate).publicKey)) return 'is from another authority'
    if (Date.parse(existing.validTo) <= now) return 'has expired'
    return hostsOf(existing) === hostsOf(new X509Certificate(wanted.text)) ? null : 'is for other hosts'
  } catch {
    return 'cannot be read'
  }
}
