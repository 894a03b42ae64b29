/** Nodes stop, sleep or move, and keep their data. */
import { cpSync, renameSync, rmSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { commitOffsets, groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import type { Day } from '../day.js'
import { QUICK_CLEANUP, type Story } from '../story.js'
import { TOPIC } from '../traffic.js'
import { MIB_SEGMENTS, writeMib } from './messages.js'

/** Longer than a broker's session and the timeouts of the quorum. */
const SLEEP_MS = 12_000
const DAY_MS = 86_400_000

/** Runs an outage under traffic. A group without members must still have its offset afterwards. */
async function outage(day: Day, action: () => Promise<void>): Promise<void> {
  await commitOffsets(day.admin, 'nightly', [{ topic: TOPIC, partition: 0, offset: 42 }])
  await day.traffic.during('outage', async () => {
    await action()
    await day.untilInSync()
  })
  await day.traffic.resume('after the outage')
  const committed = await groupOffsets(day.admin, 'nightly').read()
  day.observe('committed offset', committed.map(({ offset }) => offset).join())
}

async function sleepAndWake(day: Day): Promise<void> {
  day.traffic.signal('SIGSTOP')
  day.nodes.signal('SIGSTOP')
  await pause(SLEEP_MS)
  day.nodes.signal('SIGCONT')
  day.traffic.signal('SIGCONT')
  // Expired sessions may move leaders at any time during the next session.
  await outage(day, () => pause(SLEEP_MS))
}

export const RESTART_STORIES: readonly Story[] = [
  {
    name: 'restart-tls',
    about: 'a node with TLS restarts',
    nodes: 1,
    tls: true,
    run: day => outage(day, () => day.nodes.restart()),
  },
  {
    name: 'kill',
    about: 'a node is killed and started again',
    nodes: 1,
    run: day =>
      outage(day, async () => {
        await day.nodes.stop([1], 'SIGKILL')
        await day.nodes.start()
      }),
  },
  {
    name: 'move-data',
    about: 'the data folder moves to another path',
    nodes: 1,
    run: day =>
      outage(day, async () => {
        const folder = day.nodes.dataFolder(1)
        await day.nodes.stop()
        renameSync(folder, `${folder}-moved`)
        await day.nodes.start([1], { flags: ['--override', `log.dirs=${folder}-moved`] })
      }),
  },
  {
    name: 'copy-data',
    about: 'a copy with new inodes and file times replaces the data folder',
    nodes: 1,
    run: day =>
      outage(day, async () => {
        const folder = day.nodes.dataFolder(1)
        await day.nodes.stop()
        renameSync(folder, `${folder}-old`)
        cpSync(`${folder}-old`, folder, { recursive: true })
        rmSync(`${folder}-old`, { recursive: true })
        await day.nodes.start()
      }),
  },
  { name: 'sleep', about: 'a laptop with one node and its clients sleeps and wakes', nodes: 1, run: sleepAndWake },
  { name: 'sleep-three', about: 'a laptop with three nodes sleeps and wakes', nodes: 3, run: sleepAndWake },
  {
    name: 'restart-all',
    about: 'three nodes stop together and start again',
    nodes: 3,
    run: day => outage(day, () => day.nodes.restart()),
  },
  {
    name: 'rolling-restart-tls',
    about: 'three nodes with TLS restart one after the other',
    nodes: 3,
    tls: true,
    run: day =>
      outage(day, async () => {
        for (const id of day.nodes.ids) {
          await day.nodes.restart([id])
          await day.untilInSync()
        }
      }),
  },
  {
    name: 'replace-disk',
    about: 'one of three nodes gets an empty disk',
    nodes: 3,
    run: day =>
      outage(day, async () => {
        await day.nodes.stop([3])
        await day.nodes.wipe([3])
        await day.nodes.start([3])
      }),
  },
  {
    name: 'weekend',
    about: 'a node is away until retention has deleted all that it has of a topic',
    nodes: 3,
    configs: QUICK_CLEANUP,
    async run(day) {
      const friday = Date.now() - 3 * DAY_MS
      await day.createTopic('clicks', MIB_SEGMENTS, [[1, 2, 3]])
      await writeMib(day, 'clicks', 2, { timestamp: friday })
      await day.traffic.during('friday', () => day.nodes.stop([3]))
      await day.untilInSync()

      await writeMib(day, 'clicks', 1, { timestamp: friday + DAY_MS })
      await day.configure('topic', 'clicks', { 'retention.ms': DAY_MS })
      await day.expect('delete the old clicks', async () => (await day.traffic.read('clicks')).length === 0)

      await outage(day, () => day.nodes.start([3]))
      await day.expect('free the disk', () => day.nodes.diskKib() < 1024)
    },
  },
]
