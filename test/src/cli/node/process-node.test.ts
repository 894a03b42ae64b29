import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { formatNewNode } from '#src/cli/node/first-format.js'
import { type ConfigChoices, loadConfig } from '#src/cli/node/load-config.js'
import { openNode, type ProcessNode } from '#src/cli/node/process-node.js'
import { startCluster } from '#src/index.js'
import { silentLogger } from '#src/runtime/logger.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import type { Clock, Timer } from '#src/runtime/ports.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { atEnd } from '../../../support/system/at-end.js'

const ports = { ...embeddedPorts(true), logger: silentLogger }
const controlled = { http: '0', controls: true }

function configOf(t: TestContext, choices: Partial<ConfigChoices>) {
  const { path, remove } = makeTemporaryDirectory()
  t.after(remove)
  const loaded = loadConfig(undefined, { override: {}, host: '127.0.0.1', port: 0, data: path, ...choices })
  assert.ok(loaded.ok, JSON.stringify(loaded.ok || loaded.lines))
  return loaded.config
}

async function post({ notes }: ProcessNode, control: string, body = '{}'): Promise<string> {
  const response = await fetch(`${notes[0]!.replace('HTTP on ', '')}/test/${control}`, { method: 'POST', body })
  return `${response.status} ${await response.text()}`
}

test('mistakes in the flags are reported before a file is written', async t => {
  const config = configOf(t, {})
  const directory = config.node.metadataLogDir
  await assert.rejects(openNode(config, ports, { clock: 'virtual' }), /--clock virtual needs --controls/)
  await assert.rejects(openNode(config, ports, { transientErrors: true }), /--transient-errors needs --controls/)
  await assert.rejects(openNode(config, ports, { seed: `${directory}/missing.yaml` }), /cannot read the seed file/)
  assert.deepEqual(readdirSync(directory), [])
})

test('--dev sets defaults, which options override', t => {
  const name = 'group.initial.rebalance.delay.ms'
  const delays = [{}, { dev: true }, { dev: true, override: { [name]: '7' } }].map(one => configOf(t, one).get(name))
  assert.deepEqual(delays, [3000, 0, 7])
})

test('a reset leaves no timer of the previous node', async t => {
  const timers = new Set<Timer>()
  const at: Clock['at'] = (deadline, wake) => {
    const timer: Timer = ports.clock.at(deadline, () => timers.delete(timer) && wake())
    timers.add(timer)
    return { cancel: () => timers.delete(timer) && timer.cancel() }
  }
  const node = await openNode(configOf(t, controlled), { ...ports, clock: { ...ports.clock, at } }, {})
  await using _node = atEnd(() => node.stop())
  await node.start()
  const before = [...timers]
  assert.match(await post(node, 'reset'), /^200/)
  assert.equal(before.filter(timer => timers.has(timer)).length, 0)
})

test('a node refuses to reset or skip time without the rest of its cluster', async t => {
  await using cluster = await startCluster({ brokers: 1, hasStaticVoters: true })
  const override = {
    'node.id': '2',
    'process.roles': 'broker',
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'controller.quorum.voters': `1@${cluster.bootstrapControllers}`,
  }
  const config = configOf(t, { ...controlled, override })
  const node = await openNode(config, ports, { clock: 'virtual' })
  await using _node = atEnd(() => node.stop())
  formatNewNode(config, cluster.clusterId)
  await node.start()
  assert.match(await post(node, 'reset'), /^409 .*node 1 of this cluster runs in another process/)
  assert.match(await post(node, 'clock/advance', '{"duration":1}'), /^409 .*another process/)
  await assert.rejects(cluster.reset(), /node 2 of this cluster runs in another process/)
})
