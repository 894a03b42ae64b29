import assert from 'node:assert/strict'
import { test } from 'node:test'
import { replicaKey } from '#src/metadata/voters.js'
import { QuorumConnections } from '#src/raft/machine/connections.js'

const call = { api: 'apiVersions', voter: replicaKey(2) } as const

/** Sends a request to node 2 at time 100. It times out at 2100. */
function withRequest() {
  const connections = new QuorumConnections(2000, 20)
  const request = connections.find(connections.begin(2, call, 100))!
  const stateAt = (now: number) =>
    `${connections.isBusy(2, now) ? 'busy' : 'free'}${connections.isFailing(2, now) ? ', failing' : ''}`
  return { connections, request, stateAt }
}

test('a node is busy until its request times out, and fails from then on', () => {
  const { connections, stateAt } = withRequest()
  assert.deepEqual([stateAt(2099), stateAt(2100)], ['busy', 'free, failing'])
  assert.deepEqual([connections.readyAt(2), connections.readyAt(3)], [2100, 0])
})

test('only a failed request starts the retry backoff', () => {
  const good = withRequest()
  good.connections.end(good.request, true, 200)
  assert.equal(good.stateAt(200), 'free')

  const bad = withRequest()
  bad.connections.end(bad.request, false, 200)
  assert.deepEqual([bad.stateAt(219), bad.stateAt(220)], ['free, failing', 'free'])
})

test('a new request ends the backoff, and the end of the request that it replaced changes nothing', () => {
  const { connections, request, stateAt } = withRequest()
  connections.backOff(2, 9000)
  const correlationId = connections.begin(2, call, 2100)
  connections.end(request, false, 2200)
  assert.equal(stateAt(2200), 'busy')
  assert.equal(connections.find(request.correlationId), undefined)
  assert.equal(connections.find(correlationId)?.deadline, 4100)
})

test('giving up fails only a pending request, and a reset keeps the backoff', () => {
  const { connections } = withRequest()
  connections.giveUp(2, 200)
  connections.giveUp(2, 210)
  connections.begin(3, call, 210)
  connections.reset()
  assert.deepEqual([connections.readyAt(2), connections.readyAt(3)], [220, 0])
})
