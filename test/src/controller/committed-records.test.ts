/**
 * Random histories of brokers that crash, return, stop and move, compared with a model of the committed records. While
 * an ISR has min.insync.replicas members, records are committed, and only its members have them. A broker that crashes
 * may lose records. A leader must have all committed records, unless its election was unclean.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '#protocol/errors.js'
import { brokerLooksDead } from '#src/controller/nodes/early-fencing.js'
import { unregisterBroker } from '#src/controller/nodes/register-broker.js'
import { alterPartition } from '#src/controller/partitions/alter-partition.js'
import { electLeaders } from '#src/controller/partitions/elect-leaders.js'
import { alterPartitionReassignments } from '#src/controller/partitions/reassignment.js'
import { createTopics } from '#src/controller/topics/create-topics.js'
import { NO_LEADER, type PartitionImage, ResourceType, type TopicImage } from '#src/metadata/image.js'
import { changedPartition, partitionOfRecord } from '#src/metadata/state/partition-state.js'
import { tolerating } from '../../support/assertions/outcomes.js'
import { SeededRandom } from '../../support/random.js'
import { TestController } from './support.js'

const brokers = [1, 2, 3, 4, 5]
const minIsr = 2
const stepsPerSeed = 400

/** The real state of a broker's process, whatever the controller assumes. */
interface Process {
  /** The process runs and responds. */
  alive: boolean
  /** The broker epoch of the last clean shutdown on disk; -1 after a crash. */
  cleanEpoch: number
}

interface World {
  readonly controller: TestController
  readonly random: SeededRandom
  readonly processes: Map<number, Process>
  /** Brokers with all committed records of a partition. */
  readonly holders: Map<PartitionKey, Set<number>>
  /** The leader of each leader epoch of a partition. */
  readonly leaders: Map<string, number>
  /** The metadata after each single record. */
  readonly partitions: Map<PartitionKey, PartitionImage>
  /** The current step is a proposal of a leader. */
  isProposal: boolean
  uncleanElections: number
}

type PartitionKey = string

type Act = (world: World) => void

const acts: readonly (readonly [weight: number, act: Act])[] = [
  [4, createTopic],
  [10, beat],
  [3, crash],
  [4, comeBack],
  [2, stopCleanly],
  [2, fallSilent],
  [12, proposeIsr],
  [3, move],
  [2, elect],
  [1, unregister],
]

function createTopic({ controller, random }: World): void {
  if (controller.image.topics.topicCount >= 8) return
  const configs = random.below(4) === 0 ? [{ name: 'unclean.leader.election.enable', value: 'true' }] : []
  const replicationFactor = 1 + random.below(4)
  const name = `t${random.below(100)}`
  const topics = [{ name, numPartitions: 1 + random.below(3), replicationFactor, assignments: [], configs }]
  controller.run(createTopics({ topics, timeoutMs: 1, validateOnly: false }))
}

/** All live brokers send heartbeats. Sometimes one requests to be fenced. */
function beat({ controller, random, processes }: World): void {
  for (const [id, { alive }] of processes) {
    if (alive && controller.image.cluster.broker(id) !== undefined) {
      controller.heartbeat(id, { wantFence: random.below(20) === 0 })
    }
  }
}

/** A crash loses records that are not on disk. The controller notices it late, or by a closed connection. */
function crash(world: World): void {
  const { controller, random, processes, holders } = world
  const id = random.pick(brokers)
  processes.set(id, { alive: false, cleanEpoch: -1 })
  for (const held of holders.values()) held.delete(id)
  const broker = controller.image.cluster.broker(id)
  if (broker !== undefined && random.below(2) === 0) controller.run(brokerLooksDead(id, broker.epoch))
}

function comeBack({ controller, random, processes }: World): void {
  const id = random.pick(brokers)
  const { alive, cleanEpoch } = processes.get(id)!
  if (alive) return
  controller.register(id, { previousBrokerEpoch: cleanEpoch })
  processes.set(id, { alive: true, cleanEpoch: -1 })
}

