import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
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
} from '#src/coordinator/transaction/transaction-commands.js'
import type { ProducerIdentity } from '#src/coordinator/transaction/transaction-coordinator.js'
import { TransactionMachine } from '#src/coordinator/transaction/transaction-machine.js'
import { NO_TIMEOUT_MS, transactionBytes } from '#src/coordinator/transaction/transaction-turn.js'
import { isPrepared } from '#src/coordinator/transaction/transitions.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

const CONFIG = {
  timeoutMsMax: 900_000,
  timeoutCheckIntervalMs: 10_000,
  idExpirationMs: 500_000,
  idExpirationCheckIntervalMs: 60_000,
  isTwoPhaseCommitEnabled: true,
}
const IDS = ['a', 'b', 'c']
const TOPICS = ['t', 'u', 'orders']

class World {
  readonly #random: SeededRandom
  readonly #log = { batchBytesMax: 1_048_588, endOffset: 0, leaderEpoch: 0 }
  #budget = new StateBudget(1e9)
  #machine: TransactionMachine
  #transactionVersion = 0
  #now = 0
  #producerIds = 0
  readonly records: TransactionRecord[] = []
  /** The identities that producers have, some of them fenced. */
  readonly #identities = new Map<string, ProducerIdentity[]>(IDS.map(id => [id, []]))
  readonly #decisions: TransactionDecision[] = []
  /** The highest epoch of each producer id. */
  readonly #epochs = new Map<number, number>()
  completed = 0

  constructor(random: SeededRandom) {
    this.#random = random
    this.#machine = this.#loaded()
  }

  #replayed(budget: StateBudget): TransactionMachine {
    const transactionVersion = () => this.#transactionVersion
    const parts = { config: CONFIG, partition: 0, log: this.#log, transactionVersion, account: budget.open() }
    const machine = new TransactionMachine(parts)
    for (const [offset, { key, value }] of this.records.entries()) {
      machine.replay(decodeTransactionRecord(key, value)!, { offset, producerId: -1 })
    }
    return machine
  }

  #loaded(): TransactionMachine {
    this.#budget = new StateBudget(1e9)
    const machine = this.#replayed(this.#budget)
    machine.step({ type: 'loaded', wallTimeMs: this.#now }, this.#now)
    return machine
  }

  act(): void {
    const transactionalId = this.#random.pick(IDS)
    const dice = this.#random.below(100)
    if (dice < 2) this.#machine = this.#loaded()
    else if (dice < 3) this.#transactionVersion = Math.min(this.#transactionVersion + 1, 2)
    else if (dice < 5) this.#useUpEpochs(transactionalId)
    else if (dice < 15) this.#initialize(transactionalId)
    else if (dice < 50) this.#add(transactionalId)
    else if (dice < 75) this.#end(transactionalId)
    else if (dice < 95) this.#complete()
    else this.#sweep()
    this.#advance(this.#random.below(this.#random.below(40) === 0 ? 100_000 : 100))
  }

  /** Nobody uses the ids any more: everything ends. */
  quiet(): void {
    for (let round = 0; round < 3; round++) {
      this.#advance(1_000_000)
      this.#sweep()
      while (this.#decisions.length > 0) this.#complete()
    }
    this.#advance(1_000_000)
    assert.equal(this.#machine.transactions.size, 0, 'all transactional ids have expired')
  }

  #initialize(transactionalId: string): void {
    const expected = this.#random.below(2) === 0 ? null : this.#someIdentity(transactionalId)
    const timeoutMs = 1000 + this.#random.below(50_000)
    const command = { type: 'initialize', transactionalId, timeoutMs, expected, newProducerId: null } as const
    this.#learn(transactionalId, this.#identify(command), expected === null)
  }

  #add(transactionalId: string): void {
    const partitions = Array.from({ length: 1 + this.#random.below(4) }, () => this.#random.below(30))
    const topics = [{ name: this.#random.pick(TOPICS), partitions }]
    const transactionVersion = this.#random.pick([0, 2])
    this.#submit({ type: 'add', transactionalId, ...this.#someIdentity(transactionalId), topics, transactionVersion })
  }

  #end(transactionalId: string): void {
    const isCommit = this.#random.below(2) === 0
    const transactionVersion = this.#random.pick([0, 2])
    const identity = this.#someIdentity(transactionalId)
    const command = {
      type: 'end',
      transactionalId,
      ...identity,
      isCommit,
      transactionVersion,
      newProducerId: null,
    } as const
    this.#learn(transactionalId, this.#identify(command), false)
  }

  /** Markers are written, possibly for the second time. */
  #complete(): void {
    const index = this.#random.below(Math.max(1, this.#decisions.length))
    const decision = this.#decisions[index]
    if (decision === undefined) return
    if (this.#random.below(4) > 0) this.#decisions.splice(index, 1)
    const { transactionalId } = decision.order
    this.#submit({ type: 'complete', transactionalId, decisionOffset: decision.offset })
  }

  #sweep(): void {
    const response = this.#submit({ type: 'sweep', newProducerIds: [this.#producerIds++] }) as SweepResponse
    for (const decision of response.decisions) {
      const { metadata, offset } = this.#machine.transactions.get(decision.order.transactionalId)!
      assert(isPrepared(metadata.state))
      assert.equal(offset, decision.offset, 'a decision is identified by its record')
      this.#decisions.push(decision)
    }
  }

  /** Most epochs pass without anything of interest. */
  #useUpEpochs(transactionalId: string): void {
    const transaction = this.#machine.transactions.get(transactionalId)
    if (transaction?.metadata.state !== 'Empty' || transaction.metadata.producerEpoch > 32_700) return
    const metadata = { ...transaction.metadata, producerEpoch: 32_762, lastProducerEpoch: -1 }
    this.#append(transactionRecord(transactionalId, metadata, this.#transactionVersion))
    this.#identities.get(transactionalId)!.push(metadata)
  }

  #someIdentity(transactionalId: string): ProducerIdentity {
    const identities = this.#identities.get(transactionalId)!
    const dice = this.#random.below(20)
    const known = dice < 16 ? identities.at(-1) : identities.at(-1 - this.#random.below(4))
    const { producerId, producerEpoch } = known ?? { producerId: 7, producerEpoch: 0 }
    return dice === 19 ? { producerId, producerEpoch: producerEpoch + 1 } : { producerId, producerEpoch }
  }

  #learn(transactionalId: string, response: IdentityResponse, isNew: boolean): void {
    const { errorCode, producerId, producerEpoch } = response
    if (response.decision !== null) this.#decisions.push(response.decision)
    if (errorCode !== ErrorCode.NONE || producerId === -1) return
    const identities = this.#identities.get(transactionalId)!
    const isKnown = identities.some(each => each.producerId === producerId && each.producerEpoch === producerEpoch)
    if (isNew) assert(!isKnown, 'two producers never have the same identity')
    identities.push({ producerId, producerEpoch })
  }

  #identify(command: TransactionCommand & { readonly type: 'initialize' | 'end' }): IdentityResponse {
    const response = this.#submit(command) ?? this.#submit({ ...command, newProducerId: this.#producerIds++ })
    return response as IdentityResponse
  }

