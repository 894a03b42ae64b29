import { ErrorCode } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import type { SeededRandom } from '../../support/random.js'
import { leaderOrIsrChanges } from '../checkers/demotions.js'
import { Violation } from '../checkers/history.js'
import { AcceptedRecords } from '../client/accepted-records.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { createTopic } from '../client/create-topic.js'
import { READ_UNCOMMITTED, readAll } from '../client/reader.js'
import { until } from '../client/until.js'
import { startNodes } from '../life-cycle.js'
import { asFailedAttempt } from '../sick/progress.js'
import type { World } from '../world.js'
import { WIDE_TOPIC } from './plan.js'

const ROUNDS = 8
const SETTLE_MS = 60_000
/** The pause between two records. It is short while a leader moves, so that the followers always lack some. */
const INTERVAL_MS = { moving: 15, calm: 300 }
/** The longest time for which a round freezes a node. A hand-over waits for longer than that. */
const FREEZE_MS_MAX = 1200
/** The longest pause of a writer: a frozen node, the election of a controller, and the client's own retries. */
const PAUSE_MS_MAX = 4000

/**
 * Moves the leaders of a healthy cluster in every planned way, while producers write with each kind of acks. No process
 * is killed and no link is cut, so every record that a producer was told is accepted must be there at the end.
 */
export class MovesRun {
  readonly #world: World
  readonly #random: SeededRandom
  #director!: ClusterClient
  #isMoving = false

  constructor(world: World) {
    this.#world = world
    this.#random = world.randomOf('moves')
  }

