import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FOREIGN_NODES_TAG } from '#protocol/ottla/history-tag.js'
import { writeNewQuorum } from '#src/cli/recovery/new-quorum.js'
import { readStoredMetadata } from '#src/cli/recovery/stored-metadata.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { replicaKey } from '#src/metadata/voters.js'
import { committedSpans } from '#src/raft/history/history.js'
import { writeHistoryFile } from '#src/raft/history/history-files.js'
import type { RaftChannel } from '#src/raft/network/channel.js'
import { runJobNow } from '#storage/file-job.js'
import { listEntries } from '#storage/set-aside/entry.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { record } from '../../metadata/examples.js'
import { Cluster } from '../support/driver-cluster.js'
import {
  directoryPath,
  endpoint,
  type NodeOptions,
  noChannel,
  partitionPath,
  type RaftNode,
  snapshotsOf,
  staticVoters,
} from '../support/rig.js'

const VOTERS = [1, 2, 3]
const SETTLE_MS = 12_000

/** Three voters and the brokers from 4 on, with disks that a test can exchange. */
class Site {
  readonly cluster = new Cluster()
  readonly disks = new Map<number, SimDisk>()
  /** If false, requests lose their tags, so that each peer responds like Kafka. */
  tellsHistories = true

  launch(id: number, options: NodeOptions = {}): RaftNode {
    const real = this.cluster.network.channelOf(id)
    const untagged: RaftChannel = {
      ...real,
      to: (...place) => ({
        send: (api, version, request) => real.to(...place).send(api, version, { ...request, unknownTaggedFields: [] }),
      }),
    }
    return this.cluster.start(id, {
      voters: staticVoters(VOTERS),
      config: { isController: VOTERS.includes(id), bootstrapServers: VOTERS.map(endpoint), quickElections: true },
      disk: this.disks.get(id)?.killed() ?? new SimDisk(),
      channel: this.tellsHistories ? real : untagged,
      limits: { retentionBytes: 1 },
      ...options,
    })
  }

  async start(...ids: number[]): Promise<void> {
    for (const id of ids) this.launch(id)
    await this.cluster.clock.advance(SETTLE_MS)
  }

  kill(...ids: number[]): void {
    for (const id of ids) {
      const { driver, disk } = this.cluster.kill(id)
      driver.abandon()
      this.disks.set(id, disk.killed())
    }
  }

  /** Returns a function that mounts the disks again. */
  unmount(...ids: number[]): () => void {
    const before = new Map(this.disks)
    for (const id of ids) this.disks.delete(id)
    return () => {
      for (const id of ids) this.disks.set(id, before.get(id)!)
    }
  }

  node(id: number): RaftNode {
    return this.cluster.nodes.get(id)!
  }

  async append(...names: string[]): Promise<void> {
    const { driver } = this.cluster.leader
    for (const name of names) {
      driver.append(driver.leader.epoch, [record('TopicRecord', { name, topicId: name.padEnd(22, 'A') })])
    }
    await this.cluster.clock.advance(1000)
  }

  /** Each node takes a snapshot and deletes its log. */
  async compact(): Promise<void> {
    for (const node of this.cluster.nodes.values()) {
      snapshotsOf(node)
      await Promise.all([node.driver.takeSnapshot(), this.cluster.clock.advance(100)])
    }
  }

  recover(id: number, lost: number[]): void {
    const disk = this.disks.get(id)!
    const { image, end, history } = readStoredMetadata(disk, directoryPath)
    assert(image instanceof MetadataState)
    image.replay(record('FeatureLevelRecord', { name: 'metadata.version', featureLevel: 33 }))
    const voter = { key: replicaKey(id), endpoints: [endpoint(id)], minKRaftVersion: 0, maxKRaftVersion: 1 }
    const quorum = { folder: partitionPath, voter, image, spans: history.spans, after: end, lost }
    writeNewQuorum(disk, quorum, this.cluster.clock.wallTime() + id)
  }

  /** The node has failed for this reason, and its disk still has these topics. */
  expectStopped(id: number, reason: RegExp, topics: string[]): void {
    assert.match(String(this.node(id).faults[0]), reason)
    this.kill(id)
    const { image } = readStoredMetadata(this.disks.get(id)!, directoryPath)
    assert.deepEqual(
      [...image.topics.all()].map(({ name }) => name),
      topics,
    )
  }

