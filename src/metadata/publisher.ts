import { startMicrotask } from '../runtime/pause.js'
import { isEmptyDelta, type MetadataDelta, type MetadataSubscriber, type PublishedMetadata } from './delta.js'
import type { MetadataImage } from './image.js'
import { imageDifference } from './image-difference.js'
import type { CommittedBatch, LoadedSnapshot, MetadataLogListener } from './metadata-log.js'
import { MetadataState } from './state/metadata-state.js'

interface Loaded {
  readonly state: MetadataState
  readonly offset: number
  readonly epoch: number
}

interface Waiter {
  readonly offset: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** A call that waits until an offset is published. */
export interface PublishedWait {
  /** Resolves when the offset is published. Rejects if the publisher is closed first. */
  readonly reached: Promise<void>
  /** Stops waiting. `reached` then never settles. */
  cancel(): void
}

/**
 * Replays committed metadata into the image of this node and calls the subscribers.
 *
 * Each step replays the batches that have arrived, passes the delta to one subscriber after another, and then wakes the
 * callers that wait for those offsets. Steps never overlap. So a subscriber must not wait for the controller: the
 * controller's response may be waiting for the next step, which would be a deadlock.
 */
export class MetadataPublisher implements MetadataLogListener, PublishedMetadata {
  readonly #state = new MetadataState()
  readonly #subscribers: MetadataSubscriber[] = []
  readonly #onFault: (error: Error) => void
  #waiting: (CommittedBatch | Loaded)[] = []
  /** The callers that wait for an offset. The set is bounded, because requests leave it when they time out. */
  readonly #waiters = new Set<Waiter>()
  #publishedOffset = -1
  /** Last offset of the newest control batch. */
  #controlOffset = -1
  #scheduled = false
  #busy = false
  #closed: Error | null = null
  #isHeld: boolean

  /**
   * `onFault` is called once if replay or a subscriber fails; the node must then stop. With `waitsToCatchUp`, nothing
   * is published until the node has received all committed records, which then form a single delta. This keeps
   * subscribers from acting on outdated metadata from the local disk.
   */
  constructor(onFault: (error: Error) => void, options: { readonly waitsToCatchUp?: boolean } = {}) {
    this.#onFault = onFault
    this.#isHeld = options.waitsToCatchUp ?? false
  }

  /** Whether a metadata transaction is open. The image does not contain its records yet. */
  get inTransaction(): boolean {
    return this.#state.inTransaction
  }

  get image(): MetadataImage {
    return this.#state
  }

  /** Offset of the last record, control records included, that all subscribers have processed; -1 before the first. */
  get publishedOffset(): number {
    return this.#publishedOffset
  }

