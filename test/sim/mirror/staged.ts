/*
 * Simulates a migration in stages: two mirrors copy different topics with their ACLs, and are promoted one after the
 * other. Both clusters are in use between the promotions, so their schema ids and producer ids must not collide.
 */
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { buildBatch } from '#protocol/records/build.js'
import { mirrorOfTopic } from '#src/kafka-client/admin/mirror-marks.js'
import { Client } from '#src/kafka-client/client.js'
import { checked, Failure } from '#src/kafka-client/failure.js'
import { fetchOne, produceToLeader } from '#src/kafka-client/leader-requests.js'
import { AclOperation, AclResourceType, PatternType, PermissionType } from '#src/metadata/acl/acl-codes.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { runMirror } from '#src/tools/mirror/mirror.js'
import { promoteMirror } from '#src/tools/mirror/promote.js'
import type { MirrorStatus } from '#src/tools/mirror/types.js'
import type { SeededRandom } from '../../support/random.js'
import { committed, rowsFrom } from '../backup/batches.js'
import { isSameRow } from '../backup/compare-topics.js'
import { FULL_ACCESS } from '../backup/source/access.js'
import { Violation } from '../checkers/history.js'
import { SimProcess } from '../process.js'
import { expectCauses } from './causes.js'
import { Command } from './command.js'
import { Consumer } from './consumer.js'
import { SASL_PORT } from './plan.js'
import { Source } from './source.js'
import { connectSource } from './source-link.js'
import { decide, Registries } from './staged-schemas.js'
import type { MirrorWorld } from './world.js'

/** The topics of each mirror. Alice may read all topics but `secret`. */
const STAGES = { billing: ['billing', 'secret'], orders: ['orders'] }
const SECRET_VALUE = 'classified'
/** An upper bound for the producer ids that a source cluster can have assigned. */
const SOURCE_PRODUCER_IDS = 2 ** 32
/** Producer ids that the source has assigned. A new target would assign the same ids first, so they could collide. */
const OLD_PRODUCERS = [0, 1]
const LINK = { latencyMs: 4, failOneIn: Infinity, fetchBytesMax: 2000 }

type Stage = keyof typeof STAGES

/** Loads lazily imported modules in advance, because loading them during the simulation would take real time. */
export async function prepareStagedMove(): Promise<void> {
  await import('#src/security/sasl/node-sasl.js')
  await decide(new RegistryState(), { subject: 'first', schema: '"string"' })
}

export class StagedMove {
  readonly #world: MirrorWorld
  readonly #source: Source
  readonly #registries: Registries
  readonly #random: SeededRandom
  /** The topics that the source's producers still write to. */
  readonly #unmoved = new Set(Object.values(STAGES).flat())
  readonly #statuses = new Map<Stage, MirrorStatus>()
  #commands = 0

