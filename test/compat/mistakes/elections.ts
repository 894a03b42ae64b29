import assert from 'node:assert/strict'
import { cpSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { TestNode } from '../../harness/node.js'
import { logged, type Scenario, type Site } from './site.js'

const SHORT_SESSIONS = { 'broker.session.timeout.ms': '4000', 'broker.heartbeat.interval.ms': '500' }

/** Three nodes, of which each leads one partition of `orders`. Returns the values of its records. */
async function startThree(site: Site): Promise<string[]> {
  await site.install(3, SHORT_SESSIONS)
  await site.start()
  await site.ottla('topics create orders --partitions 3')
  const values = await site.produce('orders', 1000)
  await site.waitForIsr(3)
  return values
}

/** Node 1 is the only controller. Node 3 is the last in-sync replica of `orders`, and node 2 has all records too. */
async function harmLastReplica(site: Site, harm: (node: TestNode, oldCopy: string) => void): Promise<string[]> {
  await site.install(
    3,
    { ...SHORT_SESSIONS, 'default.replication.factor': '2', 'min.insync.replicas': '1' },
    'controller',
  )
  await site.ottla(['format', site.node(1).file, '--cluster-id', 'MkU3OEVBNTcwNTJENDM2Qg'])
  site.node(1).launch()
  await site.start(2, 3)
  await site.ottla('topics create orders --partitions 1')
  const values = await site.produce('orders', 100, 'early')
  await site.stop(3)
  const oldCopy = join(site.folder, 'old-copy')
  cpSync(site.node(3).data, oldCopy, { recursive: true })
  await site.start(3)
  await site.waitForIsr(2)
  values.push(...(await site.produce('orders', 100, 'late')))
  await site.stop(2)
  await site.stop(3)
  harm(site.node(3), oldCopy)
  await site.start(3)
  await site.start(2)
  return values
}

export const electionScenarios: readonly Scenario[] = [
  {
    name: 'all nodes are killed at once, and the last one returns with an empty disk',
    async run(site) {
      const values = await startThree(site)
      await site.kill()
      site.node(3).wipe()
      await site.start(1, 2)
      await site.start(3)
      await site.stop(1)
      await site.start(1)
      await site.waitForIsr(3)
      await site.expectRecords('orders', values)
    },
  },
  {
    name: 'a single node is killed, and warns of no loss',
    async run(site) {
      await site.install(1)
      await site.start()
      await site.ottla('topics create orders')
      const values = await site.produce('orders', 10)
      await site.kill()
      await site.start()
      await site.expectRecords('orders', values)
      if (process.platform === 'linux') assert.doesNotMatch(site.node(1).output, /be lost|last known leader|offline/)
    },
  },
  {
    name: 'all nodes are killed at once, and one never returns',
    isLong: true,
    async run(site) {
      const values = await startThree(site)
      await site.kill()
      await site.start(1, 2)
      await site.expectRecords('orders', values)
    },
  },
  {
    name: 'the folder of the last in-sync replica is deleted after a clean stop',
    isLong: true,
    async run(site) {
      const values = await harmLastReplica(site, ({ data }) => rmSync(join(data, 'orders-0'), { recursive: true }))
      await site.expectRecords('orders', values)
      await logged(site.node(3), /logs may have lost committed records/)
    },
  },
  {
    name: 'the last in-sync replica returns with an old copy of its disk',
    isLong: true,
    async run(site) {
      const values = await harmLastReplica(site, (node, oldCopy) => {
        node.wipe()
        renameSync(oldCopy, node.data)
      })
      await site.expectRecords('orders', values)
    },
  },
  {
    name: 'the last in-sync replica loses its disk, and the operator decides',
    isLong: true,
    async run(site) {
      const values = await harmLastReplica(site, node => node.wipe())
      await logged(site.node(1), /may have more records.*elect-leaders --unclean/)
      assert.match(await site.ottla('cluster elect-leaders --unclean --yes'), /Node 2 leads orders-0/)
      await site.expectRecords('orders', values)
    },
  },
  {
    name: 'the volume of a single replica is not mounted, returns, and is lost for good',
    isLong: true,
    async run(site) {
      const values = await startThree(site)
      await site.ottla('topics create single -p 1 -r 1')
      const single = await site.produce('single', 10)
      const [{ partitions }] = JSON.parse(await site.ottla('topics describe single --json'))
      const node = site.node(partitions[0].leader)
      const volume = join(site.folder, 'volume')
      const restart = async (change: () => void) => {
        await site.stop(node.id)
        change()
        await site.start(node.id)
        await site.waitForIsr(3)
      }
      await restart(() => renameSync(node.data, volume))
      await restart(() => {})
      assert.match(await site.ottla('cluster elect-leaders --unclean --dry-run'), /single-0: .* ends at 0/)
      await restart(() => {
        node.wipe()
        renameSync(volume, node.data)
      })
      await site.expectRecords('single', single)
      await restart(() => node.wipe())
      await site.ottla('cluster elect-leaders --unclean --yes')
      await site.expectRecords('single', await site.produce('single', 5, 'new'))
      await site.expectRecords('orders', values)
    },
  },
]
