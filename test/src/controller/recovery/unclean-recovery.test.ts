import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { Absence, LogEnd } from '#protocol/ottla/log-ends-tag.js'
import { LOG_ENDS_TAG } from '#protocol/ottla/log-ends-tag.js'
import { unregisterBroker } from '#src/controller/nodes/register-broker.js'
import { assignReplicasToDirs } from '#src/controller/partitions/assign-replicas-to-dirs.js'
import { electLeaders } from '#src/controller/partitions/elect-leaders.js'
import { alterPartitionReassignments } from '#src/controller/partitions/reassignment.js'
import { createTopics } from '#src/controller/topics/create-topics.js'
import { NO_LEADER } from '#src/metadata/image.js'
import { reportingFeature, wasKilled } from '#src/metadata/registration/recovery-features.js'
import { type SyncClaim, syncFeatures, wasRebooted } from '#src/metadata/registration/sync-features.js'
import { registeredFeatures } from '#src/metadata/supported-features.js'
import { directoryOf, TestController } from '../support.js'

type Return = 'clean' | 'killed' | 'rebooted' | 'empty disk' | 'directory left out' | 'old copy' | 'new directory id'

/**
 * One partition. Its brokers have stopped in the order of their ids, so the last one was the last leader. Broker 9 has
 * no replica and keeps its disk, so that no outage is a wipe.
 */
class Outage {
  readonly controller: TestController
  readonly #kafka: readonly number[]
  #boots = 0

  constructor({ replicas = [1, 2, 3], minIsr = 2, elr = 1, unclean = false, kafka = [] as number[] } = {}) {
    this.controller = new TestController({ elr })
    this.#kafka = kafka
    for (const id of [...replicas, 9]) this.start(id, 'killed')
    const configs = [
      { name: 'min.insync.replicas', value: String(minIsr) },
      { name: 'unclean.leader.election.enable', value: String(unclean) },
    ]
    const assignments = [{ partitionIndex: 0, brokerIds: replicas }]
    const topics = [{ name: 't', numPartitions: -1, replicationFactor: -1, assignments, configs }]
    this.controller.run(createTopics({ topics, timeoutMs: 1, validateOnly: false }))
    for (const id of replicas) this.controller.heartbeat(id, { wantFence: true })
  }

  get topicId() {
    return this.controller.image.topics.byName('t')!.id
  }

  get partition() {
    return this.controller.image.topics.partition('t', 0)!
  }

  register(id: number, how: Return, claim: SyncClaim | null = null): void {
    const { controller } = this
    const epoch = controller.image.cluster.broker(id)?.epoch ?? -1
    const pageCache = how === 'rebooted' || how === 'empty disk' ? `boot ${++this.#boots}` : 'first boot'
    const markers: Partial<Record<Return, number>> = {
      clean: epoch,
      'directory left out': epoch,
      'new directory id': epoch,
      'old copy': epoch - 1,
    }
    const isOtherId = how === 'empty disk' || how === 'directory left out' || how === 'new directory id'
    if (how === 'directory left out') this.#addDirectory(id, directoryOf(100 + id))
    controller.controller.sessions.expire(id)
    controller.register(id, {
      features: [
        ...registeredFeatures(),
        ...(this.#kafka.includes(id) ? [] : [reportingFeature(pageCache)]),
        ...syncFeatures(claim),
      ],
      logDirs: [directoryOf(isOtherId ? 100 + id : id)],
      previousBrokerEpoch: markers[how] ?? -1,
    })
  }

  /** Adds a directory to the last registration of a broker, as if its last process had used that one too. */
  #addDirectory(id: number, directory: string): void {
    const { incarnationId, features, directories } = this.controller.image.cluster.broker(id)!
    const logDirs = [...new Set([...directories, directory])]
    this.controller.register(id, { incarnationId, features: [...features], logDirs })
  }

  /** Starts a broker, which reports its log if `endOffset` is given. This and the next methods return the leader. */
  start(id: number, how: Return, endOffset?: number, log: Partial<LogEnd> = {}): number | undefined {
    this.register(id, how)
    this.controller.heartbeat(id)
    if (endOffset !== undefined) this.report(id, endOffset, log)
    return this.controller.image.topics.partition('t', 0)?.leader
  }

