/** Requests and DNS lookups with which a pod learns the state of the other pods. */
import { lookup } from 'node:dns/promises'
import { get, type IncomingMessage, type RequestOptions } from 'node:http'
import { json } from 'node:stream/consumers'
import { Client } from '../../../kafka-client/client.js'
import { loadClientSettings } from '../../connection/client-settings.js'

const HTTP_TIMEOUT_MS = 3000
const KAFKA_TIMEOUT_MS = 5000

/** The response to /readyz, of a node or of a pod that has not started its node. */
export interface Readiness {
  readonly reasons: readonly { readonly code: string; readonly message: string }[]
  /** Set to the pod's host name if its volumes are empty. The name proves that the intended pod has answered. */
  readonly emptyPod?: string
}

/** Two hashes of the template from which a pod was made. */
export interface Revisions {
  /** The chart's hash, which is known before an upgrade. */
  readonly chart: string
  /** The StatefulSet's hash, which `kubectl rollout restart` changes too. */
  readonly kubernetes: string
}

export const REVISIONS_PATH = '/pod/revisions'

/** Requests /readyz from a pod. Resolves with null if the pod does not respond, or if a proxy responds instead. */
export async function fetchReadiness(host: string, port: number, query = ''): Promise<Readiness | null> {
  const body = await fetchJson<Readiness>({ host, port, path: `/readyz${query}` })
  return Array.isArray(body?.reasons) ? (body as Readiness) : null
}

/** The fields are missing if the pod has another token. */
export function fetchRevisions(host: string, port: number, token: string): Promise<Partial<Revisions> | null> {
  return fetchJson({ host, port, path: REVISIONS_PATH, headers: { authorization: `Bearer ${token}` } })
}

async function fetchJson<T>(request: RequestOptions): Promise<Partial<T> | null> {
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get({ ...request, agent: false, signal: AbortSignal.timeout(HTTP_TIMEOUT_MS) }, resolve).on('error', reject)
    })
    return (await json(response)) as Partial<T> | null
  } catch {
    return null
  }
}

/** Whether DNS says that a pod or Service does not exist. Any other failure of the lookup gives false. */
export function isGone(host: string): Promise<boolean> {
  // The trailing dot disables DNS search domains, where a wildcard record could make a missing host resolve.
  return lookup(`${host}.`).then(
    () => false,
    ({ code }: NodeJS.ErrnoException) => code === 'ENOTFOUND',
  )
}

export async function withClient<T>(commandConfig: string, use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client(await loadClientSettings({ commandConfig, timeout: KAFKA_TIMEOUT_MS }), () => {})
  return use(client).finally(() => client.close())
}
