/** Writes the results of a search as a file: one partition after the other, each in the order of its offsets. */

import { HttpError } from '../../../../base/http.js'
import { sum } from '../../../../base/lists.js'
import { Pace } from '../../../../base/pace.js'
import { readClusterName } from '../../../../kafka-client/cluster-identity.js'
import type { Transport } from '../../../../kafka-client/transport.js'
import { now, soon } from '../../../../runtime/node/real-time.js'
import { CsvWriter } from '../../../../serde/files/csv-writer.js'
import { recordToJson } from '../../../../serde/files/json-writer.js'
import type { RecordCodec } from '../../../../serde/record-codec.js'
import type { SchemaLookup } from '../../../../serde/registry/schema-lookup.js'
import { type Batch, type BatchRecord, batchRecords, endOf, unreadable } from './batch-records.js'
import { type Bounds, BrowsedTopic, sameTopic } from './browsed-topic.js'
import { Decoder } from './decoder.js'
import { openRequested, rangeOf } from './scan.js'
import { compileSelection, type MessageSelection } from './selection.js'
import type { TaskContext } from './tasks.js'
import type { ExportCounts, ExportRequest } from './types.js'

const FETCH_BYTES = 1024 * 1024
const PIECE_LENGTH = 256 * 1024

/** The offset ranges of an export. They are fixed at the start, so the export ends even if producers keep writing. */
export interface ExportPlan {
  readonly request: ExportRequest & { readonly topic: string }
  readonly topicId: string
  readonly ranges: readonly { readonly bounds: Bounds; readonly from: number; readonly to: number }[]
  readonly total: number
  readonly heldBack: number
}

/** Validates an export and determines its offset ranges, so that errors appear before the download starts. */
export async function planExport(
  client: Transport,
  request: ExportPlan['request'],
  lookup: SchemaLookup,
): Promise<ExportPlan> {
  await compileSelection(request, new Decoder(request, lookup).codec)
  const { topic, log, bounds: all, heldBack } = await openRequested(client, request)
  expectAvailable(log)
  const ranges = all.map(bounds => {
    const { low, origin, high } = rangeOf(bounds, request)
    return request.direction === 'newer' ? { bounds, from: origin, to: high } : { bounds, from: low, to: origin }
  })
  const first = ranges.find(({ from, to }) => from < to)
  // Fetch once to check the Read permission. Listing the offsets needed only Describe.
  if (first !== undefined) await log.fetch(first.bounds, first.from, 1)
  return { request, topicId: topic.id, ranges, total: sum(ranges.map(({ from, to }) => to - from)), heldBack }
}

/** Writes the planned ranges to the download. Rejects rather than silently omitting a message. */
export async function writeExport(plan: ExportPlan, tools: TaskContext & { lookup: SchemaLookup }): Promise<void> {
  const { request } = plan
  // Check the topic id before and after the export, because a fetch by name would not notice a recreated topic.
  const expectSameTopic = () => sameTopic(tools.client, request.topic, plan.topicId)
  const topic = await expectSameTopic()
  const { codec } = new Decoder(request, tools.lookup)
  await codec.loadSubjects()
  const log = new BrowsedTopic(tools.client, topic)
  const file = new ExportFile(request, codec, await compileSelection(request, codec), tools)
  file.cluster = await readClusterName(tools.client)
  for (const { bounds, from, to } of plan.ranges) {
    for (let offset = from; offset < to;) {
      const batches = await log.fetch(bounds, offset, FETCH_BYTES)
      expectAvailable(log)
      const isDeleted = batches === 'deleted'
      if (isDeleted) await expectSameTopic()
      const next = Math.min(to, isDeleted ? await startAfter(log, bounds, offset) : endOf(batches!))
      const { scanned } = file.counts
      if (isDeleted) file.counts.deleted += next - offset
      else for (const batch of batches!) await file.add(batch, offset, to)
      // Progress counts all offsets, including transaction markers, aborted messages and compaction gaps.
      file.counts.scanned = scanned + next - offset
      offset = next
      await file.flush()
    }
  }
  await expectSameTopic()
  await file.flush()
}

async function startAfter(log: BrowsedTopic, { partition }: Bounds, offset: number): Promise<number> {
  const [bounds] = await log.bounds([partition])
  expectAvailable(log)
  if (bounds!.start <= offset) throw new HttpError(409, `partition ${partition} was truncated while it was read`)
  return bounds!.start
}

function expectAvailable(log: BrowsedTopic): void {
  for (const partition of log.unavailable.keys()) throw log.errorOf(partition)
}

/** Filters records, formats them as CSV or JSON Lines, and sends the text to the download in chunks. */
class ExportFile {
  readonly counts: { -readonly [Name in keyof ExportCounts]: ExportCounts[Name] } = {
    scanned: 0,
    written: 0,
    deleted: 0,
  }
  /** The name of the cluster, for records with undecoded schema ids. */
  cluster: string | undefined
  readonly #codec: RecordCodec
  readonly #selection: MessageSelection | null
  readonly #context: TaskContext
  readonly #pace: Pace
  readonly #uncommitted: boolean
  readonly #csv: CsvWriter | null
  #text: string

  constructor(request: ExportRequest, codec: RecordCodec, selection: MessageSelection | null, context: TaskContext) {
    this.#codec = codec
    this.#selection = selection
    this.#context = context
    this.#pace = new Pace({ now, soon }, context.signal)
    this.#uncommitted = request.uncommitted === true
    this.#csv = request.format === 'csv' ? new CsvWriter(request.columns) : null
    // Excel reads UTF-8 only after a byte-order mark.
    this.#text = this.#csv === null ? '' : `\ufeff${this.#csv.header}\r\n`
  }

  async add(batch: Batch, from: number, to: number): Promise<void> {
    if (batch.header.baseOffset >= to || (batch.transaction === 'aborted' && !this.#uncommitted)) return
    try {
      for (const record of batchRecords(batch, from, to)) {
        const loading = this.#codec.load(record)
        if (loading !== undefined) await loading
        const tested = this.#selection?.(record) ?? true
        const verdict = typeof tested === 'object' ? await tested : tested
        this.counts.scanned++
        if (verdict === true) this.#write(record)
        else if (verdict !== false) this.#countUndecided(verdict)
        if (this.#text.length >= PIECE_LENGTH) await this.flush()
        if (this.#pace.isDue) await this.#pace.pause()
      }
    } catch (error) {
      throw new HttpError(422, `partition ${batch.partition}: ${unreadable(batch, error)}`)
    }
  }

  async flush(): Promise<void> {
    this.#context.signal.throwIfAborted()
    // Fail if the registry is down: the search would miss messages, and values would be written as Base64.
    if (this.#codec.outage !== null && this.#codec.problem !== undefined) throw this.#codec.outage
    const bytes = new TextEncoder().encode(this.#text)
    this.#text = ''
    await this.#context.emit({ bytes, counts: { ...this.counts, problem: this.#codec.problem } })
  }

  #write(record: BatchRecord): void {
    if (record.headerCount > record.headers.length) {
      throw new HttpError(422, `the message at offset ${record.offset} has too many headers: use ottla consume`)
    }
    this.#text += this.#csv
      ? `${this.#csv.row(record, this.#codec, this.cluster)}\r\n`
      : `${recordToJson(record, this.#codec, this.cluster)}\n`
    this.counts.written++
  }

  #countUndecided(reason: string): void {
    const known = this.counts.undecided
    this.counts.undecided = { count: (known?.count ?? 0) + 1, reason: known?.reason ?? reason }
  }
}
