/** The faults of the trial. Most are those of the benchmark of sick nodes. */
import { setTimeout as pause } from 'node:timers/promises'
import { buildBatch } from '#protocol/records/build.js'
import { metadataOf } from '../../bench/cluster/producer.js'
import { createTopic, untilHealthy } from '../../bench/sick/admin.js'
import { brokerPortRules, FAULTS as SICK } from '../../bench/sick/faults.js'
import { countChanges } from '../../bench/sick/metadata-changes.js'
import { PORTS } from '../../bench/sick/network.js'
import { type Fault, filter, freeze, hold, onLinks, packets, type Scene } from '../../bench/sick/scene.js'
import { produceBatch } from '../../support/clients/partition-requests.js'
import { until } from '../../support/wait.js'
import type { FaultName } from './scenario.js'

/** Each mix of versions runs for long enough to demote a broker again. */
const BETWEEN_UPGRADES_MS = 4000

/** Creates a topic whose partition the victim leads, and kills the victim while it has the only copy of a record. */
async function dieAtFirstRecord({ cluster, victim, peers }: Scene): Promise<void> {
  const partition = victim - 1
  const [leader, witness] = await Promise.all([victim, peers[0]!].map(id => cluster.connect(id, 30_000)))
  const untilPartition = (what: string, isDone: (leaderId: number, isr: readonly number[]) => boolean) => {
    const read = async () =>
      (await metadataOf(witness!, ['first'])).topics[0]!.partitions.find(one => one.partitionIndex === partition)!
    return until(read, one => isDone(one.leaderId, one.isrNodes), { what, pause: 100, timeoutMs: 120_000 })
  }
  const write = (peer: typeof leader, value: string) => {
    const batch = buildBatch({
      records: [{ timestamp: Date.now(), key: null, value: Buffer.from(value), headers: [] }],
    })
    return produceBatch(peer!, ['first', partition], batch)
  }

  // Only packets with data are dropped, so the peers still notice that the process has died.
  cluster.network.setRules([`${packets([victim], peers)} tcp sport ${PORTS.clients} meta length > 100 drop`])
  const unacknowledged = write(leader, 'never acknowledged').catch(() => {})
  await pause(300)
  await cluster.nodes.get(victim)!.kill()
  await unacknowledged
  const { leaderId } = await untilPartition('a new leader', id => id > 0 && id !== victim)
  cluster.network.setRules([])

  const successor = await cluster.connect(leaderId, 30_000)
  await until(
    () => write(successor, 'acknowledged'),
    ({ errorCode }) => errorCode === 0,
    { pause: 100 },
  )
  await cluster.restart(victim)
  await untilPartition('the old leader in the ISR', (_, isr) => isr.includes(victim))
  for (const peer of [successor, witness!]) peer.close()
}

/** Blocks the victim's broker port. Once the victim is demoted, upgrades the other nodes and then the victim. */
async function upgradeDuringDemotion(scene: Scene): Promise<void> {
  const { cluster, victim, peers } = scene
  const startedAt = Date.now()
  const directories = cluster.ids.map(id => cluster.metadataDirectory(id))
  cluster.network.setRules(brokerPortRules(scene))
  await until(() => countChanges(directories, startedAt).demotions, Boolean, { what: 'a demotion', pause: 250 })

  for (const id of [...peers, victim]) {
    await cluster.nodes.get(id)!.end()
    await cluster.restart(id)
    await pause(BETWEEN_UPGRADES_MS)
  }
  cluster.network.setRules([])
  await untilHealthy(cluster)
}

const pauseVictim = SICK.frozen!

/** `pause-in-turn` runs once for each node. */
export const FAULTS: Readonly<Record<FaultName, Fault>> = {
  none: { about: 'nothing happens', run: hold },
  pause: pauseVictim,
  'pause-in-turn': pauseVictim,
  'pause-two': {
    about: 'the victim and the next node are stopped with SIGSTOP',
    run: scene => freeze(scene, [scene.victim, scene.cluster.after(scene.victim)]),
  },
  'pause-all': { about: 'all nodes are stopped with SIGSTOP', run: scene => freeze(scene, scene.cluster.ids) },
  isolated: SICK.isolated!,
  rejected: {
    about: "a firewall rejects the packets to the victim's peers and back, with ICMP",
    run: scene => filter(scene, onLinks(scene, 'reject')),
  },
  reset: {
    about: "a firewall answers the peers' packets to the victim with a TCP reset",
    run: scene => filter(scene, [`${packets(scene.peers, [scene.victim])} meta l4proto tcp reject with tcp reset`]),
  },
  'link-cut': SICK['link-cut']!,
  'broker-port': SICK['broker-port']!,
  'links-down': {
    about: 'no node reaches another one, but clients reach all',
    run: scene => filter(scene, [`${packets(scene.cluster.ids, scene.cluster.ids)} drop`]),
  },
  loss: SICK.loss!,
  vanish: SICK.vanish!,
  'disk-hang': SICK['disk-hang']!,
  'disk-hang-all': {
    about: 'the disks of all nodes hang',
    slowDisk: 'partitions',
    run: async scene => {
      await Promise.all(scene.cluster.ids.map(victim => SICK['disk-hang']!.run({ ...scene, victim })))
    },
  },
  'disk-crawl': SICK['disk-crawl']!,
  upgrade: { about: "the nodes are upgraded while the victim's broker port is blocked", run: upgradeDuringDemotion },
  'die-at-first-record': {
    about: "the victim is killed while a partition's first record waits for its followers, and starts again",
    prepare: cluster => createTopic(cluster, 'first', cluster.ids.length),
    run: dieAtFirstRecord,
  },
}
