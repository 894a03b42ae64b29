import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import type { DecodedFields, Fields } from '#protocol/schema.js'
import { ConnectedBrokers } from '#src/peers/broker-clients.js'
import { PeerError } from '#src/peers/peer.js'
import { UnsupportedVersionError } from '#src/peers/versioned-peer.js'
import { ClusterMetadata } from '../../support/cluster-metadata.js'
import { AnsweringNetwork, answerer } from '../../support/network/answering-network.js'
import { VirtualClock } from '../../support/virtual-clock.js'

const responds = answerer(WriteTxnMarkers, () => ({ markers: [] }))
const silent = answerer(WriteTxnMarkers, () => null)
const CONNECT_MS = 1000
const REQUEST_MS = 2000
const IDLE_MS = 10_000

/** Broker 1, and brokers 2 and 3 on ports 9002 and 9003. */
function begin() {
  const clock = new VirtualClock()
  const network = new AnsweringNetwork()
  const metadata = new ClusterMetadata()
  for (const id of [1, 2, 3]) metadata.register(id)
  const local = { calls: 0, error: null as ApiError | null }
  const clients = new ConnectedBrokers({
    nodeId: 1,
    local: {
      call: async <R extends Fields>() => {
        local.calls++
        if (local.error !== null) throw local.error
        return { markers: [] } as unknown as DecodedFields<R>
      },
    },
    image: () => metadata.image,
    interBrokerListener: 'PLAINTEXT',
    network,
    clock,
    clientId: 'broker-1-markers',
    connectTimeoutMs: CONNECT_MS,
    requestTimeoutMs: REQUEST_MS,
    idleMs: IDLE_MS,
    callsMax: 2,
  })
  metadata.subscribers.push(clients)
  /** 'done', or the name of the error. */
  const call = (nodeId: number, minVersion = 1) => {
    const outcome: { is: string } = { is: 'waiting' }
    clients.call(nodeId, WriteTxnMarkers, minVersion, { markers: [] }).then(
      () => (outcome.is = 'done'),
      (error: Error) => (outcome.is = error.name),
    )
    return outcome
  }
  return { clock, network, metadata, local, clients, call }
}

test('requests to one broker share a connection, and the first one opens it', async () => {
  const { clock, network, call } = begin()
  network.serve(9002, responds)
  network.serve(9003, responds)
  const outcomes = [call(2), call(2), call(3)]
  await clock.settle()
  outcomes.push(call(2))
  await clock.settle()
  assert.deepEqual(
    outcomes.map(({ is }) => is),
    ['done', 'done', 'done', 'done'],
  )
  assert.deepEqual(network.connects, [9002, 9003])
  assert.equal(network.requests[0], '9002 WriteTxnMarkers 2')
})

test('requests to this broker need no connection', async () => {
  const { clock, network, local, call, clients } = begin()
  const outcome = call(1)
  await clock.settle()
  assert.deepEqual([outcome.is, local.calls, network.connects.length], ['done', 1, 0])
  local.error = new ApiError(ErrorCode.UNSUPPORTED_VERSION)
  await assert.rejects(clients.call(1, WriteTxnMarkers, 1, { markers: [] }), UnsupportedVersionError)
})

test('an idle connection is closed before the other broker closes it', async () => {
  const { clock, network, call } = begin()
  network.serve(9002, responds)
  call(2)
  await clock.advance(6000)
  call(2)
  await clock.advance(8900)
  assert.equal(network.openConnections(9002), 1)
  await clock.advance(200)
  assert.deepEqual([network.openConnections(9002), clock.timerCount], [0, 0])
  const outcome = call(2)
  await clock.settle()
  assert.deepEqual([outcome.is, network.connects], ['done', [9002, 9002]])
})

test('a connection that the other broker closed is opened again', async () => {
  const { clock, network, call } = begin()
  network.serve(9002, responds)
  call(2)
  await clock.settle()
  network.stop(9002)
  network.serve(9002, responds)
  const outcome = call(2)
  await clock.settle()
  assert.deepEqual([outcome.is, network.connects], ['done', [9002, 9002]])
})

test('requests in progress fail when their broker is fenced or registers again', async () => {
  const { clock, network, metadata, call } = begin()
  network.serve(9002, silent)
  network.serve(9003, silent)
  const outcomes = [call(2), call(3)]
  await clock.settle()
  metadata.fence(2)
  metadata.register(3)
  const refused = call(2)
  await clock.settle()
  assert.deepEqual(
    [...outcomes, refused].map(({ is }) => is),
    ['PeerError', 'PeerError', 'PeerError'],
  )
  assert.deepEqual([network.openConnections(9002), network.openConnections(9003)], [0, 0])
})

