/**
 * The schema routes. Versions, subjects and the whole registry have separate paths. Otherwise a request to delete one
 * version would delete the whole subject if its `version` parameter were missing.
 */

import { HttpError, type Method } from '../../../../base/http.js'
import { SCHEMA_TYPES } from '../../../../serde/formats/format.js'
import { check } from '../../../../serde/registry/compatibility.js'
import { describeInherited, readInherited, writeLevel } from '../../../../serde/registry/levels.js'
import { register } from '../../../../serde/registry/register.js'
import {
  callRegistry,
  NO_REGISTRY,
  nullFor,
  type RegistryAccess,
  segment,
} from '../../../../serde/registry/registry-calls.js'
import {
  configPath,
  listSubjects,
  listVersions,
  readLevel,
  readSubject,
  readUsage,
  readVersion,
  subjectNames,
  versionsWithId,
} from '../../../../serde/registry/subjects.js'
import type { HttpRequest } from '../../../http/route.js'
import type { ConsoleRoute } from '../../route.js'
import {
  flag,
  index,
  integer,
  listOf,
  literal,
  longText,
  nonEmpty,
  object,
  oneOf,
  optional,
  parseBody,
  parseQuery,
  text,
} from '../fields.js'

const LIMIT_MAX = 100
const REFERENCES_MAX = 1000

const LIST = {
  search: optional(text),
  deleted: literal(flag),
  offset: optional(literal(index)),
  limit: optional(literal(integer(1, LIMIT_MAX))),
}
const VERSION = { subject: nonEmpty, version: literal(index) }
const NEW_VERSION = {
  type: oneOf(SCHEMA_TYPES),
  schema: longText,
  references: optional(listOf(object({ name: nonEmpty, subject: nonEmpty, version: integer(-1) }), REFERENCES_MAX)),
  normalize: flag,
}

export const schemaRoutes: readonly ConsoleRoute[] = [
  route('GET', '/api/schemas', (request, registry) => {
    const { search = '', deleted, offset = 0, limit = LIMIT_MAX } = parseQuery(request, LIST)
    return listSubjects(registry, { search, deleted, offset, limit })
  }),
  route('GET', '/api/schemas/names', async (request, registry) => {
    const { search } = parseQuery(request, { search: text })
    return (await subjectNames(registry, search, false)).slice(0, LIMIT_MAX)
  }),
  route('GET', '/api/schemas/id', async (request, registry) => {
    const { id, near = '' } = parseQuery(request, { id: literal(index), near: optional(text) })
    return (await versionsWithId(registry, id, near).catch(nullFor(403, 404))) ?? versionsWithId(registry, id, '')
  }),
  route('GET', '/api/schemas/level', (_, registry) => readLevel(registry, null)),
  route('PUT', '/api/schemas/level', (request, registry) => setLevel(request, registry, null)),
  route('GET', '/api/subject', (request, registry) => readSubject(registry, subjectOf(request))),
  route('DELETE', '/api/subject', (request, registry) => {
    const { subject, permanent } = parseQuery(request, { subject: nonEmpty, permanent: literal(flag) })
    return callRegistry(registry, 'DELETE', `/subjects/${segment(subject)}?permanent=${permanent}`)
  }),
  route('PUT', '/api/subject/level', (request, registry) => setLevel(request, registry, subjectOf(request))),
  route('DELETE', '/api/subject/level', (request, registry) =>
    callRegistry(registry, 'DELETE', configPath(subjectOf(request))),
  ),
  route('GET', '/api/subject/version', (request, registry) => {
    const { subject, version } = parseQuery(request, VERSION)
    return readVersion(registry, subject, version)
  }),
  route('GET', '/api/subject/usage', (request, registry) => {
    const { subject, version, limit } = parseQuery(request, { ...VERSION, limit: optional(literal(integer(1))) })
    return readUsage(registry, subject, version, limit)
  }),
  {
    ...route('POST', '/api/subject/check', async (request, registry) =>
      check(registry, subjectOf(request), await parseBody(request, NEW_VERSION)),
    ),
    isReading: true,
  },
  route('POST', '/api/subject/version', addVersion),
  route('DELETE', '/api/subject/version', (request, registry) => {
    const { subject, version, permanent } = parseQuery(request, { ...VERSION, permanent: literal(flag) })
    const path = `/subjects/${segment(subject)}/versions/${version}?permanent=${permanent}`
    return callRegistry(registry, 'DELETE', path)
  }),
]

type Handler = (request: HttpRequest, registry: RegistryAccess) => Promise<unknown>

function route(method: Method, path: string, handler: Handler): ConsoleRoute {
  const handle: ConsoleRoute['handle'] = async (request, { registry }) => {
    if (registry === null) throw new HttpError(404, NO_REGISTRY)
    return handler(request, registry)
  }
  return { method, path, handle }
}

function subjectOf(request: HttpRequest): string {
  return parseQuery(request, { subject: nonEmpty }).subject
}

/** With `isNew`, the user means to create the subject, and must not change one that applications already use. */
async function addVersion(request: HttpRequest, registry: RegistryAccess): Promise<unknown> {
  const subject = subjectOf(request)
  const { isNew, ...version } = await parseBody(request, { ...NEW_VERSION, isNew: flag })
  const versions = isNew ? await listVersions(registry, subject, false).catch(nullFor(403, 404)) : null
  if (versions?.length) throw new HttpError(409, `The subject '${subject}' exists already. Open it to add a version.`)
  return register(registry, subject, version)
}

async function setLevel(request: HttpRequest, registry: RegistryAccess, subject: string | null): Promise<unknown> {
  const { level } = await parseBody(request, { level: nonEmpty })
  const inherited = await readInherited(registry, subject)
  return { ...(await writeLevel(registry, subject, level, inherited)), note: describeInherited(subject, inherited) }
}
