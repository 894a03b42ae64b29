import { FRAME_SIZE_BYTES } from '#protocol/frame.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import { type ClientRequest, expectsResponse } from './client-request.js'
import type { TopicNames } from './items.js'
import { type MessageSide, summarize, WITH_CREDENTIALS } from './message-summary.js'
import type { Names, TimelineEntry, TimelineSnapshot } from './timeline-types.js'
import { recordCount, shortened } from './trace-text.js'

export const TIMELINE_ENTRIES_MAX = 500
const NAMES_MAX = 5
/** The most requests recorded each second. A large message counts as several, because decoding it costs more. */
export const REQUESTS_PER_SECOND = 200
const FRAME_BYTES_PER_REQUEST = 256 * 1024
const SUMMARY_CHARACTERS_PER_REQUEST = 8192

const NO_NAMES: Names = { first: [], count: 0 }

export type TimelineClock = Pick<Clock, 'now' | 'wallTime' | 'at'>

/** Completes an entry with the response frame (without its size prefix), or null if the connection has closed. */
export type Completion = (frame: Buffer | null) => void

/** Records the most recent requests of one client id. */
export class ClientTimeline {
  readonly #clock: TimelineClock
  readonly #nameOf: TopicNames
  readonly #since: Millis
  readonly #entries: TimelineEntry[] = []
  #requests = 0
  #skipped = 0
  #allowance = REQUESTS_PER_SECOND
  #allowanceAt: Millis

  constructor(clock: TimelineClock, nameOf: TopicNames) {
    this.#clock = clock
    this.#nameOf = nameOf
    this.#since = clock.wallTime()
    this.#allowanceAt = clock.now()
  }

  snapshot(): TimelineSnapshot {
    const entries = this.#entries.map(entry => ({ ...entry }))
    return { since: this.#since, entries, requests: this.#requests, skipped: this.#skipped }
  }

  /** Records a request. Returns the callback for its response, or null if it was skipped or gets no response. */
  add(request: ClientRequest, frame: Buffer, connection: string): Completion | null {
    const startedAt = this.#clock.now()
    this.#requests++
    if (!this.#admit(startedAt)) {
      this.#skipped++
      return null
    }
    const entry: TimelineEntry = {
      number: this.#requests - this.#skipped,
      timestamp: this.#clock.wallTime(),
      api: request.api.name,
      version: request.version,
      connection,
      state: expectsResponse(request, frame) ? 'waiting' : 'noResponse',
      durationMs: null,
      topics: NO_NAMES,
      groups: NO_NAMES,
      errors: [],
      records: null,
      bytes: WITH_CREDENTIALS.test(request.api.name) ? null : 0,
    }
    if (this.#entries.push(entry) > TIMELINE_ENTRIES_MAX) this.#entries.shift()
    this.#describe(entry, request, 'request', frame)
    if (entry.state === 'noResponse') return null
    return response => {
      entry.state = response === null ? 'closed' : 'responded'
      entry.durationMs = Math.round((this.#clock.now() - startedAt) * 10) / 10
      if (response !== null) this.#describe(entry, request, 'response', response)
    }
  }

  #admit(now: Millis): boolean {
    const earned = ((now - this.#allowanceAt) * REQUESTS_PER_SECOND) / 1000
    this.#allowance = Math.min(REQUESTS_PER_SECOND, this.#allowance + earned)
    this.#allowanceAt = now
    if (this.#allowance < 1) return false
    this.#allowance--
    return true
  }

  #describe(entry: TimelineEntry, request: ClientRequest, side: MessageSide, frame: Buffer): void {
    const { message, topics, groups, errors } = summarize(request, side, frame, this.#nameOf)
    this.#allowance -= Math.floor(
      frame.length / FRAME_BYTES_PER_REQUEST + JSON.stringify(message).length / SUMMARY_CHARACTERS_PER_REQUEST,
    )
    // Prefer the longer list: an incremental Fetch or an all-topics Metadata names its topics only in the response.
    if (topics.length > entry.topics.count) entry.topics = namesOf(topics)
    if (groups.length > entry.groups.count) entry.groups = namesOf(groups)
    if (side === 'response') entry.errors = errors
    if (entry.bytes !== null) entry.bytes += FRAME_SIZE_BYTES + frame.length
    const hasRecords = (side === 'request' ? ['Produce'] : ['Fetch', 'ShareFetch']).includes(entry.api)
    if (hasRecords && message !== null) entry.records = recordCount(message.topicData ?? message.responses)
  }
}

function namesOf(names: readonly string[]): Names {
  // Copy each name, because a slice of a long string would keep all of it in memory.
  return { first: names.slice(0, NAMES_MAX).map(name => Buffer.from(shortened(name)).toString()), count: names.length }
}
