/**
 * A preload for node-limits.test.ts. Syncs of the topic `events` hang until its partition 0 has 30 segments. The next
 * syncs then cover all those segments, and need more descriptors than the node has. Each of them is slow too.
 *
 * `SlowCalls` cannot do this, because it needs a free descriptor itself.
 */
const fs: typeof import('node:fs') = require('node:fs')

const { fdatasync } = fs
const SLOW_MS = 50

function syncSlowly(descriptor: number, end: (error: Error | null) => void): void {
  const [directory, rest] = fs.readlinkSync(`/proc/self/fd/${descriptor}`).split('/events-')
  if (rest === undefined) fdatasync(descriptor, end)
  else if (fs.existsSync(`${directory}/events-0/${'30'.padStart(20, '0')}.log`)) setTimeout(end, SLOW_MS, null)
  else setTimeout(syncSlowly, SLOW_MS, descriptor, end)
}

Object.assign(fs, { fdatasync: syncSlowly })
