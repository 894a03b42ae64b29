import type { Method } from '../../base/http.js'

/** Confluent's REST API of a schema registry, in this process or elsewhere, with the permissions of one user. */
export interface RegistryAccess {
  /** Sends a request to an encoded `path` with any query. Rejects with HttpError only if no JSON comes back. */
  request(method: Method, path: string, body?: unknown): Promise<RegistryResponse>
}

export interface RegistryResponse {
  readonly status: number
  readonly body: unknown
}
