import assert from 'node:assert/strict'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { check, type SuiteContext } from '../../harness/checks.js'
import { MATCH, number, toggle } from '../../harness/flags.js'
import { runOrThrow } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { askAddress } from '../../support/cluster-client.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { askRegistry, registryJson } from '../../support/registry/registry-request.js'
import { clusterPart } from '../mixed/cluster-part.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import type { NodePlan } from '../mixed/node.js'
import { CLUSTER_FLAGS, placeOf } from '../mixed/options.js'
import { installPrograms } from '../mixed/programs.js'
import { kcatSuite } from '../suites/kcat.js'
import { withoutNode } from '../three-nodes.js'
import { Writers } from './writers.js'

const TOPIC = '_schemas'
const IDS = [1, 2, 3]
const KAFKA: NodePlan = { kind: 'kafka', id: 4, roles: 'broker' }

export const suite = defineSuite({
  about: `Registers schemas on three nodes while the leader of ${TOPIC} is killed and frozen.`,
  flags: {
    rounds: number('repeat the failures', 1),
    'kafka-leader': toggle('add a broker of Apache Kafka as the first leader'),
    match: MATCH,
    ...CLUSTER_FLAGS,
  },
  install: () => kcatSuite.install().then(installPrograms),
  async run(parent, { flags }) {
    const nodes = IDS.map((id): NodePlan => ({ kind: 'ottla', id, roles: 'broker,controller' }))
    if (flags['kafka-leader']) nodes.push(KAFKA)
    // With an impossible replication factor, the registries leave the creation of the topic to this suite.
    const options = {
      'broker.session.timeout.ms': '4000',
      ...(flags['kafka-leader'] && { 'registry.topic.replication.factor': '5' }),
    }
    const cluster = await MixedCluster.make(
      { nodes, quorum: { kind: 'static', voters: IDS }, options },
      await installPrograms(),
      placeOf(flags),
    )
    const urls: string[] = []
    for (const id of IDS) {
      // The second half of the cluster's twenty ports is not in use.
      const port = cluster.node(id).port + 10
      cluster.node(id).configure({ 'registry.listener': `127.0.0.1:${port}` })
      urls.push(`http://127.0.0.1:${port}`)
    }
    await clusterPart(parent, 'registry-nodes', cluster, async context => {
      await cluster.startAll()
      if (flags['kafka-leader']) await createOnKafka(cluster)
      await runFailures(context, cluster, urls, flags.rounds)
    })
  },
})

async function createOnKafka(cluster: MixedCluster): Promise<void> {
  const topics = [placedTopic(TOPIC, [[KAFKA.id, 1, 2]], { 'cleanup.policy': 'compact' })]
  await askAddress(cluster.node(KAFKA.id).address, CreateTopics, { topics })
  await cluster.untilInSync([TOPIC], 3)
  assert.equal((await cluster.partitions(TOPIC))[0]!.leader, KAFKA.id)
}

async function runFailures(
  context: SuiteContext,
  cluster: MixedCluster,
  urls: readonly string[],
  rounds: number,
): Promise<void> {
  const writers = new Writers(urls)
  const without = (id: number) => urls.filter((_, index) => IDS[index] !== id)
  const settledLeader = async () => {
    await writers.progress(urls)
    await cluster.untilInSync([TOPIC], 3)
    return (await cluster.partitions(TOPIC))[0]!.leader
  }
  /** A node may be unable to tell, but must not deny that the id exists. */
  const expectLastId = async (url: string) => {
    const { status, text } = await askRegistry(`${url}/schemas/ids/${writers.lastId}`)
    assert.ok(status === 200 || status === 500, text)
  }
  await check(context, 'every node writes, and reads what the others have written', async () => {
    await settledLeader()
    for (let read = 0; read < 60; read++) await registryJson(`${urls[read % 3]}/schemas/ids/${writers.lastId}`)
  })
  for (let round = 0; round < rounds; round++) {
    await check(context, 'the other nodes continue after SIGKILL of the leader', async () => {
      const leader = await settledLeader()
      await withoutNode(cluster, leader, async () => {
        for (const url of without(leader)) await registryJson(`${url}/schemas/ids/1`)
        await Promise.all(without(leader).map(expectLastId))
        await writers.progress(without(leader))
      })
    })
    await check(
      context,
      'the other nodes continue after SIGSTOP of the leader, which denies no id afterwards',
      async () => {
        const leader = cluster.node(await settledLeader())
        leader.freeze()
        try {
          await Promise.all(without(leader.id).map(url => registryJson(`${url}/schemas/ids/1`)))
          await writers.progress(without(leader.id))
          const reads = urls.map(expectLastId)
          await Promise.race(reads)
          leader.thaw()
          await Promise.all(reads)
        } finally {
          leader.thaw()
        }
      },
    )
  }
  await check(context, 'no id or version is lost or duplicated, and all nodes agree', async () => {
    await settledLeader()
    await writers.stop()
    const { stdout } = await runOrThrow('kcat', ['-b', cluster.bootstrap, '-C', '-t', TOPIC, '-e', '-q'])
    await writers.verify(
      stdout
        .trim()
        .split('\n')
        .map(line => JSON.parse(line)),
      urls,
    )
  })
  await writers.stop()
}
