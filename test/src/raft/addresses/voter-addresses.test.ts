import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { LINKS_REQUEST } from '#src/kafka-client/admin/quorum.js'
import { brokenLinks, hasConnectedGroup, readLinkReport } from '#src/metadata/voter-links.js'
import { replicaKey } from '#src/metadata/voters.js'
import { CallFailedError, type RaftChannel } from '#src/raft/network/channel.js'
import { pauseUntil } from '#src/runtime/pause.js'
import { linkFindings } from '#src/tools/doctor/quorum.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { SeededRandom } from '../../../support/random.js'
import { Cluster } from '../support/driver-cluster.js'
import { endpoint, staticVoters } from '../support/rig.js'

const VOTERS = [1, 2, 3]
const OBSERVER = 4
const directoryOf = (id: number) => new SeededRandom(100 + id).uuid()

/** Three voters and an observer. A place is an address, as a small number; at first it is the id of the node. */
class Site {
  readonly cluster = new Cluster()
  readonly #disks = new Map<number, SimDisk>()
  /** Where the nodes 1 to 4 listen. */
  places = [1, 2, 3, 4]
  /** What happens to a call to any other place. */
  vacancy: 'refused' | 'hangs' = 'refused'
  list: 'voters' | 'bootstrap servers' = 'voters'
  /** The nodes in the files. */
  listed = VOTERS
  isStatic = false

  get followers(): number[] {
    return VOTERS.filter(id => id !== this.cluster.leader.nodeId)
  }

  get stored(): number[] {
    return this.cluster.leader.driver.voters.map(({ endpoints }) => endpoints[0]!.port - 9000)
  }

  async startAll(advertised = this.places): Promise<Site> {
    for (const id of [...this.cluster.nodes.keys()]) await this.stop(id)
    for (const id of [...VOTERS, OBSERVER]) await this.start(id, advertised[id - 1])
    await this.cluster.clock.advance(20_000)
    return this
  }

  async stop(id: number): Promise<void> {
    if (!this.cluster.nodes.has(id)) return
    const node = this.cluster.kill(id)
    node.driver.abandon()
    await node.directory.close(-1, () => 0)
  }

  async start(id: number, advertised = this.places[id - 1]!): Promise<void> {
    await this.stop(id)
    if (!this.#disks.has(id)) this.#disks.set(id, new SimDisk())
    const listed = staticVoters(this.listed).map(one => ({
      ...one,
      endpoints: [endpoint(this.places[one.key.id - 1]!)],
    }))
    const voters = VOTERS.map(one => `${one}@localhost:${9000 + one}:${directoryOf(one)}`).join()
    this.cluster.start(id, {
      disk: this.#disks.get(id)!,
      format: this.isStatic || id === OBSERVER ? {} : { quorum: { kind: 'initialControllers', voters } },
      voters: this.list === 'voters' ? listed : [],
      config: {
        quickElections: true,
        localEndpoints: [endpoint(advertised)],
        bootstrapServers: listed.flatMap(one => one.endpoints),
      },
      channel: this.#channel(id),
    })
  }

  async expectWorking(): Promise<void> {
    const { cluster } = this
    const topic = `topic-${cluster.clock.now()}`
    await cluster.append(topic)
    for (const node of cluster.nodes.values()) {
      assert.equal(node.witness.topics.at(-1), topic, `node ${node.nodeId}`)
      if (node !== cluster.leader)
        assert.equal(node.driver.leaderPlace.address?.port, 9000 + this.places[cluster.leader.nodeId - 1]!)
    }
    cluster.assertHealthy()
  }

  async settled<T>(work: Promise<T>): Promise<T> {
    await this.cluster.clock.advance(5000)
    return work
  }

  async report() {
    return readLinkReport(await this.settled(this.cluster.leader.driver.describeQuorum(LINKS_REQUEST)))
  }

  async findings(): Promise<string[]> {
    return [...linkFindings(await this.report(), this.cluster.leader.nodeId, VOTERS)].map(({ id }) => id)
  }

  async addObserver(place: number) {
    const voter = replicaKey(OBSERVER, this.cluster.nodes.get(OBSERVER)!.directory.metaProperties!.directoryId!)
    const call = {
      api: 'addVoter',
      voter,
      endpoints: [endpoint(place)],
      ackWhenCommitted: true,
      timeoutMs: 1000,
    } as const
    return (await this.settled(this.cluster.leader.driver.ask(call))).response
  }

  refusalsAt(id: number): string[] {
    return this.cluster.nodes.get(id)!.logger.lines.filter(line => /^warn the address .* is refused/.test(line))
  }

  #channel(from: number): RaftChannel {
    const { clock, network } = this.cluster
    const channel = network.channelOf(from)
    const hang = async (): Promise<never> => {
      await pauseUntil(clock, clock.now() + 2000)
      throw new CallFailedError('disconnected', 'timed out')
    }
    return {
      to: (nodeId, { port }, api) => {
        const id = this.places.indexOf(port - 9000) + 1
        return id === 0 && this.vacancy === 'hangs' ? { send: hang } : channel.to(nodeId, endpoint(id), api)
      },
      close: () => {},
    }
  }
}