/** The broker requests to stop until it may, or is killed before. All its records are on disk in any case. */
function stopCleanly({ controller, random, processes }: World): void {
  const id = random.pick(brokers)
  const broker = controller.image.cluster.broker(id)
  if (!processes.get(id)!.alive || broker === undefined) return
  for (let tries = 1 + random.below(3); tries > 0; tries--) {
    const { response } = controller.heartbeat(id, { wantShutDown: true })
    if (response.shouldShutDown) break
    for (const [other, { alive }] of processes) {
      if (alive && other !== id && controller.image.cluster.broker(other) !== undefined) controller.heartbeat(other)
    }
  }
  processes.set(id, { alive: false, cleanEpoch: broker.epoch })
}

function fallSilent({ controller, random, processes }: World): void {
  controller.now += 8000
  for (const [id, { alive }] of processes) {
    const known = controller.image.cluster.broker(id) !== undefined
    if (alive && known && random.below(4) > 0) controller.heartbeat(id)
  }
  controller.now += 2000
  controller.tick()
}

/** A live leader proposes an ISR: caught-up replicas join, lagging ones leave. */
function proposeIsr({ controller, random, processes, holders }: World): void {
  const topics = [...controller.image.topics.all()]
  if (topics.length === 0) return
  const topic = random.pick(topics)
  const partitionIndex = random.below(topic.partitions.length)
  const partition = topic.partitions[partitionIndex]!
  const { leader, leaderEpoch, partitionEpoch } = partition
  if (leader === NO_LEADER || !processes.get(leader)!.alive) return
  const epochOf = (id: number): number => controller.image.cluster.broker(id)?.epoch ?? -1
  const members = partition.replicas.filter(id => {
    return id === leader || (processes.get(id)!.alive && random.below(3) > 0)
  })
  const newIsrWithEpochs = members.map(brokerId => ({ brokerId, brokerEpoch: epochOf(brokerId) }))
  const proposal = { partitionIndex, leaderEpoch, partitionEpoch, newIsr: [], newIsrWithEpochs, leaderRecoveryState: 0 }
  const request = {
    brokerId: leader,
    brokerEpoch: epochOf(leader),
    topics: [{ topicId: topic.id, partitions: [proposal] }],
  }
  // A proposed replica has fetched everything from the leader.
  const held = holders.get(keyOf(topic, partitionIndex))!
  const hasAll = held.has(leader)
  if (hasAll) for (const id of members) held.add(id)
  controller.run(alterPartition(request, 3))
}

function move({ controller, random }: World): void {
  const topics = [...controller.image.topics.all()]
  if (topics.length === 0) return
  const topic = random.pick(topics)
  const replicas = random.below(5) === 0 ? null : brokers.filter(() => random.below(2) === 0)
  const partitions = [{ partitionIndex: random.below(topic.partitions.length), replicas }]
  const request = { timeoutMs: 1, allowReplicationFactorChange: true, topics: [{ name: topic.name, partitions }] }
  controller.run(alterPartitionReassignments(request))
}

function elect({ controller }: World): void {
  controller.run(electLeaders({ electionType: 0, topicPartitions: null, timeoutMs: 1 }))
}

function unregister({ controller, random }: World): void {
  if (random.below(4) === 0) controller.run(unregisterBroker(random.pick(brokers)))
}

function keyOf(topic: TopicImage, partitionId: number): PartitionKey {
  return `${topic.id}:${partitionId}`
}

/** Updates the model after a change of a partition. */
function follow(world: World, key: PartitionKey, before: PartitionImage | undefined, after: PartitionImage): void {
  const held = world.holders.getOrInsertComputed(key, () => new Set(after.isr))
  checkLeader(world, key, before, after, held)
  checkSets(after)
  if (before !== undefined && before !== after) checkStep(before, after)
  // With min.insync.replicas members in the ISR, records are committed from now on.
  if (after.leader !== NO_LEADER && after.isr.length >= minIsrOf(after)) {
    for (const id of held) if (!after.isr.includes(id)) held.delete(id)
  }
}

function checkLeader(
  world: World,
  key: PartitionKey,
  before: PartitionImage | undefined,
  after: PartitionImage,
  held: Set<number>,
): void {
  const { leader, leaderEpoch } = after
  const epochKey = `${key}:${leaderEpoch}`
  const known = world.leaders.get(epochKey)
  assert.ok(known === undefined || known === leader, `two leaders in an epoch: ${known} and ${leader}`)
  world.leaders.set(epochKey, leader)
  if (before === undefined) return
  if (!world.isProposal && after.isr.some(id => !before.isr.includes(id) && !before.elr.includes(id))) {
    // Only an unclean election adds a member that may lack committed records.
    world.uncleanElections++
    // Until there is a leader, brokers with all committed records still count.
    if (leader !== NO_LEADER) held.clear()
    for (const id of after.isr) held.add(id)
  } else if (leader !== before.leader && leader !== NO_LEADER) {
    // The ISR may contain a crashed broker that the controller does not know about. It cannot act as leader.
    assert.ok(held.has(leader) || !world.processes.get(leader)!.alive, `${leader} leads ${key} without all records`)
  }
}