  /** Starts a broker that says that it had synced everything, by default in its last process. */
  startSynced(id: number, endOffset: number, claim: Partial<SyncClaim> = {}, how: Return = 'rebooted'): number {
    this.register(id, how, { brokerEpoch: this.broker(id).epoch, unsyncedTopics: [], ...claim })
    this.controller.heartbeat(id)
    return this.report(id, endOffset)
  }

  broker(id: number) {
    return this.controller.image.cluster.broker(id)!
  }

  report(id: number, endOffset: number, log: Partial<LogEnd> = {}): number {
    const directoryId = this.controller.image.cluster.broker(id)!.directories[0]!
    const place = { topicId: this.topicId, partition: 0, leaderEpoch: this.partition.leaderEpoch, directoryId }
    const epochs = endOffset === 0 ? [] : [{ epoch: 0, startOffset: 0 }]
    const ends = [{ ...place, endOffset, highWatermark: 0, epochs, absences: [], ...log }]
    this.controller.heartbeat(id, LOG_ENDS_TAG.write({ ends, damaged: [] }))
    return this.partition.leader
  }

  reportLater(id: number, endOffset: number, log: Partial<LogEnd> = {}): number {
    this.controller.now += 5000
    return this.report(id, endOffset, log)
  }

  /** Returns a replica's report that broker 1 was absent `age` leader epochs ago, when the log end offset was 7. */
  absence(age: number, wasLeader: boolean, changes: Partial<Absence> = {}): Partial<LogEnd> {
    const brokers = [{ id: 1, epoch: this.controller.image.cluster.broker(1)?.epoch ?? -1 }]
    return {
      absences: [{ leaderEpoch: this.partition.leaderEpoch - age, wasLeader, endOffset: 7, brokers, ...changes }],
    }
  }

  force(): number {
    this.controller.run(electLeaders({ electionType: 1, topicPartitions: null, timeoutMs: 1 }))
    return this.partition.leader
  }

  /** Assigns the replica to the directory that its broker has now. Returns the error code. */
  assign(brokerId: number) {
    const broker = this.controller.image.cluster.broker(brokerId)!
    const topics = [{ topicId: this.topicId, partitions: [{ partitionIndex: 0 }] }]
    const request = { brokerId, brokerEpoch: broker.epoch, directories: [{ id: broker.directories[0]!, topics }] }
    return this.controller.run(assignReplicasToDirs(request)).response.directories![0]!.topics![0]!.partitions![0]!
      .errorCode
  }

  reassign(replicas: number[] | null): void {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }]
    this.controller.run(alterPartitionReassignments({ timeoutMs: 1, allowReplicationFactorChange: true, topics }))
  }

  count(pattern: RegExp): number {
    return this.controller.notable.filter(({ message }) => pattern.test(message)).length
  }
}

const FORKED = {
  epochs: [
    { epoch: 0, startOffset: 0 },
    { epoch: 1, startOffset: 5 },
  ],
}

