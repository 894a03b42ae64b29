import { HttpError } from '../../../base/http.js'
import type { RegistryAccess } from '../../../serde/registry/registry-calls.js'
import { SchemaCache, SchemaLookup } from '../../../serde/registry/schema-lookup.js'
import type { SchemaSupport } from '../data/encoding-input.js'
import { NotYet, type Operation } from '../data/operation.js'

export const TURN_ON = 'start with registry: true, --registry PORT or the config registry.listener'

/** Parsed schemas, keyed by their text. All brokers of the process share this cache, even across resets. */
let parsed: SchemaCache | undefined

/** Wraps the schema registry so that requests are retried while it is unavailable. Null without a registry. */
export function retryingRegistry(operation: Operation, current: SchemaSupport['registry']): RegistryAccess | null {
  if (current() === null) return null
  const attempt: RegistryAccess['request'] = async (...request) => {
    // Reading `nodes` throws if the call was aborted, or if the broker was stopped or reset.
    void operation.nodes
    const asked = current()!
      .request(...request)
      .catch((error: unknown) => {
        if (error instanceof HttpError) return { status: error.status, body: { message: error.message } }
        throw error
      })
    const response = await operation.response(asked, 'the schema registry')
    if (response.status < 500) return response
    throw new NotYet(`the schema registry is not available: ${Object(response.body).message}`)
  }
  return { request: (...request) => operation.retry(() => attempt(...request)) }
}

/** Creates the schema lookup for one call. It is not shared, because an id may mean another schema after a reset. */
export function lookupIn(registry: RegistryAccess | null): SchemaLookup {
  parsed ??= new SchemaCache()
  return new SchemaLookup(registry, parsed)
}
