import type { Clock } from './ports.js'

/**
 * A bounded queue that delivers messages in batches. Messages posted in one event loop turn are delivered together, in
 * order, in a later turn. This amortizes per-batch costs such as an append and a sync.
 */
export class Mailbox<Message> {
  readonly #clock: Clock
  readonly #capacity: number
  readonly #deliver: (messages: readonly Message[]) => void
  #messages: Message[] = []
  #scheduled = false
  #closed = false

  /** `capacity`: the maximum number of waiting messages. `deliver` must not throw. */
  constructor(clock: Clock, capacity: number, deliver: (messages: readonly Message[]) => void) {
    this.#clock = clock
    this.#capacity = capacity
    this.#deliver = deliver
  }

  get length(): number {
    return this.#messages.length
  }

  /** Queues a message. Returns false and drops the message if the mailbox is full or closed. */
  post(message: Message): boolean {
    if (this.#closed || this.#messages.length >= this.#capacity) return false
    this.#messages.push(message)
    if (!this.#scheduled) {
      this.#scheduled = true
      this.#clock.soon(() => this.#drain())
    }
    return true
  }

  /** Closes the mailbox. Returns the undelivered messages. */
  close(): readonly Message[] {
    this.#closed = true
    const left = this.#messages
    this.#messages = []
    return left
  }

  #drain(): void {
    this.#scheduled = false
    if (this.#messages.length === 0) return
    const messages = this.#messages
    this.#messages = []
    this.#deliver(messages)
  }
}