  constructor(world: MirrorWorld) {
    this.#world = world
    this.#source = new Source(world)
    this.#random = world.target.randomOf('stages')
    const { cluster } = this.#source
    this.#registries = new Registries(cluster)
    for (const topic of this.#unmoved) cluster.createTopic(topic, 1, {})
    const ofAlice = { resourceType: AclResourceType.TOPIC, patternType: PatternType.LITERAL, principal: 'User:alice' }
    const read = { ...ofAlice, host: '*', operation: AclOperation.READ }
    cluster.acls.push(
      { ...read, resourceName: '*', permissionType: PermissionType.ALLOW },
      { ...read, resourceName: 'secret', permissionType: PermissionType.DENY },
    )
    cluster.access.set({ ...FULL_ACCESS, describesCluster: true })
    world.target.onCommitted = () => world.adoptTopics()
    const { written } = world.target.logs.events
    world.target.logs.events.written = (nodeId, partition, batch, bytes, position) => {
      written(nodeId, partition, batch, bytes, position)
      if (partition.startsWith('__') && bytes.includes(SECRET_VALUE)) world.count('stages: secret record staged')
    }
  }

  async run(): Promise<void> {
    const world = this.#world
    const random = this.#random
    this.#registries.registerInSource()
    await world.startTarget()
    // In half of the runs, make the target reserve a block of producer ids before the first mirror starts.
    if (random.below(2) === 0) await this.#runCommand('early producer', target => newProducerId(target))
    void this.#produce()
    void this.#readAsAlice()

    const early = random.below(2) === 0 ? this.#startMirror('orders') : null
    await this.#move('billing', this.#startMirror('billing'))
    await this.#useBothClusters('billing')
    await this.#move('orders', early?.isActive ? early : this.#startMirror('orders'))

    await this.#runCommand('checker', target => this.#registries.expectAllInTarget(target))
    await this.#expectRecords()
    world.count('stages: move complete')
  }

  /**
   * Keeps producing to the source topics that have not been migrated yet. Each record is in a transaction, so that the
   * mirror must hold most records in its internal state topic before it appends them to the mirrored topic.
   */
  async #produce(): Promise<void> {
    const { cluster } = this.#source
    for (let serial = 0; this.#unmoved.size > 0; await this.#world.sleep(this.#random.below(100))) {
      const topic = this.#random.pick([...this.#unmoved])
      const log = cluster.topic(topic)!.logs[0]!
      const transaction = cluster.beginTransaction(OLD_PRODUCERS.length, 0)
      log.write([{ key: `k${serial++}`, value: topic === 'secret' ? SECRET_VALUE : 'open' }], transaction)
      log.mark('COMMIT', transaction, 0)
      transaction.completedMs = this.#world.nowMs
      cluster.transactionStates.set(transaction.producerId, 'CompleteCommit')
      this.#source.answerFetches()
    }
  }

