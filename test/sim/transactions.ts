import { PeerError } from '#src/peers/peer.js'
import type { Millis } from '#src/runtime/ports.js'
import { Violation } from './checkers/history.js'
import { findOpenTransaction } from './checkers/open-transactions.js'
import { outputValue } from './checkers/transactions.js'
import type { ClusterClient } from './client/cluster-client.js'
import { NO_MISTAKES, Processor, type ProcessorOptions } from './client/processor.js'
import { LATEST, listed, READ_COMMITTED, readAll, SimReader } from './client/reader.js'
import { Crash, Fenced, MustAbort, TransactionalProducer } from './client/transactional-producer.js'
import { until } from './client/until.js'
import { INPUT_TOPIC, OUTPUT_TOPIC, type TransactionPlan } from './plan.js'
import type { World } from './world.js'

const SLEEPER = 'sleeper'
/**
 * Each client that crashes on purpose stops its group for a session timeout, so an unlucky series of them can use up
 * the time for progress on a healthy cluster. New clients make no mistakes once no commit has come for this long.
 */
const MISTAKES_MS_MAX: Millis = 45_000

type Program = (client: ClusterClient) => () => Promise<void>

/** The clients of a run that use transactions, and the checks of their results. */
export class TransactionRun {
  readonly #world: World
  readonly #plan: TransactionPlan
  /** Readers of the output with read_committed. */
  readonly #readers: SimReader[] = []
  readonly #processors: Processor[] = []

  /** A producer whose transaction must time out. */
  #sleeper: TransactionalProducer | null = null

  constructor(world: World, plan: TransactionPlan) {
    this.#world = world
    this.#plan = plan
  }

