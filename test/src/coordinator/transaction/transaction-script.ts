/** A transaction machine driven by the lines of a transcript; see `commandOf` for the requests. */

import assert from 'node:assert/strict'
import { errorName } from '#protocol/errors.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
import type { TopicPartitions } from '#src/coordinator/transaction/marker-order.js'
import { partitionSet } from '#src/coordinator/transaction/partition-set.js'
import {
  decodeTransactionRecord,
  type TransactionRecord,
  transactionRecord,
} from '#src/coordinator/transaction/records.js'
import type {
  IdentityResponse,
  SweepResponse,
  TransactionCommand,
  TransactionDecision,
  TransactionResponse,
  VerifiedTopic,
} from '#src/coordinator/transaction/transaction-commands.js'
import type {
  ListedTransaction,
  ProducerIdentity,
  TransactionSummary,
} from '#src/coordinator/transaction/transaction-coordinator.js'
import { TransactionMachine } from '#src/coordinator/transaction/transaction-machine.js'
import {
  NO_TIMEOUT_MS,
  type TransactionConfig,
  type TransactionEffect,
} from '#src/coordinator/transaction/transaction-turn.js'
import type { TransactionState } from '#src/coordinator/transaction/transitions.js'
import type { Run } from '../../../support/transcript.js'
import { parseCommand } from '../../../support/transcript.js'

const WALL_START = 1_700_000_000_000
/** The producer ids that the machine gets when it needs one. */
const FIRST_NEW_ID = 1000

type Writable<T> = { -readonly [K in keyof T]: T[K] }
type Words = ReadonlyMap<string, string>

export const TRANSACTION_CONFIG: TransactionConfig = {
  timeoutMsMax: 900_000,
  timeoutCheckIntervalMs: 10_000,
  idExpirationMs: 604_800_000,
  idExpirationCheckIntervalMs: 3_600_000,
  isTwoPhaseCommitEnabled: false,
}

/** Begins a script: each call runs one line. */
export function transactionScript(): Run {
  const script = new TransactionScript()
  return command => script.run(command)
}

class TransactionScript {
  readonly #config: Writable<TransactionConfig> = { ...TRANSACTION_CONFIG }
  readonly #log = { batchBytesMax: 1_048_588, endOffset: 0, leaderEpoch: 5, expiryLagMs: 0 }
  #budget = new StateBudget(100_000_000)
  #machine!: TransactionMachine
  #transactionVersion = 2
  #now = 0
  #ticket = 0
  #ids = FIRST_NEW_ID
  #showsLog = false
  /** The last decision about each transactional id. */
  readonly #decisions = new Map<string, TransactionDecision>()
  readonly #records: TransactionRecord[] = []
  #lines: string[] = []

  constructor() {
    this.#start()
  }

  run(line: string): readonly string[] {
    this.#lines = []
    this.#dispatch(...parseCommand(line))
    return this.#lines
  }

