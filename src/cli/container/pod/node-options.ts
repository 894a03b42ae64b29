/** Writes the properties files of a pod: one for its node, and others for commands that connect to the cluster. */
import { existsSync, readdirSync } from 'node:fs'
import { jaasString } from '../../../config/java-text.js'
import { renderProperties } from '../../../config/properties.js'
import { addressText } from '../../../runtime/host-addresses.js'
import { writeDurableFile } from '../../durable-file.js'
import type { PodPlacement } from './placement.js'
import { CONTROLLERS, hostOf, idsBelow, keyStoreOf, PORTS, type Pod, type PodSettings } from './settings.js'

type Options = Record<string, string>

/** The users with which nodes log in. Having two allows password rotation: change one while nodes use the other. */
const NODE_USERS = ['node', 'node2']
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required;'

/** Atomically writes a file into the pod's folder for generated files. Returns its path. */
function writeRunFile(pod: Pod, name: string, text: string): string {
  const path = `${pod.run}/${name}`
  writeDurableFile(path, text, 'secret')
  return path
}

/** Writes server.properties and returns its path. Throws on a missing Secret key or a reserved option. */
export function writeNodeOptions(pod: Pod, nodeId: number, placement: PodPlacement): string {
  const settings = pod.settings()
  const fixed = { ...topologyOptions(settings, nodeId, placement), ...securityOptions(pod, settings) }
  const given = { ...settings.options, ...secretOptions(pod) }
  const taken = Object.keys(given).find(name => Object.hasOwn(fixed, name))
  if (taken !== undefined) throw new Error(`the chart sets ${taken} itself: remove it from options or optionsSecret`)
  const options = Object.entries({ ...defaultOptions(pod, settings, placement), ...given, ...fixed })
  const texts = options.map(([name, value]) => [name, String(value)] as const)
  return writeRunFile(pod, 'server.properties', renderProperties(texts, []))
}

/** Writes a command config that logs in as the user admin or as a node. Returns its path. */
export function writeCommandConfig(pod: Pod, who: 'admin' | 'node'): string {
  const settings = pod.settings()
  const [user, port] = who === 'admin' ? [who, PORTS.CLIENT] : [settings.nodeUser, PORTS.INTERNAL]
  const servers = idsBelow(settings.replicas).map(id => `${hostOf(settings, id)}:${port}`)
  const [password, trust] = [passwordOf(pod, user), trustOptions(pod, settings)]
  const options = {
    'bootstrap.servers': servers.join(','),
    'security.protocol': 'SASL_SSL',
    ...trust,
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': plainModule({ username: user, password }),
  }
  const registry = {
    'schema.registry.url': `https://${hostOf(settings, 0)}:${PORTS.REGISTRY}`,
    'basic.auth.user.info': `${user}:${password}`,
    ...Object.fromEntries(Object.entries(trust).map(([name, value]) => [`schema.registry.${name}`, value])),
  }
  const all = who === 'admin' && 'registry.listener' in settings.options ? { ...options, ...registry } : options
  return writeRunFile(pod, `${who}.properties`, renderProperties(Object.entries(all), []))
}

function topologyOptions(settings: PodSettings, nodeId: number, { external }: PodPlacement): Options {
  const isController = nodeId < CONTROLLERS
  const inside = ['CLIENT', 'INTERNAL', ...(isController ? ['CONTROLLER' as const] : [])] as const
  const listeners = [...inside, ...(external === null ? [] : ['EXTERNAL' as const])]
  const advertised = inside.map(name => `${name}://${hostOf(settings, nodeId)}:${PORTS[name]}`)
  if (external !== null) advertised.push(`EXTERNAL://${addressText(external)}`)
  const controllers = idsBelow(Math.min(settings.replicas, CONTROLLERS))
  return {
    'node.id': String(nodeId),
    'process.roles': isController ? 'broker,controller' : 'broker',
    'log.dirs': settings.logDirs.join(','),
    'metadata.log.dir': settings.logDirs[0]!,
    listeners: listeners.map(name => `${name}://:${PORTS[name]}`).join(','),
    'advertised.listeners': advertised.join(','),
    'inter.broker.listener.name': 'INTERNAL',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.bootstrap.servers': controllers
      .map(id => `${hostOf(settings, id)}:${PORTS.CONTROLLER}`)
      .join(','),
    'controller.quorum.auto.join.enable': String(isController),
    'http.listener': `:${PORTS.HTTP}`,
  }
}

