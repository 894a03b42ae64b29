/** Writes the properties files of a pod: one for its node, and others for commands that connect to the cluster. */
import { existsSync, readdirSync } from 'node:fs'
import { renderProperties } from '../../../config/properties.js'
import { addressText } from '../../../runtime/host-addresses.js'
import { writeDurableFile } from '../../durable-file.js'
import {
  clientListenerOptions,
  commandOptions,
  NODE_USERS,
  type Options,
  type Secured,
  securityOptions,
} from '../../setup/secured-options.js'
import type { PodPlacement } from './placement.js'
import { CONTROLLERS, hostOf, idsBelow, keyStoreOf, PORTS, type Pod, type PodSettings } from './settings.js'

/** Atomically writes a file into the pod's folder for generated files. Returns its path. */
function writeRunFile(pod: Pod, name: string, text: string): string {
  const path = `${pod.run}/${name}`
  writeDurableFile(path, text, 'secret')
  return path
}

/** Writes server.properties and returns its path. Throws on a missing Secret key or a reserved option. */
export function writeNodeOptions(pod: Pod, nodeId: number, placement: PodPlacement): string {
  const settings = pod.settings()
  const fixed = { ...topologyOptions(settings, nodeId, placement), ...securityOptions(securityOf(pod, settings)) }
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
  const hasRegistry = who === 'admin' && 'registry.listener' in settings.options
  const registries = hasRegistry ? [`https://${hostOf(settings, 0)}:${PORTS.REGISTRY}`] : []
  const all = commandOptions(servers, registries, trustOptions(pod, settings), [user, passwordOf(pod, user)])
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

function securityOf(pod: Pod, settings: PodSettings): Secured {
  const { nodeUser, superUsers } = settings
  const users = NODE_USERS.filter(user => user === nodeUser || pod.secret('auth', `${user}-password`) !== null)
  const passwords = Object.fromEntries(['admin', ...users].map(user => [user, passwordOf(pod, user)]))
  const [trust, metricsToken] = [trustOptions(pod, settings), secretOf(pod, 'metrics-token')]
  return {
    keyStore: keyStoreOf(pod),
    trust,
    login: [nodeUser, passwords[nodeUser]!],
    passwords,
    superUsers,
    metricsToken,
  }
}

/** The options that the user may override. */
function defaultOptions(pod: Pod, settings: PodSettings, { rack, external }: PodPlacement): Options {
  const hasWeb = 'registry.listener' in settings.options || 'console.listener' in settings.options
  return {
    ...(rack === null ? {} : { 'broker.rack': rack }),
    ...clientListenerOptions(['client', ...(external === null ? [] : ['external'])], {
      admin: passwordOf(pod, 'admin'),
    }),
    'http.allowed.hosts': settings.hosts.join(','),
    ...(hasWeb ? { 'http.login.listener.name': 'CLIENT' } : {}),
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
