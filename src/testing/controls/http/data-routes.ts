import { printable } from '../../../runtime/text.js'
import { type HttpResponse, json, type Route } from '../../../services/http/route.js'
import { GROUP_FIELDS, RECORDS_FIELDS } from '../data/data-controls.js'
import type { DataControls, RecordsOptions, RecordToProduce, TopicRecord } from '../data/data-types.js'
import { OVER_HTTP, WRITING_FIELDS } from '../data/encoding-input.js'
import { RawJson } from '../data/json-input.js'
import { BODY, controlRoute } from './control-route.js'

/** Long responses are built in chunks of about this many characters, to stay below the maximum string length. */
const PIECE_LENGTH = 64 * 1024

/** The routes for topics, records and groups. A waiting call is aborted when its HTTP client disconnects. */
export function dataRoutes(controls: DataControls): Route[] {
  return [
    controlRoute('createTopics', ['topics', 'timeout'], async ({ topics, timeout }, { signal }) => {
      await controls.createTopics(topics, { timeout, signal })
    }),
    controlRoute('produce', ['topic', 'records', ...WRITING_FIELDS, 'timeout'], async (body, { signal }) => {
      const { topic, records, ...options } = body
      const list = BODY.at('records').list(records) as RecordToProduce[]
      return json(await controls.produce(topic, list, overHttp({ ...options, signal })))
    }),
    controlRoute('records', ['topic', ...RECORDS_FIELDS, 'timeout'], async ({ topic, ...options }, { signal }) => {
      const records = await controls.records(topic, overHttp({ ...options, signal }))
      return listResponse(records, record => recordJson(record, options.format === 'bytes'))
    }),
    ...(Object.keys(GROUP_FIELDS) as (keyof typeof GROUP_FIELDS)[]).map(name =>
      controlRoute(name, ['group', ...GROUP_FIELDS[name], 'timeout'], async ({ group, ...options }, { signal }) =>
        json((await controls[name](group, { ...options, signal })) ?? {}),
      ),
    ),
    controlRoute('configureGroup', ['group', 'config', 'timeout'], async ({ group, config, timeout }, { signal }) => {
      await controls.configureGroup(group, config, { timeout, signal })
    }),
  ]
}

function overHttp(options: RecordsOptions): RecordsOptions {
  return Object.assign(options, { [OVER_HTTP]: true })
}

function listResponse<T>(items: readonly T[], toJson: (item: T) => string): HttpResponse {
  const body: Buffer[] = []
  let piece = '['
  for (const [index, item] of items.entries()) {
    piece += `${index === 0 ? '' : ','}${printable(toJson(item))}`
    if (piece.length < PIECE_LENGTH) continue
    body.push(Buffer.from(piece))
    piece = ''
  }
  return { ...json([]), body: [...body, Buffer.from(`${piece}]\n`)] }
}

/** Serializes a record so that `produce` accepts it again: bytes become Base64, and numbers are not rounded. */
function recordJson(record: TopicRecord<unknown, unknown>, hasBytes: boolean): string {
  const encode = (bytes: unknown) => (bytes === null ? null : Buffer.from(bytes as Uint8Array).toString('base64'))
  const members = Object.entries(record).map(([name, content]) => {
    if (content instanceof RawJson) return `"${name}":${content.rawJSON.replace(/[\t\r\n]/g, '')}`
    if (content instanceof Uint8Array || (hasBytes && content === null)) {
      return `"${name}Base64":${JSON.stringify(encode(content))}`
    }
    if (name !== 'headers' || !hasBytes) return `"${name}":${JSON.stringify(content)}`
    const headers = Object.entries(content).map(([key, each]) => [
      key,
      Array.isArray(each) ? each.map(encode) : encode(each),
    ])
    return `"headersBase64":${JSON.stringify(Object.fromEntries(headers))}`
  })
  return `{${members.join(',')}}`
}
