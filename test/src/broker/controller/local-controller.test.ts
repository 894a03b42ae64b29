import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createBroker } from '#src/broker/create-broker.js'
import { embeddedProfile } from '#src/config/profiles.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { startBroker } from '#src/index.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import type { Clock } from '#src/runtime/ports.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { FakeNetwork } from '../../../support/network/fake-network.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { until } from '../../../support/wait.js'
import { validConfig } from '../../config/recorded.js'

const SLICE_MS = 100

test('a single node starts although its logs take longer to load than the registration timeout', async context => {
  const directory = makeTemporaryDirectory()
  await (await startBroker({ dataDirectory: directory.path, topics: { slow: 1 } })).close()
  const time = new VirtualClock()
  let skewMs = 0
  let isLoading = false
  let resume = null as (() => void) | null
  // Reading the folder of the partition uses up a slice, and the next slice waits for the test.
  const clock: Clock = {
    now: () => time.now() + skewMs,
    wallTime: () => time.wallTime(),
    at: (deadline, wake) => time.at(deadline - skewMs, wake),
    soon: wake => {
      if (isLoading) resume = wake
      else time.soon(wake)
      isLoading = false
    },
  }
  const ports = { ...embeddedPorts(false), clock, network: new FakeNetwork(), logger: keepingLogger() }
  const list = ports.disk.list.bind(ports.disk)
  context.mock.method(ports.disk, 'list', (path: string) => {
    isLoading = path.endsWith('/slow-0')
    if (isLoading) skewMs += SLICE_MS
    return list(path)
  })
  const config = validConfig(singleNodeOptions(new Map(), { ...embeddedProfile, 'log.dirs': directory.path }))
  const broker = createBroker(config, ports)
  context.after(() => {
    broker.abandon()
    return directory.remove()
  })
  let outcome: unknown = null
  broker.start().then(
    () => (outcome = 'started'),
    error => (outcome = error),
  )
  /**
   * Moves the clock by `ms` in small steps. The disk takes real time, so it may still be busy then. The clock therefore
   * creeps on, or a request that has timed out meanwhile would never be repeated.
   */
  const runUntil = async (isDone: () => boolean, ms: number) => {
    const end = time.now() + ms
    await until(isDone, Boolean, { pause: () => time.advance(time.now() < end ? SLICE_MS : Math.min(ms, 2)) })
  }
  await runUntil(() => resume !== null, 0)
  await runUntil(() => ports.logger.lines.some(({ message }) => message === 'broker registered'), 30_000)
  await time.advance(120_000)
  assert.equal(outcome, null)
  resume!()
  await runUntil(() => outcome !== null, Infinity)
  assert.equal(outcome, 'started')
})