  /** Adds a subscriber after the existing ones. Call this before the publisher is registered with the log. */
  subscribe(subscriber: MetadataSubscriber): void {
    if (this.#state.changeNumber > 0)
      throw new Error(`${subscriber.name} subscribed after the first metadata was published`)
    this.#subscribers.push(subscriber)
  }

  onSnapshot({ id, batches }: LoadedSnapshot): void {
    const state = new MetadataState()
    for (const batch of batches) for (const record of batch) state.replay(record)
    if (state.inTransaction)
      throw new Error(`the snapshot ${id.endOffset}-${id.epoch} ends within a metadata transaction`)
    state.takeDelta()
    this.#add({ state, offset: id.endOffset - 1, epoch: id.epoch })
  }

  onCommitted(batch: CommittedBatch): void {
    this.#add(batch)
  }

  onControlBatch(lastOffset: number): void {
    this.#controlOffset = lastOffset
    if (!this.#isHeld && !this.#busy) this.#passControlBatches()
  }

  onLeaderChange(): void {}

  onCaughtUp(): void {
    if (!this.#isHeld) return
    this.#isHeld = false
    this.#mergeIntoSnapshot()
    if (this.#waiting.length > 0) this.#schedule()
    else this.#passControlBatches()
  }

  /** Control batches change no metadata, so advance the published offset past them once no earlier batch is queued. */
  #passControlBatches(): void {
    if (this.#waiting.length > 0 || this.#controlOffset <= this.#publishedOffset) return
    this.#publishedOffset = this.#controlOffset
    this.#wake()
  }

  /** Merges the queued batches into the last queued snapshot, so that they are published as one delta. */
  #mergeIntoSnapshot(): void {
    const at = this.#waiting.findLastIndex(step => 'state' in step)
    const last = this.#waiting[at]
    if (last === undefined || !('state' in last)) return
    let { offset, epoch } = last
    for (const step of this.#waiting.slice(at + 1) as CommittedBatch[]) {
      for (const record of step.records) last.state.replay(record)
      offset = step.lastOffset
      epoch = step.epoch
    }
    last.state.takeDelta()
    this.#waiting = [{ state: last.state, offset, epoch }]
  }

  waitFor(offset: number): Promise<void> {
    return this.beginWait(offset).reached
  }

  /** Like `waitFor`, but the caller can stop waiting. */
  beginWait(offset: number): PublishedWait {
    if (offset <= this.#publishedOffset) return { reached: Promise.resolve(), cancel: () => {} }
    if (this.#closed !== null) return { reached: Promise.reject(this.#closed), cancel: () => {} }
    let cancel = (): void => {}
    const reached = new Promise<void>((resolve, reject) => {
      const waiter = { offset, resolve, reject }
      this.#waiters.add(waiter)
      cancel = () => this.#waiters.delete(waiter)
    })
    return { reached, cancel }
  }

  get waiterCount(): number {
    return this.#waiters.size
  }

  /** Waits until the image contains the record at `offset`, then returns a private copy for the controller. */
  async copyAt(offset: number): Promise<MetadataState> {
    await this.waitFor(offset)
    return this.#state.copy()
  }

  /** Stops publishing and rejects all waiting callers. */
  close(reason = new Error('the node is stopping')): void {
    if (this.#closed !== null) return
    this.#closed = reason
    this.#waiting = []
    for (const { reject } of this.#waiters) reject(reason)
    this.#waiters.clear()
  }

  #add(step: CommittedBatch | Loaded): void {
    if (this.#closed !== null) return
    this.#waiting.push(step)
    if (!this.#isHeld) this.#schedule()
  }

  #schedule(): void {
    if (this.#scheduled || this.#busy) return
    this.#scheduled = true
    startMicrotask(() => {
      this.#scheduled = false
      this.#run().catch((error: unknown) => this.#fail(error))
    })
  }

  async #run(): Promise<void> {
    this.#busy = true
    while (this.#waiting.length > 0) {
      const delta = this.#replayNext()
      if (!isEmptyDelta(delta)) {
        for (const subscriber of this.#subscribers) {
          const pending = subscriber.onMetadata(delta, this.#state)
          if (pending !== undefined) await pending
          if (this.#closed !== null) return
        }
      }
      this.#publishedOffset = this.#state.offset
      this.#wake()
      this.#passControlBatches()
    }
    this.#busy = false
  }

  /** Replays the head of the queue: either one snapshot, or all batches up to the next snapshot. */
  #replayNext(): MetadataDelta {
    const steps = this.#waiting
    const first = steps[0]!
    if ('state' in first) {
      steps.shift()
      const delta = imageDifference(this.#state, first.state)
      this.#state.replaceWith(first.state)
      this.#state.setPosition(first.offset, first.epoch)
      return delta
    }
    let count = 0
    for (const step of steps) {
      if ('state' in step) break
      for (const record of step.records) this.#state.replay(record)
      this.#state.setPosition(step.lastOffset, step.epoch)
      count++
    }
    this.#waiting = steps.slice(count)
    return this.#state.takeDelta()
  }

  #wake(): void {
    for (const waiter of this.#waiters) {
      if (waiter.offset > this.#publishedOffset) continue
      this.#waiters.delete(waiter)
      waiter.resolve()
    }
  }

  #fail(error: unknown): void {
    const fault = error instanceof Error ? error : new Error(String(error))
    this.close(fault)
    this.#onFault(fault)
  }
}
