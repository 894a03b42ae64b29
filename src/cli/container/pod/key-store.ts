import { DAY_MS } from '../../../runtime/x509/validity.js'
import { CertificateAuthority } from '../../../security/tls/certificate-authority.js'
import { writeDurableFile } from '../../durable-file.js'
import type { PodPlacement } from './placement.js'
import { hostOf, keyStoreOf, type Pod } from './settings.js'

const LIFETIME_DAYS = 90
const RENEWAL_MS = 30 * DAY_MS

/**
 * Keeps a node's key store up to date with the mounted TLS Secret. The node reloads the file when it changes.
 *
 * If the Secret holds a certificate authority, the pod issues its own certificate. Helm cannot do that: it does not
 * know the address of a load balancer or of the pod's machine, and it does not run when a certificate expires. The
 * store is then kept by the issuer's container, because the node must not read the key of the authority.
 */
export class KeyStore {
  readonly #pod: Pod
  readonly #name: string
  /** The host names to put into the pod's self-issued certificate; null if the Secret supplies the certificate. */
  readonly #hosts: readonly string[] | null
  #written: { readonly source: string; readonly at: number } | null = null

  constructor(pod: Pod, nodeId: number, { external }: PodPlacement) {
    const settings = pod.settings()
    const hosts = [hostOf(settings, nodeId), ...settings.hosts, ...(external === null ? [] : [external.host])]
    this.#pod = pod
    this.#name = `${settings.name}-${nodeId}`
    this.#hosts = settings.hasAuthority ? hosts : null
  }

  /** Writes the store if the Secret has changed or a renewal is due. `now` is the wall time. */
  refresh(now: number): void {
    const [key, chain] = [this.#read('tls.key'), this.#read('tls.crt')]
    const source = `${key}\n${chain}`
    const hosts = this.#hosts
    if (this.#written?.source === source && (hosts === null || now < this.#written.at + RENEWAL_MS)) return
    let text = source
    if (hosts !== null) {
      const own = authorityOf(chain, key).issue({ name: this.#name, hosts, now, days: LIFETIME_DAYS })
      text = own.key + own.certificate + chain
    }
    writeDurableFile(keyStoreOf(this.#pod), text, 'secret')
    this.#written = { source, at: now }
  }

  #read(key: string): string {
    const text = this.#pod.secret('tls', key)
    if (!text) throw new Error(`the TLS Secret has no value for the key ${key}`)
    return text
  }
}

function authorityOf(chain: string, key: string): CertificateAuthority {
  try {
    return CertificateAuthority.fromPem(chain, key)
  } catch (cause) {
    throw new Error(`cannot issue a certificate with the TLS Secret: ${(cause as Error).message}`, { cause })
  }
}
