import { HttpError } from '../../../../base/http.js'
import type { Logger } from '../../../../runtime/ports.js'
import { PLAIN_FORMATS } from '../../../../serde/types.js'
import type { HttpRequest } from '../../../http/route.js'
import { type ConsoleContext, type ConsoleRoute, readingRoute, route, type TicketRoute } from '../../route.js'
import {
  type Check,
  flag,
  index,
  integer,
  listOf,
  literal,
  longText,
  nonEmpty,
  nullable,
  object,
  oneOf,
  optional,
  parseBody,
  parseQuery,
  setOf,
  text,
} from '../fields.js'
import { isInternal } from '../topics/watches.js'
import { limiter } from '../waiting.js'
import { HEADERS_MAX } from './batch-records.js'
import { existingTopic } from './browsed-topic.js'
import { Exports } from './exports.js'
import { withShortTimeout } from './registry-timeout.js'
import type { TaskInput, TaskName } from './tasks.js'
import { MessageThread } from './thread/message-thread.js'
import type { TopicFormats } from './types.js'

const REQUESTS_AT_ONCE = 6
const LIMIT_MAX = 200
const PARTITIONS_MAX = 100_000
/** The API's column limit. It exceeds the page's 12, because a CSV export adds partition, offset, time and key. */
const COLUMNS_MAX = 20
/** The longest search text. Up to this length, V8 finds a substring in linear time. */
const SEARCH_LENGTH_MAX = 250

const offset = integer(0)
const cursor = optional(listOf(nullable(offset), PARTITIONS_MAX))
const decoding = optional(oneOf(['auto', 'schema', ...PLAIN_FORMATS]))
const searchText: Check<string> = (value, place) => {
  if (typeof value === 'string' && value.length <= SEARCH_LENGTH_MAX) return value
  throw place.error(`expected text of at most ${SEARCH_LENGTH_MAX} characters`)
}

const DECODINGS = { keyAs: decoding, valueAs: decoding }
const MESSAGE = { topic: nonEmpty, partition: literal(index), offset: literal(offset) }
const BYTES = { ...MESSAGE, part: oneOf(['key', 'value']), from: literal(index), timestamp: optional(text) }
const SCAN = {
  ...DECODINGS,
  direction: optional(oneOf(['older', 'newer'])),
  cursor,
  timeMs: optional(integer(0)),
  offset: optional(offset),
  since: cursor,
  partitions: optional(setOf(index, PARTITIONS_MAX)),
  limit: optional(integer(1, LIMIT_MAX)),
  search: optional(searchText),
  scope: optional(oneOf(['all', 'key', 'value', 'headers'])),
  filter: optional(longText),
  columns: optional(listOf(nonEmpty, COLUMNS_MAX)),
  uncommitted: flag,
}
const EXPORT = { ...SCAN, format: oneOf(['jsonl', 'csv']) }

const content = object({
  format: oneOf([...PLAIN_FORMATS, 'schema']),
  text: longText,
  subject: optional(nonEmpty),
  schemaId: optional(index),
  message: optional(text),
  isExact: flag,
})
const plainContent = object({ format: oneOf(PLAIN_FORMATS), text: longText, isExact: flag })
const header = object({ name: longText, value: nullable(plainContent) })
/** Accepts any number, because producers can write any 64-bit number as a timestamp. */
const timestamp: Check<number> = (value, place) => {
  if (typeof value === 'number') return value
  throw place.error('expected a number')
}
const PRODUCE = {
  source: optional(object({ topic: nonEmpty, partition: index, offset, timestamp: optional(timestamp) })),
  partition: optional(index),
  key: optional(nullable(content)),
  value: optional(nullable(content)),
  headers: optional(listOf(header, HEADERS_MAX)),
  force: flag,
}
const TEMPLATE = { subject: nonEmpty, schemaId: optional(literal(index)), message: optional(nonEmpty) }

/** The worker thread that decodes and encodes messages, shared by all consoles in this process. */
let thread: MessageThread | undefined

function run<Name extends TaskName>(name: Name, input: TaskInput<Name>, request: HttpRequest, context: ConsoleContext) {
  const { client, registry } = context
  return thread!.run(name, input, { client, registry, signal: request.signal, emit: async () => {} })
}

/** Adds a short timeout to requests to an external schema registry, which may hang. */
function forViews(context: ConsoleContext): ConsoleContext {
  return context.node === null && context.registry
    ? { ...context, registry: withShortTimeout(context.registry) }
    : context
}

const topicOf = (request: HttpRequest) => parseQuery(request, { topic: nonEmpty })
const ticketOf = (request: HttpRequest) => parseQuery(request, { ticket: nonEmpty }).ticket

export function messageRoutes(closed: AbortSignal, logger: Logger): (ConsoleRoute | TicketRoute)[] {
  thread ??= new MessageThread()
  thread.keepUntil(closed, logger)
  const limited = limiter(REQUESTS_AT_ONCE)
  // Writes have their own limiter, because a write may wait long for a leader and must not delay reads.
  const limitedWrite = limiter(REQUESTS_AT_ONCE)
  const read: typeof run = (name, input, request, context) =>
    limited(() => run(name, input, request, forViews(context)))
  return [
    readingRoute('POST', '/api/messages/scan', async (request, context) =>
      read('scan', { ...topicOf(request), ...(await parseBody(request, SCAN)) }, request, context),
    ),
    route('GET', '/api/message', (request, context) =>
      read('details', parseQuery(request, { ...MESSAGE, ...DECODINGS }), request, context),
    ),
    route('GET', '/api/message/bytes', (request, context) => {
      const query = parseQuery(request, BYTES)
      return read('bytes', query, request, context)
    }),
    route('POST', '/api/messages', async (request, context) => {
      const input = { ...topicOf(request), ...(await parseBody(request, PRODUCE)) }
      if (!input.force && isInternal(context, await existingTopic(context.client, input.topic))) {
        throw new HttpError(409, `${input.topic} is an internal topic. Nothing was sent.`)
      }
      return limitedWrite(() => run('produce', input, request, context))
    }),
    // These two give the Produce dialog a topic's key and value formats, and example JSON for a schema.
    route('GET', '/api/messages/formats', async (request, context): Promise<TopicFormats> => {
      const topic = await existingTopic(context.client, topicOf(request).topic)
      const formats = await read('topicFormats', topic.name, request, context)
      return isInternal(context, topic) ? { ...formats, isInternal: true } : formats
    }),
    route('GET', '/api/messages/template', (request, context) =>
      read('template', parseQuery(request, TEMPLATE), request, context),
    ),
    ...exportRoutes(new Exports(thread, closed), read),
  ]
}

function exportRoutes(exports: Exports, read: typeof run): (ConsoleRoute | TicketRoute)[] {
  const path = '/api/messages/exports'
  const start: ConsoleRoute['handle'] = async (request, context) => {
    const input = { ...topicOf(request), ...(await parseBody(request, EXPORT)) }
    return { ticket: exports.open(await read('planExport', input, request, context), context) }
  }
  const handle: TicketRoute['handle'] = request => exports.download(ticketOf(request), request.signal)
  return [
    readingRoute('POST', path, start),
    route('GET', path, async (request, context) => exports.progress(ticketOf(request), context)),
    readingRoute('DELETE', path, async (request, context) => exports.cancel(ticketOf(request), context)),
    { method: 'GET', path: '/api/messages/download', takesTicket: true, handle },
  ]
}