  expectTopics(...topics: string[]): void {
    this.cluster.assertHealthy()
    for (const node of this.cluster.nodes.values()) assert.deepEqual(node.witness.topics, topics, `node ${node.nodeId}`)
  }

  foreignNodes(id: number): number[] {
    const request = FOREIGN_NODES_TAG.write({ nodeIds: [] })
    return FOREIGN_NODES_TAG.read(this.node(id).driver.guard.describeFields(request))?.nodeIds ?? []
  }

  setAsideKinds(id: number): string[] {
    return runJobNow(this.node(id).disk, calls => listEntries(calls, directoryPath)).map(({ kind }) => kind)
  }
}

async function siteWithTopic(...brokers: number[]): Promise<Site> {
  const site = new Site()
  await site.start(...VOTERS, ...brokers)
  await site.append('old')
  return site
}

for (const hasHigherEpoch of [false, true]) {
  for (const isCompacted of [false, true]) {
    for (const isUpgraded of [false, true]) {
      const kind = JSON.stringify({ hasHigherEpoch, isCompacted, isUpgraded })
      test(`nodes with data stop at a second founding, and run when the disks are back: ${kind}`, async () => {
        const site = await siteWithTopic(4)
        if (hasHigherEpoch) {
          site.kill(...VOTERS)
          await site.start(...VOTERS)
        }
        await site.append('b', 'c', 'd')
        if (isCompacted) await site.compact()
        site.kill(1, 2, 3, 4)
        for (const disk of isUpgraded ? site.disks.values() : []) {
          for (const name of ['quorum-history', 'quorum-committed']) disk.remove(`${partitionPath}/${name}`)
        }
        const mount = site.unmount(1, 2)
        await site.start(1, 2)
        // Without the higher epoch, both logs end with the same epoch and offset.
        await site.append('w', 'x', 'y', 'z')
        if (isCompacted) await site.compact()
        const { leader } = site.cluster.leader.driver
        await site.start(3, 4)
        for (const id of [3, 4]) site.expectStopped(id, /on nodes 1.* 2: .*founded twice/, ['old', 'b', 'c', 'd'])
        assert.deepEqual([site.cluster.leader.driver.leader, site.foreignNodes(leader.leaderId)], [leader, [3, 4]])
        site.expectTopics('w', 'x', 'y', 'z')
        site.kill(1, 2)
        mount()
        await site.start(1, 2, 3, 4)
        site.expectTopics('old', 'b', 'c', 'd')
      })
    }
  }
}

test('a second founding with equal epochs and offsets is noticed although its leader tells no history', async () => {
  const site = await siteWithTopic()
  site.tellsHistories = false
  site.kill(3)
  await site.start(3)
  site.expectTopics('old')
  site.kill(...VOTERS)
  site.unmount(1, 2)
  await site.start(1, 2)
  await site.append('new', 'newer')
  await site.start(3)
  site.expectStopped(3, /leads another history/, ['old'])
})

test('a founding that was never committed is truncated, even if its epoch was used again', async () => {
  const site = new Site()
  const real = site.cluster.network.channelOf(2)
  const deaf: RaftChannel = { ...real, to: () => ({ send: () => new Promise(() => {}) }) }
  site.launch(2, { channel: deaf })
  site.launch(1)
  await site.cluster.clock.advance(500)
  assert.deepEqual([site.node(1).log.logEndOffset, site.node(1).driver.highWatermark], [1, -1])
  site.kill(1, 2)
  site.unmount(2)
  await site.start(2, 3)
  await site.append('new')
  await site.start(1)
  site.expectTopics('new')
  const logOf = (id: number) => site.node(id).disk.readFile(`${partitionPath}/${'0'.repeat(20)}.log`)
  assert.deepEqual(logOf(1), logOf(2))
})

test('the last node of a second founding stops when most disks are back, and suspects its own', async () => {
  const site = await siteWithTopic()
  site.kill(...VOTERS)
  const mount = site.unmount(1, 2)
  await site.start(1, 2)
  await site.append('new')
  site.kill(1)
  mount()
  await site.start(1, 3)
  site.expectStopped(2, /the younger one/, ['new'])
  site.expectTopics('old')
})

