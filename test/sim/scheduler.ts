import type { Millis } from '#src/runtime/ports.js'

/** The process to which an event belongs. */
export interface Owner {
  readonly name: string
  readonly isDead: boolean
  /** The process does nothing until this time: it is stopped or waits for its disk. */
  readonly busyUntil: Millis
}

export interface SimEvent {
  time: Millis
  /** The planned time. `time` is later while the process is busy. */
  readonly due: Millis
  readonly order: number
  readonly owner: Owner | null
  readonly kind: string
  run: (() => void) | null
}

/** Number of events between two turns of the real event loop. Microtasks run after each event. */
const BATCH = 64
const TAIL_LINES = 400
/** The most events at one virtual time. More indicate a busy loop, which would keep the run from ever ending. */
const SIMULTANEOUS_MAX = 100_000

/**
 * Virtual time and the queue of events. A broker runs only inside an event and in the promises that it settles, which
 * complete before the next event. So the queue alone determines the order of everything.
 */
export class Scheduler {
  now: Millis = 0
  /** The process of the current or last event. Unhandled rejections belong to it. */
  current: Owner | null = null
  events = 0
  readonly #heap: SimEvent[] = []
  #order = 0
  /** The value of `events` when virtual time last advanced. */
  #eventsAtMove = 0
  #hash = 0x811c9dc5
  readonly #tail: string[] = []
  /** Receives every line of the trace. */
  echo: ((line: string) => void) | null = null
  /** Called after every event. */
  afterEvent: () => void = () => {}
  /** Called with an error that an event threw. If it throws too, the run ends. */
  onThrow: (owner: Owner | null, error: unknown) => void = (_owner, error) => {
    throw error
  }

  at(time: Millis, owner: Owner | null, kind: string, run: () => void): SimEvent {
    if (Number.isNaN(time)) throw new RangeError(`the time of ${kind} is not a number`)
    const due = Math.max(time, this.now)
    const event = { time: due, due, order: this.#order++, owner, kind, run }
    if (event.time !== Infinity) this.#push(event)
    return event
  }

  after(delay: Millis, owner: Owner | null, kind: string, run: () => void): SimEvent {
    return this.at(this.now + delay, owner, kind, run)
  }

  cancel(event: SimEvent): void {
    event.run = null
  }

  /** A process continues earlier than planned, and so do its events. */
  hurry(owner: Owner): void {
    for (const event of this.#heap.splice(0)) {
      if (event.owner === owner) event.time = Math.max(event.due, owner.busyUntil, this.now)
      this.#push(event)
    }
  }

  /** Adds a value to the hash that two runs of one seed must share. */
  mix(value: number): void {
    this.#hash = Math.imul(this.#hash ^ value, 0x01000193) ^ (this.#hash >>> 15)
  }

  mixText(text: string): void {
    for (let i = 0; i < text.length; i++) this.mix(text.charCodeAt(i))
  }

  get hash(): string {
    return (this.#hash >>> 0).toString(16).padStart(8, '0')
  }

  /** Adds a line to the trace and to the hash. */
  note(who: string, text: string): void {
    this.mixText(text)
    const line = `${this.now.toFixed(3).padStart(11)} ${who.padEnd(8)} ${text}`
    this.#tail.push(line)
    if (this.#tail.length > 2 * TAIL_LINES) this.#tail.splice(0, TAIL_LINES)
    this.echo?.(line)
  }

  tail(lines: number): readonly string[] {
    return this.#tail.slice(-lines)
  }

  /** Runs events until `isOver` returns true. Rejects if an event throws. */
  run(isOver: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      let done = false
      const step = (): void => {
        if (done) return
        try {
          if (isOver()) {
            done = true
            resolve()
          } else {
            this.#next()
          }
        } catch (error) {
          done = true
          reject(error)
        }
      }
      const batch = (): void => {
        if (done) return
        // Node.js runs all microtasks between two immediates.
        for (let i = 1; i < BATCH; i++) setImmediate(step)
        setImmediate(() => {
          step()
          batch()
        })
      }
      batch()
    })
  }

  #next(): void {
    const event = this.#pop()
    if (event === undefined) throw new Error('nothing is left to happen')
    const { run, owner } = event
    if (run === null || owner?.isDead === true) return
    if (event.time > this.now) this.#eventsAtMove = this.events
    if (this.events - this.#eventsAtMove > SIMULTANEOUS_MAX) throw new Error(`${owner?.name} is in a busy loop`)
    this.now = event.time
    if (owner !== null && owner.busyUntil > this.now) {
      // The event keeps its order among those of its process.
      event.time = owner.busyUntil
      this.#push(event)
      return
    }
    this.events++
    this.mix(this.now * 1000)
    this.mix(
      event.kind.charCodeAt(0) +
        (owner === null ? 0 : owner.name.length + owner.name.charCodeAt(owner.name.length - 1)),
    )
    this.current = owner
    try {
      run()
    } catch (error) {
      this.onThrow(owner, error)
    }
    this.afterEvent()
  }

  #push(event: SimEvent): void {
    const heap = this.#heap
    let at = heap.length
    heap.push(event)
    while (at > 0) {
      const above = (at - 1) >> 1
      if (!isBefore(event, heap[above]!)) break
      heap[at] = heap[above]!
      at = above
    }
    heap[at] = event
  }

  #pop(): SimEvent | undefined {
    const heap = this.#heap
    const first = heap[0]
    const last = heap.pop()
    if (first === undefined || last === undefined || heap.length === 0) return first
    let at = 0
    for (;;) {
      let below = 2 * at + 1
      if (below >= heap.length) break
      if (below + 1 < heap.length && isBefore(heap[below + 1]!, heap[below]!)) below++
      if (!isBefore(heap[below]!, last)) break
      heap[at] = heap[below]!
      at = below
    }
    heap[at] = last
    return first
  }
}

function isBefore(left: SimEvent, right: SimEvent): boolean {
  return left.time < right.time || (left.time === right.time && left.order < right.order)
}
