import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DeadBrokers, type DeadBrokersParts } from '#src/broker/controller/dead-brokers.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { brokerRecord } from '../../../support/fixtures/metadata-records.js'
import { AnsweringNetwork } from '../../../support/network/answering-network.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

/** A controller beside broker 1, and two brokers on ports 9002 and 9003. */
function begin(parts: Partial<DeadBrokersParts> = {}) {
  const clock = new VirtualClock()
  const network = new AnsweringNetwork()
  const image = new MetadataState()
  const fenced: string[] = []
  const world = { isFencing: true, peerEndedAt: -Infinity }
  const register = (brokerId: number, brokerEpoch: number, isFenced = false): void => {
    const port = 9000 + brokerId
    const endPoints = [{ name: 'PLAINTEXT', host: 'node', port, securityProtocol: 0 }]
    const incarnationId = Buffer.from(`${brokerId}-${brokerEpoch}`.padEnd(16)).toString('base64url')
    image.replay(brokerRecord(brokerId, brokerEpoch, { incarnationId, endPoints, fenced: isFenced }))
    if (brokerId !== 1) network.serve(port)
  }
  for (const id of [1, 2, 3]) register(id, 10 * id)
  const watch = new DeadBrokers({
    network,
    clock,
    logger: keepingLogger(),
    image: () => image,
    fence: async (brokerId, brokerEpoch, silentSince) => {
      if (!world.isFencing) return false
      fenced.push(silentSince === undefined ? `${brokerId}/${brokerEpoch}` : `${brokerId}/${brokerEpoch} silent`)
      if (silentSince === undefined) register(brokerId, brokerEpoch, true)
      return true
    },
    peerEndedAt: () => world.peerEndedAt,
    localId: 1,
    interBrokerListener: 'PLAINTEXT',
    isOnLoopback: false,
    ...parts,
  })
  let connections = 0
  /** A heartbeat on a connection of its own; returns what closes that. */
  const heartbeat = (brokerId: number, brokerEpoch: number): ((isReset?: boolean) => void) => {
    let close = (_isByClient: boolean, _isReset: boolean): void => {}
    const onClose = (forget: typeof close) => {
      close = forget
      return () => {
        close = () => {}
      }
    }
    watch.heard(brokerId, brokerEpoch, { connectionId: ++connections, onClose })
    return (isReset = false) => close(true, isReset)
  }
  return { clock, network, watch, fenced, world, heartbeat, register, image }
}

test('a broker is fenced at once if its connection closes and its listener refuses connections', async () => {
  const { clock, network, fenced, heartbeat } = begin()
  const close = heartbeat(2, 20)
  network.stop(9002)
  close()
  await clock.settle()
  assert.deepEqual(fenced, ['2/20'])
})

test('a listener that closes after the connection is noticed a moment later', async () => {
  const { clock, network, fenced, heartbeat } = begin()
  heartbeat(2, 20)()
  await clock.advance(40)
  assert.deepEqual(fenced, [])
  network.stop(9002)
  await clock.advance(100)
  assert.deepEqual(fenced, ['2/20'])
})

test('a broker that opens a new connection is not fenced', async () => {
  const { clock, network, fenced, heartbeat } = begin()
  const first = heartbeat(2, 20)
  heartbeat(2, 20)
  first()
  await clock.advance(3000)
  assert.deepEqual([fenced, network.connects], [[], []])
})

test('a firewall that resets connections and refuses new ones fences nobody', async () => {
  const { clock, network, fenced, heartbeat } = begin()
  const close = heartbeat(2, 20)
  network.stop(9002)
  close(true)
  await clock.advance(8000)
  assert.deepEqual(fenced, [])
})

test('a reset is enough if another connection has closed in order since the last heartbeat', async () => {
  const { clock, network, fenced, heartbeat, world } = begin()
  const close = heartbeat(2, 20)
  network.stop(9002)
  close(true)
  await clock.advance(5)
  world.peerEndedAt = clock.now()
  await clock.advance(20)
  assert.deepEqual(fenced, ['2/20'])
})

