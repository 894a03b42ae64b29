import { StateBudget } from '#src/coordinator/state-budget.js'
import type {
  EndCommand,
  IdentityResponse,
  InitializeCommand,
  TransactionCommand,
  TransactionDecision,
  TransactionResponse,
} from '#src/coordinator/transaction/transaction-commands.js'
import type { ProducerIdentity } from '#src/coordinator/transaction/transaction-coordinator.js'
import { TransactionMachine } from '#src/coordinator/transaction/transaction-machine.js'
import type { TransactionConfig } from '#src/coordinator/transaction/transaction-turn.js'
import { SeededRandom } from '../../../support/random.js'
import type { Step } from '../step.js'
import { add, end, init, of, topicsOf, untilState } from './producer.js'

const TOPIC = 'txn-random'
const IDS = ['random-0', 'random-1', 'random-2', 'random-3']

/**
 * Random requests of producers, many of them fenced. Our coordinator predicts which identities the producers get, and
 * the state to wait for while markers are being written. If it is wrong, the responses differ.
 */
export function randomSteps(seed: number, count: number): Step[] {
  const producers = new RandomProducers(new SeededRandom(seed))
  for (let index = 0; index < count; index++) producers.act()
  return [...topicsOf({ [TOPIC]: 3 }), ...producers.steps]
}

class RandomProducers {
  readonly #random: SeededRandom
  readonly #log = { batchBytesMax: 1e6, endOffset: 0, leaderEpoch: 0 }
  readonly #machine = new TransactionMachine({
    config: {} as TransactionConfig,
    partition: 0,
    log: this.#log,
    transactionVersion: () => 2,
    account: new StateBudget(1e9).open(),
  })
  /** The identities that were given to each transactional id. The latest is the last. */
  readonly #identities = new Map<string, ProducerIdentity[]>(IDS.map(id => [id, []]))
  #producerIds = 0
  readonly steps: Step[] = []

  constructor(random: SeededRandom) {
    this.#random = random
    this.#machine.step({ type: 'loaded', wallTimeMs: 0 }, 0)
  }

  act(): void {
    const id = this.#random.pick(IDS)
    const producer = this.#someIdentity(id)
    const dice = this.#random.below(100)
    if (producer === null || dice < 20) this.#initialize(id, dice < 10 ? null : producer)
    else if (dice < 60) this.#add(id, producer)
    else this.#end(id, producer)
  }

  /** Mostly the current identity of a producer; sometimes an older one, or one that nobody has. */
  #someIdentity(id: string): ProducerIdentity | null {
    const identities = this.#identities.get(id)!
    const dice = this.#random.below(20)
    const identity = identities.at(dice < 15 ? -1 : -1 - this.#random.below(4)) ?? identities.at(-1)
    if (identity === undefined) return null
    return dice === 19 ? { ...identity, producerEpoch: identity.producerEpoch + 1 } : identity
  }

  #initialize(id: string, expected: ProducerIdentity | null): void {
    const command = {
      type: 'initialize',
      transactionalId: id,
      timeoutMs: 800_000,
      expected,
      newProducerId: null,
    } as const
    const more = expected === null ? {} : { producerId: `$${id}`, producerEpoch: expected.producerEpoch }
    const step = this.#identities.get(id)!.length === 0 ? { save: { [id]: '/producerId' } } : {}
    this.#identify(command, init(5, id, more, step))
  }

  /** Brokers add partitions for clients with transaction version 2, and verify those of others. */
  #add(id: string, producer: ProducerIdentity): void {
    const topics = [of(TOPIC, this.#random.below(3))]
    const version = this.#random.pick([3, 5])
    const verifyOnly = version === 5 && this.#random.below(3) === 0
    const transactionVersion = version === 5 ? 2 : 0
    if (!verifyOnly) this.#submit({ type: 'add', transactionalId: id, ...producer, topics, transactionVersion })
    this.steps.push(add(version, id, producer.producerEpoch, topics, { verifyOnly }))
  }

  #end(id: string, producer: ProducerIdentity): void {
    const result = this.#random.pick(['commit', 'abort'] as const)
    const version = this.#random.pick([4, 5])
    const how = { isCommit: result === 'commit', transactionVersion: version === 5 ? 2 : 0, newProducerId: null }
    this.#identify(
      { type: 'end', transactionalId: id, ...producer, ...how },
      end(version, id, producer.producerEpoch, result),
    )
  }

  #identify(command: InitializeCommand | EndCommand, step: Step): void {
    this.steps.push(step)
    const response = this.#submit(command) ?? this.#submit({ ...command, newProducerId: this.#producerIds++ })
    const { producerId, producerEpoch, decision } = response as IdentityResponse
    if (producerId !== -1) this.#identities.get(command.transactionalId)!.push({ producerId, producerEpoch })
    if (decision !== null) this.#complete(decision)
  }

  #complete({ order: { transactionalId }, offset }: TransactionDecision): void {
    this.#submit({ type: 'complete', transactionalId, decisionOffset: offset })
    this.steps.push(untilState(transactionalId, this.#machine.transactions.get(transactionalId)!.metadata.state))
  }

  #submit(command: TransactionCommand): TransactionResponse {
    let response: TransactionResponse = null
    for (const effect of this.#machine.step({ type: 'command', ticket: 0, command, wallTimeMs: 0 }, 0)) {
      if (effect.type === 'response') response = effect.response
      if (effect.type !== 'append') continue
      for (const record of effect.records) {
        this.#machine.replay(record, { offset: this.#log.endOffset++, producerId: -1 })
      }
    }
    return response
  }
}
