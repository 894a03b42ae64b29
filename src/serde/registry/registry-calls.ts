import { HttpError, type Method } from '../../base/http.js'
import type { SchemaReference } from './types.js'

export const NO_REGISTRY = 'there is no schema registry: use --registry'

/** A schema as a registry returns it. Some registries include id, subject and version only in lookups by subject. */
export interface RegisteredSchema {
  readonly schema: string
  readonly schemaType?: string
  readonly references?: readonly SchemaReference[] | null
  readonly id?: number
  readonly subject?: string
  readonly version?: number
  readonly metadata?: unknown
  readonly ruleSet?: unknown
}

/** Sends a request and returns the body. Rejects with HttpError, which has the registry's status and message. */
export async function callRegistry<T>(
  registry: RegistryAccess,
  method: Method,
  path: string,
  body?: unknown,
): Promise<T> {
  const response = await registry.request(method, path, body)
  if (response.status < 300) return response.body as T
  const { message = `the schema registry responded with status ${response.status}` } = Object(response.body)
  // Report 401 as 403, because the console UI treats 401 as the expiry of its own session.
  const status = response.status === 401 ? 403 : response.status >= 400 && response.status < 500 ? response.status : 502
  throw new HttpError(status, String(message))
}

export async function getSchema(registry: RegistryAccess, path: string): Promise<RegisteredSchema> {
  const found = await callRegistry<RegisteredSchema | null>(registry, 'GET', path)
  if (typeof found?.schema !== 'string' || !Array.isArray(found.references ?? [])) throw unexpected()
  return found
}

export async function getList<T>(registry: RegistryAccess, path: string): Promise<T[]> {
  const found = await callRegistry(registry, 'GET', path)
  if (!Array.isArray(found)) throw unexpected()
  return found
}

export function unexpected(): HttpError {
  return new HttpError(502, 'the response is not that of a schema registry: check its URL')
}

/** Creates a `catch` handler that turns an HttpError with one of these statuses into null. */
export function nullFor(...statuses: readonly number[]): (error: unknown) => null {
  return error => {
    if (error instanceof HttpError && statuses.includes(error.status)) return null
    throw error
  }
}

/** Encodes a subject as a path segment. '.' and '..' are refused, because the request would reach another resource. */
export function segment(subject: string): string {
  if (/^\.{0,2}$|\p{Surrogate}/u.test(subject)) throw new HttpError(400, `'${subject}' cannot be used as a subject`)
  return encodeURIComponent(subject)
}

/** Qualifies a referenced subject with `parent`'s context, unless the subject is already qualified. */
export function inContextOf(parent: string, subject: string): string {
  return subject.startsWith(':.') ? subject : (/^:\.[^:]+:/.exec(parent)?.[0] ?? '') + subject
}

/** A client for a local or remote registry's Confluent REST API. It acts with one user's permissions. */
export interface RegistryAccess {
  /** The address of a node's own registry, for commands that a message suggests. */
  readonly url?: string | null
  /**
   * Sends a request. `path` is URL-encoded and may have a query. Any JSON response is returned, even with an error
   * status. Rejects with HttpError if no JSON response arrives.
   */
  request(method: Method, path: string, body?: unknown): Promise<RegistryResponse>
}

export interface RegistryResponse {
  readonly status: number
  readonly body: unknown
}
