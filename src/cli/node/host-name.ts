import { hostname } from 'node:os'
import type { NodeConfig } from '../../config/broker-config.js'
import { lookUpAllAddresses, nameOfAddress } from '../../runtime/node/name-lookups.js'
import { keepProcessAlive, withTimeout } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'

/** The timeout for looking up the host name. Without it, a dead DNS server would delay the start by 10 s. */
const LOOKUP_MS_MAX: Millis = 2000

/** The name service of the operating system. */
export interface NameService {
  readonly ownName: string
  lookup(
    name: string,
    options: { all: true },
  ): Promise<readonly { readonly address: string; readonly family: number }[]>
  lookupService(address: string, port: number): Promise<{ readonly hostname: string }>
}

/**
 * Returns the host name to advertise for listeners that specify none. Like Kafka, it uses this machine's canonical
 * name, because other machines often cannot resolve the short one. Skips the lookup if no listener needs the name.
 */
export async function advertisedHostName(
  node: NodeConfig,
  warn: (line: string) => void,
  given?: NameService,
): Promise<string> {
  const ownName = given?.ownName ?? hostname()
  const advertised = [...node.advertisedListeners, ...node.advertisedControllerListeners]
  if (advertised.every(({ host }) => host !== null)) return ownName
  const service = given ?? { ownName, lookup: lookUpAllAddresses, lookupService: nameOfAddress }
  const late = () => new Error(`no answer within ${LOOKUP_MS_MAX} ms`)
  const release = keepProcessAlive()
  try {
    return await withTimeout(LOOKUP_MS_MAX, canonicalName(service), late)
  } catch (error) {
    const problem = `cannot find the full name of this machine (${(error as Error).message})`
    warn(`${problem}, so listeners without a host advertise ${ownName}. Set advertised.listeners to choose a name`)
    return ownName
  } finally {
    release()
  }
}

/**
 * Finds this machine's canonical name, like Java's `getCanonicalHostName`. Resolves the host name to an address,
 * preferring IPv4, then does a reverse lookup. If a forward lookup does not confirm the result, returns the address.
 */
async function canonicalName(service: NameService): Promise<string> {
  const addresses = await service.lookup(service.ownName, { all: true })
  const { address } = addresses.find(({ family }) => family === 4) ?? addresses[0]!
  const name = await confirmedNameOf(address, service).catch(() => null)
  // Unlike Java, never return a loopback name or address. Use the plain host name, which other machines may resolve.
  if (/^(127\.|::1$)/.test(address) && (name === null || /^(ip6-)?localhost\b/.test(name))) return service.ownName
  return name ?? address
}

async function confirmedNameOf(address: string, service: NameService): Promise<string | null> {
  const { hostname: name } = await service.lookupService(address, 0)
  const addresses = await service.lookup(name, { all: true })
  return addresses.some(found => found.address === address) ? name : null
}