  /** Repeatedly reads the start of each partition that the user Alice can see. */
  async #readAsAlice(): Promise<void> {
    const world = this.#world
    const process = new SimProcess('alice', () => {})
    world.target.network.addHost('alice')
    const settings = {
      bootstrap: [{ host: 'node1', port: SASL_PORT }],
      security: { tls: null, mechanism: plainClient('alice', 'alice') },
      clientId: 'alice',
      timeoutMs: 2000,
      network: world.target.network.port('alice', process),
    }
    const client = new Client(settings, () => {})
    const readAll = async () => {
      for (const { id: topicId, name, partitions } of await client.topics(null)) {
        for (const one of partitions) {
          const offset = world.target.losses.committedLog(`${name}-${one.partition}`).start
          const { records } = await fetchOne(client, { ...one, topicId }, offset, 1 << 20)
          if (Buffer.from(records).includes(SECRET_VALUE))
            throw new Violation(`staged records keep their ACLs: Alice has read a secret in ${name}-${one.partition}`)
          if (records.length > 0 && mirrorOfTopic(name) !== null) world.count('stages: Alice reads a state topic')
        }
      }
    }
    await world.target.spawn(process, async () => {
      for (; ; await world.sleep(200)) await readAll().catch(ignoreFailure)
    })
  }

  #startMirror(name: Stage): Command {
    const world = this.#world
    const settings = {
      source: 'model:1',
      selection: { topics: STAGES[name], exclude: [] },
      copiesGroups: true,
      copiesSchemas: true,
      copiesAcls: true,
      replicationFactor: null,
    }
    const onStatus = (status: MirrorStatus) => this.#statuses.set(name, status)
    return new Command(world, `${name}${this.#commands++}`, command => {
      const source = this.#connect(command)
      return runMirror({ ...this.#describeJob(name, command), source, settings, bytesPerSecond: Infinity, onStatus })
    })
  }

  /**
   * Lets a mirror copy new records for a while. Then stops the producers of its topics in the source, and promotes the
   * mirror, which makes those topics writable in the target.
   */
  async #move(name: Stage, mirror: Command): Promise<void> {
    const world = this.#world
    const random = this.#random
    await world.expectSoon(() => (this.#statuses.get(name)?.state === 'following' ? null : `${name} does not follow`))
    await world.sleep(500 + random.below(1000))
    this.#registries.registerInSource()
    if (random.below(3) === 0) mirror.kill()
    for (const topic of STAGES[name]) this.#unmoved.delete(topic)

    await this.#runCommand('promote', async (_, command) => {
      const { missing } = await promoteMirror({
        ...this.#describeJob(name, command),
        waitMs: 30_000,
        acceptsUnfinished: false,
        isDryRun: false,
        openSource: async () => this.#connect(command),
        confirm: async () => {},
      })
      expectCauses(world, this.#source, missing)
    })
    if (random.below(3) > 0) return
    world.target.nodes[0]!.kill()
    await world.expectSoon(() => (world.target.nodes[0]!.state === 'up' ? null : 'the target does not restart'))
  }

  async #useBothClusters(topic: string): Promise<void> {
    const registries = this.#registries
    await this.#runCommand('applications', async target => {
      for (let left = 1 + this.#random.below(3); left > 0; left--) {
        if (this.#random.below(2) === 0) registries.registerInSource()
        await registries.registerInTarget(target)
        registries.registerInSource()
      }
      const producerId = await newProducerId(target)
      if (producerId < SOURCE_PRODUCER_IDS)
        throw new Violation(
          `producer ids stay apart: the target hands out ${producerId}, which the source may have used`,
        )
      for (const id of [producerId, ...OLD_PRODUCERS]) await this.#send(target, topic, id)
    })
  }

  /**
   * Produces one record to the target, and checks that it is appended. If producer ids collide, the broker takes the
   * batch for a duplicate, and returns the offset of the earlier batch.
   */
  async #send(target: Client, name: string, producerId: number): Promise<void> {
    const record = { timestamp: Math.floor(this.#world.nowMs), key: null, value: Buffer.from(String(producerId)) }
    const records = buildBatch({ producerId, producerEpoch: 0, baseSequence: 0, records: [record] })
    const { end } = this.#world.target.losses.committedLog(`${name}-0`)
    const { baseOffset } = await target.retrying(async () => {
      const { id: topicId, partitions } = (await target.topics([name]))[0]!
      return checked((await produceToLeader(target, [{ ...partitions[0]!, topicId, records }], 1000))[0]!, name)
    })
    if (baseOffset < end) throw new Violation(`producer ids stay apart: the record of ${producerId} is not stored`)
  }

  async #expectRecords(): Promise<void> {
    const world = this.#world
    const consumer = new Consumer(world, 'final')
    await consumer.readAll()
    for (const topic of Object.values(STAGES).flat()) {
      const one = world.partitions.find(({ name }) => name === `${topic}-0`)
      const originals = rowsFrom(committed(this.#source.cluster.topic(topic)!.logs[0]!.batches), 0)
      const lost = originals.find(row => !isSameRow(row, one && consumer.reading(one).rows.get(row.offset)))
      if (lost !== undefined) throw new Violation(`a promotion misses nothing: ${topic}-0 lacks offset ${lost.offset}`)
    }
  }

  async #runCommand(name: string, work: (target: Client, command: Command) => Promise<unknown>): Promise<void> {
    const command = new Command(
      this.#world,
      `${name}${this.#commands++}`,
      async one => void (await work(one.target, one)),
    )
    await this.#world.expectSoon(() => (command.isActive ? `${name} hangs` : null))
    if (command.outcome !== 'done') throw new Violation(`mirrors make progress: ${name} ends with ${command.outcome}`)
  }

  #describeJob(name: Stage, { target, signal, process }: Command) {
    const say = (kind: string, sentence: string) => this.#world.target.note(process.name, `${kind}: ${sentence}`)
    return { name, target, clock: REAL_TIME, signal, say }
  }

  #connect({ process }: Command) {
    return { client: connectSource(this.#world, this.#source, process, LINK), registry: null }
  }
}

function newProducerId(target: Client): Promise<number> {
  const request = { transactionalId: null, transactionTimeoutMs: 0 }
  return target.retrying(async () => checked(await target.toAny(InitProducerId, request), 'a producer').producerId)
}

function ignoreFailure(error: unknown): void {
  if (!(error instanceof Failure)) throw error
}
