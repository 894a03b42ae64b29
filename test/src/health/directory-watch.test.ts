import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DirectoryWatch } from '#src/health/directory-watch.js'
import type { Clock } from '#src/runtime/ports.js'
import { type DirectoryIo, type IoKind, inlineIo } from '#storage/directory-io.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { VirtualClock } from '../../support/virtual-clock.js'

/** A watch on a directory whose operations take as long as the test says. */
async function watched(syncsWrites = true) {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  const running = new Set<{ kind: IoKind; since: number; end: () => void }>()
  const since = (kind: IoKind) => Math.min(...[...running].filter(one => one.kind === kind).map(one => one.since))
  const device = { probeMs: 1, probes: 0, syncMs: 1, syncProbes: 0, timersLateMs: 0, appendedBytes: 1 }
  const run = (kind: IoKind, ms: number, then = () => {}): void => {
    const end = (): void => {
      if (!running.delete(operation)) return
      io.onTime?.(kind, clock.now() - operation.since)
      then()
    }
    const operation = { kind, since: clock.now(), end }
    running.add(operation)
    clock.at(clock.now() + ms, end)
  }
  const io: DirectoryIo = {
    ...inlineIo(new SimDisk()),
    get load() {
      const times = { writingSince: since('write'), readingSince: since('read'), probingSince: since('probe') }
      return { operations: running.size, bytes: 0, syncingSince: since('sync'), ...times }
    },
    probe: async () => {
      if (since('probe') !== Infinity) return
      device.probes++
      run('probe', device.probeMs)
    },
    probeSync: async () => {
      if (since('sync') !== Infinity) return
      device.syncProbes++
      run('sync', device.syncMs)
    },
  }
  const directory = { path: '/data', io, offline: null as Error | null, isClosed: false, bytesAppended: 0 }
  const timers: Clock = {
    now: () => clock.now(),
    wallTime: () => clock.wallTime(),
    soon: wake => clock.soon(wake),
    at: (deadline, wake) => clock.at(deadline + device.timersLateMs, wake),
  }
  const changes: string[] = []
  const onStallChange = () => changes.push(watch.state)
  const watch = new DirectoryWatch({
    directory,
    clock: timers,
    logger,
    limitMs: 2000,
    syncsWrites: () => syncsWrites,
    onStallChange,
  })
  const repeat = (kind: IoKind, ms: number): void => run(kind, ms, () => repeat(kind, ms))
  const append = (): void => {
    directory.bytesAppended += device.appendedBytes
    clock.at(clock.now() + 20, append)
  }
  const recover = (): void => {
    device.probeMs = 1
    for (const { end } of [...running]) end()
  }
  watch.start()
  await clock.advance(10)
  /** Starts steady appends, of which the first is queued. */
  const use = async (): Promise<void> => {
    append()
    run('write', 1)
    await clock.advance(500)
  }
  const verdict = () => (clock.now() >= io.doubtfulFrom ? 'doubtful' : io.device)
  return { clock, logger, device, directory, io, verdict, watch, changes, run, repeat, recover, use }
}

async function inUse() {
  const setting = await watched()
  await setting.use()
  return setting
}

test('an idle directory is probed once a second, and queues appends until a fresh probe is answered', async () => {
  const { clock, device, verdict, run } = await watched()
  await clock.advance(5000)
  assert.deepEqual([device.probes, device.syncProbes, verdict()], [6, 0, 'doubtful'])
  run('write', 1)
  await clock.advance(1)
  assert.deepEqual([device.probes, verdict()], [7, 'doubtful'])
  await clock.advance(1)
  assert.equal(verdict(), 'fast')
  await clock.advance(500)
  assert.deepEqual([device.probes, verdict()], [7, 'doubtful'])
})

test('a device that stands still makes appends queue within 75 ms, is stalled at the limit, and recovers', async () => {
  const { clock, logger, device, verdict, watch, changes, recover } = await inUse()
  assert.deepEqual([verdict(), watch.state], ['fast', 'healthy'])
  device.probeMs = Infinity
  await clock.advance(75)
  assert.equal(verdict(), 'doubtful')
  await clock.advance(1875)
  assert.equal(watch.state, 'slow')
  await clock.advance(150)
  assert.equal(watch.state, 'stalled')
  recover()
  await clock.advance(1000)
  assert.equal(watch.state, 'stalled')
  await clock.advance(1000)
  assert.deepEqual([verdict(), watch.state], ['fast', 'slow'])
  await clock.advance(4000)
  assert.deepEqual([verdict(), watch.state, changes], ['fast', 'healthy', ['stalled', 'slow']])
  assert.deepEqual(
    logger.lines.map(({ level }) => level),
    ['info', 'warn', 'info'],
  )
})

test('a device that answers one probe in three seconds stays stalled', async () => {
  const { clock, device, changes } = await inUse()
  device.probeMs = 3000
  await clock.advance(30_000)
  assert.deepEqual(changes, ['stalled'])
})

test('writes to the page cache and syncs of clean files do not hide a stall', async () => {
  for (const [alsoStuck, ms] of [
    ['write', 2100],
    ['sync', 2100],
    [null, 4100],
  ] as const) {
    const { clock, device, watch, run, repeat } = await inUse()
    device.probeMs = Infinity
    repeat('write', 10)
    repeat('sync', 10)
    if (alsoStuck !== null) run(alsoStuck, Infinity)
    await clock.advance(ms - 200)
    assert.equal(watch.state, 'slow')
    await clock.advance(200)
    assert.equal(watch.state, 'stalled')
  }
})

test('a frozen file system that answers probes is stalled at twice the limit', async () => {
  const { clock, watch, run } = await inUse()
  run('write', Infinity)
  await clock.advance(3900)
  assert.equal(watch.state, 'slow')
  await clock.advance(200)
  assert.equal(watch.state, 'stalled')
})

