import { ApiError } from '#protocol/errors.js'
import { BackOff, backOffMs, doubling } from '../../base/back-off.js'
import { entryOf } from '../../base/lists.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { MarkerSender } from './marker-order.js'
import type {
  CompleteCommand,
  SweepCommand,
  SweepResponse,
  TransactionDecision,
  TransactionResponse,
} from './transaction-commands.js'

export interface FinisherParts {
  /** Submits a command to the shard, and waits first if the shard is still loading. Rejects with ApiError. */
  readonly submit: (command: CompleteCommand | SweepCommand) => Promise<TransactionResponse>
  readonly nextProducerId: () => Promise<number>
  readonly markers: MarkerSender
  /** The pause between two checks for timed-out transactions. */
  readonly intervalMs: () => Millis
  readonly clock: Clock
  readonly logger: Logger
}

const BACK_OFF = doubling(100, 10_000)
/** The most new producer ids that are requested for one command. */
const PRODUCER_IDS_AT_ONCE_MAX = 100

/**
 * Finishes the transactions of one shard: sends their commit or abort markers, and then records them as complete. A
 * periodic sweep aborts transactions that have timed out, and finds those whose markers were never sent. That keeps two
 * invariants: no transaction stays open, and the last stable offset advances.
 */
export class TransactionFinisher {
  readonly #parts: FinisherParts
  /** The transactions whose markers are being written, by transactional id. */
  readonly #underway = new Map<string, TransactionDecision>()
  /** Requests that wait for the end of a transaction, by transactional id. */
  readonly #waiting = new Map<string, Set<() => void>>()
  /**
   * For each running sweep, the transactions that were completed since it began, by the log offset of their decision.
   * The sweep's result may still list them as pending, but their markers must not be sent again.
   */
  readonly #finishedSince = new Set<Set<number>>()
  #isClosed = false
  /** Wakes the loop that checks for timed-out transactions and pending markers. */
  #sweepSoon: () => void = () => {}

  constructor(parts: FinisherParts) {
    this.#parts = parts
    void this.#run()
  }

  /** Starts to write the markers of a committed or aborted transaction, unless they are being written already. */
  finish(decision: TransactionDecision): void {
    const { transactionalId } = decision.order
    const underway = this.#underway.get(transactionalId)
    if (this.#isClosed || (underway !== undefined && underway.offset >= decision.offset)) return
    this.#underway.set(transactionalId, decision)
    void this.#finish(decision)
  }

  /** Waits until the pending markers of a transactional id are written. Returns false after `msMax`. */
  async waitFor(transactionalId: string, msMax: Millis): Promise<boolean> {
    if (!this.#underway.has(transactionalId)) return true
    const { clock } = this.#parts
    const waiting = entryOf(this.#waiting, transactionalId, () => new Set())
    const { promise: finished, resolve: wake } = Promise.withResolvers<void>()
    waiting.add(wake)
    await pauseUntil(clock, clock.now() + msMax, finished)
    waiting.delete(wake)
    return !this.#underway.has(transactionalId)
  }

  /** Aborts timed-out transactions now, and waits up to `msMax` until all pending markers are written. */
  async sweepNow(msMax: Millis): Promise<void> {
    await this.#sweep()
    await Promise.all([...this.#underway.keys()].map(transactionalId => this.waitFor(transactionalId, msMax)))
  }

  /** Checks for pending markers early. Call it after a command fails, since its commit or abort may be in the log. */
  hurry(): void {
    this.#sweepSoon()
  }

  /** Stops all background work. Call it when this broker no longer leads the `__transaction_state` partition. */
  close(): void {
    this.#isClosed = true
    this.#sweepSoon()
  }

  async #finish(decision: TransactionDecision): Promise<void> {
    const { order, offset } = decision
    // If writing the markers fails, a later sweep finds the transaction and tries again.
    const isWritten = order.topics.length === 0 || (await this.#parts.markers.send(order))
    if (isWritten)
      await this.#complete({ type: 'complete', transactionalId: order.transactionalId, decisionOffset: offset })
    if (this.#underway.get(order.transactionalId) === decision) this.#underway.delete(order.transactionalId)
    for (const wake of this.#waiting.get(order.transactionalId) ?? []) wake()
    this.#waiting.delete(order.transactionalId)
    for (const finished of this.#finishedSince) finished.add(offset)
  }

  /** Records that a transaction is complete, and retries until that succeeds. The shard ignores duplicates. */
  async #complete(command: CompleteCommand): Promise<void> {
    const { clock, logger, submit } = this.#parts
    for (let retries = 0; !this.#isClosed; retries++) {
      try {
        await submit(command)
        return
      } catch (error) {
        if (!(error instanceof ApiError)) throw error
        if (this.#isClosed) return
        const fields = { transactionalId: command.transactionalId, error: (error as Error).message }
        logger.info(fields, 'cannot record that a transaction is complete; retrying')
        await pauseUntil(clock, clock.now() + backOffMs(BACK_OFF, retries))
      }
    }
  }

  async #run(): Promise<void> {
    const { clock, intervalMs } = this.#parts
    const backOff = new BackOff(BACK_OFF)
    while (!this.#isClosed) {
      const hurried = new Promise<void>(resolve => {
        this.#sweepSoon = resolve
      })
      const isSwept = await this.#sweep()
      const pauseMs = isSwept ? intervalMs() : backOff.next()
      if (isSwept) backOff.reset()
      const deadline = clock.now() + pauseMs
      await pauseUntil(clock, clock.now() + BACK_OFF.firstMs)
      await pauseUntil(clock, deadline, hurried)
    }
  }

  /** Aborts timed-out transactions and starts sending all pending markers. Returns false if the sweep has failed. */
  async #sweep(): Promise<boolean> {
    const { submit } = this.#parts
    const finished = new Set<number>()
    this.#finishedSince.add(finished)
    try {
      let newProducerIds: readonly number[] = []
      for (;;) {
        const response = await submit({ type: 'sweep', newProducerIds })
        const { decisions, producerIdsNeeded } = response as SweepResponse
        for (const decision of decisions) if (!finished.has(decision.offset)) this.finish(decision)
        if (producerIdsNeeded === 0) return true
        newProducerIds = await this.#newProducerIds(Math.min(producerIdsNeeded, PRODUCER_IDS_AT_ONCE_MAX))
      }
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      return false
    } finally {
      this.#finishedSince.delete(finished)
    }
  }

  async #newProducerIds(count: number): Promise<readonly number[]> {
    const producerIds: number[] = []
    while (producerIds.length < count) producerIds.push(await this.#parts.nextProducerId())
    return producerIds
  }
}
