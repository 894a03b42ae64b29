import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { findOverriddenSettings } from '#src/broker/overridden-settings.js'
import { startBroker } from '#src/index.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { askAddress } from '../../support/cluster-client.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { commandsFor } from '../cli/admin/run.js'
import { diagnose } from '../cli/doctor/setups.js'

async function start(dataDirectory: string, options: Record<string, string>) {
  const logger = keepingLogger()
  const kafka = await startBroker({ dataDirectory, logger, options })
  const { ok } = commandsFor(kafka)
  const findings = async () =>
    (await diagnose(kafka.bootstrapServers)).findings.filter(({ id }) => id === 'overridden-setting')
  /** Checks that the log and the doctor both report the overridden config, and that the suggested commands fix it. */
  const expectOverridden = async (setting: string, winner: string, ...commands: string[]) => {
    const lines = logger.lines.splice(0).filter(({ message }) => message.includes('is overridden'))
    const stored = `is overridden by ${winner}, which is stored in the cluster.`
    const remedy = `To apply the configured value, run: ${commands.join(' && ')}`
    assert.deepEqual(
      lines.map(({ level, message }) => `${level} ${message}`),
      [`warn ${setting} in this node's configuration ${stored} ${remedy}`],
    )
    assert.deepEqual(
      (await findings()).map(finding => [finding.problem, finding.commands]),
      [[`${setting} in the configuration of node 1 ${stored}`, commands]],
    )
    for (const command of commands) await ok(`${command.replace('ottla ', '')} --yes`)
    assert.deepEqual(await findings(), [])
    logger.lines.length = 0
  }
  return { kafka, ok, logger, expectOverridden }
}

test('the log and the doctor name overridden durability settings, at the start and later', async context => {
  const directory = makeTemporaryDirectory()
  const first = await start(directory.path, {})
  await first.ok('configs set --cluster min.insync.replicas=1 -y')
  await first.kafka.close()
  const { kafka, ok, logger, expectOverridden } = await start(directory.path, {
    'min.insync.replicas': '2',
    'log.retention.hours': '1',
    'log.cleanup.policy': 'delete,compact',
    'unclean.leader.election.enable': 'FALSE',
  })
  context.after(() => kafka.close().then(() => directory.remove()))
  const [set, unset] = ['ottla configs set', 'ottla configs unset']
  const minIsr = 'min.insync.replicas'
  await expectOverridden(`${minIsr}=2`, `the cluster default ${minIsr}=1`, `${set} --cluster ${minIsr}=2`)

  // Expect no warning if a dynamic config equals the static value, or if the properties file does not set that config.
  await ok('configs set --cluster log.retention.ms=1h log.cleanup.policy=compact,delete log.retention.bytes=5 -y')
  await ok('configs set --cluster unclean.leader.election.enable=false')
  await ok('configs set --cluster log.retention.ms=5000 -y')
  await ok('configs set --cluster message.max.bytes=5000')
  const retention = 'log.retention.ms'
  const ofCluster = `${unset} --cluster ${retention}`
  await expectOverridden('log.retention.hours=1', `the cluster default ${retention}=5000`, ofCluster)

  await ok(`configs set --broker 1 ${retention}=6000 -y`)
  logger.lines.length = 0
  await ok(`configs set --cluster ${retention}=5000 -y`)
  const ofBroker = `${unset} --broker 1 ${retention}`
  await expectOverridden('log.retention.hours=1', `the per-broker value ${retention}=6000`, ofCluster, ofBroker)
})

test('the minimum ISR of the transaction log is raised after its topic was created', async context => {
  const directory = makeTemporaryDirectory()
  const first = await start(directory.path, {})
  await askAddress(first.kafka.bootstrapServers, FindCoordinator, { keyType: 1, coordinatorKeys: ['a'] })
  await first.kafka.close()
  const options = { 'transaction.state.log.min.isr': '2', 'transaction.state.log.replication.factor': '3' }
  const { kafka, expectOverridden } = await start(directory.path, options)
  context.after(() => kafka.close().then(() => directory.remove()))
  await expectOverridden(
    'transaction.state.log.min.isr=2',
    'min.insync.replicas=1 of topic __transaction_state',
    'ottla configs set --topic __transaction_state min.insync.replicas=2',
  )
})

test('a stored value that cancels a security config of the file is reported, without its passwords', () => {
  const reported = (file: Record<string, string>, stored: Record<string, string>) =>
    findOverriddenSettings({
      nodeId: 1,
      staticConfig: new Map(Object.entries(file)),
      clusterConfig: new Map(),
      brokerConfig: new Map(Object.entries(stored)),
      minIsrOf: () => undefined,
    })
  const [auth, jaas] = ['listener.name.client.ssl.client.auth', 'listener.name.client.plain.sasl.jaas.config']
  assert.deepEqual(reported({ 'ssl.client.auth': 'required', [jaas]: 'new' }, { [auth]: 'none', [jaas]: 'old' }), [
    {
      setting: 'ssl.client.auth=required',
      winner: `the per-broker value ${auth}=none`,
      commands: [`ottla configs unset --broker 1 ${auth}`],
    },
    { setting: jaas, winner: `the per-broker value ${jaas}`, commands: [`ottla configs unset --broker 1 ${jaas}`] },
  ])
  assert.deepEqual(reported({ [auth]: 'requested', [jaas]: 'same' }, { [auth]: 'required', [jaas]: 'same' }), [])
})
