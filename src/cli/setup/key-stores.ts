/** Gets a key store for each node: from the cluster's own CA, or from the user's files. */
import type { X509Certificate } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { Failure } from '../../kafka-client/failure.js'
import { buildChain, isIssuedBy, readCertificate, validityOf } from '../../runtime/x509/certificate.js'
import { checkPurposes } from '../../runtime/x509/purposes.js'
import { CertificateAuthority } from '../../security/tls/certificate-authority.js'
import { keyText, readPemCertificates, readPlainKey } from '../../security/tls/pem.js'
import { AUTHORITY_DAYS_MIN, readAuthority } from '../certificates.js'
import type { SiteNode } from './site.js'

export interface KeyStores {
  /** The certificates that nodes and clients trust. Null for the public CAs. */
  readonly ca: string | null
  /** The key of a CA that has just been created. */
  readonly newCaKey?: string
  /** Each host's key and certificates, as PEM. */
  readonly byHost: ReadonlyMap<string, string>
}

const NO_ROOT = 'the chain leads to no root certificate in ca.pem, which most clients need. Add the CAs above yours'

/** Java accepts any CA as the end of a chain, but clients with OpenSSL need one that has signed itself. */
function leadsToRoot(chain: readonly X509Certificate[], trusted: readonly X509Certificate[]): boolean {
  return buildChain(chain[0]!, [...trusted, ...chain]).some(
    one => isIssuedBy(one, one) && trusted.some(({ raw }) => raw.equals(one.raw)),
  )
}

/** Issues new certificates with the CA in `folder`. Only a new cluster may get a new CA. */
export function issueKeyStores(
  folder: string,
  nodes: readonly SiteNode[],
  isNew: boolean,
  now: number,
  days: number,
): KeyStores {
  const existing = readAuthority(join(folder, 'ca.pem'), join(folder, 'ca.key'))
  if (existing === null && !isNew)
    throw new Failure(`${folder} lacks ca.pem and ca.key. Put them back: the nodes trust no other CA`)
  const authority = existing ?? CertificateAuthority.create({ now, days: Math.max(days, AUTHORITY_DAYS_MIN) })
  // The file may have further CAs: those above an intermediate one, or others during a rotation.
  const ca = existing === null ? authority.certificate : readFileSync(join(folder, 'ca.pem'), 'utf8')
  const trusted = readPemCertificates(ca)
  if (!leadsToRoot(readPemCertificates(authority.certificate), trusted))
    throw new Failure(`${join(folder, 'ca.pem')}: ${NO_ROOT}`)
  const stores = nodes.map(({ id, host }) => {
    const { key, chain } = authority.issue({ name: `node-${id}`, hosts: [host], now, days })
    return [host, key + chain] as const
  })
  return { ca: trusted.join(''), byHost: new Map(stores), ...(existing === null && { newCaKey: authority.key }) }
}

/** Reads HOST.pem, or HOST.key and HOST.crt, and ca.pem if there is one. Refuses what the nodes would refuse. */
export function readKeyStores(folder: string, nodes: readonly SiteNode[], now: number): KeyStores {
  const read = (names: readonly string[]) =>
    names.map(name => (existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : '')).join('\n')
  const within = <T>(name: string, work: () => T): T => {
    try {
      return work()
    } catch (error) {
      throw new Failure(`--certificates: ${name} in ${folder}: ${(error as Error).message}`)
    }
  }
  const trusted = existsSync(join(folder, 'ca.pem'))
    ? within('ca.pem', () => readPemCertificates(read(['ca.pem'])))
    : null
  const storeOf = (host: string): string => {
    const text = read([`${host}.pem`]) || read([`${host}.key`, `${host}.crt`])
    if (text.trim() === '') throw new Error('there is no such file')
    const [key, chain] = [readPlainKey(text), readPemCertificates(text)]
    const own = chain[0]!
    if (!own.checkPrivateKey(key)) throw new Error('the first certificate does not belong to the key')
    if (!(isIP(host) ? own.checkIP(host) : own.checkHost(host, { subject: 'never' })))
      throw new Error(`the certificate is not for ${host}`)
    if (validityOf(own).until <= now) throw new Error('the certificate has expired')
    checkPurposes(readCertificate(own.raw), 'server')
    if (!leadsToRoot(chain, trusted ?? readPemCertificates(rootCertificates.join('\n'))))
      throw new Error(trusted === null ? 'the chain leads to no public CA, so add your CA as ca.pem' : NO_ROOT)
    return keyText(key) + chain.join('')
  }
  const stores = nodes.map(
    ({ host }) => [host, within(`${host}.pem, or ${host}.key and .crt,`, () => storeOf(host))] as const,
  )
  // Only certificates are copied, because the user's file may have the key of the CA too.
  return { ca: trusted?.join('') ?? null, byHost: new Map(stores) }
}