const MOVES = {
  'all voters move': { places: [11, 12, 13, 4] },
  'two voters move': { places: [1, 12, 13, 4] },
  'the old addresses hang': { places: [11, 12, 13, 4], vacancy: 'hangs' },
  'two voters swap their addresses': { places: [2, 1, 3, 4] },
  'each node takes the address of the next': { places: [2, 3, 4, 1] },
}

for (const list of ['voters', 'bootstrap servers']) {
  for (const [name, move] of Object.entries(MOVES)) {
    test(`a dynamic quorum with a list of ${list} starts and stores its addresses when ${name}`, async () => {
      const site = await new Site().startAll()
      await Object.assign(site, move, { list }).startAll()
      await site.expectWorking()
      assert.deepEqual(site.stored, move.places.slice(0, 3))
      assert.deepEqual(await site.findings(), [])
    })
  }
}

for (const [vacancy, place, problem] of [
  ['refused', 20, /nobody listens/],
  ['hangs', 20, /timed out/],
  ['refused', OBSERVER, /another node/],
] as const) {
  test(`the leader refuses a follower's address without an election, and both say so once: ${problem.source}`, async () => {
    const site = await Object.assign(new Site(), { vacancy }).startAll()
    const { leaderId, epoch } = site.cluster.leader.driver.leader
    const follower = site.followers[0]!
    await site.start(follower, place)
    await site.cluster.clock.advance(20_000)
    assert.deepEqual(site.stored, VOTERS)
    assert.deepEqual(
      [leaderId, follower].map(id => site.refusalsAt(id).length),
      [1, 1],
    )
    assert.match(site.refusalsAt(leaderId)[0]!, problem)
    assert.deepEqual(await site.findings(), ['voter-address'])
    await site.start(follower)
    await site.cluster.clock.advance(10_000)
    assert.deepEqual(await site.findings(), [])
    assert.deepEqual(site.cluster.leader.driver.leader, { leaderId, epoch })
  })
}

for (const vacancy of ['refused', 'hangs']) {
  test(`a leader does not store its own wrong address, and the others still follow it: ${vacancy}`, async () => {
    const site = await Object.assign(new Site(), { vacancy }).startAll([21, 22, 23, 4])
    await site.expectWorking()
    assert.deepEqual(site.stored, VOTERS)
    assert.equal(site.refusalsAt(site.cluster.leader.nodeId).length, 3)
  })
}

test('a static quorum becomes dynamic with the addresses that work, not with those that are advertised', async () => {
  const site = await Object.assign(new Site(), { isStatic: true }).startAll([21, 22, 23, 4])
  const { driver } = site.cluster.leader
  await site.settled(
    driver.ask({ api: 'upgradeKRaftVersion', epoch: driver.leader.epoch, kraftVersion: 1, validateOnly: false }),
  )
  assert.equal(driver.kraftVersion, 1)
  assert.deepEqual(site.stored, VOTERS)
})

test('a new voter is refused at the address of another node', async () => {
  const site = await new Site().startAll()
  assert.match(JSON.stringify(await site.addObserver(1)), /its address is wrong: another node/)
  assert.equal((await site.addObserver(OBSERVER)).error, ErrorCode.NONE)
})

test('a former voter finds a leader that only its file names', async () => {
  const site = await new Site().startAll()
  const leaving = [...site.followers, site.cluster.leader.nodeId]
  await site.stop(leaving[0]!)
  await site.addObserver(OBSERVER)
  for (const id of leaving) {
    await site.settled(site.cluster.leader.driver.ask({ api: 'removeVoter', voter: replicaKey(id, directoryOf(id)) }))
    await site.stop(id)
  }
  site.listed = [OBSERVER]
  await site.settled(site.start(leaving[0]!))
  await site.expectWorking()
})

for (const isStatic of [true, false]) {
  test(`the leader of a ${isStatic ? 'static' : 'dynamic'} quorum reports followers that do not reach each other`, async () => {
    const site = await Object.assign(new Site(), { isStatic }).startAll()
    const [a = 0, b = 0] = site.followers
    const leader = site.cluster.leader.nodeId
    site.cluster.network.cut(a, b)
    const broken = brokenLinks(await site.report(), leader, VOTERS)
    assert.deepEqual(
      broken.map(({ from, to }) => `${from}-${to}`),
      [`${a}-${b}`, `${b}-${a}`],
    )
    assert.equal(hasConnectedGroup([a, b], broken, 2), false)
    assert.equal(hasConnectedGroup(VOTERS, broken, 2), true)
    assert.deepEqual(await site.findings(), ['voter-unreachable'])
  })
}

test('followers that the leader cannot ask count as unable to reach each other', async () => {
  const site = await Object.assign(new Site(), { vacancy: 'hangs' }).startAll()
  for (const id of site.followers) site.places[id - 1] = 10 + id
  assert.equal(brokenLinks(await site.report(), site.cluster.leader.nodeId, site.followers).length, 2)
})
