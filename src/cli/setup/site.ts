/** What `ottla cluster init` remembers about a cluster, in the administrator's folder. This is a stored format. */
import { randomBytes } from 'node:crypto'
import { isIPv4 } from 'node:net'
import { Failure, usage } from '../../kafka-client/failure.js'
import { createNodeRandom } from '../../runtime/node/random.js'
import { abridged } from '../../runtime/text.js'
import { NODE_USERS } from './secured-options.js'

const SECRETS = ['admin', 'backup', ...NODE_USERS, 'metrics'] as const

export interface Site {
  readonly version: 1
  readonly clusterId: string
  /** Every host that the cluster has had. A removed one keeps its id, so that no other host gets it. */
  readonly nodes: readonly SiteNode[]
  readonly passwords: Readonly<Record<(typeof SECRETS)[number], string>>
  /** The user with which the nodes log in to each other. They accept both. */
  readonly nodeUser: (typeof NODE_USERS)[number]
  /** True if the user supplies the certificates. */
  readonly hasOwnCertificates: boolean
}

export interface SiteNode {
  readonly id: number
  readonly host: string
  readonly isVoter: boolean
  readonly isRemoved?: boolean
}

/** The name of the folder for the administrator. The other folders are named after their hosts. */
export const ADMIN = 'admin'
const VOTERS = 3
const HOST_NAME = /^(?![\d.]+$)[a-z\d]([\w-]{0,62})(\.[a-z\d][\w-]{0,62})*$/
/** These characters need no quoting in a properties file, a JAAS config, a header or a URL. */
const PASSWORD = /^[\w.~-]{16,}$/

export function newSite(hosts: readonly string[], hasOwnCertificates: boolean): Site {
  // Two voters would stop with either of them, which is worse than one.
  const voters = hosts.length < VOTERS ? 1 : VOTERS
  return {
    version: 1,
    clusterId: createNodeRandom().uuid(),
    nodes: hosts.map((host, index) => ({ id: index + 1, host, isVoter: index < voters })),
    passwords: Object.fromEntries(SECRETS.map(name => [name, randomBytes(24).toString('hex')])) as Site['passwords'],
    nodeUser: 'node',
    hasOwnCertificates,
  }
}

/** Adds new hosts as brokers, and marks those that are no longer listed. Ids follow the names, not their order. */
export function withHosts(site: Site, hosts: readonly string[]): Site {
  const known = site.nodes.map(({ host }) => host)
  const added = hosts.filter(host => !known.includes(host))
  const current = site.nodes.filter(({ isRemoved }) => !isRemoved)
  const voters = current.filter(({ host, isVoter }) => isVoter && !hosts.includes(host)).map(({ host }) => host)
  // A cluster loses its voters one at a time, so a list without most of them was meant otherwise.
  if (2 * voters.length > current.filter(({ isVoter }) => isVoter).length) {
    const all = [...current.map(({ host }) => host), ...added]
    throw usage(
      `--hosts lacks the voters ${abridged(voters)}. To add hosts, list them all: --hosts ${all.join()}. For another cluster, use another --out`,
    )
  }
  const lastId = Math.max(...site.nodes.map(({ id }) => id))
  const old = site.nodes.map(({ isRemoved: _, ...node }) =>
    hosts.includes(node.host) ? node : { ...node, isRemoved: true },
  )
  return { ...site, nodes: [...old, ...added.map((host, index) => ({ id: lastId + index + 1, host, isVoter: false }))] }
}

export function checkHosts(given: readonly string[]): string[] {
  const hosts = given.map(host => host.trim().toLowerCase())
  for (const [index, host] of hosts.entries()) {
    if (host === ADMIN)
      throw usage(`--hosts: the folder ${ADMIN} is the administrator's, so give that host's full name`)
    if (!isHost(host)) throw usage(`--hosts '${host}': allowed is a host name or an IPv4 address, without a port`)
    if (hosts.indexOf(host) < index) throw usage(`--hosts has ${host} twice, but each node needs a machine of its own`)
  }
  return hosts
}

function isHost(host: string): boolean {
  return host !== ADMIN && (isIPv4(host) ? host !== '0.0.0.0' : HOST_NAME.test(host))
}

/** People edit this file to change a password, so it is checked. No message quotes it. */
export function parseSite(path: string, text: string): Site {
  const refusal = (problem: string) => new Failure(`${path}: ${problem}; nothing was changed`)
  let site: Site
  try {
    site = JSON.parse(text)
  } catch {
    throw refusal('it is not valid JSON')
  }
  if (site?.version !== 1) throw refusal('it is from a newer version of Ottla, or from another program')
  const isNode = (node: SiteNode) => Number.isInteger(node?.id) && typeof node.host === 'string' && isHost(node.host)
  const hasNodes = Array.isArray(site.nodes) && site.nodes.every(isNode) && site.nodes.some(({ isVoter }) => isVoter)
  if (!hasNodes || !/^[\w-]{22}$/.test(site.clusterId)) throw refusal('its nodes or its clusterId are damaged')
  const weak = SECRETS.find(name => !PASSWORD.test(`${site.passwords?.[name]}`))
  if (weak !== undefined) throw refusal(`the password of ${weak} needs 16 or more letters, digits and . _ - ~`)
  if (!NODE_USERS.includes(site.nodeUser)) throw refusal(`nodeUser must be ${NODE_USERS.join(' or ')}`)
  return site
}

/** During a rolling restart, nodes with the old and the new passwords must accept each other. */
export function expectSameLogins(site: Site, old: ReadonlyMap<string, string>): void {
  const inUse = NODE_USERS.filter(user => user === site.nodeUser || user === old.get('login.user'))
  const changed = inUse.find(user => old.get(user) !== site.passwords[user])
  if (changed === undefined) return
  throw new Failure(
    `the password of ${changed} has changed while nodes log in with it, so a restarted node would be locked out. ` +
      'Undo that, and see docs/operate/production.md#change-a-password',
  )
}
