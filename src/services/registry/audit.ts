import { type AuditLog, NOT_LOGGED_IN, SUCCESS } from '../../request/audit/audit-log.js'
import { principalText } from '../../security/principal.js'
import type { RegistryState } from '../../serde/registry/state/registry-state.js'
import type { Caller } from '../http/logins.js'
import type { HttpRequest, HttpResponse, Route } from '../http/route.js'
import { readConfigChanges, readNewMode } from './rest/bodies.js'
import { BodyField } from './rest/fields.js'
import { Input } from './rest/input.js'

/** The action name in the audit log for each route that changes the registry. Other routes are logged by pattern. */
const ACTIONS: Readonly<Record<string, string>> = {
  'POST /subjects/:subject/versions': 'RegisterSchema',
  'POST /subjects/:subject/versions/:version/tags': 'TagSchema',
  'DELETE /subjects/:subject/versions/:version': 'DeleteSchemaVersion',
  'DELETE /subjects/:subject': 'DeleteSubject',
  'PUT /config/:subject?': 'SetRegistryConfig',
  'DELETE /config/:subject?': 'DeleteRegistryConfig',
  'PUT /mode/:subject?': 'SetRegistryMode',
  'DELETE /mode/:subject?': 'DeleteRegistryMode',
}
/** The routes that change nothing. */
const READING = /^(GET |POST \/compatibility\/|POST \/subjects\/:subject$|POST \/$)/
const FLAGS = ['permanent', 'force', 'recursive']

/** Wraps a route so that each request is written to the audit log. Returns a read-only route unchanged. */
export function withAudit(
  route: Route,
  log: Pick<AuditLog, 'write'>,
  callerOf: (request: HttpRequest) => Caller | undefined,
  state: () => RegistryState,
): Route {
  const pattern = `${route.method} ${route.path.replace('/contexts/:context', '')}`
  if (READING.test(pattern)) return route
  const handle = async (request: HttpRequest) => {
    let response: HttpResponse = { status: 500 }
    try {
      response = await route.handle(request)
      return response
    } finally {
      const caller = callerOf(request)
      const principal = caller === undefined ? NOT_LOGGED_IN : principalText(caller.principal)
      const actor = { principal, client: caller?.clientAddress ?? request.clientAddress }
      const { object, details } = describeTarget(pattern, request, state())
      const isSuccess = response.status === 200
      if (isSuccess) details.push(...(await describeValues(pattern, request, response)))
      const result = isSuccess ? SUCCESS : `HTTP ${response.status}`
      log.write(ACTIONS[pattern] ?? pattern, actor, { object, details, result })
    }
  }
  return { ...route, handle }
}

/**
 * Describes the subject that a request changes, for the audit log. If the subject is an alias, a request under
 * /subjects changes the subject behind it, but a config or mode request changes the alias itself.
 */
function describeTarget(pattern: string, request: HttpRequest, state: RegistryState) {
  const { subject, context, version } = request.params
  const resolved = pattern.includes(' /subjects/') ? subjectBehindAlias(request, state) : null
  const details = pairs([
    ['throughAlias', resolved && subject],
    ['context', context],
    ['version', version],
    ...FLAGS.map(name => [name, request.query.get(name)] as const),
  ])
  return { object: subject ? `subject ${resolved ?? subject}` : 'registry', details }
}

/** Returns the subject that the alias in the request stands for, or null if the request names no alias. */
function subjectBehindAlias(request: HttpRequest, state: RegistryState): string | null {
  try {
    const input = new Input(request, state)
    return input.subject() === input.scope() ? null : input.subject()
  } catch {
    // The URL is invalid, and the route has refused it.
    return null
  }
}

/** Lists what a successful request has set or removed. */
async function describeValues(pattern: string, request: HttpRequest, { body }: HttpResponse): Promise<string[]> {
  // Take the changed settings from the request, because the response also lists the unchanged ones.
  if (pattern.startsWith('PUT /config/')) {
    return Object.entries(readConfigChanges(new BodyField(await request.json()))).map(([name, value]) =>
      settingText(name === 'compatibilityLevel' ? 'compatibility' : name, value),
    )
  }
  if (pattern.startsWith('PUT /mode/')) return [settingText('mode', readNewMode(new BodyField(await request.json())))]
  // Log no values for a deletion. Its response has the old values, which readers of the log would take for new ones.
  if (pattern.startsWith('DELETE ') || typeof body !== 'string' || !body.startsWith('{')) return []
  const { id, version } = JSON.parse(body)
  return pairs([
    ['id', id],
    [request.params.version ? 'newVersion' : 'version', version],
  ])
}

/** Rule sets and metadata may contain secrets, so only their names are logged. */
function settingText(name: string, value: unknown): string {
  if (value == null) return `unset ${name}`
  return typeof value === 'object' ? `set ${name}` : `${name}=${value}`
}

function pairs(values: readonly (readonly [name: string, value: unknown])[]): string[] {
  return values.filter(([, value]) => value != null).map(pair => pair.join('='))
}
