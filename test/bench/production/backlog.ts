import assert from 'node:assert/strict'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { ErrorCode } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { until } from '../../support/wait.js'
import type { NodeId } from '../cluster/nodes.js'
import { reach, untilAll } from '../cluster/partition-probe.js'
import { preparePageCache } from '../page-cache.js'
import { runLoad } from '../works.js'
import { type Clients, PARTITIONS } from './clients.js'
import type { Deployment } from './deployment.js'
import { MIB, type Readings } from './rounds.js'

const TOPIC = 'backlog'
const LEADER = 1
const FOLLOWER = 2
const INDEXES = Array.from({ length: PARTITIONS }, (_, index) => index)
const LIMIT_MS = 300_000
const POLL_MS = 50

/** The elapsed time and the CPU times of two nodes, in seconds. */
type Clocks = Readonly<Record<'wall' | 'leader' | 'follower', number>>

/**
 * A topic on one node, on which a consumer or a follower catches up.
 *
 * The follower is a running node that gets the partitions by a reassignment. A restarted node fetches in the same way,
 * but its figures would include the start of the process and, for Kafka, code that is not yet compiled.
 */
export class Backlog {
  readonly name: string
  readonly deployment: Deployment
  readonly #load: string
  readonly #consumer: Clients
  #bytes = 0

  constructor(deployment: Deployment, load: string) {
    this.name = deployment.name
    this.deployment = deployment
    this.#load = load
    this.#consumer = deployment.connect(TOPIC)
  }

  async fill(mib: number): Promise<void> {
    const { cluster } = this.deployment
    const topics = [placedTopic(TOPIC, Array(PARTITIONS).fill([LEADER]))]
    const peer = await reach(cluster.kind.port)
    const response = await peer.send(CreateTopics, 7, { topics }).finally(() => peer.close())
    assert.equal(response.topics[0]?.errorCode, ErrorCode.NONE)
    await this.#untilInSync(1)
    await runLoad(this.#load, cluster, TOPIC, ['ready'], 60)
    const args = `produce --batch 16384 --spread ${PARTITIONS} --depth 1 --mib ${mib}`
    await runLoad(this.#load, cluster, TOPIC, args.split(' '), LIMIT_MS / 1000)
    this.#bytes = this.#countBytes(LEADER)
    assert.ok(this.#bytes >= mib * MIB, `${this.name} has only ${this.#bytes} bytes`)
  }

  /** Runs a catch-up with nothing in the page cache, and then removes the follower's replicas, if it has any. */
  async whileCold<T>(catchUp: () => Promise<T>): Promise<T> {
    await this.#evict(LEADER)
    const result = await catchUp()
    if (this.#listFolders(FOLLOWER).length > 0) {
      // The files are deleted a minute later. Unless they are synced now, the kernel writes them during another round.
      await this.#evict(FOLLOWER)
      await this.#reassign([LEADER])
      await this.#untilInSync(1)
      await this.#poll('the removal of the replicas', () => this.#listFolders(FOLLOWER).length === 0)
    }
    return result
  }

  async consume(): Promise<Readings> {
    const begun = this.#readClocks()
    await this.#consumer.readAll()
    return this.#ratesSince(begun, ['wall'])
  }

  /** Measures from the first to the last byte in the follower's files, and then waits until it is in sync. */
  async replicate(): Promise<Readings> {
    let begun = this.#readClocks()
    await this.#reassign([LEADER, FOLLOWER])
    await this.#poll('the follower to catch up', () => {
      const bytes = this.#countBytes(FOLLOWER)
      if (bytes === 0) begun = this.#readClocks()
      return bytes === this.#bytes
    })
    const rates = this.#ratesSince(begun, ['wall', 'leader', 'follower'])
    await this.#untilInSync(2)
    return rates
  }

  #readClocks(): Clocks {
    return {
      wall: performance.now() / 1000,
      leader: this.deployment.cpuSeconds([LEADER]),
      follower: this.deployment.cpuSeconds([FOLLOWER]),
    }
  }

  #ratesSince(begun: Clocks, clocks: readonly (keyof Clocks)[]): Readings {
    const now = this.#readClocks()
    return clocks.map(clock => {
      const rate = this.#bytes / MIB / (now[clock] - begun[clock])
      return clock === 'wall' ? ['catch-up', 'MiB/s', rate] : [`per CPU second of the ${clock}`, 'MiB', rate]
    })
  }

  async #reassign(replicas: NodeId[]): Promise<void> {
    const topics = [{ name: TOPIC, partitions: INDEXES.map(partitionIndex => ({ partitionIndex, replicas })) }]
    const peer = await reach(this.deployment.cluster.kind.port)
    const response = await peer.send(AlterPartitionReassignments, 0, { topics }).finally(() => peer.close())
    for (const { errorCode, errorMessage } of [response, ...response.responses.flatMap(topic => topic.partitions)]) {
      assert.equal(errorCode, ErrorCode.NONE, errorMessage ?? undefined)
    }
  }

  #untilInSync(replicas: number): Promise<void> {
    const limit = { what: `in sync on ${replicas} nodes`, limitMs: LIMIT_MS }
    return untilAll(this.deployment.cluster.kind.port, [TOPIC], ({ isr }) => isr.length === replicas, limit)
  }

  async #poll(what: string, isDone: () => boolean): Promise<void> {
    await until(isDone, Boolean, { what, timeoutMs: LIMIT_MS, pause: POLL_MS })
  }

  #evict(node: NodeId): Promise<void> {
    return preparePageCache(this.#load, this.deployment.dataDirectory(node), TOPIC, 0)
  }

  #listFolders(node: NodeId): string[] {
    const directory = this.deployment.dataDirectory(node)
    return INDEXES.map(index => join(directory, `${TOPIC}-${index}`)).filter(existsSync)
  }

  #countBytes(node: NodeId): number {
    return this.#listFolders(node)
      .flatMap(folder => readdirSync(folder).map(name => join(folder, name)))
      .filter(path => path.endsWith('.log'))
      .reduce((sum, path) => sum + statSync(path).size, 0)
  }
}
