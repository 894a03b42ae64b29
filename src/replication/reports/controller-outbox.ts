import { ErrorCode } from '#protocol/errors.js'
import { BackOff, type BackOffPolicy } from '../../base/back-off.js'
import type { Machine } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'

/** The types of one kind of report to the controller. An `item` concerns one partition, and gets one `result`. */
export interface ReportTypes {
  readonly item: { readonly topicId: string; readonly partition: number }
  readonly request: object
  readonly response: { readonly errorCode: number }
  readonly result: unknown
}

/** How one kind of report is batched, encoded and answered. */
export interface ReportRules<T extends ReportTypes> {
  readonly apiName: string
  /** The maximum number of items in one request. */
  readonly itemsMax: number
  readonly backOff: BackOffPolicy
  /** The result for a new item if its partition already has one queued. If unset, the new item replaces the old. */
  readonly duplicateResult?: T['result']
  buildRequest(items: readonly T['item'][]): T['request']
  /** Indexes a response, and returns a function that finds the result for an item. */
  indexResults(response: T['response']): (item: T['item']) => T['result'] | undefined
  classify(result: T['result']): 'settled' | 'dropped' | 'failed'
}

export type OutboxEvent<T extends ReportTypes> =
  | { readonly type: 'submit'; readonly item: T['item'] }
  | { readonly type: 'response'; readonly response: T['response'] }
  /** The request in flight has failed without a response. */
  | { readonly type: 'failure' }
  | { readonly type: 'tick' }

export type ReportOutcome<T extends ReportTypes> =
  /** The item has its final result. */
  | { readonly type: 'settled'; readonly item: T['item']; readonly result: T['result'] }
  /** The item is obsolete: a newer item has replaced it, or the controller will never accept it. */
  | { readonly type: 'dropped'; readonly item: T['item'] }
  /** The response has a temporary error for the item, or no result. The item is sent again. */
  | { readonly type: 'failed'; readonly item: T['item']; readonly result: T['result'] | undefined }
  /** The controller has refused the whole request. All of its items are sent again. */
  | { readonly type: 'refused'; readonly errorCode: number }

export type OutboxEffect<T extends ReportTypes> =
  ReportOutcome<T> | { readonly type: 'send'; readonly request: T['request'] }

/**
 * Batches reports for the controller, at most one per partition, in order of arrival. One request is in flight at a
 * time. An item is sent again, with growing pauses, until it is settled or dropped.
 */
export class ControllerOutbox<T extends ReportTypes> implements Machine<OutboxEvent<T>, OutboxEffect<T>> {
  readonly #rules: ReportRules<T>
  readonly #backOff: BackOff
  /** All unresolved items by partition, including those in flight. */
  readonly #items = new Map<string, T['item']>()
  /** The items of the request in flight; empty if there is no such request. */
  #sent: T['item'][] = []
  /** The end of the pause after a failure; Infinity if there is no pause. */
  #retryAt: Millis = Infinity

  constructor(rules: ReportRules<T>) {
    this.#rules = rules
    this.#backOff = new BackOff(rules.backOff)
  }

  get deadline(): Millis {
    return this.#retryAt
  }

  get size(): number {
    return this.#items.size
  }

  step(event: OutboxEvent<T>, now: Millis): readonly OutboxEffect<T>[] {
    const effects: OutboxEffect<T>[] = []
    switch (event.type) {
      case 'submit':
        this.#submit(event.item, effects)
        break
      case 'response':
      case 'failure':
        if (event.type === 'response' && this.#settle(event.response, effects)) this.#backOff.reset()
        else this.#retryAt = now + this.#backOff.next()
        this.#sent = []
        break
      case 'tick':
        if (now >= this.#retryAt) this.#retryAt = Infinity
    }
    if (this.#sent.length === 0 && this.#retryAt === Infinity && this.#items.size > 0) {
      this.#sent = [...this.#items.values()].slice(0, this.#rules.itemsMax)
      effects.push({ type: 'send', request: this.#rules.buildRequest(this.#sent) })
    }
    return effects
  }

  #submit(item: T['item'], effects: OutboxEffect<T>[]): void {
    const { duplicateResult } = this.#rules
    const key = partitionKey(item.topicId, item.partition)
    const earlier = this.#items.get(key)
    if (earlier !== undefined && duplicateResult !== undefined) {
      effects.push({ type: 'settled', item, result: duplicateResult })
      return
    }
    if (earlier !== undefined) effects.push({ type: 'dropped', item: earlier })
    this.#items.delete(key)
    this.#items.set(key, item)
  }

  /** Applies a response to the items in flight. Returns false if any of them has failed. */
  #settle(response: T['response'], effects: OutboxEffect<T>[]): boolean {
    if (response.errorCode !== ErrorCode.NONE) {
      effects.push({ type: 'refused', errorCode: response.errorCode })
      return false
    }
    const findResult = this.#rules.indexResults(response)
    for (const item of this.#sent) {
      const result = findResult(item)
      const type = result === undefined ? 'failed' : this.#rules.classify(result)
      if (type !== 'failed') {
        const key = partitionKey(item.topicId, item.partition)
        // Skip an item that was replaced while the request was in flight. It is already reported as dropped.
        if (this.#items.get(key) !== item) continue
        this.#items.delete(key)
      }
      effects.push({ type, item, result })
    }
    return effects.every(({ type }) => type !== 'failed')
  }
}

export function partitionKey(topicId: string, partition: number): string {
  return `${topicId}:${partition}`
}
