/** The faults that make one node, disk or link sick. The cluster should keep writing. */
import { requestTopic } from './admin.js'
import { CLIENT_HOST, IDLE_SECONDS, PORTS } from './network.js'
import {
  createLoadTopic,
  dropPercent,
  type Fault,
  filter,
  freeze,
  hold,
  onLinks,
  packets,
  repeat,
  type Scene,
  writeLoad,
} from './scene.js'

const BROKER_PORTS = `{ ${PORTS.clients}, ${PORTS.brokers} }`
const IS_NEW = 'tcp flags & syn == syn'
/** Without a limit on dirty pages, the page cache would hide a crawling disk for longer than the fault lasts. */
const DIRTY_MIB_MAX = 4

export function brokerPortRules({ victim, peers }: Pick<Scene, 'victim' | 'peers'>): string[] {
  return [
    `${packets(peers, [victim])} tcp dport ${BROKER_PORTS} drop`,
    `${packets([victim], peers)} tcp sport ${BROKER_PORTS} drop`,
  ]
}

async function hangDisk(scene: Scene): Promise<void> {
  const disk = scene.cluster.disks.get(scene.victim)!
  await disk.stall()
  await hold(scene)
  await disk.resume()
}

async function throttleDisk(scene: Scene): Promise<void> {
  const disk = scene.cluster.disks.get(scene.victim)!
  await disk.limitDirty(DIRTY_MIB_MAX)
  await disk.throttle({ megabytesPerSecond: 0.2, latencyMs: 700 })
  await writeLoad(scene, 32, 100)
  await disk.throttle({})
  await disk.limitDirty(1024)
}

/** Lets the connections for transactions and for forwarded requests become idle, and then needs them again. */
async function dropIdleConnections(scene: Scene): Promise<void> {
  const quietMs = (IDLE_SECONDS + 2) * 1000
  const timeCreation = async (id: number) => {
    await hold(scene, quietMs)
    const startedAt = Date.now()
    const errorCode = await requestTopic(scene.cluster, id, `late-${id}`, 1).catch(() => null)
    const seconds = ((Date.now() - startedAt) / 1000).toFixed(1)
    if (errorCode === 0) return `${seconds} s`
    return `${errorCode === null ? 'no response' : `error ${errorCode}`} after ${seconds} s`
  }
  scene.workload?.suspendTransactions(Date.now() + quietMs)
  void Promise.all(scene.cluster.ids.map(timeCreation)).then(results => {
    scene.notes.push(`CreateTopics through each node: ${results.join(', ')}`)
  })
  await filter(scene, [`${IS_NEW} accept`, 'ct id @active accept', ...onLinks(scene, 'drop')])
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  'broker-port': {
    about: "the peers cannot reach the node's broker port; its heartbeats go on",
    run: scene => filter(scene, brokerPortRules(scene)),
  },
  isolated: {
    about: 'the node is cut off from its peers, but clients reach it',
    run: scene => filter(scene, onLinks(scene, 'drop')),
  },
  'disk-hang': { about: 'the disk with the partitions hangs', slowDisk: 'partitions', run: hangDisk },
  'link-cut': {
    about: 'the link between the node and one peer is cut; that peer is not the active controller',
    run: scene => filter(scene, onLinks({ ...scene, peers: scene.peers.slice(0, 1) }, 'drop')),
  },
  'disk-crawl': {
    about: 'the disk with the partitions crawls at 0.2 MB/s and 700 ms, under a load of up to 2 MB/s',
    slowDisk: 'partitions',
    prepare: createLoadTopic,
    run: throttleDisk,
  },
  loss: {
    about: 'the links to the peers lose 20 % of the packets in each direction',
    run: scene => filter(scene, onLinks(scene, dropPercent(20))),
  },
  flap: {
    about: 'the links to the peers are down for 4 s of every 6',
    run: scene => repeat(scene, 2000, () => filter(scene, onLinks(scene, 'drop'), 4000)),
  },
  forget: {
    about: "a firewall forgets the node's connections with its peers; new connections work",
    run: scene => filter(scene, [`${IS_NEW} ct mark set 1`, ...onLinks(scene, 'ct mark 0 drop')]),
  },
  idle: {
    about: `connections with the peers are dropped silently after ${IDLE_SECONDS} s without a packet`,
    prepare: cluster => Promise.all(cluster.ids.map(id => requestTopic(cluster, id, `early-${id}`, 1))),
    run: dropIdleConnections,
  },
  vanish: {
    about: 'the machine vanishes for peers and clients, without closing its connections',
    run: scene => filter(scene, onLinks({ ...scene, peers: [CLIENT_HOST, ...scene.peers] }, 'drop')),
  },
  frozen: { about: 'the process is stopped with SIGSTOP', run: scene => freeze(scene, [scene.victim]) },
}

/** Variants that run only if they are named. */
export const VARIANTS: Readonly<Record<string, Fault>> = {
  'only-disk-hang': { ...FAULTS['disk-hang']!, about: 'the disk with all logs hangs', slowDisk: 'everything' },
  'only-disk-crawl': { ...FAULTS['disk-crawl']!, about: 'the disk with all logs crawls', slowDisk: 'everything' },
  none: { about: 'nothing happens, which shows the pauses of a healthy cluster', hasNoVictim: true, run: hold },
}
