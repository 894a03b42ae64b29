/** The settings that the Helm chart passes to a pod. The chart's _settings.tpl must write the same fields. */
import { isUtf8 } from 'node:buffer'
import { readFileSync } from 'node:fs'

export interface PodSettings {
  /** The name of the StatefulSet. The pod NAME-N runs the node N. */
  readonly name: string
  readonly namespace: string
  /** The full name of the headless Service. */
  readonly domain: string
  readonly replicas: number
  /** The nodes that do not start, so that their volumes can be repaired. */
  readonly paused: readonly number[]
  /** The user with which the nodes log in. */
  readonly nodeUser: string
  readonly superUsers: readonly string[]
  /** Whether the TLS Secret holds a certificate authority. If so, the pod's issuer makes its certificate. */
  readonly hasAuthority: boolean
  /** The Service names and extra host names to include when the pod issues its own certificate. */
  readonly hosts: readonly string[]
  readonly logDirs: readonly string[]
  readonly options: Readonly<Record<string, string | number | boolean>>
  readonly logLevel: 'trace' | 'debug' | 'info' | 'warn' | 'error'
  readonly hasSeed: boolean
  /** The Kubernetes node label whose value becomes `broker.rack`; null if no such lookup is needed. */
  readonly rackLabel: string | null
  readonly external: ExternalSettings | null
  /** The longest time that a stopping pod waits for its stop to become safe. */
  readonly stopWaitSeconds: number
  /** Further arguments of `ottla cluster remove`. */
  readonly removeArguments: readonly string[]
  /** The nodes for which a rollout does not wait. */
  readonly upgradeWhileDown: readonly number[]
  /** The longest expected time between two backups of the CronJob; 0 without one. */
  readonly backupIntervalSeconds: number
}

export interface ExternalSettings {
  readonly type: 'NodePort' | 'LoadBalancer'
  /** The advertised host, in which {id} stands for the node id; empty for the address that Kubernetes has assigned. */
  readonly host: string
  /** The port of a load balancer. */
  readonly port: number
  /** The Kubernetes NodePort of broker 0; null if Kubernetes chooses the ports. */
  readonly firstNodePort: number | null
  readonly nodeAddress: 'InternalIP' | 'ExternalIP'
}

export const PORTS = {
  CLIENT: 9092,
  CONTROLLER: 9093,
  INTERNAL: 9094,
  EXTERNAL: 9095,
  REGISTRY: 8081,
  HTTP: 9404,
} as const

/** Nodes with an id below this are controllers. The number is fixed, so that scaling never changes a node's role. */
export const CONTROLLERS = 3

/** A pod of the chart: its settings, and the places of its files. */
export class Pod {
  /** The folder with the mounted settings and Secrets. */
  readonly mounts: string
  /** The folder for the files that the pod writes. It is in memory, because they contain secrets. */
  readonly run: string
  /** The folder with the pod's placement and issued certificate. The node's container cannot write to it. */
  readonly identity: string

  constructor(mounts = '/etc/ottla', run = '/mnt/shared/config') {
    this.mounts = mounts
    this.run = run
    this.identity = `${mounts}/identity`
  }

  /** Reads the pod's settings. They are not cached, because Kubernetes updates live.json while the pod runs. */
  settings(): PodSettings {
    const read = (name: string): object => JSON.parse(readFileSync(`${this.mounts}/settings/${name}`, 'utf8'))
    return { ...read('pod.json'), ...read('live.json') } as PodSettings
  }

  /** The text of a key of a mounted Secret; null if the Secret has no such key. */
  secret(volume: 'auth' | 'tls' | 'options', key: string): string | null {
    try {
      const bytes = readFileSync(`${this.mounts}/${volume}/${key}`)
      if (volume === 'tls' || isUtf8(bytes)) return bytes.toString()
      throw new Error(`the key ${key} of the ${volume} Secret is not UTF-8 text; save it as UTF-8`)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
      throw error
    }
  }
}

/** The node's key and certificate. The issuer writes that file, or else the node copies it from the TLS Secret. */
export function keyStoreOf(pod: Pod): string {
  return `${pod.settings().hasAuthority ? pod.identity : pod.run}/node.pem`
}

export function hostOf({ name, domain }: PodSettings, nodeId: number): string {
  return `${name}-${nodeId}.${domain}`
}

export function idsBelow(count: number): number[] {
  return Array.from({ length: count }, (_, id) => id)
}

export function nodeIdOf({ name }: PodSettings, podName = ''): number {
  const ordinal = podName.startsWith(`${name}-`) ? podName.slice(name.length + 1) : ''
  if (!/^\d+$/.test(ordinal)) throw new Error(`POD_NAME='${podName}' is not a pod of the StatefulSet ${name}`)
  return Number(ordinal)
}