test('two empty voters join a third that runs', async () => {
  const site = await siteWithTopic()
  site.kill(1, 2)
  site.unmount(1, 2)
  await site.start(1, 2)
  site.expectTopics('old')
})

test('two empty voters found no cluster while they hear a third that cannot win', async () => {
  const site = await siteWithTopic()
  site.kill(...VOTERS)
  site.unmount(1, 2)
  site.launch(3, { channel: noChannel })
  await site.start(1)
  await site.start(2)
  assert.deepEqual([site.node(1).log.logEndOffset, site.node(2).log.logEndOffset], [0, 0])
  assert.match(site.node(1).logger.lines.join(), /found no new cluster/)
})

/** Node 1 lacks a committed topic, node 2 is empty, and node 3 is complete. */
async function siteWithLaggingVoter(): Promise<Site> {
  const site = await siteWithTopic()
  site.kill(1)
  await site.start()
  await site.append('late')
  site.kill(2, 3)
  site.unmount(2)
  return site
}

test('an empty voter does not elect a lagging one if the complete one starts soon after them', async () => {
  const site = await siteWithLaggingVoter()
  for (const id of [1, 2]) site.launch(id)
  await site.cluster.clock.advance(3800)
  await site.start(3)
  site.expectTopics('old', 'late')
})

for (const tellsHistories of [true, false]) {
  test(`the complete voter stops if an empty one has elected a lagging one: tags ${tellsHistories}`, async () => {
    const site = await siteWithLaggingVoter()
    site.tellsHistories = tellsHistories
    await site.start(1, 2)
    await site.append('new')
    await site.start(3)
    site.expectStopped(3, /OtherHistoryError.*empty or old disks/, ['old', 'late'])
    site.expectTopics('old', 'new')
  })
}

test('survivors follow a recovery, but lost nodes and those with later metadata need consent', async () => {
  const site = await siteWithTopic(4, 5, 6)
  site.kill(1, 4, 6)
  await site.start()
  await site.append('late')
  site.kill(2, 3, 5)
  site.recover(1, [2, 3, 6])
  // After a power failure, a node may not know that its last records are committed.
  site.disks.get(5)!.remove(`${partitionPath}/quorum-committed`)
  await site.start(2, 3)
  await site.start(1)
  await site.start(4, 5, 6)
  for (const id of [2, 3]) site.expectStopped(id, /declared this node lost/, ['old', 'late'])
  site.expectStopped(5, /started from older metadata/, ['old', 'late'])
  site.expectStopped(6, /declared this node lost/, ['old'])
  const spans = committedSpans(readStoredMetadata(site.disks.get(2)!, directoryPath).history)
  writeHistoryFile(site.disks.get(2)!, partitionPath, { spans, followsRecovery: true })
  site.unmount(3)
  await site.start(2, 3)
  assert.deepEqual(
    [2, 3, 4].map(id => site.setAsideKinds(id)),
    [['loss'], [], ['precaution']],
  )
  site.kill(1, 2, 3, 4)
  await site.start(1, 2, 3, 4)
  await site.append('new')
  site.expectTopics('old', 'new')
})

test('two nodes that were both recovered report each other', async () => {
  const site = await siteWithTopic()
  site.kill(...VOTERS)
  site.recover(1, [2, 3])
  site.recover(2, [1, 3])
  await site.start(1, 2)
  assert.deepEqual([site.foreignNodes(1), site.foreignNodes(2)], [[2], [1]])
  site.expectTopics('old')
})

test('after a crash at any step of following a recovery, a survivor follows and has set its log aside', async () => {
  const site = await siteWithTopic(4)
  await site.node(4).log.sync()
  site.kill(1, 2, 3, 4)
  site.recover(1, [2, 3])
  await site.start(1)
  const reset = site.unmount(4)
  for (let at = 1, isDone = false; !isDone; at++) {
    reset()
    const { disk, faults } = site.launch(4)
    disk.failAt(at, 'crash')
    await site.cluster.clock.advance(3000)
    isDone = faults.length === 0
    site.cluster.kill(4).driver.abandon()
    site.disks.set(4, disk.crashed(at))
    await site.start(4)
    site.expectTopics('old')
    assert.notDeepEqual(site.setAsideKinds(4), [], `crash at ${at}`)
    site.kill(4)
  }
})
