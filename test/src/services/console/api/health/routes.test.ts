import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type StartBrokerOptions, startBroker, startCluster } from '#src/index.js'
import type { Report } from '#src/services/console/api/health/types.js'
import { until } from '../../../../../support/wait.js'
import { webCall } from '../../../../../support/web-call.js'

const SETUPS: Readonly<Record<string, StartBrokerOptions>> = {
  TLS: { tls: true },
  'an advanced clock': { clock: 'virtual', tls: true },
  'an advertised address that it cannot reach itself': {
    options: { 'advertised.listeners': 'PLAINTEXT://localhost:1' },
  },
}

for (const [name, options] of Object.entries(SETUPS)) {
  test(`a node with ${name} is healthy`, async () => {
    await using kafka = await startBroker({ ...options, console: true, records: { orders: ['a'] } })
    if (options.clock) await kafka.clock.advance('1d')
    const { findings } = (await webCall(`${kafka.consoleUrl}/api/health`, { ca: kafka.ca })).body
    // The disk is that of the machine.
    assert.deepEqual(
      (findings as Report['findings']).filter(({ id }) => id !== 'disk-full'),
      [],
    )
  })
}

test('the overview says when a broker in the metadata does not respond', async () => {
  await using cluster = await startCluster({ brokers: 2, console: true })
  const read = async () => (await webCall(`${cluster.consoleUrl}/api/overview`)).body
  const { hasSilentBroker, isRestricted } = await read()
  assert.deepEqual([hasSilentBroker, isRestricted], [false, false])
  cluster.nodes[1]!.kill()
  assert.equal((await until(read, overview => overview.hasSilentBroker === true)).brokers, 2)
  cluster.nodes[0]!.kill()
})
