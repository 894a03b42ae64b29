/**
 * Chooses the proxy for a request, from HTTPS_PROXY, HTTP_PROXY and NO_PROXY.
 *
 * Hosts on the local network bypass the proxy, unless the store's URL has `proxy=always`. Platforms often set these
 * variables globally without listing a local object store in NO_PROXY, although the proxy cannot reach that store.
 */
import { BlockList, isIP } from 'node:net'
import { unescape as percentDecoded } from 'node:querystring'
import type { BucketLocation } from '../../config/tiering/store-url.js'
import { lookUpAllAddresses } from '../../runtime/node/name-lookups.js'
import { now, startTimer } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import type { Variables } from './aws-profile.js'
import { S3Error } from './s3-error.js'

export interface HttpProxy {
  /** The URL of the proxy, without the user and the password. */
  readonly url: URL
  /** The Proxy-Authorization header, if there is a login. It must be sent only to the proxy. */
  readonly headers: Readonly<Record<string, string>>
  /** A suffix for error messages that names the proxy. */
  readonly note: string
}

interface KnownHost {
  isPrivate: boolean
  lookedUpAt: Millis
  firstLookup?: Promise<void>
}

/** Hosts that always bypass the proxy, in NO_PROXY syntax: loopback and link-local addresses. */
const NEVER_PROXIED = 'localhost, 127.0.0.0/8, ::1, 0.0.0.0, ::, 169.254.0.0/16, fe80::/10'
const LOCAL_NETWORK = `${NEVER_PROXIED}, .svc, .local, 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, fc00::/7`
/** The longest wait for DNS. Behind a proxy, the name server may never answer for outside names. */
const LOOKUP_WAIT_MS: Millis = 2000
const LOOKUP_INTERVAL_MS: Millis = 10_000
const HOSTS_MAX = 16
const REMEDY = 'NO_PROXY, or proxy=off in the URL of the store, avoids it'

export class Proxies {
  readonly #variables: Variables
  readonly #mode: BucketLocation['proxy']
  readonly #isExempt: HostTest
  readonly #isLocal = parseHostList(LOCAL_NETWORK)
  readonly #hosts = new Map<string, KnownHost>()

  constructor(variables: Variables, mode: BucketLocation['proxy']) {
    this.#variables = variables
    this.#mode = mode
    this.#isExempt = parseHostList([NEVER_PROXIED, variables.no_proxy, variables.NO_PROXY].join())
  }

  /** Returns the proxy for a URL, or null to connect directly. Rejects if the proxy variable is invalid. */
  async choose(url: URL): Promise<HttpProxy | null> {
    const names = url.protocol === 'https:' ? ['https_proxy', 'HTTPS_PROXY'] : ['http_proxy', 'HTTP_PROXY']
    const name = names.find(candidate => this.#variables[candidate]?.trim())
    if (name === undefined || this.#mode === 'off') return null
    const { host, port } = hostAndPort(url)
    if (this.#isExempt(host, port) || (this.#mode !== 'always' && (await this.#isInLocalNetwork(host)))) return null
    return parseProxy(name, this.#variables[name]!.trim())
  }

  /** Whether a host is in the local network. DNS results are cached, and refreshed in the background. */
  async #isInLocalNetwork(host: string): Promise<boolean> {
    if (isIP(host) !== 0) return this.#isLocal(host)
    if (!host.includes('.') || this.#isLocal(host)) return true
    const known = this.#hosts.get(host) ?? { isPrivate: false, lookedUpAt: -Infinity }
    if (now() - known.lookedUpAt > LOOKUP_INTERVAL_MS) {
      if (this.#hosts.size >= HOSTS_MAX) this.#hosts.clear()
      this.#hosts.set(host, known)
      known.lookedUpAt = now()
      const lookup = this.#lookUp(host, known)
      known.firstLookup ??= new Promise(resolve => void lookup.then(startTimer(LOOKUP_WAIT_MS, resolve)).then(resolve))
    }
    await known.firstLookup
    return known.isPrivate
  }

  async #lookUp(host: string, known: KnownHost): Promise<void> {
    const found = await lookUpAllAddresses(host).catch(() => [])
    if (found.length > 0) known.isPrivate = found.some(({ address }) => this.#isLocal(address))
  }
}

export function hostAndPort({ hostname, port, protocol }: URL): { host: string; port: number } {
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || (protocol === 'https:' ? 443 : 80)) }
}

/** Parses a proxy URL. The login ends at the last @, because passwords are often not percent-encoded. */
function parseProxy(name: string, text: string): HttpProxy {
  const [, scheme = 'http', login, address] = /^(?:(\w+):\/\/)?(?:(.*)@)?(.*)$/s.exec(text)!
  if (!/^https?$/i.test(scheme) || !URL.canParse(`${scheme}://${address}`)) {
    throw new S3Error('refused', `${name} must be http://HOST:PORT or https://HOST:PORT; ${REMEDY}`)
  }
  const url = new URL(`${scheme}://${address}`)
  const basic = login && Buffer.from(percentDecoded(login.includes(':') ? login : `${login}:`)).toString('base64')
  return {
    url,
    headers: basic ? { 'proxy-authorization': `Basic ${basic}` } : {},
    note: ` (through the proxy ${url.origin} of ${name}; ${REMEDY})`,
  }
}

type HostTest = (host: string, port?: number) => boolean

function parseHostList(text: string): HostTest {
  const tests = (text.toLowerCase().match(/[^\s,;|"']+/g) ?? []).map(parseHostEntry)
  return (host, port) => tests.some(test => test(host.replace(/\.$/, ''), port))
}

/** Parses an entry of NO_PROXY. Unknown syntax matches nothing, since it may be meant for other programs. */
function parseHostEntry(text: string): HostTest {
  const entry = text.replace(/^https?:\/\/|\/$/g, '')
  const [, pattern = entry, wanted] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? []
  const matches = parseHostPattern(pattern.replace(/[[\]]/g, ''))
  return (host, port) => (wanted === undefined || Number(wanted) === port) && matches(host)
}

function parseHostPattern(pattern: string): HostTest {
  if (pattern.endsWith('*')) return host => host.startsWith(pattern.slice(0, -1))
  const [, address = pattern, bits] = /^(.*)\/(\d+)$/.exec(pattern) ?? []
  if (isIP(address) === 0) {
    const domain = pattern.replace(/^\*?\.?|\.$/g, '')
    return host => isIP(host) === 0 && `.${host}`.endsWith(`.${domain}`)
  }
  const family = (one: string) => (isIP(one) === 4 ? 'ipv4' : 'ipv6')
  const bitsMax = isIP(address) === 4 ? 32 : 128
  const range = new BlockList()
  range.addSubnet(address, Math.min(Number(bits ?? bitsMax), bitsMax), family(address))
  return host => isIP(host) !== 0 && range.check(host, family(host))
}
