/** The configs of a secured cluster, which `ottla cluster init` and the Helm chart share. */
import { STANDARD_AUTHORIZER } from '../../config/authorizer.js'
import { jaasString } from '../../config/java-text.js'

export type Options = Record<string, string>

export interface Secured {
  readonly keyStore: string
  /** The configs of the trust store. They are empty if public CAs are trusted. */
  readonly trust: Options
  /** The credentials with which this node logs in to others. */
  readonly login: readonly [user: string, password: string]
  /** The passwords of admin and of the users of nodes. */
  readonly passwords: Options
  readonly superUsers: readonly string[]
  readonly metricsToken: string
}

/** The users with which nodes log in. Having two allows password rotation: change one while nodes use the other. */
export const NODE_USERS = ['node', 'node2'] as const
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
export const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule required'

/** Nodes and the administrator use PLAIN, which works before the cluster has any metadata, and after a restore. */
export function securityOptions({ keyStore, trust, login, passwords, superUsers, metricsToken }: Secured): Options {
  // The user admin may also log in on the listeners between nodes, because some Kafka tools talk to controllers.
  const module = plainModule({ username: login[0], password: login[1], ...accepted(passwords) })
  const betweenNodes = ['internal', 'controller'].flatMap(name => [
    [`listener.name.${name}.sasl.enabled.mechanisms`, 'PLAIN'],
    [`listener.name.${name}.plain.sasl.jaas.config`, module],
  ])
  return {
    'listener.security.protocol.map': 'CLIENT:SASL_SSL,INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL,EXTERNAL:SASL_SSL',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': keyStore,
    ...trust,
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    ...Object.fromEntries(betweenNodes),
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'super.users': [...['admin', ...NODE_USERS].map(user => `User:${user}`), ...superUsers].join(';'),
    'http.token': metricsToken,
  }
}

/** Lets applications log in to these listeners with SCRAM, and the users of `passwords` with PLAIN. */
export function clientListenerOptions(listeners: readonly string[], passwords: Options): Options {
  const modules = listeners.flatMap(name => [
    [`listener.name.${name}.plain.sasl.jaas.config`, plainModule(accepted(passwords))],
    [`listener.name.${name}.scram-sha-256.sasl.jaas.config`, `${SCRAM_MODULE};`],
    [`listener.name.${name}.scram-sha-512.sasl.jaas.config`, `${SCRAM_MODULE};`],
  ])
  return {
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
    ...Object.fromEntries(modules),
    // Let the node reload a renewed certificate even if its subject or host names have changed.
    'ssl.allow.dn.changes': 'true',
    'ssl.allow.san.changes': 'true',
  }
}

/** The command config of a PLAIN user. Without `registries`, it names no schema registry. */
export function commandOptions(
  servers: readonly string[],
  registries: readonly string[],
  trust: Options,
  [username, password]: readonly [string, string],
): Options {
  const registry = {
    'schema.registry.url': registries.join(','),
    'basic.auth.user.info': `${username}:${password}`,
    ...Object.fromEntries(Object.entries(trust).map(([name, value]) => [`schema.registry.${name}`, value])),
  }
  return {
    'bootstrap.servers': servers.join(','),
    'security.protocol': 'SASL_SSL',
    ...trust,
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': plainModule({ username, password }),
    ...(registries.length > 0 && registry),
  }
}

function accepted(passwords: Options): Options {
  return Object.fromEntries(Object.entries(passwords).map(([user, password]) => [`user_${user}`, password]))
}

function plainModule(options: Options): string {
  const pairs = Object.entries(options).map(([name, value]) => `${name}=${jaasString(value)}`)
  return `${PLAIN} ${pairs.join(' ')};`
}
