/** Causes and repairs the problem of each alert. */

import assert from 'node:assert/strict'
import { renameSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { Fetch } from '#protocol/messages/fetch.js'
import type { MirrorMark } from '#src/kafka-client/admin/mirror-marks.js'
import { claimCopies, newCopyWriter, releaseCopies } from '#src/kafka-client/copies/copy-topics.js'
import { check, type SuiteContext } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { batchOf, commit, produce } from '../../src/services/metrics/requests.js'
import { scrape } from '../../src/services/metrics/scrape.js'
import { askAddress } from '../../support/cluster-client.js'
import { SlowDisk } from '../../support/slow/disk.js'
import { stageStandby } from '../../support/standby.js'
import { breakStore, fillSegment, fillUntilRemote, markAt, TIERED } from '../../support/tiered-topic.js'
import { eventually } from '../../support/wait.js'
import { type Nodes, startAll } from './nodes.js'
import type { Prometheus } from './prometheus.js'

export interface Setup {
  readonly prometheus: Prometheus
  readonly nodes: Nodes
  /** The file system of the nodes. */
  readonly disk: string
  /** The folder of their object store. */
  readonly store: string
}

export async function alertChecks(context: SuiteContext, setup: Setup): Promise<void> {
  const expect = (cause: string, body: (setup: Setup) => Promise<void>) =>
    check(context, `alerts fire and resolve: ${cause}`, () => body(setup))
  await Promise.all([
    expect('a group stops consuming', stoppedGroup),
    expect('a producer sends batches that are too large', largeBatches),
    expect('a client does not close its connections', leakedConnections),
    expect('unused groups fill the memory', manyGroups),
    expect('the object store cannot be used', brokenStore),
    expect('a backup stops running', oldBackup),
    expect('a mirror stops, lags and has problems, and its promotion is interrupted', troubledMirror),
  ])
  await Promise.all([expect('a disk is too small', fullDisk), expect('a node gets little CPU time', starvedNode)])
  await expect('a disk does not answer', stalledDirectory)
  await expect('a log directory disappears', lostDirectory)
  await expect('a node is killed', killedNode)
  await expect('an operator elects a replica that is not in sync', uncleanElection)
  await expect('two of three nodes are killed', lostQuorum)
}

/** For a cause that lasts as long as a step is repeated. */
function repeated(step: () => Promise<unknown>): [cause: () => void, repair: () => Promise<void>] {
  let isOn = true
  let failure: Promise<unknown>
  const loop = async () => {
    while (isOn) await step()
  }
  const repair = async () => {
    isOn = false
    assert.ifError(await failure)
  }
  return [() => void (failure = loop().catch(error => error)), repair]
}

async function stoppedGroup({ prometheus, nodes: [one] }: Setup): Promise<void> {
  await one.createTopic('backlog', [[1]])
  await commit(one.address, 'slow', 'backlog', [0])
  await prometheus.expectAlerts(
    ['OttlaConsumerGroupBehind'],
    () => produce(one.address, 'backlog', batchOf(2000)),
    () => commit(one.address, 'slow', 'backlog', [2000]),
  )
}

async function largeBatches({ prometheus, nodes: [one] }: Setup): Promise<void> {
  await one.createTopic('small', [[1]], { 'max.message.bytes': '1000' })
  const send = async () => {
    assert.equal(await produce(one.address, 'small', batchOf(1, 2000)), ErrorCode.MESSAGE_TOO_LARGE)
    await pause(100)
  }
  await prometheus.expectAlerts(['OttlaProduceFailures'], ...repeated(send))
}

async function brokenStore({ prometheus, nodes: [one], store }: Setup): Promise<void> {
  await one.createTopic('cold', [[1]], TIERED)
  const { address } = one
  await fillUntilRemote(address, 'cold')
  const topics = [{ topic: 'cold', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }]
  const [read, stopReading] = repeated(async () => {
    await askAddress(address, Fetch, { maxWaitMs: 0, minBytes: 0, topics }, 12)
    await pause(100)
  })
  let repair = () => {}
  const cause = async () => {
    repair = breakStore(store)
    await fillSegment(address, 'cold')
    read()
  }
  await prometheus.expectAlerts(['OttlaStoreFailing', 'OttlaRemoteReadsFailing'], cause, () => {
    repair()
    return stopReading()
  })
}

async function oldBackup({ prometheus, nodes: [one] }: Setup): Promise<void> {
  await one.createTopic('saved', [[1]])
  const complete = (time: number) => commit(one.address, 'ottla-backup.daily', 'saved', [0], markAt(time))
  await prometheus.expectAlerts(
    ['OttlaBackupOld'],
    () => complete(Date.now() - 27 * 3_600_000),
    () => complete(Date.now()),
  )
}

async function troubledMirror({ prometheus, nodes: [one] }: Setup): Promise<void> {
  using standby = await stageStandby(one.address)
  const report = (changes: Partial<MirrorMark> = {}) => standby.report(Date.now() + 3_600_000, changes)
  const expect = (alerts: string[], changes: Partial<MirrorMark>) =>
    prometheus.expectAlerts(alerts, () => report(changes), report)
  const past = Date.now() - 120_000
  await report()
  await expect(['OttlaMirrorDown'], { reportedMs: past })
  await expect(['OttlaMirrorBehind', 'OttlaMirrorProblems'], { currentMs: past, problems: 1 })
  await expect(['OttlaMirrorPartitionsStopped'], { stoppedPartitions: 1, problems: 1 })
  const topics = ['mirrored', '__ottla_mirror.east']
  await prometheus.expectAlerts(
    ['OttlaPromotionUnfinished'],
    () => claimCopies(standby.client, topics, newCopyWriter('promotion', 'east', standby.writer)),
    () => releaseCopies(standby.client, topics),
  )
  await commandsFor({ bootstrapServers: one.address }).ok(`topics delete ${topics.join(' ')} --yes`)
}

function fullDisk({ prometheus, disk }: Setup): Promise<void> {
  const { blocks, bavail, bsize } = statfsSync(disk)
  const resize = (count: number) => runOrThrow('mount', ['-o', `remount,size=${Math.ceil(count) * bsize}`, disk])
  return prometheus.expectAlerts(
    ['OttlaDiskAlmostFull'],
    () => resize((blocks - bavail) * 1.1),
    () => resize(blocks),
  )
}

async function leakedConnections({ prometheus, nodes: [, two] }: Setup): Promise<void> {
  await runOrThrow('prlimit', ['--pid', String(two.process.program.pid), '--nofile=1000:'])
  const sockets: Socket[] = []
  const leak = async () => {
    const count = 830 - (await scrape(two)).get('process_open_fds')!
    const port = Number(two.address.split(':')[1])
    while (sockets.length < count) {
      await new Promise<void>((resolve, reject) =>
        sockets.push(connect(port, '127.0.0.1', resolve).on('error', reject)),
      )
    }
  }
  await prometheus.expectAlerts(['OttlaTooManyOpenFiles'], leak, () => sockets.map(socket => socket.destroy()))
}

async function manyGroups({ prometheus, nodes }: Setup): Promise<void> {
  const { address } = nodes[0]
  await nodes[0].createTopic('wide', new Array(25).fill([1]))
  const coordinator = nodes[(await commit(address, 'slow', 'wide', [0])) - 1]!
  const groupsNames: string[] = []
  const usedShare = async () => {
    const series = await scrape(coordinator)
    return (
      series.get('ottla_memory_bytes{component="coordinators"}')! /
      series.get('ottla_memory_limit_bytes{component="coordinators"}')!
    )
  }
  const fill = async () => {
    while ((await usedShare()) < 0.81) {
      groupsNames.push(`unused-${groupsNames.length}`)
      await commit(address, groupsNames.at(-1)!, 'wide', new Array(25).fill(0), 'x'.repeat(30_000))
    }
  }
  await prometheus.expectAlerts(['OttlaCoordinatorMemoryAlmostFull'], fill, () =>
    askAddress(coordinator.address, DeleteGroups, { groupsNames }),
  )
}

/** Stops the process again and again, as the CPU limit of a container does. */
function starvedNode({ prometheus, nodes: [, , three] }: Setup): Promise<void> {
  const throttle = async () => {
    three.process.freeze()
    await pause(270)
    three.process.thaw()
    await pause(90)
  }
  return prometheus.expectAlerts(['OttlaEventLoopBlocked'], ...repeated(throttle))
}

/** The node has the slow disk only for this check, because the later ones create thousands of partitions. */
async function stalledDirectory({ prometheus, nodes: [, , three] }: Setup): Promise<void> {
  const disk = await SlowDisk.create()
  const stall = async () => {
    await disk.stall()
    await three.expectReasons('disk-stalled')
  }
  const recover = async () => {
    await disk.resume()
    await three.expectReasons()
  }
  try {
    await three.restartWith([`${disk.path}/third`])
    await prometheus.expectAlerts(['OttlaLogDirectoryStalled', 'OttlaLogDirectorySlow'], stall, recover)
  } finally {
    await disk.resume()
    await three.restartWith([]).finally(() => disk.close())
  }
}

function lostDirectory({ prometheus, nodes: [, , three] }: Setup): Promise<void> {
  const away = `${three.secondDirectory}-away`
  const remove = async () => {
    renameSync(three.secondDirectory, away)
    writeFileSync(three.secondDirectory, '')
    await three.createTopic('spread', new Array(6).fill([1, 3]))
  }
  const restore = async () => {
    await three.stop()
    rmSync(three.secondDirectory)
    renameSync(away, three.secondDirectory)
    await startAll([three])
  }
  return prometheus.expectAlerts(['OttlaLogDirectoryOffline'], remove, restore)
}

async function killedNode({ prometheus, nodes: [, , three] }: Setup): Promise<void> {
  await three.createTopic('single', [[3]])
  await three.createTopic('fragile', [[1, 3]], { 'min.insync.replicas': '2' })
  const names = ['NodeDown', 'BrokerFenced', 'PartitionsOffline', 'PartitionsUnderMinIsr', 'PartitionsUnderReplicated']
  await prometheus.expectAlerts(
    names.map(name => `Ottla${name}`),
    () => three.stop('SIGKILL'),
    () => startAll([three]),
  )
}

/** The replica on node 3 misses a record, and then node 2 is lost. */
async function uncleanElection({ prometheus, nodes }: Setup): Promise<void> {
  const [one, two, three] = nodes
  await two.createTopic('risky', [[2, 3]])
  const elect = async () => {
    await three.stop()
    await eventually(async () => assert.equal(await produce(two.address, 'risky', batchOf(1)), ErrorCode.NONE))
    await two.stop()
    await startAll([three])
    const request = { electionType: 1, topicPartitions: [{ topic: 'risky', partitions: [0] }] }
    await eventually(async () => {
      const { replicaElectionResults } = await askAddress(one.address, ElectLeaders, request)
      assert.equal(replicaElectionResults[0]!.partitionResult[0]!.errorCode, ErrorCode.NONE)
    })
  }
  await prometheus.expectAlerts(['OttlaUncleanLeaderElection'], elect, () => startAll(nodes))
}

function lostQuorum({ prometheus, nodes }: Setup): Promise<void> {
  const [one, ...others] = nodes
  const kill = async () => {
    await Promise.all(others.map(node => node.stop('SIGKILL')))
    await one.expectReasons('no-controller')
  }
  return prometheus.expectAlerts(['OttlaNoActiveController', 'OttlaNodeNotReady'], kill, () => startAll(nodes))
}
