import type { RawRequest } from '../../request/raw-handler.js'
import { ProduceOperation, type ProduceOptions } from './produce-operation.js'

/** Finished operations are kept up to this number, because creating one costs as much as handling a small request. */
const SPARE_MAX = 64

/** Handles Produce requests. One ProduceOperation serves all those that finish in their first turn. */
export class ProduceHandler {
  readonly #options: ProduceOptions
  #operation: ProduceOperation
  readonly #spare: ProduceOperation[] = []
  #time = 0
  #timeIn = -1

  constructor(options: ProduceOptions) {
    this.#options = options
    this.#operation = this.#takeOperation()
  }

  /** Handles one Produce request. If it is malformed, throws ProtocolError and appends nothing. */
  handle(raw: RawRequest): void {
    this.#operation.begin(raw)
    if (this.#operation.isDeferred) this.#operation = this.#takeOperation()
  }

  #takeOperation(): ProduceOperation {
    return this.#spare.pop() ?? new ProduceOperation(this.#options, this.#wallTime, this.#keepSpare)
  }

  readonly #keepSpare = (operation: ProduceOperation): void => {
    if (this.#spare.length < SPARE_MAX) this.#spare.push(operation)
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