for (const [name, options] of Object.entries({
  'with the ELR': {},
  'without the ELR': { elr: 0 },
  'with min.insync.replicas=1': { minIsr: 1 },
})) {
  for (const how of ['rebooted', 'old copy'] as const) {
    test(`${name}, ${how}: the most complete replica leads when all have reported`, () => {
      const outage = new Outage(options)
      outage.start(3, how, 5)
      outage.start(2, 'rebooted', 7)
      assert.equal(outage.reportLater(3, 5), NO_LEADER)
      assert.equal(outage.start(1, 'rebooted', 9), 1)
      assert.deepEqual([outage.partition.isr, outage.partition.elr], [[1], []])
    })
  }

  test(`${name}: a missing disk of the last leader is awaited, and the log names the command once`, () => {
    const outage = new Outage(options)
    outage.start(1, 'rebooted', 7)
    outage.start(2, 'rebooted', 8)
    outage.start(3, 'empty disk', 0)
    assert.equal(outage.assign(3), ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE)
    outage.reportLater(1, 7)
    assert.equal(outage.reportLater(3, 0), NO_LEADER)
    assert.equal(outage.count(/a disk of node 3 may have more.*elect-leaders --unclean/), 1)
    assert.equal(outage.start(3, 'rebooted', 9), 3)
  })

  test(`${name}: a damaged replica is not trusted after a clean shutdown`, () => {
    const outage = new Outage(options)
    outage.register(3, 'clean')
    const damaged = [{ topicId: outage.topicId, partition: 0 }]
    outage.controller.heartbeat(3, { wantFence: true, ...LOG_ENDS_TAG.write({ ends: [], damaged }) })
    outage.controller.heartbeat(3)
    assert.equal(outage.report(3, 0), NO_LEADER)
    outage.start(1, 'clean', 7)
    assert.equal(outage.start(2, 'clean', 9), 2)
  })

  test(`${name}: a killed last leader leads alone after a wait, without a warning`, () => {
    const outage = new Outage(options)
    assert.equal(outage.start(3, 'killed', 9), NO_LEADER)
    assert.equal(outage.reportLater(3, 9), 3)
    assert.equal(outage.count(/lost|last known/), 0)
  })

  test(`${name}: a killed last leader yields to a longer log`, () => {
    const outage = new Outage(options)
    outage.start(3, 'killed', 5)
    outage.start(2, 'rebooted', 7)
    assert.equal(outage.start(1, 'rebooted', 9), 1)
    assert.deepEqual(outage.partition.isr, [1])
  })

  test(`${name}: a single replica leads without a report, but only from its own directory`, () => {
    for (const how of ['clean', 'killed', 'rebooted'] as const) {
      assert.equal(new Outage({ ...options, replicas: [1] }).start(1, how), 1)
    }
    for (const how of ['empty disk', 'directory left out'] as const) {
      const outage = new Outage({ ...options, replicas: [1] })
      outage.start(1, how, 0)
      outage.assign(1)
      assert.equal(outage.start(1, 'directory left out', 0), NO_LEADER)
      assert.equal(outage.start(1, 'old copy', 9), 1)
      outage.start(1, how, 0)
      assert.equal(outage.force(), 1)
      assert.deepEqual(outage.partition.directories, [directoryOf(101)])
    }
  })

  test(`${name}: a single replica leads after its meta.properties was written again`, () => {
    const outage = new Outage({ ...options, replicas: [1] })
    assert.equal(outage.start(1, 'new directory id'), 1)
    assert.deepEqual(outage.partition.directories, [directoryOf(101)])
  })

  test(`${name}: a new directory id makes no replica more or less eligible`, () => {
    const outage = new Outage(options)
    assert.equal(outage.start(1, 'new directory id', 5), NO_LEADER)
    assert.equal(outage.start(3, 'new directory id'), 3)
  })

  test(`${name}: a new id for the replacement of a lost disk does not make it the lost disk`, () => {
    const outage = new Outage({ ...options, replicas: [1] })
    outage.start(1, 'empty disk', 0)
    const { controller } = outage
    const { epoch, features } = controller.image.cluster.broker(1)!
    controller.controller.sessions.expire(1)
    controller.register(1, { features: [...features], logDirs: [directoryOf(102)], previousBrokerEpoch: epoch })
    controller.heartbeat(1)
    assert.equal(outage.reportLater(1, 0), NO_LEADER)
  })

  test(`${name}: a reassignment removes no replica of a partition without a leader`, () => {
    const outage = new Outage(options)
    outage.reassign([3])
    assert.deepEqual(outage.partition.replicas, [3, 1, 2])
  })
}

test('two killed replicas go on without the third, also under the next controller', () => {
  const outage = new Outage()
  outage.start(1, 'killed', 9)
  assert.equal(outage.reportLater(1, 9), NO_LEADER, 'the others may have committed more without node 1')
  outage.start(2, 'killed', 9)
  outage.controller.failOver()
  assert.equal(outage.report(2, 9), NO_LEADER)
  assert.equal(outage.reportLater(2, 9), 2)
})

test('a killed replica proves nothing if another knows of more committed records', () => {
  const outage = new Outage()
  outage.start(1, 'killed', 7, { highWatermark: 7 })
  outage.start(2, 'killed', 5)
  assert.equal(outage.reportLater(2, 5), NO_LEADER)
})