  /** Adds the clients. */
  start(add: (name: string, program: Program) => void, isOver: () => boolean): void {
    const world = this.#world
    for (let partition = 0; partition < this.#plan.outputPartitions; partition++) {
      add(`c-${OUTPUT_TOPIC}-${partition}`, client => {
        const reader = new SimReader(world, client, OUTPUT_TOPIC, partition, READ_COMMITTED)
        this.#readers.push(reader)
        return () => reader.run(isOver)
      })
    }
    this.#plan.processors.forEach((options, index) => {
      add(`x${index}`, client => {
        const processor = new Processor(world, client, options)
        this.#processors.push(processor)
        return () => processor.run(isOver)
      })
    })
    if (world.plan.faults.has('late markers and verifications'))
      add('quitter', client => () => this.#quit(client, isOver))
  }

  /** Producers of the old protocol abort while their only batch is under way. No successor cleans up after them. */
  async #quit(client: ClusterClient, isOver: () => boolean): Promise<void> {
    const { transactions } = this.#world
    for (let number = 0; !isOver() && !transactions.isVoid; number++) {
      const t = `quitter${number}`
      const options = { transactionalId: t, transactionVersion: 0, timeoutMs: 5000, crashOneIn: Infinity }
      const producer = new TransactionalProducer(this.#world, client, options, t)
      const values = [outputValue(t, 0, 'given up')]
      transactions.add({ e: 'transaction', t, values: { [`${OUTPUT_TOPIC}-0`]: values }, offsets: {} })
      await succeeds(producer.initialize().then(() => producer.send(OUTPUT_TOPIC, 0, values, t))).catch(error => {
        if (!(error instanceof Crash) && !(error instanceof Violation && transactions.isVoid)) throw error
      })
      await client.pause(1000)
    }
  }

  /**
   * Call when the faults have ended. The returned function says what has made no progress since then. Nothing can be
   * expected after a disaster.
   */
  expectProgress(): () => string[] {
    const { transactions, history } = this.#world
    const { commits } = transactions
    for (const processor of this.#processors) {
      processor.endMistakesAfter(MISTAKES_MS_MAX, () => transactions.commits === commits)
    }
    const ends = this.#readers.map(({ partition }) => history.partition(OUTPUT_TOPIC, partition).end)
    return () => {
      if (transactions.isVoid) return []
      const stuck = this.#readers.filter(({ position }, i) => position < ends[i]!)
      const names = stuck.map(({ partition, position }) => {
        return `the last stable offset advances: ${OUTPUT_TOPIC}-${partition} is read only up to ${position}`
      })
      return transactions.commits > commits ? names : [...names, 'no transaction was committed']
    }
  }

  /** Processes the rest of the input with clients that make no mistakes. */
  async processRest(director: ClusterClient, limitMs: Millis): Promise<void> {
    const world = this.#world
    const { transactions } = world
    const { clock } = director
    const deadline = clock.now() + limitMs
    await this.#abandonTransaction()
    const ends = await this.#inputEnds(director, deadline)
    const rest = () => [...ends].filter(([partition, end]) => (transactions.reached.get(partition) ?? 0) < end)
    const { processors } = this.#plan
    const [first] = processors
    // A new member of the group gets all partitions when the sessions of the others have expired. Nobody uses their
    // transactional ids again, so their transactions must time out.
    const all: readonly ProcessorOptions[] =
      first!.partition === null ? [{ ...first!, transactionalId: 'last' }] : processors
    const isOver = () => rest().length === 0 || clock.now() > deadline
    await Promise.all(
      all.map((options, index) => {
        return new Processor(world, world.client(`last${index}`), { ...options, ...NO_MISTAKES, recordsMax: 100 }).run(
          isOver,
        )
      }),
    )
    if (transactions.isVoid || rest().length === 0) return
    throw new Violation(`exactly once: ${JSON.stringify(rest())} was not processed within ${limitMs} ms`)
  }

  /** No successor aborts this transaction, so only its timeout can. */
  async #abandonTransaction(): Promise<void> {
    const world = this.#world
    if (world.transactions.isVoid) return
    const options = { ...this.#plan.processors[0]!, transactionalId: SLEEPER, timeoutMs: 1000, crashOneIn: Infinity }
    const producer = new TransactionalProducer(world, world.client(SLEEPER), options)
    const values = [outputValue(SLEEPER, 0, 'abandoned')]
    world.transactions.add({ e: 'transaction', t: SLEEPER, values: { [`${OUTPUT_TOPIC}-0`]: values }, offsets: {} })
    if (await succeeds(producer.initialize().then(() => producer.send(OUTPUT_TOPIC, 0, values))))
      this.#sleeper = producer
  }

  async #expectSleeperFenced(): Promise<void> {
    const sent = this.#sleeper?.send(OUTPUT_TOPIC, 0, [outputValue(SLEEPER, 1, 'late')])
    if (sent === undefined || !(await succeeds(sent))) return
    throw new Violation('fenced producers write nothing: a producer went on after its transaction had timed out')
  }

  async #inputEnds(director: ClusterClient, deadline: Millis): Promise<ReadonlyMap<string, number>> {
    const ends = new Map<string, number>()
    for (let partition = 0; partition < this.#plan.inputPartitions; partition++) {
      const name = `${INPUT_TOPIC}-${partition}`
      const end = await until(director, deadline, `the end of ${name} is unknown`, async () => {
        await director.refresh([INPUT_TOPIC])
        const leader = await director.leaderOf(INPUT_TOPIC, partition, () => director.clock.now() > deadline)
        return leader === null ? null : listed(director, INPUT_TOPIC, partition, leader, LATEST)
      })
      ends.set(name, end)
    }
    return ends
  }

  /** All transactions must end, and the committed output must match the input. */
  async check(director: ClusterClient, limitMs: Millis): Promise<void> {
    const world = this.#world
    const { transactions, fencing, coverage } = world
    const deadline = director.clock.now() + limitMs
    let open: string | null = 'not asked'
    while (!transactions.isVoid && open !== null) {
      open = await findOpenTransaction(world, director).catch(messageOf)
      if (open !== null && director.clock.now() > deadline) throw new Violation(`no transaction stays open: ${open}`)
      if (open !== null) await director.pause(200)
    }
    if (transactions.isVoid) return coverage.count('transactions not checked after a disaster')
    await this.#expectSleeperFenced()
    const { outputPartitions, inputPartitions } = this.#plan
    const outputs = await this.#values(director, OUTPUT_TOPIC, outputPartitions, deadline)
    transactions.checkAll(outputs, await this.#values(director, INPUT_TOPIC, inputPartitions, deadline))
    const nodeIds = world.nodes.map(({ id }) => id)
    fencing.checkAll(world.logs, nodeIds)
    coverage.count('transactions checked')
  }

  /** Everything that a consumer with read_committed gets, by partition and offset. */
  async #values(
    director: ClusterClient,
    topic: string,
    partitions: number,
    deadline: Millis,
  ): Promise<ReadonlyMap<string, ReadonlyMap<number, string>>> {
    const found = new Map<string, ReadonlyMap<number, string>>()
    for (let partition = 0; partition < partitions; partition++) {
      const name = `${topic}-${partition}`
      const { values } = await until(director, deadline, `cannot read ${name} to its end`, async () => {
        await director.refresh([topic])
        return readAll(director, topic, partition, true, READ_COMMITTED)
      })
      found.set(name, values)
    }
    return found
  }
}

async function succeeds(step: Promise<void>): Promise<boolean> {
  try {
    await step
    return true
  } catch (error) {
    if (error instanceof Fenced || error instanceof MustAbort) return false
    throw error
  }
}

function messageOf(error: unknown): string {
  if (error instanceof PeerError) return error.message
  throw error
}
