import { entryOf } from '../../base/lists.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import { printable } from '../../runtime/text.js'

/** The `component` of all lines of the audit log. */
export const AUDIT_COMPONENT = 'audit'
/** The result of a change that was made. Any other result names an error. */
export const SUCCESS = 'OK'

/**
 * These errors say that the change was already in effect. Healthy clusters cause them: brokers race to create the same
 * topic on demand, and applications create their topics at each start.
 */
const ALREADY_IN_EFFECT = ['TOPIC_ALREADY_EXISTS', 'ELECTION_NOT_NEEDED', 'NO_REASSIGNMENT_IN_PROGRESS']

type Outcome = 'successful' | 'unneeded' | 'failed'

const MESSAGES: Readonly<Record<Outcome, string>> = {
  successful: 'administrative change',
  unneeded: 'administrative change was not needed',
  failed: 'administrative change failed',
}

/** The principal that is logged for an HTTP client that has not authenticated, although authentication is required. */
export const NOT_LOGGED_IN = '<not logged in>'

const WINDOW_MS: Millis = 10_000
/** Each action may log at most this many lines about successful changes within WINDOW_MS. */
const SUCCESSES_MAX = 2000
/** Each action may log at most this many lines about failed changes per window, and as many about unneeded ones. */
const FAILURES_MAX = 100
/** The length at which texts are cut. It leaves room for the longest topic name with its prefix 'topic '. */
const TEXT_LENGTH_MAX = 300
/** The number of details per line. A longer list continues on further lines, so that no detail is cut off. */
const DETAILS_PER_LINE = 50
/** The maximum number of principals that are named in the report about omitted lines. */
const PRINCIPALS_MAX = 10

/** The sender of an administrative request. */
export interface Actor {
  readonly principal: string
  /** The IP address of the client. Null for a request that a node has sent to itself. */
  readonly client: string | null
  readonly clientId?: string | null
}

/** A change to one object, or an attempt at one. It must not contain a secret. */
export interface AuditedChange {
  /** The type and name of the object, such as 'topic orders'. */
  readonly object: string
  readonly details?: readonly string[]
  readonly result: string
  /** True if the request only asked whether the change would succeed. */
  readonly isDryRun?: boolean
}

/** Counts the lines of one action and outcome in the current window. */
interface Allowance {
  readonly action: string
  readonly outcome: Outcome
  written: number
  leftOut: number
  readonly principals: Set<string>
}

/**
 * Writes one line for each administrative change, at a bounded rate.
 *
 * Each action has a separate limit for each outcome. So a flood of other changes cannot keep a deletion
 * out of the log. Neither can a flood of refused requests, which any client can cause.
 */
export class AuditLog {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #allowances = new Map<string, Allowance>()
  #windowEnd: Millis = -Infinity
  /** Reports the omitted lines at the end of the window. Null while no line is omitted. */
  #timer: Timer | null = null

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger.child({ component: AUDIT_COMPONENT })
  }

  /**
   * Logs one change. `action` must come from a fixed set, never from the client, because each action gets its own
   * limits.
   */
  write(action: string, actor: Actor, { object, details = [], result, isDryRun }: AuditedChange): void {
    const outcome = outcomeOf(result)
    for (let at = 0; at === 0 || at < details.length; at += DETAILS_PER_LINE) {
      if (!this.#admit(action, outcome, actor)) continue
      const fields = {
        action,
        object: plain(object),
        ...(details.length > 0 && { details: details.slice(at, at + DETAILS_PER_LINE).map(plain) }),
        principal: plain(actor.principal),
        ...(actor.client !== null && { client: plain(actor.client) }),
        ...(actor.clientId && { clientId: plain(actor.clientId) }),
        result,
        ...(isDryRun && { dryRun: true }),
      }
      this.#logger.info(fields, MESSAGES[outcome])
    }
  }

  /** Ends the window, and reports the lines that were omitted in it. */
  flush(): void {
    this.#timer?.cancel()
    this.#timer = null
    for (const { action, outcome, leftOut, principals } of this.#allowances.values()) {
      if (leftOut === 0) continue
      const fields = { action, linesLeftOut: leftOut, principals: [...principals] }
      this.#logger[outcome === 'unneeded' ? 'info' : 'warn'](
        fields,
        `the audit log left out lines about ${outcome} changes`,
      )
    }
    this.#allowances.clear()
    this.#windowEnd = -Infinity
  }

  #admit(action: string, outcome: Outcome, { principal }: Actor): boolean {
    const now = this.#clock.now()
    if (now >= this.#windowEnd) {
      this.flush()
      this.#windowEnd = now + WINDOW_MS
    }
    const create = () => ({ action, outcome, written: 0, leftOut: 0, principals: new Set<string>() })
    const allowance = entryOf(this.#allowances, `${action} ${outcome}`, create)
    if (allowance.written < (outcome === 'successful' ? SUCCESSES_MAX : FAILURES_MAX)) {
      allowance.written++
      return true
    }
    allowance.leftOut++
    if (allowance.principals.size < PRINCIPALS_MAX) allowance.principals.add(plain(principal))
    this.#timer ??= this.#clock.at(this.#windowEnd, () => this.flush())
    return false
  }
}

function outcomeOf(result: string): Outcome {
  if (result === SUCCESS) return 'successful'
  return ALREADY_IN_EFFECT.includes(result) ? 'unneeded' : 'failed'
}

/** Escapes the control characters in a user's text, and limits its length. */
function plain(text: string): string {
  const escaped = printable(text.slice(0, TEXT_LENGTH_MAX + 1))
  return escaped.length > TEXT_LENGTH_MAX ? `${escaped.slice(0, TEXT_LENGTH_MAX)}...` : escaped
}
