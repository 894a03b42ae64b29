/** Disturbances that are not sickness. They should change no leader and no ISR. */
import { join } from 'node:path'
import { Program } from '../../harness/program.js'
import { ipOf } from './network.js'
import {
  createLoadTopic,
  dropPercent,
  type Fault,
  filter,
  freeze,
  hold,
  onLinks,
  repeat,
  type Scene,
  writeLoad,
} from './scene.js'

const ONE_WAY_MS = 50
const BUSY_PROCESSES = 8

/** Routes the packets between these nodes and their peers through delay.py. */
async function delayLinks(scene: Scene, distant: readonly number[]): Promise<void> {
  const { network, ids } = scene.cluster
  const command = network.inside('router', ['python3', 'test/bench/sick/delay.py', String(ONE_WAY_MS)])
  const delay = new Program('delay', command, { logFile: join(scene.folder, 'delay.log'), niceness: 0 })
  await delay.until(() => delay.output().includes('ready'))

  const rules = ids.flatMap(from =>
    ids
      .filter(to => distant.includes(from) || distant.includes(to))
      .map(to => `rule add iif host${from} to ${ipOf(to)} table 1`),
  )
  network.configure('router', ['link set delay up txqueuelen 10000', 'route add default dev delay table 1', ...rules])
  await hold(scene)
  delay.assertRunning()
  // The program keeps running until the trial ends, so that the packets in its queue arrive.
  network.configure('router', ['route flush table 1'])
}

/** Starts processes that only use CPU time. They end with this process at the latest. */
export function startBusyProcesses(folder: string): Program[] {
  const options = { logFile: join(folder, 'busy.log'), niceness: 0 }
  const spin = ['sh', '-c', `while [ -d /proc/${process.pid} ]; do :; done`]
  return Array.from({ length: BUSY_PROCESSES }, () => new Program('busy', spin, options))
}

async function overload(scene: Scene): Promise<void> {
  const busy = startBusyProcesses(scene.folder)
  const rates = await Promise.all([16, 256, 900].map(batchKib => writeLoad(scene, batchKib, 0)))
  for (const program of busy) program.kill()
  scene.notes.push(`the load was ${rates.reduce((sum, rate) => sum + rate).toFixed(0)} MiB/s`)
}

export const HARMLESS: Readonly<Record<string, Fault>> = {
  'light-loss': {
    about: 'the links to the peers lose 1 % of the packets in each direction',
    run: scene => filter(scene, onLinks(scene, dropPercent(1))),
  },
  hiccups: {
    about: 'the node is paused for 0.8 s of every 2.5',
    run: scene => repeat(scene, 1700, () => freeze(scene, [scene.victim], 800)),
  },
  'pause-all': {
    about: 'all nodes are paused together for 4 s of every 10',
    hasNoVictim: true,
    run: scene => repeat(scene, 6000, () => freeze(scene, scene.cluster.ids, 4000)),
  },
  distant: { about: 'round trips to the peers take 100 ms', run: scene => delayLinks(scene, [scene.victim]) },
  'distant-all': {
    about: 'round trips between all nodes take 100 ms',
    hasNoVictim: true,
    run: scene => delayLinks(scene, scene.cluster.ids),
  },
  overload: {
    about: 'full load beside eight busy processes',
    hasNoVictim: true,
    // With the default intervals, the load would fill the disk.
    configs: ['log.retention.check.interval.ms=1000', 'log.initial.task.delay.ms=1000'],
    prepare: createLoadTopic,
    run: overload,
  },
}