test('a saturated device is only slow, also if writes and syncs take seconds', async () => {
  for (const [probeMs, syncMs] of [
    [300, 20_000],
    [5, 3000],
  ] as const) {
    const { clock, logger, device, watch, changes, repeat } = await inUse()
    device.probeMs = probeMs
    repeat('write', 8000)
    repeat('sync', syncMs)
    await clock.advance(20_000)
    assert.deepEqual([watch.state, changes, logger.lines.length], ['slow', [], 1])
  }
})

test('a sync that hangs is a stall at four times the limit, although reads and writes are fast', async () => {
  const { clock, watch, run, repeat } = await inUse()
  repeat('write', 1)
  run('sync', Infinity)
  await clock.advance(7900)
  assert.equal(watch.state, 'slow')
  await clock.advance(200)
  assert.deepEqual([watch.state, watch.sampleDiskMs()], ['stalled', 0])
  await clock.advance(4000)
  assert.ok(watch.stuckMs >= 6000, `stuck for ${watch.stuckMs} ms`)
})

test('a directory that has stalled at a sync stays stalled until a sync is faster', async () => {
  const { clock, device, changes, run } = await watched()
  device.syncMs = 10_000
  run('sync', 10_000)
  await clock.advance(35_000)
  assert.deepEqual(changes, ['stalled'])

  device.syncMs = 1
  await clock.advance(7000)
  assert.deepEqual(changes, ['stalled', 'slow'])
  const { syncProbes } = device
  await clock.advance(10_000)
  assert.equal(device.syncProbes, syncProbes)
})

test('syncs of five seconds make a directory slow, but never stalled', async () => {
  const { clock, watch, changes, repeat } = await inUse()
  repeat('sync', 5000)
  await clock.advance(30_000)
  assert.deepEqual([watch.state, changes], ['slow', []])
})

test('a probe shows the slow sync of an idle directory in the next sample, and only in that one', async () => {
  const { clock, device, watch } = await watched()
  await clock.advance(100)
  device.syncMs = 500
  watch.probeSync()
  await clock.advance(750)
  assert.deepEqual([watch.sampleDiskMs(), watch.sampleDiskMs(), watch.state], [500, 0, 'healthy'])
})

test('a pause of the process does not look like a slow sync', async () => {
  const { clock, device, watch, run } = await inUse()
  device.timersLateMs = 3000
  await clock.advance(50)
  run('sync', 3100)
  await clock.advance(3200)
  assert.equal(watch.sampleDiskMs(), 0)
})

test('if writes are not synced, syncs are neither probed nor judged', async () => {
  const { clock, device, watch, run } = await watched(false)
  watch.probeSync()
  run('sync', Infinity)
  await clock.advance(20_000)
  assert.deepEqual([watch.state, watch.sampleDiskMs(), device.syncProbes], ['healthy', 0, 0])
})

test('a busy or frozen event loop does not look like a slow disk, and does not hide a stalled one', async () => {
  const { clock, device, watch, logger, verdict } = await inUse()
  for (const turnMs of [300, 10_000]) {
    // A probe needs a turn of the loop for each of its three steps.
    device.timersLateMs = turnMs
    device.probeMs = 3.5 * turnMs
    await clock.advance(8 * turnMs)
    assert.deepEqual([watch.state, logger.lines, verdict()], ['healthy', [], 'fast'])
  }
  device.timersLateMs = 300
  device.probeMs = Infinity
  await clock.advance(50_000)
  assert.equal(watch.state, 'stalled')
})

test('one short block of an append is tolerated, and further ones queue appends for 20 times as long', async () => {
  const { clock, io, verdict, watch } = await inUse()
  io.onBlocked!(200)
  assert.equal(verdict(), 'doubtful')
  await clock.advance(100)
  assert.equal(verdict(), 'fast')
  io.onBlocked!(105)
  await clock.advance(900)
  assert.deepEqual([verdict(), watch.state], ['doubtful', 'healthy'])
  await clock.advance(200)
  assert.equal(verdict(), 'fast')
})

for (const [traffic, appendedBytes, probeMs, expected] of [
  ['light', 20_000, 20, 'fast'],
  ['light', 20_000, 120, 'doubtful'],
  ['heavy', 1_000_000, 20, 'fast'],
  ['heavy', 1_000_000, 120, 'busy'],
  ['heavy', 1_000_000, 600, 'doubtful'],
] as const) {
  test(`under ${traffic} traffic, a device whose probes take ${probeMs} ms stays ${expected}`, async () => {
    const { clock, device, verdict, use } = await watched()
    Object.assign(device, { appendedBytes, probeMs })
    await use()
    for (let step = 0; step < 500; step++) {
      await clock.advance(7)
      assert.equal(verdict(), expected)
    }
    device.probeMs = Infinity
    await clock.advance(expected === 'busy' ? 300 : 75)
    assert.equal(verdict(), 'doubtful')
  })
}

test('appends are queued while a write hangs, although probes are answered', async () => {
  const { clock, verdict, run } = await inUse()
  run('write', 1000)
  await clock.advance(110)
  assert.equal(verdict(), 'doubtful')
  await clock.advance(880)
  assert.equal(verdict(), 'doubtful')
  await clock.advance(110)
  assert.equal(verdict(), 'fast')
})

test('the watch of a directory that fails ends, and with it the stall', async () => {
  const { clock, device, directory, changes, io } = await watched()
  device.probeMs = Infinity
  await clock.advance(4000)
  directory.offline = new Error('failed')
  await clock.advance(100)
  assert.deepEqual([changes, io.onTime], [['stalled', 'healthy'], null])
})