test('a report ends with its process, and with its leader epoch', () => {
  const outage = new Outage()
  outage.start(1, 'rebooted', 9)
  outage.start(2, 'rebooted', 7)
  outage.start(1, 'rebooted')
  assert.equal(outage.start(3, 'rebooted', 5), NO_LEADER)
  assert.equal(outage.report(1, 9, { leaderEpoch: outage.partition.leaderEpoch - 1 }), NO_LEADER)
  assert.equal(outage.report(1, 6), 2)
})

test('a later epoch wins over a longer log, but not over the last leader, a witness or committed records', () => {
  const elect = (how: Return, end: number, highWatermark: number) => {
    const outage = new Outage()
    outage.start(1, 'rebooted', 9, { highWatermark })
    outage.start(2, 'rebooted', 6, FORKED)
    return outage.start(3, how, end)
  }
  assert.equal(elect('rebooted', 5, 5), 2)
  assert.equal(elect('rebooted', 9, 5), NO_LEADER)
  assert.equal(elect('rebooted', 5, 9), NO_LEADER)
  assert.equal(elect('killed', 9, 5), 3)
})

test('a later epoch that two logs share proves them equal, although compaction has blurred its start', () => {
  const from = (epoch: number, startOffset: number) => [FORKED.epochs[0]!, { epoch, startOffset }]
  const elect = (epoch: number) => {
    const outage = new Outage()
    outage.start(1, 'rebooted', 9, { epochs: from(epoch, 8) })
    outage.start(2, 'rebooted', 9, { epochs: from(1, 5), highWatermark: 7 })
    return outage.start(3, 'rebooted', 5)
  }
  assert.equal(elect(1), 1)
  assert.equal(elect(2), NO_LEADER)
})

for (const [name, options] of Object.entries({ 'with the ELR': {}, 'without the ELR': { elr: 0 } })) {
  test(`${name}, the last leader's statement replaces the report of an absent broker`, () => {
    const elect = (endOffset: number, state: (outage: Outage) => Partial<LogEnd>, log: Partial<LogEnd> = {}) => {
      const outage = new Outage(options)
      outage.start(2, 'rebooted', 6, log)
      outage.start(3, 'rebooted', endOffset)
      return outage.reportLater(3, endOffset, state(outage))
    }
    const stated = (outage: Outage) => outage.absence(1, true)
    const after = (event: (outage: Outage) => void) => (outage: Outage) => {
      const statement = stated(outage)
      event(outage)
      return statement
    }
    const unregister = (outage: Outage) => void outage.controller.run(unregisterBroker(1))
    assert.equal(elect(7, stated), 3)
    assert.equal(
      elect(7, outage => unregister(outage) ?? stated(outage)),
      3,
    )
    assert.equal(elect(6, stated), NO_LEADER, 'the log has lost a record that broker 1 may have')
    assert.equal(elect(7, stated, FORKED), NO_LEADER, 'the best log lacks records of the last leader')
    assert.equal(
      elect(7, outage => outage.absence(1, false)),
      NO_LEADER,
    )
    assert.equal(
      elect(7, outage => outage.absence(1, true, { brokers: [] })),
      NO_LEADER,
    )
    assert.equal(
      elect(
        7,
        after(outage => outage.register(1, 'rebooted')),
      ),
      NO_LEADER,
    )
    assert.equal(elect(7, after(unregister)), NO_LEADER)
  })
}

test('a statement does not count while its broker is unfenced', () => {
  const outage = new Outage()
  outage.start(1, 'rebooted')
  outage.start(2, 'rebooted', 6)
  outage.start(3, 'rebooted', 7)
  assert.equal(outage.reportLater(3, 7, outage.absence(1, true)), NO_LEADER)
})

test('after one more leader, all replicas must have made the statement, and that leader must be among them', () => {
  type Statement = Parameters<Outage['absence']>
  const elect = (second: Statement, third: Statement, options = {}) => {
    const outage = new Outage(options)
    outage.start(2, 'rebooted', 8, outage.absence(...second))
    outage.start(3, 'rebooted', 7)
    return outage.reportLater(3, 7, outage.absence(...third))
  }
  assert.equal(elect([2, true], [2, false]), 2)
  assert.equal(elect([2, false], [2, false]), NO_LEADER)
  assert.equal(elect([2, true], [3, false]), NO_LEADER)
  assert.equal(elect([2, true], [2, false, { endOffset: 8 }]), NO_LEADER)
  assert.equal(elect([3, true], [3, false]), NO_LEADER)
  assert.equal(elect([2, true], [2, false], { elr: 0 }), NO_LEADER, 'the last leader is unknown')
  assert.equal(elect([2, true], [2, false], { replicas: [2, 3, 1] }), NO_LEADER, 'broker 1 was the last leader')
})

