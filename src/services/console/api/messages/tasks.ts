/** The tasks behind the message routes. Inputs and results are plain data, because they are sent between threads. */
import { HttpError } from '../../../../base/http.js'
import type { Transport } from '../../../../kafka-client/transport.js'
import { bufferOf } from '../../../../serde/plain.js'
import type { RegistryAccess } from '../../../../serde/registry/registry-calls.js'
import { SchemaCache, SchemaLookup } from '../../../../serde/registry/schema-lookup.js'
import { Decoder } from './decoder.js'
import { planExport, writeExport } from './export.js'
import { recordAt } from './one-record.js'
import { produce } from './produce.js'
import { scan } from './scan.js'
import { StepTime } from './step-time.js'
import { schemaTemplate, topicFormats } from './topic-formats.js'
import type {
  Decodings,
  ExportPiece,
  ExportRequest,
  Part,
  Position,
  ProduceRequest,
  ScanRequest,
  TemplateRequest,
} from './types.js'

const DOWNLOAD_PIECE_BYTES = 4 * 1024 * 1024

export interface TaskContext {
  readonly client: Transport
  readonly registry: RegistryAccess | null
  readonly signal: AbortSignal
  /** Sends the next chunk of an export to the download. Resolves when the receiver has room for more. */
  emit(piece: ExportPiece): Promise<void>
}

interface Tools extends TaskContext {
  readonly lookup: SchemaLookup
}

type InTopic<T> = T & { readonly topic: string }

interface BytesRequest extends Position {
  readonly part: Part
  readonly from: number
  /** The timestamp of the message that the page shows, because a recreated topic reuses offsets. */
  readonly timestamp?: string | undefined
}

const TASKS = {
  scan: (request: InTopic<ScanRequest>, { client, lookup, signal }: Tools) =>
    scan(client, request, new Decoder(request, lookup), new StepTime(signal)),

  details: async (request: InTopic<Position & Decodings>, { client, lookup }: Tools) => {
    const { batch, record } = await recordAt(client, request.topic, request)
    return new Decoder(request, lookup).details(batch, record)
  },

  bytes: async (request: InTopic<BytesRequest>, { client }: Tools) => {
    const { record } = await recordAt(client, request.topic, request)
    if (request.timestamp !== undefined && request.timestamp !== String(record.timestamp)) {
      throw new HttpError(409, 'This offset now has another message. Reload the page.')
    }
    const bytes = bufferOf(record[request.part] ?? new Uint8Array())
    return bytes.toString('base64', request.from, request.from + DOWNLOAD_PIECE_BYTES)
  },

  produce: (request: InTopic<ProduceRequest>, { client, lookup }: Tools) =>
    produce(client, request.topic, request, lookup),

  topicFormats: (topic: string, { client, lookup, signal }: Tools) => topicFormats(client, topic, lookup, signal),

  template: (request: TemplateRequest, { lookup }: Tools) => schemaTemplate(request, lookup),

  planExport: (request: InTopic<ExportRequest>, { client, lookup }: Tools) => planExport(client, request, lookup),

  writeExport,
}

export type TaskName = keyof typeof TASKS
export type TaskInput<Name extends TaskName> = Parameters<(typeof TASKS)[Name]>[0]
export type TaskResult<Name extends TaskName> = Awaited<ReturnType<(typeof TASKS)[Name]>>

/** Runs tasks on the calling thread, with a shared cache of recently used schemas. */
export class MessageTasks {
  readonly #parsed = new SchemaCache()

  async run<Name extends TaskName>(
    name: Name,
    input: TaskInput<Name>,
    context: TaskContext,
  ): Promise<TaskResult<Name>> {
    const lookup = new SchemaLookup(context.registry, this.#parsed)
    return Reflect.apply(TASKS[name], null, [input, { ...context, lookup }])
  }
}
