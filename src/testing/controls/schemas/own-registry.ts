import { HttpError } from '../../../base/http.js'
import type { RegistryAccess } from '../../../serde/registry/registry-calls.js'
import { SchemaCache, SchemaLookup } from '../../../serde/registry/schema-lookup.js'
import type { SchemaSupport } from '../data/encoding-input.js'
import { NotYet, type Operation } from '../data/operation.js'

export const TURN_ON = 'start with registry: true, --registry PORT or the option registry.listener'

/** Its entries are found by the text of a schema, so all brokers of the process can share it, also across resets. */
let parsed: SchemaCache | undefined

/** The registry of the nodes; null if they have none. While it is not available, a request waits for it. */
export function patientRegistry(operation: Operation, current: SchemaSupport['registry']): RegistryAccess | null {
  if (current() === null) return null
  const attempt: RegistryAccess['request'] = async (...request) => {
    // The getter throws if the operation must end.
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

/** Each call has its own lookup, because an id stands for another schema after a reset. */
export function lookupIn(registry: RegistryAccess | null): SchemaLookup {
  parsed ??= new SchemaCache()
  return new SchemaLookup(registry, parsed)
}