test('a forced election waits for the running replicas, and takes the most complete', () => {
  const outage = new Outage()
  outage.start(1, 'empty disk', 0)
  outage.start(2, 'rebooted')
  assert.equal(outage.force(), NO_LEADER)
  outage.report(2, 7)
  assert.equal(outage.force(), 2)
})

test('a topic that allows unclean elections gets the most complete running replica, also by a cancelled move', () => {
  const outage = new Outage({ unclean: true })
  outage.start(4, 'killed')
  outage.reassign([4])
  outage.start(1, 'rebooted')
  outage.start(2, 'rebooted')
  outage.reassign(null)
  assert.equal(outage.report(1, 5), NO_LEADER)
  assert.equal(outage.report(2, 7), 2)
})

test('a replica gets its new directory when its leader has shown that it is alive', () => {
  const outage = new Outage()
  assert.equal(outage.start(3, 'clean'), 3)
  outage.start(1, 'empty disk')
  assert.equal(outage.assign(1), ErrorCode.LEADER_NOT_AVAILABLE)
  outage.controller.heartbeat(3)
  assert.equal(outage.assign(1), ErrorCode.NONE)
})

test("Kafka's broker leads as the last known leader from its own disk, and from an empty one only by force", () => {
  const outage = new Outage({ kafka: [3], minIsr: 1 })
  assert.equal(outage.start(3, 'killed'), 3)
  outage.start(3, 'empty disk')
  outage.assign(3)
  assert.equal(outage.start(3, 'directory left out'), NO_LEADER)
  outage.assign(3)
  assert.equal(outage.force(), 3)
})

test('malformed log ends are refused', () => {
  const unknownTaggedFields = [{ tag: 30_000, data: Buffer.from([9]) }]
  assert.throws(() => new Outage().controller.heartbeat(1, { unknownTaggedFields }), {
    code: ErrorCode.INVALID_REQUEST,
  })
})

test('a broker that returns after the wait for reports is over is still compared', () => {
  const outage = new Outage()
  outage.start(3, 'killed', 0)
  outage.controller.now += 5000
  assert.equal(outage.start(1, 'rebooted'), NO_LEADER)
  outage.report(1, 7)
  assert.equal(outage.reportLater(1, 7), 1)
})

test('a broker that is fenced and unfenced again and again delays an election only once', () => {
  const outage = new Outage()
  outage.start(3, 'killed', 0)
  outage.start(1, 'rebooted')
  outage.controller.heartbeat(1, { wantFence: true })
  outage.controller.now += 5000
  outage.controller.heartbeat(1)
  assert.equal(outage.report(3, 0), 3)
})

for (const [name, options] of Object.entries({ 'with the ELR': {}, 'without the ELR': { elr: 0 } })) {
  test(`${name}: two replicas that had synced everything go on after a power failure, with the longer log`, () => {
    const outage = new Outage(options)
    outage.startSynced(3, 5)
    assert.equal(outage.startSynced(1, 9), NO_LEADER)
    assert.equal(outage.reportLater(3, 5), 1)
    assert.equal(outage.count(/lost|last known/), 0)
    assert.equal(wasKilled(outage.broker(3)), false)
  })

  test(`${name}: the word of one synced disk elects nobody, even after further restarts`, () => {
    const outage = new Outage(options)
    outage.startSynced(3, 5)
    assert.equal(outage.reportLater(3, 5), NO_LEADER)
    assert.equal(outage.count(/a disk of node 1 or 2 may have more/), 1)
    outage.start(3, 'clean', 5)
    assert.equal(outage.reportLater(3, 5), NO_LEADER)
    outage.start(3, 'killed', 5)
    outage.start(2, 'empty disk', 0)
    assert.equal(outage.reportLater(3, 5), NO_LEADER)
    outage.start(1, 'rebooted', 4)
    assert.equal(outage.partition.leader, 3)
  })

  test(`${name}: the controller forgets a reboot when the broker is in sync again`, () => {
    const outage = new Outage(options)
    outage.startSynced(3, 9)
    outage.controller.heartbeat(3)
    assert.equal(wasRebooted(outage.broker(3)), true)
    outage.start(1, 'rebooted', 9)
    assert.equal(outage.reportLater(3, 9), 3)
    const before = outage.broker(3)
    outage.controller.heartbeat(3)
    assert.deepEqual(outage.broker(3), { ...before, features: before.features.slice(0, -1) })

    outage.controller.heartbeat(3, { wantFence: true })
    outage.controller.heartbeat(3)
    assert.equal(outage.partition.leader, 3)
  })
}

