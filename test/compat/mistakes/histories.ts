import assert from 'node:assert/strict'
import { readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import type { TestNode } from '../../harness/node.js'
import { responds } from '../../harness/wire.js'
import { listSegments } from '../../support/system/segment-files.js'
import { eventually } from '../../support/wait.js'
import { exited, PATIENCE_MS, type Scenario, type Site } from './site.js'

async function startWithRecords(site: Site, flags: readonly string[] = []): Promise<string[]> {
  await site.install()
  for (const node of site.nodes) node.flags = flags
  await site.start()
  await site.ottla('topics create orders --partitions 1')
  return site.produce('orders', 100)
}

/** Returns a function that mounts the volumes again. */
function unmount(site: Site, ...ids: number[]): () => void {
  const nodes = ids.map(id => site.node(id))
  for (const { data } of nodes) renameSync(data, `${data}.volume`)
  return () => {
    for (const node of nodes) {
      node.wipe()
      renameSync(`${node.data}.volume`, node.data)
    }
  }
}

function logsOf({ data }: TestNode): Buffer[] {
  const paths = ['__cluster_metadata-0', 'orders-0'].flatMap(folder => listSegments(join(data, folder)))
  return paths.map(path => readFileSync(path))
}

/** Starts a node, which must exit for this reason and leave its logs as they are. */
async function expectRefusal(node: TestNode, reason: RegExp): Promise<void> {
  const before = logsOf(node)
  node.launch()
  await eventually(async () => assert(!node.isRunning || (await responds(node.address))), PATIENCE_MS)
  assert(!node.isRunning, `node ${node.id} has joined the other history`)
  assert.equal(await exited(node), 1)
  assert.match(node.output, reason)
  assert.deepEqual(logsOf(node), before)
}

function recoverOn(node: TestNode, ...flags: string[]): string[] {
  return ['recover-quorum', node.file, '--yes', ...flags]
}

async function foundTwice(site: Site, flags: readonly string[]): Promise<void> {
  const values = await startWithRecords(site, flags)
  await site.stop()
  const mount = unmount(site, 1, 2)
  await site.start(1, 2)
  await expectRefusal(site.node(3), /keeps its metadata and logs.*mount their volumes/)
  assert.match((await site.attempt('doctor --json')).stdout, /"other-history"/)
  await site.kill(1, 2)
  mount()
  await site.start()
  await site.expectRecords('orders', values)
}

export const historyScenarios: readonly Scenario[] = [
  {
    name: 'recover-quorum is run although the lost voters answer, and again while they are down',
    async run(site) {
      const values = await startWithRecords(site)
      await site.stop(1)
      values.push(...(await site.produce('orders', 900, 'late')))
      // A start replays the journal into the segments, which would look like a change by the refused start below.
      await eventually(async () => assert([2, 3].every(id => logsOf(site.node(id)).at(-1)!.includes(values.at(-1)!))))
      const recover = recoverOn(site.node(1), '--lost', '2,3')
      site.node(3).signal('SIGSTOP')
      const refused = await site.attempt(recover)
      assert.equal(refused.code, 1, 'the recovery was accepted')
      assert.match(refused.stderr, /still answer: node 2 at .*, node 3 at /)
      await site.kill(2, 3)
      await site.ottla(recover)
      await site.start(1)
      for (const id of [2, 3]) await expectRefusal(site.node(id), /declared this node lost/)
      await site.kill(1)
      site.node(1).wipe()
      await site.start()
      await site.expectRecords('orders', values)
    },
  },
  {
    name: 'two voters start without their volumes and found the cluster again',
    run: site => foundTwice(site, []),
  },
  {
    name: 'two voters found the cluster again with its fixed id',
    isLong: true,
    run: site => foundTwice(site, ['--cluster-id', 'b3R0bGEtbWlzdGFrZXMtMQ']),
  },
  {
    name: 'two voters start without their volumes while the third runs',
    isLong: true,
    async run(site) {
      const values = await startWithRecords(site)
      await site.kill(1, 2)
      const mount = unmount(site, 1, 2)
      await site.start(1, 2)
      await site.expectRecords('orders', values)
      await site.kill(1, 2)
      mount()
      await site.start(1, 2)
      await site.expectRecords('orders', values)
      assert(site.node(3).isRunning)
    },
  },
  {
    name: 'an empty voter elects a lagging one while the only complete one is down',
    isLong: true,
    async run(site) {
      const values = await startWithRecords(site)
      await site.stop(3)
      await site.ottla('topics create late --partitions 1')
      const late = await site.produce('late', 100)
      values.push(...(await site.produce('orders', 900, 'late')))
      await site.kill(1, 2)
      site.node(2).wipe()
      await site.start(2, 3)
      await expectRefusal(site.node(1), /keeps its metadata and logs/)
      await site.kill(2, 3)
      for (const id of [2, 3]) site.node(id).wipe()
      await site.ottla(recoverOn(site.node(1), '--lost', '2,3'))
      await site.start(1)
      await site.expectRecords('orders', values)
      await site.expectRecords('late', late)
    },
  },
  {
    name: 'a node that was declared lost follows the recovery after a question',
    isLong: true,
    async run(site) {
      const values = await startWithRecords(site)
      await site.kill()
      await site.ottla(recoverOn(site.node(1), '--lost', '2,3'))
      await site.start(1)
      assert.equal((await site.attempt(['recover-quorum', site.node(2).file, '--follow'])).code, 2)
      await expectRefusal(site.node(2), /--follow/)
      await site.ottla(recoverOn(site.node(2), '--follow'))
      await site.start(2)
      await site.expectRecords('orders', values)
    },
  },
]
