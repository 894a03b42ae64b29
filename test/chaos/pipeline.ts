import { setTimeout as pause } from 'node:timers/promises'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import { History } from '../sim/checkers/history.js'
import type { TransactionEvent } from '../sim/checkers/transactions.js'
import { ClusterClient } from '../sim/client/cluster-client.js'
import { PROCESSOR_GROUP, Processor, type ProcessorOptions } from '../sim/client/processor.js'
import type { ProcessorWorld } from '../sim/client/transactional-producer.js'
import { SimProcess } from '../sim/process.js'
import { SeededRandom } from '../support/random.js'
import type { ChaosEvent } from './history.js'

export const INPUT_PARTITIONS = 2
export const OUTPUT_PARTITIONS = 3

/** Clients for each input partition. Together they use both versions of the protocol. */
const PROCESSORS = Array.from({ length: INPUT_PARTITIONS }, (_, partition): ProcessorOptions => {
  return {
    transactionalId: `processor-${partition}`,
    partition,
    outputPartitions: OUTPUT_PARTITIONS,
    transactionVersion: partition % 2 === 0 ? 2 : 0,
    timeoutMs: 5000,
    recordsMax: 500,
    abortOneIn: 10,
    crashOneIn: 100,
    stallOneIn: 100,
    doubleOneIn: 3,
  }
})

/** Gives the simulator's transactional clients real connections. They report their transactions under `group`. */
export function createWorld(
  group: string,
  addresses: readonly string[],
  random: SeededRandom,
  say: (event: ChaosEvent) => void,
  isKafka = false,
): ProcessorWorld {
  const network = createNodeNetwork()
  const clock = { ...createNodeClock(), sleep: pause }
  const bootstrap = addresses.map(address => {
    const [host = '', port = ''] = address.split(':')
    return { host, port: Number(port) }
  })
  return {
    transactions: {
      isVoid: false,
      add: (event: TransactionEvent) => say({ e: 'processing', group, event }),
    },
    fencing: { started: () => {} },
    history: new History(),
    coverage: { count: () => {} },
    logsDebug: false,
    isKafka,
    note: () => {},
    client: name => {
      const process = new SimProcess(name, () => {})
      return new ClusterClient(process, clock, network, new SeededRandom(random.below(2 ** 31)), bootstrap)
    },
  }
}

/**
 * The clients of the simulator that process the input topic exactly once, with real connections. They crash, abort and
 * fence each other.
 */
export class Pipeline {
  readonly #world: ProcessorWorld
  #isOver = false

  constructor(addresses: readonly string[], random: SeededRandom, say: (event: ChaosEvent) => void, isKafka = false) {
    this.#world = createWorld(PROCESSOR_GROUP, addresses, random, say, isKafka)
  }

  /** Runs until it is stopped. Some clients leave an open transaction. */
  async run(): Promise<void> {
    const world = this.#world
    const all = PROCESSORS.map(options => {
      const host = world.client(options.transactionalId, options.transactionalId)
      return new Processor(world, host, options).run(() => this.#isOver)
    })
    await Promise.all(all)
  }

  stop(): void {
    this.#isOver = true
  }
}
