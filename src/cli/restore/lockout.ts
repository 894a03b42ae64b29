/** Refuses a restore after which nobody could log in, because a backup has no SCRAM passwords. */
import { superUsersOf } from '../../config/authorizer.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { usesSasl } from '../../config/listeners.js'
import { loginOfNode } from '../../kafka-client/dial-security.js'
import { Failure } from '../../kafka-client/failure.js'
import { AclResourceType } from '../../metadata/acl/acl-codes.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { addScramFlag } from '../../tools/backup/restore/plan.js'
import type { RestorePlan } from '../../tools/backup/restore/plan-types.js'
import type { RestoreTarget } from './restore-target.js'

export async function expectNoLockout({ records }: RestorePlan, { nodes, sharesLabel }: RestoreTarget): Promise<void> {
  const { config } = nodes[0]!
  const added = records.flatMap(({ type, value }) => (type === 'UserScramCredentialRecord' ? value : []))
  const refusal = (victim: string, mechanism: string, user: string, rest = '') =>
    new Failure(
      `a backup has no SCRAM passwords, so ${victim} could log in to the restored cluster. ` +
        `Add ${addScramFlag(mechanism, user)}${rest}${sharesLabel ? ', the same on all machines' : ''}`,
    )

  // A single node never logs in to itself.
  for (const login of sharesLabel || nodes.length > 1 ? await loginsOf(config) : []) {
    if (login?.matches === undefined) continue
    const stored = added.findLast(({ name, mechanism }) => name === login.user && mechanism === typeOf(login.name))
    if (stored !== undefined && (await login.matches(stored))) continue
    throw refusal('no node', login.name, login.user!, ' with the password in the sasl.jaas.config of the nodes')
  }

  const mechanisms = clientMechanismsOf(config)
  if (mechanisms.length === 0 || mechanisms.some(name => typeOf(name) === undefined)) return
  const administrators = administratorsOf(config, records)
  const isAdministrator = (name: string) => administrators?.some(one => one === name || one === '*') ?? true
  if (added.some(({ name, mechanism }) => isAdministrator(name) && mechanisms.map(typeOf).includes(mechanism))) return
  throw refusal(added.length === 0 ? 'nobody' : 'no administrator', mechanisms[0]!, administrators?.[0] ?? 'admin')
}

function typeOf(mechanism: string): number | undefined {
  return SCRAM_MECHANISMS.find(({ name }) => name === mechanism)?.type
}

/** The SCRAM logins of a node at other nodes. Other mechanisms are not opened, because they may call a provider. */
function loginsOf(config: BrokerConfig) {
  const { roles, interBrokerListenerName, controllerListenerNames, securityProtocols } = config.node
  const peers = [
    ['sasl.mechanism.inter.broker.protocol', roles.broker ? interBrokerListenerName : undefined],
    ['sasl.mechanism.controller.protocol', controllerListenerNames[0]?.toUpperCase()],
  ] as const
  return Promise.all(
    peers.map(([option, listener]) => {
      const hasLogin = listener !== undefined && usesSasl(securityProtocols.get(listener) ?? 'PLAINTEXT')
      return hasLogin && typeOf(config.get(option)) !== undefined ? loginOfNode(config, listener, option) : null
    }),
  )
}

/** The SASL mechanisms of the listeners for clients. A listener without SASL counts with its security protocol. */
function clientMechanismsOf(config: BrokerConfig): string[] {
  return config.node.brokerListeners.flatMap(({ name, securityProtocol }) =>
    usesSasl(securityProtocol) ? config.getForListener(name, 'sasl.enabled.mechanisms') : securityProtocol,
  )
}

/** The users who may be able to set the passwords of others. Null means all. */
function administratorsOf(config: BrokerConfig, records: RestorePlan['records']): string[] | null {
  if (!config.get('authorizer.class.name') || /^true$/i.test(config.get('allow.everyone.if.no.acl.found'))) return null
  const ofAcls = records.flatMap(({ type, value }) =>
    type === 'AccessControlEntryRecord' && value.resourceType === AclResourceType.CLUSTER ? value.principal : [],
  )
  const principals = [...superUsersOf(config.get('super.users')), ...ofAcls]
  // Without any, the owner has chosen that nobody administers the cluster.
  return principals.length === 0 ? null : principals.map(principal => principal.replace(/^User:/, ''))
}