test("a new controller fences only its predecessor's broker, and only if that has closed a connection", async () => {
  const { clock, network, watch, fenced, world } = begin()
  for (const port of [9002, 9003]) network.stop(port)
  watch.controllerChanged(true, { nodeId: 2, at: clock.now() })
  await clock.advance(3000)
  assert.deepEqual(fenced, [])
  world.peerEndedAt = clock.now()
  await clock.advance(3000)
  assert.deepEqual(fenced, ['2/20'])
})

test('the first controller of a process checks all brokers without a connection, except its own', async () => {
  const { clock, network, watch, fenced, heartbeat } = begin()
  network.stop(9002)
  heartbeat(3, 30)
  watch.controllerChanged(true, null)
  await clock.advance(3000)
  assert.deepEqual([fenced, network.connects], [['2/20'], [9002]])
  await clock.advance(5000)
  assert.deepEqual([fenced, network.connects], [['2/20'], [9002]])
  watch.close()
  assert.equal(clock.timerCount, 0)
})

test('a controller that is no longer active checks no brokers', async () => {
  const { clock, network, watch } = begin()
  watch.controllerChanged(true, null)
  await clock.advance(3000)
  watch.controllerChanged(false, null)
  const { length } = network.connects
  await clock.advance(10_000)
  assert.equal(network.connects.length, length)
})

test('a broker that has registered again meanwhile is not fenced', async () => {
  const { clock, network, fenced, heartbeat, register } = begin()
  heartbeat(2, 20)()
  network.stop(9002)
  register(2, 40)
  await clock.advance(3000)
  assert.deepEqual(fenced, [])
})

test('another process may replace a silent broker without a connection', async () => {
  const { watch, fenced, heartbeat, image } = begin()
  const close = heartbeat(2, 20)
  await watch.registering(2, 'another')
  assert.deepEqual(fenced, [])
  close()
  await watch.registering(2, 'another')
  assert.deepEqual(fenced, ['2/20 silent'])
  await watch.registering(2, image.cluster.broker(2)!.incarnationId)
  await watch.registering(9, 'new')
  assert.deepEqual(fenced, ['2/20 silent'])
})

/** Returns whom a new controller fences if broker 2 has these listeners. Of their ports, only 9002 is open. */
async function fencedByNewController(
  listeners: readonly { name: string; host: string; port: number }[],
  parts: Partial<DeadBrokersParts>,
): Promise<string[]> {
  const { clock, watch, fenced, image } = begin(parts)
  const endPoints = listeners.map(listener => ({ ...listener, securityProtocol: 0 }))
  image.replay(brokerRecord(2, 20, { endPoints, fenced: false }))
  watch.controllerChanged(true, null)
  await clock.advance(3000)
  return fenced
}

const OPEN = { name: 'OPEN', host: 'node', port: 9002 }
const CLOSED = { name: 'CLOSED', host: 'gateway', port: 29_092 }
const LOOPBACK = { name: 'LOOPBACK', host: 'localhost', port: 29_092 }

test('only the inter-broker listener counts, because the controller may not reach those for clients', async () => {
  assert.deepEqual(await fencedByNewController([CLOSED, OPEN], { interBrokerListener: 'OPEN' }), [])
  assert.deepEqual(await fencedByNewController([OPEN, CLOSED], { interBrokerListener: 'CLOSED' }), ['2/20'])
})

test('a controller that does not know the inter-broker listener needs a refusal from all listeners', async () => {
  assert.deepEqual(await fencedByNewController([CLOSED, OPEN], { interBrokerListener: null }), [])
  assert.deepEqual(await fencedByNewController([CLOSED, LOOPBACK], { interBrokerListener: null }), ['2/20'])
})

test('a loopback address counts only if the controller is on the same machine', async () => {
  const parts = { interBrokerListener: 'LOOPBACK' }
  assert.deepEqual(await fencedByNewController([LOOPBACK], parts), [])
  assert.deepEqual(await fencedByNewController([LOOPBACK], { ...parts, isOnLoopback: true }), ['2/20'])
})
