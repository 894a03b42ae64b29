/**
 * Tests mirrors and backups of a compacted topic whose disk hangs or is slow,
 * so that Ottla sends empty fetch responses.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { check, type SuiteContext, step, temporaryFolder } from '../../harness/checks.js'
import type { Kind } from '../../harness/node.js'
import { SlowDisk } from '../../support/slow/disk.js'
import { planNodes } from '../backup/drill.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { installPrograms, withoutJava } from '../mixed/programs.js'
import { Site } from './site.js'

const TOPIC = 'table'
const STALL_MS = 7000
/** Ottla assumes that records stay in the page cache for this long after they are appended. */
const FRESH_MS = 2000

/** Starts a source with `keys` records in a compacted topic on a slow disk. The metadata log is on a normal disk. */
async function startOnSlowDisk(context: SuiteContext, kind: Kind, keys: number) {
  const disk = await SlowDisk.create(512)
  context.defer(() => disk.close())
  const plan = planNodes(kind, 1)
  const folders = { 'log.dirs': join(disk.path, 'data'), 'metadata.log.dir': temporaryFolder(context, 'metadata') }
  const programs = kind === 'kafka' ? await installPrograms() : withoutJava()
  const source = await MixedCluster.make({ ...plan, options: { ...plan.options, ...folders } }, programs)
  const site = await Site.start(context, source)
  // Resume the disk during the clean-up, because a process that waits for a stalled disk cannot be killed.
  context.defer(() => disk.resume())
  await site.createTopic(TOPIC, ['cleanup.policy=compact'])
  await site.write(TOPIC, 0, keys)
  return { site, disk }
}

/**
 * Evicts the topic from the page cache, after waiting until the node no longer assumes that the records are cached.
 * Otherwise the node would block on the disk instead of sending empty responses.
 */
async function coolDown(disk: SlowDisk): Promise<void> {
  await pause(FRESH_MS)
  await disk.evict(TOPIC)
}

/** Runs `body` with a cold page cache and a disk that reads 1 MB/s. Fails if `body` causes no disk read. */
async function whileSlow<T>(disk: SlowDisk, body: () => Promise<T>): Promise<T> {
  await coolDown(disk)
  await disk.throttle({ megabytesPerSecond: 1 })
  const before = await disk.counts()
  const result = await body().finally(() => disk.throttle({}))
  assert.ok((await disk.counts()).readBytes > before.readBytes, 'the cache was not cold')
  return result
}

/** Starts a mirror, and lets the disk hang with a cold cache until `wait` resolves. */
async function mirrorDuringStall(site: Site, disk: SlowDisk, wait: () => Promise<void>) {
  await coolDown(disk)
  await disk.stall()
  site.startMirror()
  await wait()
  assert.ok((await disk.counts()).waiting > 0, 'nothing waits for the disk')
  await disk.resume()
}

export async function stalledDisk(context: SuiteContext): Promise<void> {
  const { site, disk } = await startOnSlowDisk(context, 'ottla', 10_000)
  await step(context, 'a mirror begins while the disk hangs for 7 s, and is promoted', async () => {
    await mirrorDuringStall(site, disk, async () => {
      // Wait until the topic exists in the target, because only then does the mirror begin to fetch.
      await site.targetClient.offset(TOPIC, 0, 'end')
      await pause(STALL_MS)
    })
    await site.untilSameEnd(TOPIC)
    await site.promote()
  })
  await check(context, 'the target has every key', () => site.expectSameRecords(site.target, TOPIC))
}

export async function slowDisk(context: SuiteContext, kind: Kind): Promise<void> {
  const { site, disk } = await startOnSlowDisk(context, kind, 20_000)
  const backUpAndCompare = async () => {
    const addedBytes = await whileSlow(disk, () => site.backUp())
    await site.withRestored(address => site.expectSameRecords(address, TOPIC))
    return addedBytes
  }
  await check(context, 'a first backup has every record', backUpAndCompare)
  await check(context, 'the next backup adds only the new records', async () => {
    await site.write(TOPIC, 20_000, 22_000)
    const addedBytes = await backUpAndCompare()
    assert.ok(addedBytes < 1_100_000, `it has added ${addedBytes} bytes`)
  })
  await check(context, 'a mirror is killed in its first copy, and the next one gets every record', async () => {
    let killedAt = 0
    await whileSlow(disk, async () => {
      site.startMirror()
      await site.untilMirrored(async () => assert.ok((await site.targetClient.offset(TOPIC, 0, 'end')) > 0))
      await site.killMirror()
      killedAt = await site.targetClient.offset(TOPIC, 0, 'end')
      await disk.evict(TOPIC)
      site.startMirror()
      await site.untilSameEnd(TOPIC)
      await site.promote()
    })
    await site.expectSameRecords(site.target, TOPIC)
    return `killed at offset ${killedAt}`
  })
}
