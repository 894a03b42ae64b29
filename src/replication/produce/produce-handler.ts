import type { RawRequest } from '../../request/raw-handler.js'
import { ProduceOperation, type ProduceOptions } from './produce-operation.js'

/** Handles Produce requests. One ProduceOperation serves all those that finish in their first turn. */
export class ProduceHandler {
  readonly #options: ProduceOptions
  #operation: ProduceOperation
  #time = 0
  #timeIn = -1

  constructor(options: ProduceOptions) {
    this.#options = options
    this.#operation = new ProduceOperation(options, this.#wallTime)
  }

  /** Handles one Produce request. If it is malformed, throws ProtocolError and appends nothing. */
  handle(raw: RawRequest): void {
    this.#operation.begin(raw)
    if (this.#operation.isDeferred) this.#operation = new ProduceOperation(this.#options, this.#wallTime)
  }

  /** The wall clock time, read once per turn. */
  readonly #wallTime = (): number => {
    const { turn, clock } = this.#options
    if (this.#timeIn !== turn.number) {
      this.#timeIn = turn.number
      this.#time = clock.wallTime()
    }
    return this.#time
  }
}