function securityOptions(pod: Pod, settings: PodSettings): Options {
  const { nodeUser, superUsers } = settings
  const users = NODE_USERS.filter(user => user === nodeUser || pod.secret('auth', `${user}-password`) !== null)
  const accepted = Object.fromEntries(users.map(user => [`user_${user}`, passwordOf(pod, user)]))
  // The user admin may also log in on the listeners between nodes, because some Kafka tools talk to controllers.
  const login = { username: nodeUser, password: passwordOf(pod, nodeUser), user_admin: passwordOf(pod, 'admin') }
  const betweenNodes = ['internal', 'controller'].flatMap(name => [
    [`listener.name.${name}.sasl.enabled.mechanisms`, 'PLAIN'],
    [`listener.name.${name}.plain.sasl.jaas.config`, plainModule({ ...login, ...accepted })],
  ])
  return {
    'listener.security.protocol.map': 'CLIENT:SASL_SSL,INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL,EXTERNAL:SASL_SSL',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': keyStoreOf(pod),
    ...trustOptions(pod, settings),
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    ...Object.fromEntries(betweenNodes),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': [...['admin', ...NODE_USERS].map(user => `User:${user}`), ...superUsers].join(';'),
    'http.token': secretOf(pod, 'metrics-token'),
  }
}

/** The options that the user may override. */
function defaultOptions(pod: Pod, settings: PodSettings, { rack, external }: PodPlacement): Options {
  const forClients = ['client', ...(external === null ? [] : ['external'])].flatMap(name => [
    [`listener.name.${name}.plain.sasl.jaas.config`, plainModule({ user_admin: passwordOf(pod, 'admin') })],
    [`listener.name.${name}.scram-sha-256.sasl.jaas.config`, SCRAM],
    [`listener.name.${name}.scram-sha-512.sasl.jaas.config`, SCRAM],
  ])
  const hasWeb = 'registry.listener' in settings.options || 'console.listener' in settings.options
  return {
    ...(rack === null ? {} : { 'broker.rack': rack }),
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
    ...Object.fromEntries(forClients),
    'http.allowed.hosts': settings.hosts.join(','),
    ...(hasWeb ? { 'http.login.listener.name': 'CLIENT' } : {}),
    // Let the node reload a renewed certificate even if its subject or host names have changed.
    'ssl.allow.dn.changes': 'true',
    'ssl.allow.san.changes': 'true',
  }
}

/** Chooses whom to trust: the Secret's ca.crt if present, else its tls.crt if that is a CA, else the public CAs. */
function trustOptions(pod: Pod, { hasAuthority }: PodSettings): Options {
  const key = pod.secret('tls', 'ca.crt')?.trim() ? 'ca.crt' : hasAuthority ? 'tls.crt' : null
  return key === null ? {} : { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': `${pod.mounts}/tls/${key}` }
}

function secretOptions(pod: Pod): Options {
  const folder = `${pod.mounts}/options`
  // Skip names that begin with a dot: Kubernetes keeps the versions of a mounted Secret in such folders.
  const names = existsSync(folder) ? readdirSync(folder).filter(name => !name.startsWith('.')) : []
  return Object.fromEntries(names.map(name => [name, withoutLastNewline(pod.secret('options', name)!)]))
}

function passwordOf(pod: Pod, user: string): string {
  return secretOf(pod, `${user}-password`)
}

function secretOf(pod: Pod, key: string): string {
  const text = withoutLastNewline(pod.secret('auth', key) ?? '')
  if (text === '') throw new Error(`the Secret with the passwords has no value for the key ${key}`)
  return text
}

/** Removes the newline that editors and `echo` add at the end of a secret's file. */
function withoutLastNewline(text: string): string {
  return text.replace(/\r?\n$/, '')
}

function plainModule(options: Options): string {
  const pairs = Object.entries(options).map(([name, value]) => `${name}=${jaasString(value)}`)
  return `${PLAIN} ${pairs.join(' ')};`
}
