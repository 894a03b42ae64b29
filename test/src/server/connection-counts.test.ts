import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ServerLimits } from '#src/server/server.js'
import type { FakeTransport } from '../../support/network/fake-network.js'
import { TEST_LIMITS } from '../../support/replica-broker.js'
import { fakeServer } from './support.js'

/** A server with a listener for clients, one for brokers and one for controllers. */
async function setting(limits: Partial<ServerLimits>) {
  const { network, server, listen: open } = fakeServer({ orderOf: () => 'free', onFrame: () => {} }, limits, 1e6)
  const ports = {
    clients: await open('CLIENTS', 'broker'),
    brokers: await open('BROKERS', 'broker'),
    controllers: await open('CONTROLLERS', 'controller'),
  }
  const dial = (to: keyof typeof ports, count = 1, address?: string): FakeTransport[] =>
    Array.from({ length: count }, () => network.dial(ports[to], address))
  return { server, dial }
}

/** in: let in; waits: accepted, not read; closed. */
function fates(transports: readonly FakeTransport[]): string {
  const fate = ({ isDestroyed, handler }: FakeTransport) => (isDestroyed ? 'closed' : handler === null ? 'waits' : 'in')
  return transports.map(fate).join(' ')
}

test('clients cannot take the places of controllers', async () => {
  const { dial } = await setting({ connectionsMax: 2, connectionsPerIpMax: 3 })
  assert.equal(fates(dial('clients', 3)), 'in in waits')
  assert.equal(fates(dial('controllers', 3)), 'in in waits')
})

test('a broker takes the place of the client that has been idle longest', async () => {
  const { dial } = await setting({ connectionsMax: 3, protectedListener: 'BROKERS' })
  const clients = dial('clients', 4)
  assert.equal(fates(clients), 'in in in waits')
  const brokers = dial('brokers', 2)
  assert.deepEqual([fates(clients), fates(brokers)], ['closed closed in waits', 'in in'])
  // What is closed comes to its end, which leaves no place for who waits.
  await Promise.resolve()
  assert.equal(fates(clients), 'closed closed in waits')
  assert.equal(fates(dial('brokers', 2)), 'in waits')
})

test('a listener can have its own limit', async () => {
  const { server, dial } = await setting({ connectionsMaxByListener: new Map([['CLIENTS', 1]]) })
  const clients = dial('clients', 3)
  assert.equal(fates([...clients, ...dial('brokers', 2)]), 'in waits waits in in')
  clients[0]!.close(null)
  assert.equal(fates(clients), 'closed in waits')
  server.updateLimits({ ...TEST_LIMITS, connectionsMaxByListener: new Map([['CLIENTS', 2]]) })
  assert.equal(fates(clients), 'closed in in')
})

test('max.connections.per.ip also applies to connections that waited', async () => {
  const { dial } = await setting({ connectionsMax: 3, connectionsPerIpMax: 2 })
  const first = dial('clients', 2, '10.0.0.1')
  const second = [...dial('clients', 1, '10.0.0.2'), ...dial('clients', 3, '10.0.0.3')]
  assert.equal(fates([...first, ...second]), 'in in in waits waits waits')
  for (const transport of first) transport.close(null)
  assert.equal(fates(second), 'in in in waits')
  second[0]!.close(null)
  assert.equal(fates(second), 'closed in in closed')
})

test('lowering the limit closes excess connections', async () => {
  const { server, dial } = await setting({})
  const clients = dial('clients', 3)
  const controllers = dial('controllers', 1)
  server.updateLimits({ ...TEST_LIMITS, connectionsMax: 1 })
  assert.equal(fates([...clients, ...controllers]), 'closed closed in in')
})

test('max.connections.per.ip closes further connections of an address, unless an override allows them', async () => {
  const { dial } = await setting({ connectionsPerIpMax: 2, connectionsPerIpOverrides: new Map([['10.0.0.9', 3]]) })
  const ordinary = dial('clients', 4, '10.0.0.1')
  assert.equal(fates(ordinary), 'in in closed closed')
  assert.equal(fates(dial('clients', 4, '10.0.0.9')), 'in in in closed')
  ordinary[0]!.close(null)
  assert.equal(fates(dial('clients', 1, '10.0.0.1')), 'in')
})
