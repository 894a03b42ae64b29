import assert from 'node:assert/strict'
import type { TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { eventually } from '../../support/wait.js'
import { logged, PATIENCE_MS, type Scenario, Site } from './site.js'

const VOTERS = 'controller.quorum.voters'

interface Member {
  readonly node: number
  readonly role: string
  readonly endpoints: readonly string[]
}

async function readVoters(site: Site): Promise<Member[]> {
  const nodes: Member[] = JSON.parse(await site.ottla('cluster quorum --json'))
  return nodes.filter(({ role }) => role !== 'observer')
}

async function readRoles(site: Site): Promise<{ leader: TestNode; followers: TestNode[] }> {
  const leader = site.node((await readVoters(site)).find(({ role }) => role === 'leader')!.node)
  return { leader, followers: site.nodes.filter(node => node !== leader) }
}

/** Starts the nodes, makes their quorum dynamic, and writes records. */
async function startDynamic(site: Site): Promise<string[]> {
  await site.start()
  await site.ottla('topics create orders')
  await site.ottla('features upgrade kraft.version=1 --yes')
  return site.produce('orders', 100)
}

/** Gives the nodes these ports, or new ones, in all files. The first three nodes are the voters. */
async function move(site: Site, list: 'voters' | 'bootstrap', ports: readonly number[] = []): Promise<void> {
  for (const [at, node] of site.nodes.entries()) node.port = ports[at] ?? (await freePort(2))
  const voters = site.nodes.slice(0, 3)
  for (const node of site.nodes) {
    const isVoter = voters.includes(node)
    node.configure({
      'process.roles': isVoter ? 'broker,controller' : 'broker',
      listeners: `PLAINTEXT://${node.address}${isVoter ? `,CONTROLLER://${node.controllerAddress}` : ''}`,
      [VOTERS]: list === 'voters' ? voters.map(one => `${one.id}@${one.controllerAddress}`).join() : undefined,
      'controller.quorum.bootstrap.servers':
        list === 'voters' ? undefined : voters.map(one => one.controllerAddress).join(),
    })
  }
}

async function expectStoredAddresses(site: Site): Promise<void> {
  for (const { node, endpoints } of await readVoters(site)) {
    assert.equal(
      endpoints[0],
      `CONTROLLER://${site.node(node).controllerAddress}`,
      `the stored port of voter ${node} is wrong`,
    )
  }
}

async function expectMoved(site: Site, values: readonly string[]): Promise<void> {
  await site.expectRecords('orders', values)
  await eventually(() => expectStoredAddresses(site), PATIENCE_MS, 1000)
}

async function restart(site: Site, { id }: TestNode): Promise<void> {
  await site.stop(id)
  await site.start(id)
}

export const addressScenarios: readonly Scenario[] = [
  {
    name: 'all nodes of a dynamic quorum get new addresses',
    async run(site) {
      await site.install()
      const values = await startDynamic(site)
      await site.stop()
      await move(site, 'voters')
      await site.start()
      await expectMoved(site, values)
    },
  },
  {
    name: 'two followers advertise a port at which nobody listens, and the leader stops',
    async run(site) {
      await site.install()
      const values = await startDynamic(site)
      const { followers } = await readRoles(site)
      for (const node of followers) {
        node.properties['advertised.listeners'] =
          `PLAINTEXT://${node.address},CONTROLLER://127.0.0.1:${await freePort()}`
        await restart(site, node)
      }
      const { leader } = await readRoles(site)
      await site.ottla(`cluster safe-to-stop ${leader.id} --wait 60s`)
      await expectStoredAddresses(site)
      for (const node of followers) {
        await logged(node, new RegExp(`of voter ${node.id} is refused`))
        await logged(leader, new RegExp(`of voter ${node.id} is refused: nobody listens there`))
      }
      assert.match((await site.attempt('doctor --json')).stdout, /"voter-address"/)
      await site.stop(leader.id)
      await site.ottla('topics create later --replication-factor 2')
      await site.expectRecords('orders', values)
    },
  },
  {
    name: 'the followers of a static quorum have wrong addresses of each other',
    async run(site) {
      await site.install()
      await site.start()
      await site.kill()
      for (const [from, to] of [
        [2, 3],
        [3, 2],
      ] as const) {
        const { properties } = site.node(from)
        properties[VOTERS] = String(properties[VOTERS]).replace(
          site.node(to).controllerAddress,
          `127.0.0.1:${await freePort()}`,
        )
      }
      await site.start()
      await eventually(async () => {
        const { leader } = await readRoles(site)
        if (leader.id !== 1) await restart(site, leader)
        const { code, stdout } = await site.attempt('cluster safe-to-stop 1')
        assert.match(stdout, /could not elect a leader. Node 2 does not reach node 3 at .*: nobody listens there/)
        assert.equal(code, 1)
      }, PATIENCE_MS)
      assert.match((await site.attempt('doctor --json')).stdout, /"voter-unreachable"/)
      await site.ottla('cluster safe-to-stop 2 --wait 60s')
    },
  },
  {
    name: 'voters and a broker exchange their addresses, and have only bootstrap servers',
    isLong: true,
    async run(site) {
      await site.install(4)
      await move(site, 'voters')
      const values = await startDynamic(site)
      await site.stop()
      await move(
        site,
        'bootstrap',
        [2, 3, 4, 1].map(id => site.node(id).port),
      )
      await site.start()
      await expectMoved(site, values)
    },
  },
  {
    name: 'the nodes move, and one of them recovers the quorum',
    isLong: true,
    async run(site) {
      await site.install(4)
      await move(site, 'voters')
      await startDynamic(site)
      await site.kill()
      await move(site, 'voters')
      await site.ottla(['recover-quorum', site.node(1).file, '--lost', '2,3', '--yes'])
      await site.start(1)
      await site.start(4)
      await site.ottla('topics create later --replication-factor 2')
      await expectStoredAddresses(site)
    },
  },
  {
    name: 'a new cluster with the same cluster id takes the old addresses',
    isLong: true,
    async run(site) {
      await site.install()
      const values = await startDynamic(site)
      await site.stop()
      const other = new Site(site.script)
      try {
        await other.install()
        await move(
          other,
          'voters',
          site.nodes.map(({ port }) => port),
        )
        await other.start()
        await other.ottla('topics create orders')
        const others = await other.produce('orders', 10, 'other')
        await move(site, 'voters')
        await site.start()
        await expectMoved(site, values)
        await other.expectRecords('orders', others)
        assert(other.nodes.every(node => node.isRunning))
      } finally {
        await other.remove()
      }
    },
  },
]
