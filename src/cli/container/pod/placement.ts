/**
 * Asks the Kubernetes API for a pod's zone and for its address for external clients. This runs in an init container, so
 * that the broker's container needs no API token.
 */

import { readFileSync } from 'node:fs'
import { get } from 'node:https'
import { json } from 'node:stream/consumers'
import type { Environment } from '../../../config/sources.js'
import { type Address, addressText } from '../../../runtime/host-addresses.js'
import { writeDurableFile } from '../../durable-file.js'
import type { Pod, PodSettings } from './settings.js'

const TIMEOUT_MS = 10_000

export interface PodPlacement {
  readonly rack: string | null
  readonly external: Address | null
  /** Says why there is no rack, if the values ask for one. */
  readonly warning?: string
}

interface KubernetesNode {
  readonly metadata: { readonly labels?: Readonly<Record<string, string>> }
  readonly status: { readonly addresses?: readonly { readonly type: string; readonly address: string }[] }
}

interface KubernetesService {
  readonly spec: { readonly ports: readonly { readonly nodePort: number }[] }
  readonly status: { readonly loadBalancer?: { readonly ingress?: readonly { hostname?: string; ip?: string }[] } }
}

export function writePlacement(pod: Pod, placement: PodPlacement): void {
  writeDurableFile(`${pod.identity}/placement.json`, JSON.stringify(placement), 'secret')
}

export function readPlacement(pod: Pod): PodPlacement {
  return JSON.parse(readFileSync(`${pod.identity}/placement.json`, 'utf8')) as PodPlacement
}

/** Reads the object at a path of the Kubernetes API. */
export type ReadObject = (path: string) => Promise<unknown>

/** Finds the pod's rack and external address. Rejects with a message for the user if one is not assigned yet. */
export async function findPlacement(
  settings: PodSettings,
  nodeId: number,
  environment: Environment,
  read: ReadObject,
): Promise<PodPlacement> {
  const { name, namespace, rackLabel, external } = settings
  const { NODE_NAME: nodeName, NODE_IP: nodeIp = '', POD_RACK: podRack } = environment
  const serviceName = `${name}-${nodeId}-external`
  const node = () => read(`/api/v1/nodes/${nodeName}`) as Promise<KubernetesNode>
  const service = () => read(`/api/v1/namespaces/${namespace}/services/${serviceName}`) as Promise<KubernetesService>
  const rack = podRack || (rackLabel !== null && (await node()).metadata.labels?.[rackLabel]) || null
  // With `rack.source: none`, the chart does not set POD_RACK at all.
  const lacksRack = rack === null && podRack !== undefined && settings.replicas > 1
  const zone = lacksRack ? { rack, warning: explainMissingRack(rackLabel, nodeName) } : { rack }
  if (external === null) return { ...zone, external: null }

  const assignedHost = async (): Promise<string> => {
    if (external.type === 'LoadBalancer') {
      const [ingress] = (await service()).status.loadBalancer?.ingress ?? []
      return ingress?.hostname || ingress?.ip || missing(`the load balancer ${serviceName} has no address`)
    }
    if (external.nodeAddress === 'InternalIP') return nodeIp
    const found = (await node()).status.addresses?.find(({ type }) => type === 'ExternalIP')
    return found?.address ?? missing(`the Kubernetes node ${nodeName} has no ExternalIP`)
  }
  const host = external.host.replaceAll('{id}', String(nodeId)) || (await assignedHost())
  if (external.type === 'LoadBalancer') return { ...zone, external: { host, port: external.port } }
  const { firstNodePort } = external
  const port = firstNodePort === null ? (await service()).spec.ports[0]!.nodePort : firstNodePort + nodeId
  return { ...zone, external: { host, port } }
}

function explainMissingRack(rackLabel: string | null, nodeName = ''): string {
  const cause =
    rackLabel === null
      ? 'The pod lacks the label in rack.label, which Kubernetes copies from its node only since 1.35. ' +
        'Set rack.source=node, or give --kube-version to helm template'
      : `The Kubernetes node ${nodeName} has no label ${rackLabel}. Label it, or correct rack.label`
  return `no rack was found, so replicas are not spread over zones. ${cause}. Without zones, set rack.source=none`
}

function missing(message: string): never {
  throw new Error(message)
}

/** Reads from the API server of the pod's cluster, with the token of its service account. */
export function apiOf(pod: Pod, environment: Environment): ReadObject {
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port } = environment
  return path =>
    new Promise((resolve, reject) => {
      const options = {
        agent: false,
        ca: readFileSync(`${pod.mounts}/api/ca.crt`),
        headers: { authorization: `Bearer ${readFileSync(`${pod.mounts}/api/token`, 'utf8')}` },
        signal: AbortSignal.timeout(TIMEOUT_MS),
      }
      const fail = (reason: string): void => reject(new Error(`cannot read ${path} from Kubernetes: ${reason}`))
      get(`https://${addressText({ host, port: Number(port) })}${path}`, options, response => {
        if (response.statusCode === 200) return resolve(json(response))
        response.destroy()
        fail(`status ${response.statusCode}`)
      }).on('error', error => fail(error.message))
    })
}
