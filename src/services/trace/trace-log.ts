import type { Clock, Millis } from '../../runtime/ports.js'
import { type ClientRequest, matchesHeader, passes, type RequestFilter } from './client-request.js'
import { type MessageSide, type MessageSummary, NO_MESSAGE, summarize, WITH_CREDENTIALS } from './message-summary.js'
import { ProducerWarnings } from './producer-warnings.js'
import { TracedTopicNames } from './topic-names.js'
import { traceText } from './trace-text.js'
import type { Trace, TracedRebalance, TracedRequest } from './trace-types.js'

export const ENTRIES_MAX = 10_000
/** Size limits in characters: one for the whole trace, and one for a single message as JSON. */
export const SIZE_MAX = 8 * 1024 * 1024
const MESSAGE_SIZE_MAX = 256 * 1024
/** Frames up to this size are stored raw and decoded on demand, because most traces are never read. */
const COPIED_BYTES_MAX = 2048

/** A frame as Latin-1, or its summary as JSON. Strings are used because a small Buffer would pin its whole slab. */
interface Stored {
  readonly isFrame: boolean
  readonly text: string
}

export interface RequestEntry {
  readonly number: number
  readonly header: ClientRequest
  readonly timestamp: Millis
  readonly startedAt: Millis
  readonly request: Stored
  response: Stored | null
  durationMs: Millis | null
  fault: TracedRequest['fault']
}

type Entry = RequestEntry | TracedRebalance

/** The latest requests and rebalances of a cluster. */
export class TraceLog {
  readonly topicNames = new TracedTopicNames()
  readonly #clock: Clock
  /** The entries by sequence number. The numbers begin at `#first` and have no gaps. */
  readonly #entries = new Map<number, Entry>()
  #first = 0
  #size = 0
  #dropped = 0
  #producers = new ProducerWarnings()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  addRequest(header: ClientRequest, frame: Buffer, timestamp: Millis): RequestEntry {
    const request = this.#store(header, 'request', frame)
    if (header.api.name === 'DeleteTopics') {
      for (const name of this.#load(header, 'request', request).topics) this.topicNames.keep(header.nodeId, name)
    }
    const startedAt = this.#clock.now()
    const entry = {
      number: this.#next,
      header,
      timestamp,
      startedAt,
      request,
      response: null,
      durationMs: null,
      fault: null,
    }
    this.#add(entry)
    return entry
  }

  /** Looks for mistakes in a Produce request that `addRequest` has recorded. */
  examineProduce(entry: RequestEntry, frame: Buffer, connection: { readonly closed: boolean }): void {
    const hasFailed = (): boolean => {
      if (entry.fault !== null && entry.fault !== 'delay') return true
      if (entry.response === null) return connection.closed && entry.number >= this.#first
      return this.#load(entry.header, 'response', entry.response).errors.length > 0
    }
    this.#producers.onProduce(entry.header, frame, hasFailed, this.topicNames)
  }

  addResponse(entry: RequestEntry, frame: Buffer): void {
    if (entry.number < this.#first) return
    entry.durationMs = Math.round((this.#clock.now() - entry.startedAt) * 10) / 10
    entry.response = this.#store(entry.header, 'response', frame)
    this.#grow(entry.response.text.length)
  }

  addRebalance(rebalance: TracedRebalance): void {
    this.#add({ ...rebalance, reason: rebalance.reason.replace(/; client reason: not provided$/, '') })
  }

  clear(): void {
    this.#first = this.#next
    this.#entries.clear()
    this.#size = 0
    this.#dropped = 0
    this.#producers = new ProducerWarnings()
  }

  read(filter: RequestFilter): Trace {
    const entries = [...this.#entries.values()].flatMap<TracedRequest | TracedRebalance>(entry => {
      if ('header' in entry) return this.#requestOf(entry, filter) ?? []
      const isForRequests = (filter.apis ?? filter.topic ?? filter.clientId) !== undefined
      return !isForRequests && passes(filter.group, entry.group) && passes(filter.nodeId, entry.nodeId)
        ? { ...entry }
        : []
    })
    const warnings = this.#producers.read(filter)
    return {
      requests: entries.filter(entry => 'api' in entry),
      rebalances: entries.filter(entry => 'reason' in entry),
      dropped: this.#dropped,
      warnings,
      text: [traceText(entries, this.#dropped), ...warnings.map(text => `Warning: ${text}`)].join('\n'),
    }
  }

  get #next(): number {
    return this.#first + this.#entries.size
  }

  #add(entry: Entry): void {
    this.#entries.set(this.#next, entry)
    this.#grow(sizeOf(entry))
  }

  #grow(size: number): void {
    this.#size += size
    while (this.#entries.size > ENTRIES_MAX || this.#size > SIZE_MAX) {
      this.#size -= sizeOf(this.#entries.get(this.#first)!)
      this.#entries.delete(this.#first++)
      this.#dropped++
    }
  }

  #store(header: ClientRequest, side: MessageSide, frame: Buffer): Stored {
    if (frame.length <= COPIED_BYTES_MAX && !WITH_CREDENTIALS.test(header.api.name)) {
      return { isFrame: true, text: frame.toString('latin1') }
    }
    const summary = summarize(header, side, frame, this.topicNames.nameOf)
    let text = JSON.stringify(summary)
    if (text.length > MESSAGE_SIZE_MAX) text = JSON.stringify({ ...summary, message: null })
    if (text.length > MESSAGE_SIZE_MAX) text = JSON.stringify({ ...NO_MESSAGE, errors: summary.errors })
    return { isFrame: false, text }
  }

  #load(header: ClientRequest, side: MessageSide, stored: Stored | null): MessageSummary {
    if (stored === null) return NO_MESSAGE
    if (!stored.isFrame) return JSON.parse(stored.text)
    return summarize(header, side, Buffer.from(stored.text, 'latin1'), this.topicNames.nameOf)
  }

  #requestOf(entry: RequestEntry, filter: RequestFilter): TracedRequest | null {
    const { header } = entry
    if (!matchesHeader(filter, header)) return null
    const request = this.#load(header, 'request', entry.request)
    if (filter.group !== undefined && !request.groups.includes(filter.group)) return null
    const response = this.#load(header, 'response', entry.response)
    const topics = [...new Set([...request.topics, ...response.topics])]
    if (filter.topic !== undefined && !topics.includes(filter.topic)) return null
    return {
      timestamp: entry.timestamp,
      nodeId: header.nodeId,
      clientId: header.clientId,
      api: header.api.name,
      version: header.version,
      topics,
      groups: [...request.groups],
      request: request.message,
      response: response.message,
      errors: [...response.errors],
      durationMs: entry.durationMs,
      fault: entry.fault,
    }
  }
}

function sizeOf(entry: Entry): number {
  if (!('header' in entry)) return entry.group.length + entry.reason.length
  return (entry.header.clientId?.length ?? 0) + entry.request.text.length + (entry.response?.text.length ?? 0)
}