function checkSets({ replicas, isr, elr, leader, lastKnownElr }: PartitionImage): void {
  assert.ok(leader === NO_LEADER || isr.includes(leader), 'the leader is in sync')
  assert.ok(
    isr.every(id => replicas.includes(id)),
    'the ISR are replicas',
  )
  assert.ok(
    elr.every(id => replicas.includes(id) && !isr.includes(id)),
    'eligible ones are replicas that are not in sync',
  )
  assert.ok(leader === NO_LEADER || lastKnownElr.length === 0, 'the last leader is remembered only without a leader')
}

function checkStep(before: PartitionImage, after: PartitionImage): void {
  assert.ok(after.partitionEpoch > before.partitionEpoch, 'the partition epoch grows')
  assert.ok(after.leaderEpoch >= before.leaderEpoch, 'the leader epoch never goes back')
  if (after.leader !== before.leader) assert.ok(after.leaderEpoch > before.leaderEpoch, 'a new leader has a new epoch')
  if (after.isr.length >= minIsrOf(after))
    assert.deepEqual(after.elr, [], 'with enough in sync nobody else is eligible')
}

/** The replication factor of partition 0 limits min.insync.replicas. Other partitions may have fewer replicas. */
function minIsrOf({ replicas }: PartitionImage): number {
  return Math.min(minIsr, replicas.length)
}

/** SEED=n runs only that seed. */
const seeds = process.env.SEED === undefined ? [1, 2, 3, 4] : [Number(process.env.SEED)]

test('every clean leader has all committed records, whichever brokers crash, return or move', () => {
  let uncleanElections = 0
  for (const seed of seeds) uncleanElections += history(seed)
  assert.ok(process.env.SEED !== undefined || uncleanElections > 0, 'unclean elections happen too')
})

function history(seed: number): number {
  const random = new SeededRandom(seed)
  const controller = new TestController({ random: new SeededRandom(seed + 1) })
  const config = {
    resourceType: ResourceType.BROKER,
    resourceName: '',
    name: 'min.insync.replicas',
    value: String(minIsr),
  }
  controller.append([{ type: 'ConfigRecord', version: 0, value: config }])
  controller.addBrokers(...brokers)
  const processes = new Map(brokers.map(id => [id, { alive: true, cleanEpoch: -1 }]))
  const world: World = {
    controller,
    random,
    processes,
    holders: new Map(),
    leaders: new Map(),
    partitions: new Map(),
    isProposal: false,
    uncleanElections: 0,
  }
  const total = acts.reduce((sum, [weight]) => sum + weight, 0)
  let step = 0
  try {
    for (; step < stepsPerSeed; step++) {
      let pick = random.below(total)
      const [, act] = acts.find(([weight]) => (pick -= weight) < 0)!
      runAct(world, act)
    }
  } catch (error) {
    throw new Error(`SEED=${seed}, step ${step}: ${(error as Error).message}`, { cause: error })
  }
  return world.uncleanElections
}

/** Replays each record separately, like brokers do. */
function runAct(world: World, act: Act): void {
  const { controller, partitions } = world
  const from = controller.log.length
  world.isProposal = act === proposeIsr
  tolerating(ApiError, () => act(world))
  for (const { type, value } of controller.log.slice(from)) {
    if (type !== 'PartitionRecord' && type !== 'PartitionChangeRecord') continue
    const key = `${value.topicId}:${value.partitionId}`
    const before = partitions.get(key)
    const after = type === 'PartitionRecord' ? partitionOfRecord(value, undefined) : changedPartition(before!, value)
    partitions.set(key, after)
    follow(world, key, before, after)
  }
  for (const [key, partition] of partitions) {
    const [id, number] = key.split(':')
    assert.deepEqual(partition, controller.image.topics.partitionById(id!, Number(number)), 'the image shows the same')
  }
}
