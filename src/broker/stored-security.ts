/**
 * Keeps a node from ignoring the security that the cluster stores. A properties file can lose its authorizer by a
 * typo or a restore, while the ACLs stay in the metadata. Kafka then serves everything to everyone.
 */
import { ConfigError } from '../base/errors.js'
import { ACLS_WITHOUT_AUTHORIZER, refusesAcls, STANDARD_AUTHORIZER } from '../config/authorizer.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { usesSasl } from '../config/listeners.js'
import { describeProblem } from '../config/problem.js'
import { clientAuthProblems } from '../config/security/half-given.js'
import type { MetadataSubscriber } from '../metadata/delta.js'
import type { MetadataImage } from '../metadata/image.js'
import type { MetadataRecord } from '../metadata/record.js'
import { SCRAM_MECHANISMS } from '../metadata/scram-keys.js'
import type { Logger } from '../runtime/ports.js'

/**
 * Throws if the metadata on this node's disk has ACLs that the node would ignore. A controller needs this early check,
 * because its listener opens, and serves the metadata log, before any metadata is published.
 */
export function expectNoIgnoredAcls(config: BrokerConfig, stored: () => Iterable<MetadataRecord>): void {
  if (!config.node.roles.controller || !refusesAcls(config.values)) return
  const ids = new Set<string>()
  try {
    for (const { type, value } of stored()) {
      if (type === 'AccessControlEntryRecord') ids.add(value.id)
      if (type === 'RemoveAccessControlEntryRecord') ids.delete(value.id)
    }
  } catch {
    // The raft layer repairs or reports damage, and `storedSecurityChecks` sees the ACLs afterwards.
    return
  }
  if (ids.size > 0) throw aclRefusal(config)
}

export interface StoredSecurityParts {
  /** The current configuration, with the dynamic configs. */
  readonly config: () => BrokerConfig
  readonly logger: Logger
  /** Closes all listeners and connections at once. */
  readonly stopServing: () => void
}

/** Returns the subscriber that fails the node. Brokers serve no client before it has seen the first metadata. */
export function storedSecurityChecks({ config, logger, stopServing }: StoredSecurityParts): MetadataSubscriber {
  let isFirst = true
  return {
    name: 'stored security',
    onMetadata: (_, image) => {
      if (image.acls.entries.size > 0 && refusesAcls(config().values)) {
        stopServing()
        throw aclRefusal(config())
      }
      if (!isFirst) return
      isFirst = false

      const [problem] = clientAuthProblems(config())
      if (problem !== undefined) {
        throw new ConfigError(`${describeProblem(problem, 'a stored dynamic config')}. The properties file can set it`)
      }
      if (image.acls.entries.size > 0 && config().get('authorizer.class.name') === '') {
        logger.warn(
          {},
          `this node ignores the cluster's ACLs and allows everything, as ${ACLS_WITHOUT_AUTHORIZER} says`,
        )
      }
      // This is no reason to stop: a cluster that moves to SCRAM must create its users before it can ask for them.
      if (hasUnusedUsers(config(), image)) {
        logger.warn({}, 'the cluster has SCRAM users, but no listener of this node uses SASL, so none asks for them')
      }
    },
  }
}

function hasUnusedUsers({ node }: BrokerConfig, { scram }: MetadataImage): boolean {
  if (!node.roles.broker || node.listeners.some(({ securityProtocol }) => usesSasl(securityProtocol))) return false
  return SCRAM_MECHANISMS.some(({ type }) => scram.users(type).size > 0)
}

function aclRefusal({ node }: BrokerConfig): ConfigError {
  return new ConfigError(
    `the cluster has ACLs, but node ${node.nodeId} has no authorizer, so it would allow what they deny. ` +
      `Set authorizer.class.name=${STANDARD_AUTHORIZER} and super.users. ` +
      `To ignore the ACLs and allow everything, set ${ACLS_WITHOUT_AUTHORIZER}=true`,
  )
}
