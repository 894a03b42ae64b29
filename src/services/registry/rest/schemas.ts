import type { SchemaType } from '../../../serde/formats/format.js'
import type { SchemaVersion } from '../../../serde/registry/state/subject.js'
import { contextOf } from '../../../serde/registry/state/subject-name.js'
import type { RegistryCall } from '../operations/call.js'
import { errors } from '../operations/errors.js'
import { idsOfGuid, versionByGuid, versionById } from '../operations/ids.js'
import { listSchemas, listUses } from '../operations/listing.js'
import type { Endpoints, Input } from './input.js'
import { describeEntity, entityOf, formatEntity, page, SCHEMAS_PER_PAGE } from './output.js'

export const schemaEndpoints: Endpoints = {
  'GET /schemas': (call, input) => {
    const filter = ['resourceType', 'associationType', 'lifecycle'].find(name => input.texts(name).some(Boolean))
    if (filter !== undefined) throw errors.unsupported(`associations, which the parameter ${filter} needs`)
    const found = listSchemas(call, {
      prefix: input.subjectPrefix(),
      selection: input.selection(),
      isLatestOnly: input.flag('latestOnly'),
      followsAliases: input.flag('aliases'),
      ruleType: input.text('ruleType'),
    })
    return page(call, input, found, {
      limitMax: SCHEMAS_PER_PAGE,
      present: ({ version, aliases }) => ({ ...entityOf(version), aliases }),
    })
  },

  'GET /schemas/types': (): SchemaType[] => ['JSON', 'PROTOBUF', 'AVRO'],

  'GET /schemas/ids/:id': async (call, input) => {
    const found = await schemaOfPath(call, input)
    const maxId = input.flag('fetchMaxId') ? call.state.idMax(contextOf(found.subject)) : undefined
    return { ...(await describeEntity(call, input, found)), id: undefined, maxId }
  },

  'GET /schemas/ids/:id/schema': async (call, input) =>
    (await formatEntity(call, input, await schemaOfPath(call, input))).schema,

  'GET /schemas/ids/:id/subjects': (call, input) => pageOfUses(call, input, ({ subject }) => subject),

  'GET /schemas/ids/:id/versions': (call, input) =>
    pageOfUses(call, input, ({ subject, version }) => ({ subject, version })),

  'GET /schemas/guids/:guid': async (call, input) => {
    const entity = await describeEntity(call, input, await versionByGuid(call, input.param('guid')))
    return { ...entity, subject: undefined, version: undefined, id: undefined }
  },

  'GET /schemas/guids/:guid/ids': (call, input) => idsOfGuid(call, input.param('guid')),
}

async function schemaOfPath(call: RegistryCall, input: Input): Promise<SchemaVersion> {
  const found = await versionById(call, input.id(), input.subjectHint())
  if (found === undefined) throw errors.schemaNotFound(input.id())
  return found
}

async function pageOfUses(call: RegistryCall, input: Input, present: (use: SchemaVersion) => unknown): Promise<string> {
  const found = await versionById(call, input.id(), input.subjectHint())
  if (found === undefined) throw errors.schemaNotFound()
  return page(call, input, listUses(call, found, input.selection()), { present })
}
