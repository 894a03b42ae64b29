import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LOG_ENDS_TAG } from '#protocol/ottla/log-ends-tag.js'
import { assignReplicasToDirs } from '#src/controller/partitions/assign-replicas-to-dirs.js'
import { createTopics } from '#src/controller/topics/create-topics.js'
import { NO_LEADER, ResourceType } from '#src/metadata/image.js'
import { reportingFeature } from '#src/metadata/registration/recovery-features.js'
import { earlierDirectoriesOf, WIPED_OPTION } from '#src/metadata/registration/wipe-features.js'
import { registeredFeatures } from '#src/metadata/supported-features.js'
import { directoryOf, TestController } from '../support.js'

/** Brokers and their disks, which are numbers. Each broker begins with the disk that has its own number. */
class Brokers {
  readonly controller: TestController
  /** The log end offsets of all replicas on each disk. Other disks are empty. */
  readonly ends = new Map<number, number>()
  readonly #disks = new Map<number, number>()
  #boots = 0

  constructor(ids: readonly number[], elr = 1) {
    this.controller = new TestController({ elr })
    for (const id of ids) this.start(id, id)
    for (const id of ids) this.ends.set(id, 10)
  }

  create(name: string, brokerIds: number[]): void {
    const assignments = [{ partitionIndex: 0, brokerIds }]
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
    this.controller.run(createTopics({ topics, timeoutMs: 1, validateOnly: false }))
  }

  stop(...ids: number[]): void {
    for (const id of ids) this.controller.heartbeat(id, { wantFence: true })
    for (const id of ids) this.#disks.delete(id)
  }

  /** Starts a broker after a power failure, and lets all brokers report until no election waits for reports. */
  start(id: number, disk: number, ...moreDisks: number[]): void {
    const features = [...registeredFeatures(), reportingFeature(`boot ${++this.#boots}`)]
    this.controller.controller.sessions.expire(id)
    this.controller.register(id, { features, logDirs: [disk, ...moreDisks].map(directoryOf) })
    this.controller.heartbeat(id)
    this.#disks.set(id, disk)
    for (const pauseMs of [0, 0, 5000]) {
      this.controller.now += pauseMs
      for (const [broker, disk] of this.#disks) this.#report(broker, disk)
    }
  }

  #report(id: number, disk: number): void {
    const endOffset = this.ends.get(disk) ?? 0
    const log = { partition: 0, directoryId: directoryOf(disk), endOffset, highWatermark: 0, epochs: [], absences: [] }
    const ends = [...this.controller.image.topics.all()].flatMap(({ id: topicId, partitions: [partition] }) =>
      partition!.leader === NO_LEADER && partition!.replicas.includes(id)
        ? [{ ...log, topicId, leaderEpoch: partition!.leaderEpoch }]
        : [],
    )
    this.controller.heartbeat(id, { currentMetadataOffset: 1e9, ...LOG_ENDS_TAG.write({ ends, damaged: [] }) })
  }

  assign(brokerId: number, name: string, disk: number): void {
    const { cluster, topics } = this.controller.image
    const partitions = [{ topicId: topics.byName(name)!.id, partitions: [{ partitionIndex: 0 }] }]
    const directories = [{ id: directoryOf(disk), topics: partitions }]
    this.controller.run(assignReplicasToDirs({ brokerId, brokerEpoch: cluster.broker(brokerId)!.epoch, directories }))
  }

  leaderOf(name: string): number {
    return this.controller.image.topics.partition(name, 0)!.leader
  }

  wipedOf(id: number): readonly string[] {
    return earlierDirectoriesOf(this.controller.follower.cluster.broker(id)).wiped
  }

  get isMarked(): boolean {
    return this.controller.image.configs.of(ResourceType.BROKER, '').has(WIPED_OPTION)
  }

  get wipes(): number {
    return this.controller.notable.filter(({ message }) => /were wiped/.test(message)).length
  }
}

/** Three stopped brokers, with a replicated topic and one that only broker 1 has. */
function stoppedThree(elr = 1): Brokers {
  const brokers = new Brokers([1, 2, 3], elr)
  brokers.create('shared', [1, 2, 3])
  brokers.create('single', [1])
  brokers.stop(1, 2, 3)
  return brokers
}

