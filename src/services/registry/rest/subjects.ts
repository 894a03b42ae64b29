import type { SchemaVersion } from '../../../serde/registry/state/subject.js'
import { ANY_CONTEXT } from '../../../serde/registry/state/subject-name.js'
import type { RegistryCall } from '../operations/call.js'
import { testCompatibility } from '../operations/compatibility.js'
import { deleteVersion, hardDeleteSubject, softDeleteSubject } from '../operations/deletion.js'
import { isInvalidSchema } from '../operations/errors.js'
import { listReferringIds, listSubjects, listVersions } from '../operations/listing.js'
import { versionByMetadata, versionByNumber, versionBySchema } from '../operations/lookup.js'
import { register } from '../operations/registration.js'
import { retag } from '../operations/tagging.js'
import { readTagging } from './bodies.js'
import type { Endpoints, Input } from './input.js'
import { describeEntity, entityOf, formatEntity, page, SCHEMAS_PER_PAGE } from './output.js'

export const subjectEndpoints: Endpoints = {
  'GET /subjects': (call, input) =>
    page(call, input, listSubjects(call, input.subjectPrefix(ANY_CONTEXT), input.selection())),

  'POST /subjects/:subject': async (call, input) =>
    formatEntity(call, input, await versionBySchema(call, await input.registration(), input.flag('deleted'))),

  'DELETE /subjects/:subject': (call, input) =>
    input.flag('permanent') ? hardDeleteSubject(call, input.subject()) : softDeleteSubject(call, input.subject()),

  'GET /subjects/:subject/metadata': async (call, input) => {
    const values = input.texts('value')
    const keys = input.texts('key').slice(0, values.length)
    const properties = new Map(keys.map((key, index) => [key, values[index]!]))
    const found = await versionByMetadata(call, input.subject(), properties, input.flag('deleted'))
    return describeEntity(call, input, found)
  },

  'GET /subjects/:subject/versions': (call, input) =>
    page(call, input, listVersions(call, input.subject(), input.selection(), input.flag('deletedAsNegative'))),

  'POST /subjects/:subject/versions': async (call, input) => {
    const registration = await input.registration(input.validSubject())
    const registered = await register(call, { ...registration, isForced: input.flag('force') })
    return registrationResponse(await formatEntity(call, input, registered))
  },

  'GET /subjects/:subject/versions/:version': async (call, input) =>
    describeEntity(call, input, await versionOfPath(call, input)),

  'DELETE /subjects/:subject/versions/:version': (call, input) =>
    deleteVersion(call, input.subject(), input.version(), input.flag('permanent')),

  'GET /subjects/:subject/versions/:version/schema': async (call, input) =>
    (await formatEntity(call, input, await versionOfPath(call, input))).schema,

  'GET /subjects/:subject/versions/:version/referencedby': async (call, input) =>
    page(call, input, listReferringIds(call, await versionOfPath(call, input, true), input.flag('deleted')), {
      limitMax: SCHEMAS_PER_PAGE,
    }),

  'POST /subjects/:subject/versions/:version/tags': async (call, input) => {
    const tagging = readTagging(await input.body())
    return registrationResponse(entityOf(await retag(call, input.validSubject(), input.version(), tagging)))
  },
}

function versionOfPath(
  call: RegistryCall,
  input: Input,
  includesDeleted = input.flag('deleted'),
): Promise<SchemaVersion> {
  return versionByNumber(call, input.subject(), input.version(), includesDeleted)
}

function registrationResponse({ subject: _, id, ...rest }: ReturnType<typeof entityOf>): object {
  return { id, ...rest }
}

export const compatibilityEndpoints: Endpoints = {
  'POST /compatibility/subjects/:subject/versions': (call, input) => verdict(call, input),
  'POST /compatibility/subjects/:subject/versions/:version': (call, input) => verdict(call, input, input.version()),
}

async function verdict(call: RegistryCall, input: Input, version?: number): Promise<object> {
  const isVerbose = input.flag('verbose')
  try {
    const messages = await testCompatibility(call, await input.registration(), version)
    return { is_compatible: messages.length === 0, messages: isVerbose ? messages : undefined }
  } catch (error) {
    if (isVerbose && isInvalidSchema(error)) return { is_compatible: false, messages: [error.message] }
    throw error
  }
}