  #dispatch(verb: string, plain: readonly string[], words: Words): void {
    switch (verb) {
      case 'config':
        for (const [name, value] of words) this.#configure(name, value)
        break
      case 'advance':
        this.#advance(Number(plain[0]))
        break
      case 'reload':
        this.#start()
        break
      case 'given':
        this.#append(givenRecord(plain, words, WALL_START + this.#now + Number(words.get('ahead') ?? 0)))
        break
      case 'written': {
        const decision = this.#decisions.get(plain[0]!)
        assert(decision !== undefined, `no decision about ${plain[0]}`)
        this.#submit({ type: 'complete', transactionalId: plain[0]!, decisionOffset: decision.offset })
        break
      }
      case 'memory':
        this.#lines.push(`${this.#budget.bytes} bytes`)
        break
      case 'state':
        this.#state(plain[0] ?? '')
        break
      default:
        this.#submit(commandOf(verb, plain, words))
    }
  }

  #configure(name: string, value: string): void {
    if (name === 'batchBytesMax' || name === 'expiryLagMs') this.#log[name] = Number(value)
    else if (name === 'stateBytesMax') this.#start(new StateBudget(Number(value)))
    else if (name === 'log') this.#showsLog = value === 'on'
    else if (name === 'version') this.#transactionVersion = Number(value)
    else Object.assign(this.#config, { [name]: Number(value) })
  }

  /** A machine that has replayed the log. */
  #start(budget = new StateBudget(this.#budget.bytesMax)): void {
    this.#budget = budget
    this.#machine = new TransactionMachine({
      config: this.#config,
      partition: 3,
      log: this.#log,
      transactionVersion: () => this.#transactionVersion,
      account: budget.open(),
    })
    for (const [offset, { key, value }] of this.#records.entries()) {
      this.#machine.replay(decodeTransactionRecord(key, value)!, { offset, producerId: -1 })
    }
    this.#apply(this.#machine.step({ type: 'loaded', wallTimeMs: WALL_START + this.#now }, this.#now))
  }

  /** Submits a command, and again with a new producer id if the machine needs one. */
  #submit(command: TransactionCommand): void {
    const ticket = ++this.#ticket
    const wallTimeMs = WALL_START + this.#now
    const response = this.#apply(this.#machine.step({ type: 'command', ticket, command, wallTimeMs }, this.#now))
    if ((command.type === 'initialize' || command.type === 'end') && response === null) {
      this.#lines.push(`#${ticket} needs a producer id`)
      this.#submit({ ...command, newProducerId: this.#ids++ })
    } else if (command.type === 'sweep' && (response as SweepResponse).producerIdsNeeded > 0) {
      this.#submit({ ...command, newProducerIds: [this.#ids++] })
    }
  }

  #advance(ms: number): void {
    const end = this.#now + ms
    while (this.#machine.deadline <= end) {
      this.#now = Math.max(this.#now, this.#machine.deadline)
      const before = this.#lines.length
      this.#apply(this.#machine.step({ type: 'tick', wallTimeMs: WALL_START + this.#now }, this.#now))
      if (this.#lines.length > before) this.#lines.splice(before, 0, `at ${this.#now}`)
    }
    this.#now = end
  }

  #apply(effects: readonly TransactionEffect[]): TransactionResponse {
    let response: TransactionResponse = null
    for (const effect of effects) {
      if (effect.type === 'append') {
        assert(effect.records.length > 0, 'a batch needs a record')
        for (const record of effect.records) this.#append(record)
      } else if (effect.type === 'response') {
        response = effect.response
        if (response !== null) this.#respond(effect.ticket, response)
      } else if (effect.type === 'log') {
        if (this.#showsLog) this.#lines.push(`${effect.level}: ${effect.message}`)
      } else {
        assert.fail('the machine refuses nothing')
      }
    }
    return response
  }

  #append(record: TransactionRecord): void {
    this.#lines.push(`append ${recordText(record)}`)
    this.#records.push(record)
    this.#log.endOffset = this.#records.length
    this.#machine.replay(record, { offset: this.#records.length - 1, producerId: -1 })
  }

  #respond(ticket: number, response: NonNullable<TransactionResponse>): void {
    this.#lines.push(`#${ticket} -> ${responseText(response)}`)
    const decisions = 'decisions' in response ? response.decisions : 'decision' in response ? [response.decision] : []
    for (const decision of decisions) {
      if (decision === null) continue
      this.#decisions.set(decision.order.transactionalId, decision)
      this.#lines.push(`  ${decisionText(decision)}`)
    }
  }

  #state(transactionalId: string): void {
    const transaction = this.#machine.transactions.get(transactionalId)
    if (transaction === undefined) {
      this.#lines.push('unknown')
      return
    }
    const { state, producerId, producerEpoch, lastProducerEpoch, timeoutMs } = transaction.metadata
    this.#lines.push(`${state} ${producerId}/${producerEpoch} last epoch ${lastProducerEpoch}, timeout ${timeoutMs} ms`)
  }
}

function sinceStart(timeMs: number): string {
  return timeMs === -1 ? '-1' : `+${timeMs - WALL_START}`
}

function topicsText(topics: readonly TopicPartitions[]): string {
  return `[${topics.map(({ name, partitions }) => `${name}:${partitions.join(',')}`).join(' ')}]`
}

function recordText({ transactionalId, metadata, value }: TransactionRecord): string {
  if (metadata === null) return `${transactionalId} tombstone`
  const { state, producerId, producerEpoch, previousProducerId, nextProducerId, partitions } = metadata
  const ids = [
    previousProducerId === producerId ? '' : ` previous=${previousProducerId}`,
    nextProducerId === -1 ? '' : ` next=${nextProducerId}`,
  ].join('')
  const times = `start=${sinceStart(metadata.startMs)} updated=${sinceStart(metadata.lastUpdateMs)}`
  const versions = `client=${metadata.clientTransactionVersion} v${value![1]}`
  const head = `${transactionalId} ${state} ${producerId}/${producerEpoch}${ids}`
  return `${head} ${topicsText(partitions.topics)} ${times} ${versions}`
}

function decisionText({ offset, order }: TransactionDecision): string {
  const { transactionalId, producerId, producerEpoch, isCommit, topics } = order
  const coordinator = `coordinator=${order.coordinatorPartition}/${order.coordinatorEpoch}`
  const what = `${isCommit ? 'commit' : 'abort'} ${transactionalId} ${producerId}/${producerEpoch}`
  return `markers: ${what} ${topicsText(topics)} ${coordinator} version=${order.transactionVersion} decided at ${offset}`
}

