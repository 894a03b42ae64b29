import assert from 'node:assert/strict'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { ALL_PERMISSIONS } from '#src/security/acl/authorizer.js'
import { ANONYMOUS } from '#src/security/principal.js'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import type { SchemaRecord, SchemaValue } from '#src/serde/registry/stored/records.js'
import type { HttpRequest, HttpResponse } from '#src/services/http/route.js'
import { Router } from '#src/services/http/router.js'
import { registryRoutes } from '#src/services/registry/rest/routes.js'
import { MemoryRegistryLog } from './memory-registry-log.js'

export type Json = ReturnType<JSON['parse']>

/** An Avro record with fields of type int. A name that ends with `?` has a default. */
export function avroRecord(...names: string[]): string {
  const fields = names.map(name =>
    name.endsWith('?') ? { name: name.slice(0, -1), type: 'int', default: 0 } : { name, type: 'int' },
  )
  return JSON.stringify({ type: 'record', name: 'R', fields })
}

export function schemaRecord(
  subject: string,
  version: number,
  id: number,
  more: Partial<SchemaValue> = {},
): SchemaRecord {
  const value = { id, schemaType: 'AVRO', schema: avroRecord(`f${id}?`), references: [], deleted: false, ...more }
  return { type: 'SCHEMA', subject, version, value }
}

/** The routes of a registry without a broker or a socket. A request is written as 'GET /subjects'. */
export class RegistryApi {
  readonly state = new RegistryState()
  readonly log = new MemoryRegistryLog(this.state)
  readonly connection = new AbortController()
  readonly #router: Router

  constructor(clock = createNodeClock()) {
    const identify = async () => ({ principal: ANONYMOUS, permissions: ALL_PERMISSIONS })
    const { log } = this
    this.#router = new Router(registryRoutes({ log, identify, clock, defaultLevel: 'BACKWARD', clusterId: () => 'id' }))
  }

  async send(line: string, body?: unknown, headers: Record<string, string> = {}): Promise<HttpResponse> {
    const [method = '', path = '', query] = line.split(/[ ?]/)
    const { route, params } = this.#router.find(method, path)
    const text = JSON.stringify(body ?? null)
    const request: Partial<HttpRequest> = {
      params,
      query: new URLSearchParams(query),
      signal: this.connection.signal,
      header: name => headers[name],
      bytes: async () => Buffer.from(text),
      json: async () => JSON.parse(text),
    }
    return route.handle(request as HttpRequest)
  }

  /** The body of a request that must succeed. */
  async ok(line: string, body?: unknown): Promise<Json> {
    const response = await this.send(line, body)
    assert.equal(response.status, 200, `${line}: ${response.body}`)
    return JSON.parse(response.body as string)
  }

  /** The error code, or 200. */
  async code(line: string, body?: unknown): Promise<number> {
    const response = await this.send(line, body)
    return response.status === 200 ? 200 : JSON.parse(response.body as string).error_code
  }

  register(subject: string, schema: string, more: object = {}): Promise<Json> {
    return this.ok(`POST /subjects/${subject}/versions`, { schema, ...more })
  }
}