test('a broker with a new address gets a new connection, and other changes keep the connection', async () => {
  const { clock, network, metadata, call } = begin()
  for (const port of [9002, 9012]) network.serve(port, responds)
  call(2)
  await clock.settle()
  metadata.register(3)
  metadata.createTopic('t', [2])
  call(2)
  await clock.settle()
  assert.deepEqual(network.connects, [9002])
  metadata.register(2, 9012)
  call(2)
  await clock.settle()
  assert.deepEqual([network.connects, network.openConnections(9002)], [[9002, 9012], 0])
})

test('a request fails at once if the broker is fenced while the connection opens', async () => {
  const { clock, network, metadata, clients } = begin()
  const connecting = network.connect.bind(network)
  let open = (): void => {}
  network.serve(9002, responds)
  network.connect = options => new Promise(resolve => (open = () => resolve(connecting(options))))
  const call = clients.call(2, WriteTxnMarkers, 1, { markers: [] })
  metadata.fence(2)
  await assert.rejects(call, PeerError)
  open()
  await clock.settle()
  assert.deepEqual([network.openConnections(9002), network.requests.length], [0, 0])
})

test('unknown and unreachable brokers, and missing responses, are PeerErrors', async () => {
  const { clock, network, call } = begin()
  network.serve(9003, silent)
  const [unknown, unreachable, unanswered] = [call(7), call(2), call(3)]
  await clock.advance(REQUEST_MS - 1)
  assert.deepEqual([unknown.is, unreachable.is, unanswered.is], ['PeerError', 'PeerError', 'waiting'])
  await clock.advance(1)
  assert.equal(unanswered.is, 'PeerError')
})

test('an API or version that the broker does not support is an UnsupportedVersionError', async () => {
  const { clock, network, call, clients } = begin()
  network.serve(9002, responds)
  const outcome = call(2, 3)
  await clock.settle()
  assert.equal(outcome.is, 'UnsupportedVersionError')
  const describe = clients.call(2, DescribeTransactions, 0, { transactionalIds: [] })
  await assert.rejects(describe, UnsupportedVersionError)
  assert.equal(network.openConnections(9002), 1)
})

test('the number of requests in progress to one broker is limited', async () => {
  const { clock, network, call } = begin()
  network.serve(9002, silent)
  network.serve(9003, responds)
  const outcomes = [call(2), call(2), call(2), call(3)]
  await clock.settle()
  assert.deepEqual(
    outcomes.map(({ is }) => is),
    ['waiting', 'waiting', 'PeerError', 'done'],
  )
})

test('after close, requests fail and nothing is left open', async () => {
  const { clock, network, clients, call } = begin()
  network.serve(9002, silent)
  const waiting = call(2)
  await clock.settle()
  clients.close()
  const later = [call(2), call(1)]
  await clock.settle()
  assert.deepEqual([waiting.is, ...later.map(({ is }) => is)], ['PeerError', 'PeerError', 'PeerError'])
  assert.deepEqual([network.openConnections(9002), clock.timerCount], [0, 0])
})

for (const [demotedId, expected] of [
  [1, { toTwo: 'PeerError', toThree: 'PeerError', later: 'waiting' }],
  [2, { toTwo: 'PeerError', toThree: 'waiting', later: 'waiting' }],
] as const)
  test(`requests to and from the demoted broker ${demotedId} end when it loses a leadership, and not before`, async () => {
    const { clock, network, metadata, call } = begin()
    network.serve(9002, silent)
    network.serve(9003, silent)
    metadata.createTopic('t', [demotedId, 3])
    const [toTwo, toThree] = [call(2), call(3)]
    metadata.demote(demotedId)
    await clock.settle()
    assert.deepEqual([toTwo.is, toThree.is], ['waiting', 'waiting'])

    metadata.elect('t', 0, 3)
    const later = call(2)
    await clock.settle()
    metadata.elect('t', 1, 2)
    await clock.settle()
    assert.deepEqual({ toTwo: toTwo.is, toThree: toThree.is, later: later.is }, expected)
  })

test('a broker is awaited until it answers, and for a while after a failed request', async () => {
  const { clock, network, clients, call } = begin()
  const awaited = () => [2, 3].filter(id => clients.isWaitingFor(id))
  network.serve(9002, responds)
  call(2)
  assert.deepEqual(awaited(), [2])
  const refused = call(3)
  await clock.advance(1000)
  assert.deepEqual([refused.is, awaited()], ['PeerError', [3]])
  await clock.advance(1000)
  assert.deepEqual(awaited(), [])
})
