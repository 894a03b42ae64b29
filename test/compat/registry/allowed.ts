import { isDeepStrictEqual } from 'node:util'
import type { Exchange } from './exchange.js'

/** An intended difference from Confluent's registry. */
export interface Allowed {
  readonly reason: string
  readonly covers: (ottla: Exchange, confluent: Exchange) => boolean
}

/** Whether only the values of these fields of the bodies differ. */
function differOnlyIn(fields: readonly string[], ottla: Exchange, confluent: Exchange): boolean {
  const blur = (exchange: Exchange) => ({
    ...exchange,
    body: { ...exchange.body, ...Object.fromEntries(fields.map(field => [field, typeof exchange.body[field]])) },
  })
  return isDeepStrictEqual(blur(ottla), blur(confluent))
}

const FIRST = { subject: 'users', version: 2 }
const COPY = { subject: 'users-copy', version: 1 }
const SHARED_ID: Readonly<Record<string, unknown>> = {
  'GET /schemas/ids/{id}/subjects': [FIRST.subject, COPY.subject],
  'GET /schemas/ids/{id}/subjects?limit=1': [FIRST.subject],
  'GET /schemas/ids/{id}/versions': [FIRST, COPY],
  'GET /schemas/ids/{id}/versions?offset=1': [COPY],
}

export const ALLOWED: readonly Allowed[] = [
  {
    reason: 'The message for an invalid schema comes from another parser. Status and error code are the same.',
    covers: (ottla, confluent) => ottla.body.error_code === 42201 && differOnlyIn(['message'], ottla, confluent),
  },
  {
    reason: "Confluent's message for a malformed request comes from its Java libraries. The codes are the same.",
    covers: (ottla, confluent) =>
      [400, 404, 405, 422].includes(ottla.body.error_code) && differOnlyIn(['message'], ottla, confluent),
  },
  {
    reason: 'Confluent fails with status 500 for the text of an unknown id, and for `format` with JSON Schema.',
    covers: ({ request, body }, confluent) =>
      confluent.status === 500 &&
      (request.includes('?format=') ? body.schemaType === 'JSON' : body.error_code === 40403),
  },
  {
    reason: 'Confluent orders the subjects that share an id as its hash table does.',
    covers: ({ request, body }, confluent) =>
      request.startsWith('GET /schemas/ids/{id}') &&
      confluent.chapter === 'subjects' &&
      isDeepStrictEqual(body, SHARED_ID[request] ?? { ...confluent.body, ...FIRST }),
  },
  {
    reason:
      'With `format`, Confluent computes the guid of the converted text. Ottla returns that of the stored schema.',
    covers: (ottla, confluent) => ottla.request.includes('?format=') && differOnlyIn(['guid'], ottla, confluent),
  },
  {
    reason: "Confluent's community edition drops rule sets. Ottla validates and stores them.",
    covers: ({ chapter, body }) =>
      chapter === 'rules' &&
      (body.error_code === 42210 || (body.ruleSet ?? body.defaultRuleSet)?.domainRules?.[0].name === 'positive'),
  },
  {
    reason:
      "Confluent's web server refuses a control character in a subject with an HTML page, Ottla with error 42208.",
    covers: (ottla, confluent) => confluent.type === 'text/html' && ottla.body.error_code === 42208,
  },
  {
    reason: 'For an unknown path, method or media type, Confluent sends a general message without a media type.',
    covers: (ottla, confluent) =>
      [404, 405, 406].includes(ottla.body.error_code) && differOnlyIn(['message'], { ...ottla, type: '' }, confluent),
  },
  {
    reason: 'Descriptors have full type names, because @confluentinc/schemaregistry cannot resolve relative ones.',
    covers: (ottla, confluent) =>
      ottla.request.endsWith('?format=serialized') &&
      differOnlyIn(['guid', 'schema'], ottla, confluent) &&
      Buffer.from(ottla.body.schema, 'base64').includes('.shop.Money'),
  },
  {
    reason: 'Confluent reports an incompatibility in a recursive JSON schema twice, Ottla once.',
    covers: ({ request, body }, confluent) =>
      request.includes('json-recursive') &&
      isDeepStrictEqual(body, { ...confluent.body, messages: confluent.body.messages?.slice(1) }),
  },
]
