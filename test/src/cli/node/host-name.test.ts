import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Metadata } from '#protocol/messages/metadata.js'
import { advertisedHostName, type NameService } from '#src/cli/node/host-name.js'
import { freePort } from '../../../harness/ports.js'
import { askAddress } from '../../../support/cluster-client.js'
import { spawnBroker } from '../../../support/spawned-broker.js'
import { until } from '../../../support/wait.js'
import { nodeConfig } from '../../controller/support.js'

const FULL = 'kafka-0.kafka-headless.default.svc.cluster.local'
const { node } = nodeConfig({ 'advertised.listeners': 'PLAINTEXT://:9092' })

/** The name service of a machine kafka-0 with these lines in its hosts file. */
function hosts(...lines: string[]): NameService {
  const entries = lines.map(line => line.split(' '))
  const unknown = () => Promise.reject(new Error('ENOTFOUND'))
  return {
    ownName: 'kafka-0',
    lookup: async name => {
      const found = entries.filter(entry => entry.includes(name)).map(([address]) => address!)
      return found.length === 0 ? unknown() : found.map(address => ({ address, family: address.includes(':') ? 6 : 4 }))
    },
    lookupService: async address => ({ hostname: entries.find(entry => entry[0] === address)![1]! }),
  }
}

test('a listener without a host advertises the canonical name of the machine', async () => {
  const pod = hosts(`10.0.0.7 ${FULL} kafka-0`)
  for (const [service, expected] of [
    [pod, FULL],
    [hosts('fd00::7 six kafka-0', `10.0.0.7 ${FULL} kafka-0`), FULL],
    [hosts(`127.0.1.1 ${FULL} kafka-0`), FULL],
    [hosts('127.0.0.1 localhost', '127.0.0.1 kafka-0'), 'kafka-0'],
    [{ ...pod, lookupService: () => Promise.reject(new Error('ENOTFOUND')) }, '10.0.0.7'],
    [
      { ...hosts('10.0.0.7 kafka-0', '10.0.0.8 other'), lookupService: async () => ({ hostname: 'other' }) },
      '10.0.0.7',
    ],
  ] as const) {
    assert.equal(await advertisedHostName(node, assert.fail, service), expected)
  }
  const controller = nodeConfig({
    listeners: 'PLAINTEXT://localhost:9092,CONTROLLER://:9093',
    'controller.quorum.voters': '',
    'controller.quorum.bootstrap.servers': 'localhost:9093',
  })
  assert.equal(await advertisedHostName(controller.node, assert.fail, pod), FULL)
})

test('nothing is looked up if all listeners have a host', async () => {
  const named = nodeConfig({ listeners: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093' })
  assert.equal(await advertisedHostName(named.node, assert.fail, hosts()), 'kafka-0')
})

test('a name service that fails or hangs leaves the short name, with a warning', async () => {
  for (const [service, cause] of [
    [hosts(), /ENOTFOUND.* advertise kafka-0/],
    [{ ...hosts(), lookup: () => new Promise<never>(() => {}) }, /no answer within/],
  ] as const) {
    const warnings: string[] = []
    assert.equal(await advertisedHostName(node, line => warnings.push(line), service), 'kafka-0')
    assert.match(warnings.join(), cause)
  }
})

test('a started node tells clients the canonical name', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-host-name-'))
  const preload = join(folder, 'pod.cjs')
  writeFileSync(
    preload,
    `require('node:os').hostname = () => 'kafka-0'
    Object.assign(require('node:dns/promises'), {
      lookup: async () => [{ address: '127.0.1.1', family: 4 }],
      lookupService: async () => ({ hostname: '${FULL}' }),
    })`,
  )
  const port = await freePort()
  const overrides = { 'advertised.listeners': `PLAINTEXT://:${port}` }
  const started = spawnBroker({ port, data: join(folder, 'data'), overrides, nodeFlags: ['--require', preload] })
  t.after(async () => {
    await started.then(broker => broker.end()).finally(() => rmSync(folder, { recursive: true, force: true }))
  })
  await started
  const ask = () => askAddress(`127.0.0.1:${port}`, Metadata, { topics: [] })
  const { brokers } = await until(ask, answer => answer.brokers.length > 0)
  assert.equal(brokers[0]!.host, FULL)
})
