/** Refuses a restore after which nobody could log in, because a backup has no SCRAM passwords. */
import type { BrokerConfig } from '../../config/broker-config.js'
import { usesSasl } from '../../config/listeners.js'
import { loginOfNode } from '../../kafka-client/dial-security.js'
import { Failure } from '../../kafka-client/failure.js'
import { addScramFlag } from '../../metadata/format/add-scram.js'
import { SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import type { RestorePlan } from '../../tools/backup/restore/plan-types.js'
import { findMissingLogin } from '../node/first-login.js'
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

  const missing = findMissingLogin(config, config.node.brokerListeners, {
    usersOf: ({ type }) => added.filter(({ mechanism }) => mechanism === type).map(({ name }) => name),
    acls: records.flatMap(({ type, value }) => (type === 'AccessControlEntryRecord' ? value : [])),
  })
  if (missing === null) return
  throw refusal(added.length === 0 ? 'nobody' : 'no administrator', missing.mechanism, missing.user)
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
