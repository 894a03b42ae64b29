import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CuttableConnection } from '#src/testing/controls/faults/cuttable-connection.js'
import { FakeTransport } from '../../../../support/network/fake-network.js'
import { VirtualClock } from '../../../../support/virtual-clock.js'

function cutConnection() {
  const [peer, clock, waiting] = [new FakeTransport(), new VirtualClock(), new Set<() => void>()]
  const events: string[] = []
  let isCut = true
  const connection = new CuttableConnection(peer, { isCut: () => isCut, onceHealed: call => waiting.add(call), clock })
  connection.start({
    onData: (buffer, start, end) => events.push(buffer.toString('utf8', start, end)) > 0,
    onDrain: () => events.push('drain'),
    onClose: () => events.push('close'),
  })
  const heal = () => {
    isCut = false
    for (const call of waiting) call()
  }
  return { peer, clock, connection, events, heal }
}

test('bytes wait in both directions until the cut is healed', () => {
  const { peer, connection, events, heal } = cutConnection()
  connection.write([Buffer.from('ping')])
  peer.feed(Buffer.from('pong'))
  assert.deepEqual([String(peer.take()), events, connection.bytesWaiting, peer.isPaused], ['', [], 4, true])
  heal()
  assert.deepEqual([String(peer.take()), events, peer.isPaused], ['ping', ['drain', 'pong'], false])
})

test('this side learns only after the cut that the peer has closed', () => {
  const { peer, events, heal } = cutConnection()
  peer.close(null)
  assert.deepEqual(events, [])
  heal()
  assert.deepEqual(events, ['close'])
})

test('the peer learns only after the cut that this side has closed', async () => {
  const { peer, clock, connection, events, heal } = cutConnection()
  connection.write([Buffer.from('lost')], () => events.push('released'))
  connection.destroy()
  await clock.settle()
  assert.deepEqual([events, peer.isDestroyed], [['released', 'close'], false])
  heal()
  await clock.settle()
  assert.deepEqual([events.length, peer.isDestroyed, String(peer.take())], [2, true, ''])
})
