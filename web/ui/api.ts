import type { Method } from '#src/base/http.js'
import type { ClusterInfo } from '#src/services/console/api/cluster/types.js'
import { addressOf } from './path-prefix.js'
import { credentials, type SessionInfo, setKey } from './session.js'
import { describeTabCluster, hasClusterChanged, noteCluster } from './tab-cluster.js'

export const SESSION_PATH = '/api/session'
export const CLUSTER_PATH = '/api/cluster'
/** The status of a request that was prepared for another cluster. */
const OTHER_CLUSTER = 412

export class RequestError extends Error {
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** Sends and receives JSON. Rejects with RequestError, or with the reason of the signal. Status 401 opens the sign-in form. */
export async function api<T = unknown>(method: Method, path: string, body?: unknown, signal?: AbortSignal): Promise<T> {
  if (hasClusterChanged.value) throw new RequestError(OTHER_CLUSTER, 'The cluster has changed. Reload the page.')
  const { key } = credentials.value
  const headers = new Headers({ 'ottla-cluster': describeTabCluster() })
  if (key !== null) headers.set('authorization', `Bearer ${key}`)
  if (method !== 'GET') headers.set('content-type', 'application/json')
  const unreachable = (): never => {
    signal?.throwIfAborted()
    throw new RequestError(0, "Cannot reach the console's server.")
  }
  const response = await fetch(addressOf(path), { method, headers, body: JSON.stringify(body), signal }).catch(
    unreachable,
  )
  const text = await response.text().catch(unreachable)
  const { status } = response
  if (status === 401 && path !== SESSION_PATH && key === credentials.value.key) setKey(null, { hasExpired: true })
  if (status === OTHER_CLUSTER) hasClusterChanged.set(true)
  const unexpected = `Unexpected response with status ${status}.`
  let value: { error?: string } | null
  try {
    value = text === '' ? null : JSON.parse(text)
  } catch {
    throw new RequestError(status, unexpected)
  }
  if (!response.ok) throw new RequestError(status, value?.error ?? unexpected)
  if (path === SESSION_PATH && method === 'GET') noteCluster({ name: (value as SessionInfo).clusterName })
  if (path === CLUSTER_PATH) noteCluster(value as ClusterInfo)
  return value as T
}

export function get<T>(path: string, signal?: AbortSignal): Promise<T> {
  return api('GET', path, undefined, signal)
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