function responseText(response: NonNullable<TransactionResponse>): string {
  if (Array.isArray(response)) {
    const items = response as readonly (VerifiedTopic | ListedTransaction)[]
    return items.map(item => ('name' in item ? verifiedText(item) : listedText(item))).join(' ') || 'none'
  }
  if ('transactionState' in response) return describedText(response as TransactionSummary)
  if ('decisions' in response) {
    const needed = response.producerIdsNeeded === 0 ? '' : `, needs ${response.producerIdsNeeded} producer ids`
    return `${response.decisions.length} decided${needed}`
  }
  const { errorCode, producerId = -1, producerEpoch } = response as Partial<IdentityResponse>
  return `${errorName(errorCode!)}${producerId === -1 ? '' : ` ${producerId}/${producerEpoch}`}`
}

function verifiedText({ name, partitions }: VerifiedTopic): string {
  return partitions
    .map(({ partitionIndex, errorCode }) => `${name}-${partitionIndex}:${errorName(errorCode)}`)
    .join(' ')
}

function listedText({ transactionalId, producerId, transactionState }: ListedTransaction): string {
  return `${transactionalId}:${producerId}:${transactionState}`
}

function describedText(described: TransactionSummary): string {
  const { errorCode, transactionalId, transactionState, producerId, producerEpoch, topics } = described
  if (errorCode !== 0) return `${transactionalId} ${errorName(errorCode)}`
  const times = `timeout=${described.transactionTimeoutMs} start=${sinceStart(described.transactionStartTimeMs)}`
  return `${transactionalId} ${transactionState} ${producerId}/${producerEpoch} ${times} ${topicsText(topics)}`
}

/** `t-0 t-1 u-0` as topics. */
function topicsOf(words: readonly string[]): readonly TopicPartitions[] {
  return words.map(word => {
    const at = word.lastIndexOf('-')
    return { name: word.slice(0, at), partitions: [Number(word.slice(at + 1))] }
  })
}

/** `1000/2`: producer id and epoch. */
function identityOf(text: string): ProducerIdentity {
  const [producerId, producerEpoch] = text.split('/').map(Number)
  return { producerId: producerId!, producerEpoch: producerEpoch! }
}

/** A record as another coordinator has written it: `given ID STATE producer=ID/EPOCH [previous=ID] [ahead=MS] [t-0...]`. */
function givenRecord([transactionalId, state, ...partitions]: readonly string[], words: Words, wallTimeMs: number) {
  const identity = identityOf(words.get('producer')!)
  const metadata = {
    ...identity,
    state: state as TransactionState,
    previousProducerId: Number(words.get('previous') ?? identity.producerId),
    nextProducerId: -1,
    lastProducerEpoch: -1,
    timeoutMs: Number(words.get('timeout') ?? 60_000),
    partitions: partitionSet(topicsOf(partitions)),
    startMs: state === 'Empty' ? -1 : wallTimeMs,
    lastUpdateMs: wallTimeMs,
    clientTransactionVersion: Number(words.get('client') ?? 0),
  }
  return transactionRecord(transactionalId!, metadata, 1)
}

/**
 * init ID [timeout=MS] [expected=PRODUCER/EPOCH]
 * add ID PRODUCER/EPOCH topic-partition... [client=VERSION]
 * verify ID PRODUCER/EPOCH topic-partition...
 * commit ID PRODUCER/EPOCH [client=VERSION] | abort ID PRODUCER/EPOCH [client=VERSION]
 * complete ID offset=OFFSET | sweep [ids=1,2]
 * describe ID | list [states=a,b] [producers=1,2] [duration=MS]
 */
function commandOf(verb: string, plain: readonly string[], words: Words): TransactionCommand {
  const [transactionalId = '', identity = '', ...partitions] = plain
  const request = { transactionalId, ...identityOf(identity) }
  const transactionVersion = Number(words.get('client') ?? 0)
  const given = (name: string) => (words.get(name) ?? '').split(',').filter(Boolean)
  switch (verb) {
    case 'init': {
      const expected = words.has('expected') ? identityOf(words.get('expected')!) : null
      const timeout = words.get('timeout') ?? 60_000
      const timeoutMs = timeout === 'none' ? NO_TIMEOUT_MS : Number(timeout)
      return { type: 'initialize', transactionalId, timeoutMs, expected, newProducerId: null }
    }
    case 'add':
      return { type: 'add', ...request, topics: topicsOf(partitions), transactionVersion }
    case 'verify':
      return { type: 'verify', ...request, topics: topicsOf(partitions) }
    case 'commit':
    case 'abort':
      return { type: 'end', ...request, isCommit: verb === 'commit', transactionVersion, newProducerId: null }
    case 'complete':
      return { type: 'complete', transactionalId, decisionOffset: Number(words.get('offset')) }
    case 'sweep':
      return { type: 'sweep', newProducerIds: given('ids').map(Number) }
    case 'describe':
      return { type: 'describe', transactionalId }
    case 'list': {
      const states = words.has('states') ? new Set(given('states')) : null
      const producerIds = new Set(given('producers').map(Number))
      return { type: 'list', states, producerIds, durationMs: Number(words.get('duration') ?? -1) }
    }
    default:
      throw new Error(`no such command: ${verb}`)
  }
}
