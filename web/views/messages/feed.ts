import type { Cursor, MessageRow, Position, ScanRequest, ScanStep } from '#src/services/console/api/messages/types.js'
import { api, RequestError, url } from '../../ui/index.js'
import { isTemporary } from '../../ui/poller.js'
import { joinedPaths } from './known-paths.js'
import { PAGE_SIZE, type Query } from './query.js'

const POLL_MS = 500
const RETRY_MS = 2000

/** The messages of one page, and the state of the scan that fills it. */
export class Feed {
  /** The merged results of all scan requests so far. Null before the first response. */
  page: ScanStep | null = null
  state: 'scanning' | 'live' | 'idle' = 'scanning'
  error: unknown
  readonly query: Query
  readonly #onChange: () => void
  #run = new AbortController()
  /** Where the page starts. */
  readonly #start: Query['start']

  /** Pass the `cursor` of an earlier feed to show the same messages, even if newer ones have arrived. */
  constructor(query: Query, onChange: () => void, cursor = query.start.cursor) {
    this.query = query
    this.#start = { ...query.start, cursor }
    this.#onChange = onChange
  }

  get isComplete(): boolean {
    return this.page !== null && isComplete(this.page)
  }

  /** Whether the last request found the topic deleted (404), or replaced while it was read (409). */
  get isTopicGone(): boolean {
    return this.error instanceof RequestError && [404, 409].includes(this.error.status)
  }

  /** Scans until the page is full. After `stop` or an error, it continues where it was. */
  async fill(): Promise<void> {
    const signal = this.#begin('scanning')
    try {
      while (!this.isComplete) this.#show(await this.#extended(this.page, this.#start, signal))
    } catch (error) {
      if (signal.aborted) return
      this.error = error
    }
    this.stop()
  }

  /** Runs the live tail. It polls, because a long-polling Fetch would delay the user's other requests. */
  async follow(): Promise<void> {
    const signal = this.#begin('live')
    for (let isFirst = this.page === null; !signal.aborted; isFirst = false) {
      const startMs = performance.now()
      try {
        if (isFirst || !document.hidden) this.#show(await this.#latest(signal))
      } catch (error) {
        if (signal.aborted) return
        this.error = error
        if (this.isTopicGone) this.page = null
        else if (!(error instanceof RequestError && isTemporary(error))) return this.stop()
        this.#onChange()
      }
      const pauseMs = this.error ? RETRY_MS : Math.min(RETRY_MS, Math.max(POLL_MS, performance.now() - startMs))
      await new Promise(resolve => setTimeout(resolve, pauseMs))
    }
  }

  stop(): void {
    this.#run.abort()
    this.state = 'idle'
    this.#onChange()
  }

  #begin(state: 'scanning' | 'live'): AbortSignal {
    this.stop()
    this.#run = new AbortController()
    this.state = state
    this.error = undefined
    this.#onChange()
    return this.#run.signal
  }

  #show(page: ScanStep): void {
    this.page = page
    this.error = undefined
    this.#onChange()
  }

  async #latest(signal: AbortSignal): Promise<ScanStep> {
    const old = this.page
    if (old === null) return this.#extended(null, {}, signal)
    let fresh: ScanStep | null = null
    do fresh = await this.#extended(fresh, { since: old.from }, signal)
    while (!isComplete(fresh))
    if (isReplaced(old, fresh)) return this.#extended(null, {}, signal)
    const page = prependFresh(old, fresh)
    return isComplete(page) ? page : this.#extended(page, {}, signal)
  }

  async #extended(page: ScanStep | null, start: ScanRequest, signal: AbortSignal): Promise<ScanStep> {
    const { topic, selection } = this.query
    const request = {
      ...selection,
      ...start,
      cursor: page?.to ?? start.cursor,
      limit: PAGE_SIZE - (page?.messages.length ?? 0),
    }
    const step = await api<ScanStep>('POST', url('/api/messages/scan', { topic }), request, signal)
    signal.throwIfAborted()
    if (page === null) return step
    if (step.topicId !== page.topicId) return this.#extended(null, start, signal)
    return {
      ...step,
      messages: [...page.messages, ...step.messages],
      from: step.from.map((offset, partition) => page.from[partition] ?? offset),
      behind: page.behind,
      scanned: page.scanned + step.scanned,
      ...mergeRemarks(page, step),
    }
  }
}

function isComplete({ messages, ahead }: ScanStep): boolean {
  return messages.length >= PAGE_SIZE || ahead === 0
}

/** Merges the warnings and the field paths of two scan results. */
function mergeRemarks(first: ScanStep, second: ScanStep): Pick<ScanStep, 'searchProblem' | 'undecided' | 'paths'> {
  const undecided = first.undecided ?? second.undecided
  const count = (first.undecided?.count ?? 0) + (second.undecided?.count ?? 0)
  return {
    searchProblem: first.searchProblem ?? second.searchProblem,
    undecided: undecided && { count, reason: undecided.reason },
    paths: joinedPaths(first.paths, second.paths),
  }
}

/** Whether the old messages are no longer at their offsets, because the topic was recreated or a log was truncated. */
function isReplaced(old: ScanStep, fresh: ScanStep): boolean {
  const hasMovedBack = fresh.from.some((offset, partition) => offset !== null && offset < (old.from[partition] ?? 0))
  return hasMovedBack || fresh.topicId !== old.topicId
}

export function isDeleted({ partition, offset }: Position, { starts }: ScanStep): boolean {
  return offset < (starts[partition] ?? 0)
}

/**
 * Prepends new messages to the page, and drops the deleted ones. Adjusts the `to` cursor so that "Older" shows those
 * pushed off the end.
 */
function prependFresh(old: ScanStep, fresh: ScanStep): ScanStep {
  // An unavailable partition keeps its old cursor, so that a later poll reads the messages missed now.
  const failed = new Set(fresh.unavailable.map(({ partition }) => partition))
  const from = fresh.from.map((offset, partition) => (failed.has(partition) ? (old.from[partition] ?? null) : offset))
  const kept = old.messages.filter(message => !isDeleted(message, fresh))
  const all = [...fresh.messages.filter(({ partition }) => !failed.has(partition)), ...kept]
  const lower = from.map((top, partition) =>
    failed.has(partition)
      ? (old.to[partition] ?? null)
      : ((fresh.ahead > 0 ? null : old.to[partition]) ?? fresh.to[partition] ?? top),
  )
  const starts = fresh.starts.map((start, partition) => (failed.has(partition) ? null : start))
  const to = above(lower, all.slice(PAGE_SIZE)).map((offset, at) =>
    offset === null ? null : Math.max(offset, starts[at] ?? 0),
  )
  const [scanned, ahead] = [distance(from, to), distance(to, starts)]
  return { ...fresh, messages: all.slice(0, PAGE_SIZE), from, to, scanned, ahead, ...mergeRemarks(old, fresh) }
}

/** Counts the offsets between two cursors, in the partitions that both know. */
function distance(high: Cursor, low: Cursor): number {
  return high.reduce<number>((total, top, at) => total + (top === null ? 0 : top - (low[at] ?? top)), 0)
}

function above(cursor: Cursor, messages: readonly MessageRow[]): Cursor {
  const moved = [...cursor]
  for (const { partition, offset } of messages) moved[partition] = Math.max(moved[partition] ?? 0, offset + 1)
  return moved
}
