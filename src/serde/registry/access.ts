import type { Method } from '../../base/http.js'

/** Confluent's REST API of a schema registry, in this process or elsewhere, with the permissions of one user. */
export interface RegistryAccess {
  /** `path` is encoded, and may have a query. Rejects with HttpError only if the registry gives no JSON response. */
  request(method: Method, path: string, body?: unknown): Promise<RegistryResponse>
}

export interface RegistryResponse {
  readonly status: number
  readonly body: unknown
}
