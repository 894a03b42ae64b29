import { strict as assert } from 'node:assert'
import type { Millis } from '../../runtime/ports.js'
import type { RecordOrigin, ShardEvent, ShardMachine } from '../shard-machine.js'
import { completed, fenced } from './next-metadata.js'
import { add, end, initialize, verify } from './producer-commands.js'
import { type TransactionRecord, transactionRecord } from './records.js'
import { describe, list } from './transaction-admin.js'
import type {
  CompleteCommand,
  SweepCommand,
  SweepResponse,
  TransactionCommand,
  TransactionDecision,
  TransactionResponse,
  TransactionResponses,
} from './transaction-commands.js'
import {
  append,
  decide,
  decisionOf,
  log,
  NO_TIMEOUT_MS,
  type Transaction,
  type TransactionEffect,
  type TransactionParts,
  type TransactionTurn,
  transactionBytes,
} from './transaction-turn.js'
import { isActive, isPrepared } from './transitions.js'

/** The maximum number of transactional ids to expire in one step, so that requests are not held up. */
const EXPIRED_AT_ONCE_MAX = 1000
/**
 * A transaction that starts further in the future was stamped by a wrong clock. It counts as timed out, because it
 * could otherwise block consumers until that date.
 */
const START_AHEAD_MS_MAX = 86_400_000

/** The transactional ids of one partition of `__transaction_state`. All of their state is in the log. */
export class TransactionMachine implements ShardMachine<TransactionCommand, TransactionResponse, TransactionRecord> {
  readonly #parts: TransactionParts
  readonly #transactions = new Map<string, Transaction>()
  readonly #active = new Map<string, Transaction>()
  /** The offset of the next record; -1 while loading. */
  #nextOffset = -1
  #expiryAt: Millis = Infinity

  constructor(parts: TransactionParts) {
    this.#parts = parts
  }

  /** When to look for expired transactional ids. */
  get deadline(): Millis {
    return this.#expiryAt
  }

  /** The transactions by transactional id, for tests and metrics. Callers must not change them. */
  get transactions(): ReadonlyMap<string, Transaction> {
    return this.#transactions
  }

  step(event: ShardEvent<TransactionCommand>, now: Millis): readonly TransactionEffect[] {
    if (event.type === 'loaded') {
      this.#nextOffset = this.#parts.log.endOffset
      this.#expiryAt = now + this.#parts.config.idExpirationCheckIntervalMs
      return []
    }
    const { config, partition, log, transactionVersion, account } = this.#parts
    // List the fields one by one, because an object spread would take several times as long as the rest of the step.
    const turn: TransactionTurn = {
      config,
      partition,
      log,
      transactionVersion,
      account,
      transactions: this.#transactions,
      active: this.#active,
      wallTimeMs: event.wallTimeMs,
      effects: [],
      nextOffset: this.#nextOffset,
    }
    if (event.type === 'tick') {
      const isOver = expire(turn)
      this.#expiryAt = now + (isOver ? this.#parts.config.idExpirationCheckIntervalMs : 0)
    } else {
      turn.effects.push({ type: 'response', ticket: event.ticket, response: carryOut(turn, event.command) })
    }
    return turn.effects
  }

  replay({ transactionalId, metadata }: TransactionRecord, { offset }: RecordOrigin): void {
    if (this.#nextOffset !== -1) {
      assert.equal(offset, this.#nextOffset, 'decisions are identified by the offset of their record')
      this.#nextOffset++
    }
    const { account } = this.#parts
    const before = this.#transactions.get(transactionalId)
    if (before !== undefined) {
      account.give(transactionBytes(transactionalId, before.metadata.partitions))
      // Deleting the entry moves the id to the end of the map, so that `expire` finds the oldest ids first.
      this.#transactions.delete(transactionalId)
      this.#active.delete(transactionalId)
    }
    if (metadata === null) return
    const transaction = { transactionalId, offset, metadata }
    account.take(transactionBytes(transactionalId, metadata.partitions))
    this.#transactions.set(transactionalId, transaction)
    if (isActive(metadata.state)) this.#active.set(transactionalId, transaction)
  }

  /** Does nothing, because `__transaction_state` has no transactional records. */
  replayMarker(): void {}

  close(): void {
    this.#parts.account.close()
  }
}

function carryOut(turn: TransactionTurn, command: TransactionCommand): TransactionResponse {
  switch (command.type) {
    case 'initialize':
      return initialize(turn, command)
    case 'add':
      return add(turn, command)
    case 'verify':
      return verify(turn, command)
    case 'end':
      return end(turn, command)
    case 'complete':
      return complete(turn, command)
    case 'sweep':
      return sweep(turn, command)
    case 'describe':
      return describe(turn, command.transactionalId)
    case 'list':
      return list(turn, command)
  }
}

/** Marks a transaction as complete after its markers are written. Has no effect if it is complete already. */
function complete(turn: TransactionTurn, command: CompleteCommand): TransactionResponses['complete'] {
  const { transactionalId, decisionOffset } = command
  const transaction = turn.active.get(transactionalId)
  if (transaction?.offset === decisionOffset) {
    append(turn, transactionalId, completed(transaction.metadata, turn.wallTimeMs))
  }
  return null
}

/** Aborts transactions that have timed out, and lists all transactions whose markers must be written. */
function sweep(turn: TransactionTurn, { newProducerIds }: SweepCommand): SweepResponse {
  const decisions: TransactionDecision[] = []
  let producerIdsUsed = 0
  let producerIdsNeeded = 0
  for (const transaction of turn.active.values()) {
    const { transactionalId, metadata } = transaction
    if (isPrepared(metadata.state)) {
      decisions.push(decisionOf(turn, transaction))
      continue
    }
    const { startMs, timeoutMs } = metadata
    const isOverdue = startMs + timeoutMs < turn.wallTimeMs || startMs > turn.wallTimeMs + START_AHEAD_MS_MAX
    if (timeoutMs === NO_TIMEOUT_MS || !isOverdue) continue
    const newProducerId = newProducerIds[producerIdsUsed] ?? null
    const next = fenced(metadata, turn.transactionVersion(), newProducerId, turn.wallTimeMs)
    if (next === null) {
      producerIdsNeeded++
      continue
    }
    if (next.nextProducerId !== -1) producerIdsUsed++
    const decision = decide(turn, transactionalId, next)
    if (decision === null) continue
    decisions.push(decision)
    log(turn, 'info', { transactionalId }, `aborting a transaction that has been open for more than ${timeoutMs} ms`)
  }
  return { decisions, producerIdsNeeded }
}

/** Removes a batch of expired transactional ids. Returns false if more expired ids may remain. */
function expire(turn: TransactionTurn): boolean {
  const updatedBefore = turn.wallTimeMs - (turn.log.expiryLagMs ?? 0) - turn.config.idExpirationMs
  const records: TransactionRecord[] = []
  for (const { transactionalId, metadata } of turn.transactions.values()) {
    // The ids are ordered oldest first, but do not stop at the first unexpired one: clock skew can disorder timestamps.
    if (isActive(metadata.state) || metadata.lastUpdateMs > updatedBefore) continue
    records.push(transactionRecord(transactionalId, null, 0))
    if (records.length === EXPIRED_AT_ONCE_MAX) break
  }
  if (records.length > 0) turn.effects.push({ type: 'append', records, atomic: false })
  return records.length < EXPIRED_AT_ONCE_MAX
}