for (const [name, elr] of Object.entries({ 'with the ELR': 1, 'without the ELR': 0 })) {
  test(`${name}: the only broker leads after each wipe, and the log says so`, () => {
    const brokers = new Brokers([1], elr)
    brokers.create('single', [1])
    for (const disk of [101, 201]) {
      brokers.start(1, disk)
      assert.equal(brokers.leaderOf('single'), 1)
    }
    assert.equal(brokers.wipes, 2)
    assert.deepEqual(brokers.wipedOf(1), [directoryOf(1), directoryOf(101)])
  })

  test(`${name}: brokers that start one after another go on when the last one is back empty`, () => {
    const brokers = stoppedThree(elr)
    brokers.start(1, 101)
    brokers.create('early', [1])
    brokers.start(2, 102)
    brokers.start(1, 101)
    brokers.start(2, 202)
    brokers.controller.failOver()
    assert.deepEqual(
      ['shared', 'single'].map(name => brokers.leaderOf(name)),
      [NO_LEADER, NO_LEADER],
    )
    brokers.start(3, 103)
    assert.deepEqual(
      ['shared', 'single', 'early'].map(name => brokers.leaderOf(name)),
      [1, 1, 1],
    )
    assert.equal(brokers.wipes, 1)
  })

  test(`${name}: when all old disks return, the most complete log leads`, () => {
    const brokers = stoppedThree(elr)
    for (const id of [1, 2, 3]) brokers.start(id, 100 + id)
    assert.equal(brokers.isMarked, true)
    brokers.stop(1, 2, 3)
    brokers.ends.set(2, 11)
    for (const id of [1, 2, 3]) brokers.start(id, id)
    assert.equal(brokers.isMarked, false)
    assert.equal(brokers.leaderOf('shared'), 2)
  })
}

test('there is no wipe if the last broker returns with its disk', () => {
  const brokers = stoppedThree()
  brokers.start(1, 101)
  brokers.start(2, 102)
  brokers.start(3, 3)
  assert.deepEqual({ wipes: brokers.wipes, single: brokers.leaderOf('single') }, { wipes: 0, single: NO_LEADER })
})

test('an empty broker that has stopped again prevents a wipe, because it may return with its disk', () => {
  const brokers = stoppedThree()
  brokers.start(1, 101)
  brokers.stop(1)
  brokers.start(2, 102)
  brokers.start(3, 103)
  brokers.start(1, 1)
  assert.deepEqual({ wipes: brokers.wipes, single: brokers.leaderOf('single') }, { wipes: 0, single: 1 })
})

test('a broker without replicas prevents a wipe until it is empty too', () => {
  const brokers = new Brokers([1, 2])
  brokers.create('single', [1])
  brokers.start(1, 101)
  assert.equal(brokers.leaderOf('single'), NO_LEADER)
  brokers.start(2, 102)
  assert.equal(brokers.leaderOf('single'), 1)
})

test('a broker whose disk was replaced earlier, and that has copied its replicas, prevents a wipe', () => {
  const brokers = new Brokers([1, 2])
  brokers.create('shared', [1, 2])
  brokers.create('single', [1])
  brokers.start(2, 102)
  brokers.assign(2, 'shared', 102)
  brokers.start(1, 101)
  assert.deepEqual({ wipes: brokers.wipes, single: brokers.leaderOf('single') }, { wipes: 0, single: NO_LEADER })
})

test('there is no wipe if the only broker still has one of its directories, even an unused one', () => {
  const brokers = new Brokers([1])
  brokers.create('single', [1])
  brokers.start(1, 1, 51)
  brokers.start(1, 51, 101)
  assert.equal(brokers.leaderOf('single'), NO_LEADER)
})

test('a wiped directory is remembered over restarts, until it has been in use again', () => {
  const brokers = new Brokers([1])
  brokers.create('single', [1])
  brokers.start(1, 101)
  brokers.start(1, 101)
  brokers.start(1, 1)
  assert.deepEqual(brokers.wipedOf(1), [directoryOf(1), directoryOf(101)])
  brokers.start(1, 1)
  assert.deepEqual(brokers.wipedOf(1), [directoryOf(101)])
})
