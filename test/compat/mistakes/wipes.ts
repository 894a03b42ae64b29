/** All brokers come back with empty disks, as containers without volumes do, while their controller keeps its data. */

import assert from 'node:assert/strict'
import { renameSync } from 'node:fs'
import { logged, type Scenario, type Site } from './site.js'

const WIPED = /the brokers were wiped/

/** Starts node 1 as the only controller, and these nodes as brokers. A group has read the values that are returned. */
async function startWithGroup(site: Site, brokers: readonly number[]): Promise<string[]> {
  const properties = {
    'broker.session.timeout.ms': '4000',
    'broker.heartbeat.interval.ms': '500',
    'default.replication.factor': String(brokers.length),
    'offsets.topic.replication.factor': String(brokers.length),
    'offsets.topic.num.partitions': '3',
    'group.initial.rebalance.delay.ms': '0',
    'min.insync.replicas': '1',
    'log.set.aside.retention.ms': '1',
  }
  await site.install(1 + brokers.length, properties, 'controller')
  for (const node of site.nodes) node.flags = ['--cluster-id', 'MkU3OEVBNTcwNTJENDM2Qg']
  site.node(1).launch()
  await site.start(...brokers)
  await site.ottla('topics create orders --partitions 3')
  const values = await site.produce('orders', 100, 'old')
  await expectGroupReads(site, 'orders', values)
  return values
}

async function expectGroupReads(site: Site, topic: string, values: readonly string[]): Promise<void> {
  const read = await site.ottla(`consume ${topic} --group billing --commit`)
  assert.deepEqual(read.split('\n').slice(0, -1).sort(), values.toSorted())
}

async function diagnose(site: Site): Promise<string> {
  return JSON.parse(await site.ottla('doctor --json')).summary.text
}

function unmount(site: Site, brokers: readonly number[]): void {
  for (const id of brokers) renameSync(site.node(id).data, `${site.node(id).data}-volume`)
}

function mount(site: Site, brokers: readonly number[]): void {
  for (const node of brokers.map(id => site.node(id))) {
    node.wipe()
    renameSync(`${node.data}-volume`, node.data)
  }
}

/** Expects that the cluster has gone on with an empty topic. Returns the values that are then written to it. */
async function expectNewBeginning(site: Site, brokers: readonly number[]): Promise<string[]> {
  await logged(site.node(1), WIPED)
  await site.waitForIsr(brokers.length)
  assert.match(await diagnose(site), /^All brokers started without their data .* Data is at risk: /)
  const values = await site.produce('orders', 200, 'new')
  await expectGroupReads(site, 'orders', values)
  return values
}

async function expectStrays(site: Site, id: number, values: readonly string[]): Promise<void> {
  const { file } = site.node(id)
  const entries = JSON.parse(await site.ottla(['set-aside', 'list', file, '--json']))
  assert.deepEqual(new Set(entries.map(({ kind }: { kind: string }) => kind)), new Set(['stray']))
  const lines = (await site.ottla(['set-aside', 'export', file, '--topic', 'orders'])).trimEnd().split('\n')
  assert.deepEqual(lines.map(line => JSON.parse(line).value).sort(), values.toSorted())
}

export const wipeScenarios: readonly Scenario[] = [
  {
    name: 'the only broker goes on without its volume, and serves the old records when the volume returns',
    async run(site) {
      const old = await startWithGroup(site, [2])
      await site.kill(2)
      unmount(site, [2])
      await site.start(2)
      await expectNewBeginning(site, [2])

      await site.stop(2)
      mount(site, [2])
      await site.start(2)
      await site.expectRecords('orders', old)
      assert.doesNotMatch(await diagnose(site), /without their data/)
    },
  },
  {
    name: 'three brokers go on when the last one is back, and an old volume keeps its logs as strays',
    async run(site) {
      const old = await startWithGroup(site, [2, 3, 4])
      await site.stop(2, 3, 4)
      unmount(site, [2, 3, 4])
      await site.start(2, 3)
      await site.ottla('topics create early -r 2')
      await logged(site.node(1), /partitions stay without a leader/)
      assert.doesNotMatch(site.node(1).output, WIPED)
      await site.start(4)
      const values = await expectNewBeginning(site, [2, 3, 4])

      await site.stop(2)
      mount(site, [2])
      await site.start(2)
      await site.waitForIsr(3)
      await expectStrays(site, 2, old)
      await site.stop(3, 4)
      await site.expectRecords('orders', values)
    },
  },
  {
    name: 'an old volume that returns before the leader keeps its logs as strays',
    isLong: true,
    async run(site) {
      const old = await startWithGroup(site, [2, 3])
      await site.kill(2, 3)
      unmount(site, [2, 3])
      await site.start(2, 3)
      const values = await expectNewBeginning(site, [2, 3])

      await site.stop(2)
      await site.stop(3)
      mount(site, [2])
      await site.start(2)
      await site.start(3)
      await site.waitForIsr(2)
      await expectStrays(site, 2, old)
      await site.expectRecords('orders', values)
    },
  },
  {
    name: 'all old volumes return to brokers with two log directories, which serve the old records again',
    isLong: true,
    async run(site) {
      const old = await startWithGroup(site, [2, 3])
      await site.stop(2, 3)
      unmount(site, [2, 3])
      await site.start(2, 3)
      await expectNewBeginning(site, [2, 3])

      await site.stop(2, 3)
      mount(site, [2, 3])
      for (const { properties, data } of [site.node(2), site.node(3)]) properties['log.dirs'] = `${data},${data}-more`
      await site.start(2)
      await site.start(3)
      await site.waitForIsr(2)
      await site.expectRecords('orders', old)
      assert.doesNotMatch(site.node(2).output + site.node(3).output, /stray|set aside/)
    },
  },
]
