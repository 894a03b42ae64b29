/** The REST API of Confluent's schema registry. */
import { ApiError } from '#protocol/errors.js'
import { HttpError, type Method } from '../../../base/http.js'
import { Pace } from '../../../base/pace.js'
import type { Clock } from '../../../runtime/ports.js'
import { FormatError } from '../../../serde/formats/format.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import type { CompatibilityLevel } from '../../../serde/registry/stored/records.js'
import type { Identify } from '../../http/logins.js'
import type { HttpRequest, HttpResponse, Route } from '../../http/route.js'
import { Access } from '../operations/access.js'
import { EquivalentSchemas } from '../operations/equivalent-schemas.js'
import { errors, RegistryError } from '../operations/errors.js'
import { listContexts } from '../operations/listing.js'
import { ParsedSchemas } from '../operations/parsed-schemas.js'
import { type RegistryLog, StoreError } from '../store/log.js'
import { type Endpoints, Input, type RestHandler } from './input.js'
import { chooseResponseType, REGISTRY_JSON } from './media-types.js'
import { jsonText, page } from './output.js'
import { schemaEndpoints } from './schemas.js'
import { settingsEndpoints } from './settings.js'
import { compatibilityEndpoints, subjectEndpoints } from './subjects.js'

/** The Confluent Schema Registry release whose API we implement. */
const API_VERSION = '8.0.0'

export interface RegistryRouteOptions {
  readonly log: RegistryLog<RegistryState>
  readonly identify: Identify
  readonly clock: Clock
  readonly defaultLevel: CompatibilityLevel
  readonly clusterId: () => string
  /** An existing cache of parsed schemas to share, if any. */
  readonly schemas?: ParsedSchemas
}

export function registryRoutes(options: RegistryRouteOptions): Route[] {
  const { log, identify, clock, defaultLevel, schemas = new ParsedSchemas() } = options
  const equivalents = new EquivalentSchemas()

  async function serve(endpoint: RestHandler, request: HttpRequest): Promise<HttpResponse> {
    const headers = { 'content-type': REGISTRY_JSON }
    try {
      const { permissions } = await identify(request)
      headers['content-type'] = chooseResponseType(request.header('accept'))
      await log.catchUp()
      const state = log.content
      const pace = new Pace(clock, request.signal)
      const call = { state, log, schemas, equivalents, defaultLevel, pace, access: new Access(permissions, pace) }
      const body = await endpoint(call, new Input(request, state))
      return { status: 200, headers, body: typeof body === 'string' ? body : jsonText(body) }
    } catch (error) {
      const { status, code, message } = toRegistryError(error)
      if (error instanceof HttpError) Object.assign(headers, error.headers)
      return { status, headers, body: jsonText({ error_code: code, message }) }
    }
  }

  const tables = [
    serverEndpoints(options),
    subjectEndpoints,
    schemaEndpoints,
    compatibilityEndpoints,
    settingsEndpoints,
  ]
  return tables
    .flatMap(table => Object.entries(table))
    .flatMap(([key, endpoint]) => {
      const [method, path] = key.split(' ') as [Method, string]
      const handle = (request: HttpRequest): Promise<HttpResponse> => serve(endpoint, request)
      return ['', '/contexts/:context'].map(prefix => ({ method, path: prefix + path, handle }))
    })
}

function serverEndpoints({ clusterId }: RegistryRouteOptions): Endpoints {
  return {
    'GET /': () => ({}),
    'POST /': () => ({}),
    'GET /contexts': (call, input) => page(call, input, listContexts(call, input.text('contextPrefix'))),
    'GET /v1/metadata/id': () => {
      const clusters = { 'kafka-cluster': clusterId(), 'schema-registry-cluster': 'schema-registry' }
      return { scope: { path: [], clusters } }
    },
    'GET /v1/metadata/version': () => ({ version: API_VERSION, commitId: 'ottla' }),
  }
}

/** Converts an expected error to a RegistryError. Any other error is a bug, and is thrown again. */
function toRegistryError(error: unknown): RegistryError {
  if (error instanceof RegistryError) return error
  if (error instanceof FormatError) return errors.invalidSchema(error.message)
  if (error instanceof HttpError) return new RegistryError(error.status, error.message)
  // The authorizer throws ApiError while the ACLs are not loaded yet.
  if (error instanceof ApiError) return new RegistryError(503, error.message)
  if (!(error instanceof StoreError)) throw error
  if (error.problem === 'too-large') return errors.tooLarge(error.message)
  return error.problem === 'timeout' ? errors.timedOut(error.message) : errors.storeFailed(error.message)
}