const UNPROVEN: Readonly<Record<string, (outage: Outage) => unknown>> = {
  'its claim is from an earlier run': outage => outage.startSynced(3, 9, { brokerEpoch: outage.broker(3).epoch - 1 }),
  'the topic was not synced': outage => outage.startSynced(3, 9, { unsyncedTopics: ['t'] }),
  'its disk has an outdated clean-shutdown marker': outage => outage.startSynced(3, 9, {}, 'old copy'),
  'its directory is another one': outage => outage.startSynced(3, 9, {}, 'empty disk'),
  'a process without a claim has run since': outage => {
    const brokerEpoch = outage.broker(3).epoch
    outage.startSynced(3, 9)
    outage.start(3, 'clean')
    outage.startSynced(3, 9, { brokerEpoch })
  },
}

for (const [why, start] of Object.entries(UNPROVEN)) {
  test(`a rebooted replica leaves the ELR if ${why}`, () => {
    const outage = new Outage()
    start(outage)
    outage.startSynced(1, 9)
    assert.deepEqual([outage.reportLater(1, 9), outage.partition.elr], [NO_LEADER, [2]])
  })
}

test('a rebooted replica is no witness if another replica knows of committed records that it lacks', () => {
  const outage = new Outage()
  outage.startSynced(3, 9)
  outage.start(1, 'rebooted', 8, { ...FORKED, highWatermark: 7 })
  assert.equal(outage.reportLater(3, 9), NO_LEADER)
})

test('a killed replica wins a tie with a rebooted one, whose disk may be a copy', () => {
  const outage = new Outage()
  outage.startSynced(2, 9)
  outage.start(3, 'killed', 9)
  assert.equal(outage.reportLater(2, 9), 3)
})

test('an unsynced topic does not cost a rebooted broker its place in the ELRs of other topics', () => {
  const outage = new Outage()
  outage.startSynced(3, 9, { unsyncedTopics: ['other'] })
  assert.deepEqual(outage.partition.elr, [2, 3])
})

test('a claim still holds if the power fails again before the next process has stored its own', () => {
  const outage = new Outage()
  const brokerEpoch = outage.broker(3).epoch
  for (let start = 0; start < 3; start++) outage.startSynced(3, 9, { brokerEpoch })
  assert.deepEqual(outage.partition.elr, [2, 3])
})

test('a repeated registration keeps the mark of a rebooted broker', () => {
  const outage = new Outage()
  outage.startSynced(3, 9)
  const { incarnationId, features } = outage.broker(3)
  outage.controller.register(3, { incarnationId, features: features.slice(0, -1) })
  assert.deepEqual(outage.broker(3).features, features)
})

test('a claim keeps no place in the ELR of a partition whose logs cannot be compared', () => {
  const withKafka = new Outage({ kafka: [3] })
  withKafka.startSynced(2, 9)
  assert.deepEqual(withKafka.partition.elr, [3])
})

test('the only replica is elected cleanly after a power failure, but only if a claim covers its topic', () => {
  const electionAfter = (unsyncedTopics: string[]) => {
    const outage = new Outage({ replicas: [1] })
    outage.register(1, 'rebooted', { brokerEpoch: outage.broker(1).epoch, unsyncedTopics })
    outage.controller.heartbeat(1)
    return { leader: outage.partition.leader, isClean: outage.partition.leaderRecoveryState === 0 }
  }
  assert.deepEqual(electionAfter([]), { leader: 1, isClean: true })
  assert.deepEqual(electionAfter(['t']), { leader: 1, isClean: false })
})
