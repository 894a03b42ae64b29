import type { TestContext } from 'node:test'
import { decodeResponse } from '#protocol/frame.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { createBroker } from '#src/broker/create-broker.js'
import { LONG_MAX_TEXT } from '#src/config/option.js'
import { embeddedProfile } from '#src/config/profiles.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import type { ValidationPool } from '#src/runtime/ports.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import type { Disk } from '#storage/disk.js'
import { validConfig } from '../src/config/recorded.js'
import { kafkaTimingProfile } from './kafka-timing.js'
import { FakeNetwork } from './network/fake-network.js'
import { keepingLogger } from './quiet-logger.js'
import { VirtualClock } from './virtual-clock.js'
import { until as poll } from './wait.js'
import { WireClient } from './wire-client.js'

export type VirtualNode = Awaited<ReturnType<typeof startVirtualNode>>

/** A whole node whose clock and connections the test controls. It ends with the test. */
export async function startVirtualNode(
  t: TestContext,
  options: Readonly<Record<string, string>> = {},
  disk?: Disk,
  validationPool?: ValidationPool,
) {
  const clock = new VirtualClock()
  const network = new FakeNetwork()
  const logger = keepingLogger()
  const directory = makeTemporaryDirectory()
  const profile = {
    ...embeddedProfile,
    ...kafkaTimingProfile,
    'log.dirs': directory.path,
    'broker.session.timeout.ms': '3600000',
    // A sync takes real time, and these tests expect a response without it.
    'log.flush.interval.messages': LONG_MAX_TEXT,
  }
  const config = validConfig(singleNodeOptions(new Map(Object.entries(options)), profile))
  const ports = { clock, network, logger, ...(disk && { disk }), ...(validationPool && { validationPool }) }
  const broker = createBroker(config, { ...embeddedPorts(false), ...ports })
  t.after(() => {
    broker.abandon()
    return directory.remove()
  })

  /** Runs the node, without moving its clock, until there is a result. The disk takes real time. */
  const until = async <T>(result: () => T | null): Promise<T> =>
    (await poll(result, value => value !== null, { what: 'the node', pause: () => clock.advance(0) }))!
  let isStarted: true | null = null
  const started = broker.start().finally(() => {
    isStarted = true
  })
  await Promise.all([started, until(() => isStarted)])

  const connect = (address = '127.0.0.1', listener = 0) =>
    new WireClient(network.dial(broker.listeners[listener]!.port, address))
  const ask = async <Q extends Fields, R extends Fields>(
    client: WireClient,
    api: Api<Q, R>,
    version: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> => {
    client.send(api, version, request)
    return decodeResponse(api, version, await until(() => client.receiveFrame())).response
  }
  const warnings = () => logger.lines.filter(({ level }) => level === 'warn').map(({ message }) => message)
  return { broker, clock, logger, connect, ask, warnings }
}
