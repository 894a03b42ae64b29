import { hostname } from 'node:os'
import type { Millis } from '../ports.js'

const LOOKUP_TIMEOUT_MS: Millis = 1000
const SERVICES_MAX = 100

export interface NameSources {
  hostName(): string
  /** Returns the text of /etc/resolv.conf, or the empty string if there is none. */
  readResolverConfig(): Promise<string>
  /** Whether DNS has an address for a fully qualified name. */
  exists(name: string): Promise<boolean>
}

const SYSTEM: NameSources = {
  hostName: hostname,
  readResolverConfig: async () =>
    (await import('node:fs/promises')).readFile('/etc/resolv.conf', 'utf8').catch(() => ''),
  async exists(name) {
    // Unlike `lookup`, a Resolver does not occupy the thread pool, which log syncs need.
    const { Resolver } = await import('node:dns/promises')
    const resolver = new Resolver({ timeout: LOOKUP_TIMEOUT_MS, tries: 2 })
    return Promise.any([resolver.resolve4(name), resolver.resolve6(name)]).then(Boolean, () => false)
  },
}

/** The machine's host name, and in a Kubernetes pod the Services of its namespace. */
export class MachineNames {
  readonly #sources: NameSources
  #searchDomains: Promise<string[]> | null = null
  /** The names that the cluster's DNS has confirmed. They keep working while it is down. */
  readonly #services = new Set<string>()

  constructor(sources = SYSTEM) {
    this.#sources = sources
  }

  /** `name` must be in lower case. */
  async has(name: string): Promise<boolean> {
    const own = this.#sources.hostName().toLowerCase()
    if (name === own || this.#services.has(name)) return true
    this.#searchDomains ??= this.#sources.readResolverConfig().then(parseSearchDomains)
    const domains = await this.#searchDomains
    if (domains.some(domain => name === `${own}.${domain}`)) return true

    // The first search domain of a pod is NAMESPACE.svc.CLUSTER. SERVICE.NAMESPACE looks like a public name, and a
    // namespace may be called "dev" or "cloud". So ask the cluster's DNS whether it has that Service.
    const [, namespace, services] = /^([^.]+)\.(svc\..+)$/.exec(domains[0] ?? '') ?? []
    if (namespace === undefined || /^(?:[\w-]+\.){1,2}([^.]+)$/.exec(name)?.[1] !== namespace) return false
    const exists = await this.#sources.exists(`${name}.${services}`)
    if (exists && this.#services.size < SERVICES_MAX) this.#services.add(name)
    return exists
  }
}

function parseSearchDomains(resolverConfig: string): string[] {
  const domains = /^search\s+(.*)$/m.exec(resolverConfig)?.[1] ?? ''
  return domains.split(/\s+/).map(domain => domain.toLowerCase().replace(/\.$/, ''))
}
