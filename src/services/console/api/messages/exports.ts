/**
 * Streams exports to the browser as downloads. A download link cannot send the session key, so the page first requests
 * a ticket that authorizes one download. The page also uses the ticket to poll the export's progress.
 */
import { randomBytes } from 'node:crypto'
import { HttpError } from '../../../../base/http.js'
import { Failure } from '../../../../kafka-client/failure.js'
import { startTimer } from '../../../../runtime/node/real-time.js'
import type { Millis } from '../../../../runtime/ports.js'
import type { HttpResponse, WriteBody } from '../../../http/route.js'
import type { ConsoleContext } from '../../route.js'
import type { ExportPlan } from './export.js'
import type { MessageThread } from './thread/message-thread.js'
import type { ExportPiece, ExportProgress } from './types.js'

const ACTIVE_MAX = 4
const KEPT_MAX = 100
const START_WITHIN_MS: Millis = 60_000
const KEPT_MS: Millis = 600_000
const CONTENT_TYPES = { csv: 'text/csv; charset=utf-8', jsonl: 'application/jsonl; charset=utf-8' }

interface Export {
  readonly context: ConsoleContext
  readonly end: AbortController
  /** What to export. Set to null when the download starts, so that the ticket works only once. */
  plan: ExportPlan | null
  progress: ExportProgress
  cancelTimer(): void
}

export class Exports {
  readonly #thread: MessageThread
  /** The current and recent exports by ticket, oldest first. */
  readonly #exports = new Map<string, Export>()

  /** `closed` is aborted when the console closes. */
  constructor(thread: MessageThread, closed: AbortSignal) {
    this.#thread = thread
    closed.addEventListener('abort', () => {
      for (const [ticket, one] of this.#exports) {
        this.#end(ticket, 'The console has closed.')
        this.#forget(ticket, one)
      }
    })
  }

  /** Registers an export, and returns the ticket for its download. */
  open(plan: ExportPlan, context: ConsoleContext): string {
    context.signal.throwIfAborted()
    const all = [...this.#exports]
    if (all.filter(([, one]) => isActive(one)).length >= ACTIVE_MAX) {
      throw new HttpError(503, `${ACTIVE_MAX} exports are in progress: try again when one has ended`)
    }
    if (all.length >= KEPT_MAX) this.#forget(...all.find(([, one]) => !isActive(one))!)
    const ticket = randomBytes(32).toString('base64url')
    const { total, heldBack } = plan
    this.#exports.set(ticket, {
      context,
      plan,
      end: new AbortController(),
      progress: { state: 'waiting', total, heldBack, scanned: 0, written: 0, deleted: 0, bytes: 0 },
      cancelTimer: startTimer(START_WITHIN_MS, () => this.#end(ticket, 'The browser did not start the download.')),
    })
    return ticket
  }

  progress(ticket: string, context: ConsoleContext): ExportProgress {
    const found = this.#exports.get(ticket)
    if (found?.context !== context) throw new HttpError(404, 'There is no such export.')
    return found.progress
  }

  cancel(ticket: string, context: ConsoleContext): void {
    this.progress(ticket, context)
    this.#end(ticket, 'The export was cancelled.')
  }

  download(ticket: string, signal: AbortSignal): HttpResponse {
    const plan = this.#exports.get(ticket)?.plan
    if (!plan) throw new HttpError(404, 'This link was used or has expired. Start the export again.')
    const { topic, format } = plan.request
    const headers = {
      'content-type': CONTENT_TYPES[format],
      'content-disposition': `attachment; filename="${topic.replace(/[^\w.-]/g, '_')}.${format}"`,
      // Tells an nginx proxy to stream the file instead of buffering it on disk.
      'x-accel-buffering': 'no',
    }
    return { status: 200, headers, stream: write => this.#send(ticket, signal, write) }
  }

  /** Streams the file. Returns false on failure, which cuts the connection so that the browser drops the file. */
  async #send(ticket: string, gone: AbortSignal, write: WriteBody): Promise<boolean> {
    const one = this.#exports.get(ticket)
    if (!one?.plan) return false
    const { plan, context, end } = one
    one.plan = null
    one.cancelTimer()
    one.progress = { ...one.progress, state: 'running' }
    const onGone = () => this.#end(ticket, 'The download was stopped.')
    const onClosed = () => this.#end(ticket, 'The session has ended, or the node has restarted.')
    gone.addEventListener('abort', onGone)
    context.signal.addEventListener('abort', onClosed)
    if (context.signal.aborted) onClosed()
    const emit = ({ bytes, counts }: ExportPiece) => {
      one.progress = { ...one.progress, ...counts, bytes: one.progress.bytes + bytes.length }
      return write(bytes, end.signal)
    }
    try {
      const { client, registry } = context
      await this.#thread.run('writeExport', plan, { client, registry, signal: end.signal, emit })
      this.#end(ticket)
    } catch (error) {
      const isExpected = end.signal.aborted || error instanceof HttpError || error instanceof Failure
      this.#end(ticket, isExpected ? (error as Error).message : "Unexpected error: see the server's log.")
      if (!isExpected) throw error
    } finally {
      context.signal.removeEventListener('abort', onClosed)
    }
    return one.progress.state === 'done'
  }

  /** Marks an export as done, or as failed with `error`. Does nothing if it has already ended. */
  #end(ticket: string, error?: string): void {
    const one = this.#exports.get(ticket)
    if (one === undefined || !isActive(one)) return
    one.progress = { ...one.progress, state: error === undefined ? 'done' : 'failed', error }
    one.plan = null
    one.end.abort()
    one.cancelTimer()
    one.cancelTimer = startTimer(KEPT_MS, () => this.#exports.delete(ticket))
  }

  #forget(ticket: string, one: Export): void {
    one.cancelTimer()
    this.#exports.delete(ticket)
  }
}

function isActive({ progress }: Export): boolean {
  return progress.state === 'waiting' || progress.state === 'running'
}
