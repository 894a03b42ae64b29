import { ErrorCode } from '#protocol/errors.js'
import { AlterReplicaLogDirs } from '#protocol/messages/alter-replica-log-dirs.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { PeerError } from '#src/peers/peer.js'
import type { World } from '../world.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'

/**
 * Moves replicas between log directories while they are in use (AlterReplicaLogDirs), and deletes records at the start
 * of partitions (DeleteRecords).
 */
export class SimMover {
  readonly #world: World
  readonly #client: ClusterClient

  constructor(world: World, client: ClusterClient) {
    this.#world = world
    this.#client = client
  }

  async run(isOver: () => boolean): Promise<void> {
    const { random } = this.#client
    // The balancer pauses after each move by hand.
    const pauseMs = this.#world.plan.balance === null ? random.pick([50, 300, 1500]) : 2000
    while (!isOver()) {
      await this.#client.pause(pauseMs)
      try {
        if (random.below(8) === 0) await deleteRecords(this.#world, this.#client)
        else await this.#move()
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
      }
    }
  }

  /** Moves some replicas of one broker to random directories. The current directory cancels a move. */
  async #move(): Promise<void> {
    const { random } = this.#client
    const { nodes, plan, truth, coverage } = this.#world
    const node = random.pick(plan.balance === null ? nodes : nodes.filter(({ isAway }) => !isAway))
    const here = [...truth.image.topics.all()].flatMap(({ name, partitions }) =>
      partitions.flatMap(({ replicas }, index) => (replicas.includes(node.id) ? [{ name, index }] : [])),
    )
    if (here.length === 0) return
    const chosen = Array.from({ length: 1 + random.below(3) }, () => random.pick(here))
    const dirs = chosen.map(({ name, index }) => ({
      path: random.pick(plan.directories),
      topics: [{ name, partitions: [index] }],
    }))
    const answer = await this.#client.askAt({ host: node.hostName, port: 9092 }, AlterReplicaLogDirs, 2, { dirs })
    for (const { topicName, partitions } of answer.results) {
      for (const { partitionIndex, errorCode } of partitions) {
        const what = `AlterReplicaLogDirs of ${topicName}-${partitionIndex} at node ${node.id}`
        if (errorCode === ErrorCode.NONE) coverage.count('AlterReplicaLogDirs accepted')
        else if (isPassing(errorCode)) coverage.count('AlterReplicaLogDirs rejected')
        else throw unexpected(what, errorCode)
      }
    }
  }
}

/** Deletes records that consumers have already read. */
export async function deleteRecords(world: World, client: ClusterClient): Promise<void> {
  const { random } = client
  const { plan, history, coverage } = world
  const topic = random.pick(plan.topics)
  if (topic.deletes === 'never') return
  const partitionIndex = random.below(topic.partitions)
  const partition = history.partition(topic.name, partitionIndex)
  const leader = await client.leaderOf(topic.name, partitionIndex, () => world.isHealed)
  if (leader === null) return
  const offset = random.below(partition.visibleEnd + 1)
  partition.willDelete(offset)
  const topics = [{ name: topic.name, partitions: [{ partitionIndex, offset }] }]
  const answer = await client.ask(leader, DeleteRecords, 2, { topics, timeoutMs: 2000 })
  const { errorCode } = answer.topics[0]!.partitions[0]!
  if (errorCode === ErrorCode.NONE) coverage.count('records deleted')
  // A new or uncleanly elected leader may not have these records yet.
  else if (!isPassing(errorCode) && errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) {
    throw unexpected(`DeleteRecords of ${partition.name}`, errorCode)
  }
  if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) await client.refreshQuietly([topic.name])
}