  #submit(command: TransactionCommand): TransactionResponse {
    const event = { type: 'command', ticket: 1, command, wallTimeMs: this.#now } as const
    let response: TransactionResponse | undefined
    for (const effect of this.#machine.step(event, this.#now)) {
      if (effect.type === 'append') for (const record of effect.records) this.#append(record)
      else if (effect.type === 'response') response = effect.response
    }
    assert(response !== undefined, 'each command has a response')
    return response
  }

  #advance(ms: number): void {
    const end = this.#now + ms
    while (this.#machine.deadline <= end) {
      this.#now = Math.max(this.#now, this.#machine.deadline)
      for (const effect of this.#machine.step({ type: 'tick', wallTimeMs: this.#now }, this.#now)) {
        if (effect.type === 'append') for (const record of effect.records) this.#append(record)
      }
    }
    this.#now = end
  }

  #append(record: TransactionRecord): void {
    const { transactionalId, metadata } = record
    const before = this.#machine.transactions.get(transactionalId)?.metadata
    if (metadata === null) {
      assert(before !== undefined && !isPrepared(before.state) && before.state !== 'Ongoing', 'only idle ids expire')
    } else {
      const { state, producerId, producerEpoch } = metadata
      const epoch = this.#epochs.get(producerId) ?? -1
      assert(producerEpoch >= epoch, `epoch ${producerEpoch} of producer ${producerId} comes after ${epoch}`)
      this.#epochs.set(producerId, producerEpoch)
      if (state === 'CompleteCommit') assert.equal(before?.state, 'PrepareCommit')
      if (state === 'CompleteAbort') assert.equal(before?.state, 'PrepareAbort')
      if (before !== undefined && isPrepared(before.state)) assert(state.startsWith('Complete'), 'decisions are final')
      if (state.startsWith('Complete')) this.completed++
    }
    this.records.push(record)
    this.#log.endOffset = this.records.length
    this.#machine.replay(record, { offset: this.records.length - 1, producerId: -1 })
  }

  /** Whatever has happened, the log has the whole state, and the memory is accounted for. */
  check(): void {
    const budget = new StateBudget(1e9)
    assert.deepEqual(storedState(this.#replayed(budget), this.records), storedState(this.#machine, this.records))
    let bytes = 0
    for (const { transactionalId, metadata } of this.#machine.transactions.values()) {
      bytes += transactionBytes(transactionalId, metadata.partitions)
      assert(metadata.timeoutMs < NO_TIMEOUT_MS)
    }
    assert.equal(this.#budget.bytes, bytes)
    assert.equal(budget.bytes, bytes)
  }
}

/** The state without what records do not contain: the last epoch and, in version 0, all that concerns KIP-890. */
function storedState(machine: TransactionMachine, records: readonly TransactionRecord[]): unknown {
  return [...machine.transactions.values()].map(({ transactionalId, offset, metadata }) => {
    const isFirstVersion = records[offset]!.value![1] === 0
    const newer = isFirstVersion ? { previousProducerId: -1, nextProducerId: -1, clientTransactionVersion: 0 } : {}
    return { transactionalId, offset, metadata: { ...metadata, lastProducerEpoch: -1, ...newer } }
  })
}

test('random producers: epochs never decrease, decisions are final, and the log has all state', () => {
  const seed = testSeed()
  let completed = 0
  for (let round = 0; round < 10; round++) {
    const random = new SeededRandom(seed + round)
    const world = new World(random)
    try {
      for (let step = 0; step < 2000; step++) {
        world.act()
        if (step % 200 === 0) world.check()
      }
      completed += world.completed
      world.quiet()
      world.check()
    } catch (error) {
      const message = `round ${round} (SEED=${seed + round} repeats it as round 0): ${(error as Error).message}`
      throw new Error(message, { cause: error })
    }
  }
  assert(completed > 500, `transactions were completed: ${completed}`)
})
