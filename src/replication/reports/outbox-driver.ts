import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { ControllerChannel } from '../../peers/controller-channel.js'
import type { Clock, Logger, Timer } from '../../runtime/ports.js'
import {
  ControllerOutbox,
  type OutboxEvent,
  type ReportOutcome,
  type ReportRules,
  type ReportTypes,
} from './controller-outbox.js'

export interface ReporterParts {
  readonly nodeId: number
  readonly brokerEpoch: () => number
  readonly controller: ControllerChannel
  readonly clock: Clock
  readonly logger: Logger
}

interface OutboxDriverParts<T extends ReportTypes> extends Pick<ReporterParts, 'clock' | 'logger'> {
  readonly rules: ReportRules<T>
  /** Sends a request to the controller. Returns null if that is not possible yet, which counts as a failure. */
  readonly send: (request: T['request']) => Promise<T['response']> | null
  readonly onOutcome: (outcome: ReportOutcome<T>) => void
}

/** Runs a ControllerOutbox: sends its requests, sets its timer, and passes on the outcomes. */
export class OutboxDriver<T extends ReportTypes> {
  readonly #parts: OutboxDriverParts<T>
  readonly #outbox: ControllerOutbox<T>
  #timer: Timer | null = null
  #isClosed = false

  constructor(parts: OutboxDriverParts<T>) {
    this.#parts = parts
    this.#outbox = new ControllerOutbox(parts.rules)
  }

  submit(item: T['item']): void {
    this.#run({ type: 'submit', item })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #run(event: OutboxEvent<T>): void {
    if (this.#isClosed) return
    const { clock, onOutcome } = this.#parts
    for (const effect of this.#outbox.step(event, clock.now())) {
      if (effect.type === 'send') this.#send(effect.request)
      else onOutcome(effect)
    }
    if (this.#outbox.deadline === Infinity) return
    this.#timer ??= clock.at(this.#outbox.deadline, () => {
      this.#timer = null
      this.#run({ type: 'tick' })
    })
  }

  #send(request: T['request']): void {
    const { send, logger, rules } = this.#parts
    const onError = (error: unknown): void => {
      const isStopping = error instanceof ApiError && error.code === ErrorCode.BROKER_NOT_AVAILABLE
      if (!isStopping) logger.error({ err: error }, `sending ${rules.apiName} failed; retrying`)
      this.#run({ type: 'failure' })
    }
    const sending = send(request)
    if (sending === null) this.#run({ type: 'failure' })
    else sending.then(response => this.#run({ type: 'response', response }), onError)
  }
}