  run(): Promise<void> {
    startNodes(this.#world, false)
    this.#director = this.#world.client('director')
    return this.#world.spawn(this.#director.process, () => this.#direct())
  }

  async #direct(): Promise<void> {
    const world = this.#world
    await this.#settle(() => this.#findUnsettled())
    for (const topic of world.plan.topics) await createTopic(world, this.#director, topic)
    this.#delayLinks()
    const writers = world.plan.topics.flatMap(({ name, partitions }) =>
      Array.from({ length: partitions }, (_, index) => {
        const acks = [1, 0, -1][index]!
        return new AcceptedRecords(world, world.history.partition(name, index), {
          rule: 'no planned move drops a record',
          acks,
          intervalMs: () => (this.#isMoving ? INTERVAL_MS.moving : INTERVAL_MS.calm),
          acceptedOnce: 'confirmed',
        })
      }),
    )
    world.onCommitted = delta => {
      for (const { before, after, text } of leaderOrIsrChanges(delta)) {
        world.note('sim', text)
        if (after.leader !== before.leader) world.coverage.count('moves: leader moved')
      }
    }

    for (let round = 0; round < ROUNDS; round++) await this.#runRound()
    world.isHealed = true
    await Promise.all(writers.map(writer => writer.stop()))
    // The last records with acks=0 or acks=1 can be read only when they are committed.
    await this.#director.clock.sleep(1000)
    await this.#settle(() => this.#findUnsettled() ?? world.replicas.expectSameLogs())
    for (const writer of writers) await this.#check(writer)
  }

  /** Gives each link between nodes its own latency, so that the followers lag behind the leader, and each other. */
  #delayLinks(): void {
    const { nodes, network } = this.#world
    for (const from of nodes) {
      for (const to of nodes.filter(node => node !== from))
        network.way(from.hostName, to.hostName).baseMs = this.#random.pick([0.5, 2, 10, 30])
    }
  }

  /** Runs one move, or two at once. At most one of them is a restart. */
  async #runRound(): Promise<void> {
    const random = this.#random
    const { clock } = this.#director
    const requests = [() => this.#elect(), () => this.#reassign()]
    const moves = [
      random.pick([...requests, () => this.#restart()]),
      ...(random.below(3) === 0 ? [random.pick(requests)] : []),
    ]

    this.#isMoving = true
    await clock.sleep(400)
    if (random.below(2) === 0) random.pick(this.#world.nodes).pause(random.below(FREEZE_MS_MAX))
    await Promise.all(moves.map(move => clock.sleep(random.below(150)).then(move).catch(asFailedAttempt)))
    await clock.sleep(300)
    this.#isMoving = false
    await this.#settle(() => this.#findUnsettled())
  }

  #restart(): Promise<void> {
    const node = this.#random.pick(this.#world.nodes)
    const isController = node.id === this.#world.truth.leaderId
    this.#world.coverage.count(isController ? 'moves: restart of the active controller' : 'moves: restart')
    return node.stop()
  }

  /** Makes other replicas the preferred ones, and elects them. */
  async #elect(): Promise<void> {
    await this.#assign(replicas => [...replicas.slice(1), replicas[0]!])
    const request = { electionType: 0, topicPartitions: null, timeoutMs: 10_000 }
    const { replicaElectionResults } = await this.#director.ask(-1, ElectLeaders, 2, request)
    for (const { errorCode } of replicaElectionResults.flatMap(({ partitionResult }) => partitionResult))
      this.#world.coverage.count(errorCode === ErrorCode.NONE ? 'moves: elected' : 'moves: not elected')
  }

  /** Gives each partition random replicas, and sometimes cancels that at once. */
  async #reassign(): Promise<void> {
    const random = this.#random
    await this.#assign(({ length }) => {
      const ids = this.#world.brokers.map(({ id }) => id)
      return Array.from({ length }, () => ids.splice(random.below(ids.length), 1)[0]!)
    })
    this.#world.coverage.count('moves: reassignment')
    if (random.below(4) > 0) return
    await this.#director.clock.sleep(random.below(200))
    await this.#assign(() => null)
  }

  async #assign(targetOf: (replicas: readonly number[]) => number[] | null): Promise<void> {
    const { plan, truth } = this.#world
    const topics = plan.topics.map(({ name, replicationFactor }) => ({
      name,
      partitions: truth.image.topics.byName(name)!.partitions.map(({ replicas }, partitionIndex) => ({
        partitionIndex,
        replicas: targetOf(replicas.slice(0, replicationFactor)),
      })),
    }))
    await this.#director.ask(-1, AlterPartitionReassignments, 0, { timeoutMs: 10_000, topics })
  }

  #findUnsettled(): string | null {
    const { truth, nodes } = this.#world
    if (nodes.some(({ state }) => state !== 'up')) return 'not all nodes are up'
    for (const { name, partitions } of truth.image.topics.all()) {
      for (const [index, { replicas, isr, removingReplicas }] of partitions.entries()) {
        if (isr.length === replicas.length && removingReplicas.length === 0) continue
        return `${name}-${index} has replicas ${replicas} and ISR ${isr}, and removes [${removingReplicas}]`
      }
    }
    return null
  }

  async #settle(findProblem: () => string | null): Promise<void> {
    const { clock } = this.#director
    for (const deadline = clock.now() + SETTLE_MS; ; await clock.sleep(100)) {
      const problem = findProblem()
      if (problem === null) return
      if (clock.now() >= deadline) throw new Violation(`planned moves end: after ${SETTLE_MS} ms, ${problem}`)
    }
  }

  async #check(writer: AcceptedRecords): Promise<void> {
    const client = this.#director
    const { history, longestPauseMs } = writer
    const { topic, partition, name } = history
    const { values, start } = await until(client, client.clock.now() + SETTLE_MS, `cannot read ${name}`, () =>
      client.refresh([topic]).then(() => readAll(client, topic, partition, true, READ_UNCOMMITTED)),
    )
    history.checkAll(values, start)
    writer.check(values.values())

    // A partition with two replicas may be offline if a restart meets its reassignment.
    if (topic === WIDE_TOPIC && longestPauseMs > PAUSE_MS_MAX)
      throw new Violation(`planned moves end: the writer of ${name} has paused for ${Math.round(longestPauseMs)} ms`)
  }
}
