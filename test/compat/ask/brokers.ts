import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { securedOptions } from '../../support/secured-options.js'
import { spawnBroker } from '../../support/spawned-broker.js'
import { attachToBroker, startKafka, startOttla } from '../broker.js'
import type { ScriptName } from './script.js'

/** The broker configs that Ottla and Kafka need so that their responses are comparable. */
export const OPTIONS: Readonly<Record<ScriptName, readonly string[]>> = {
  plain: [
    'group.streams.topology.description.plugin.class=org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin',
    'log.flush.offset.checkpoint.interval.ms=60000',
    'transaction.state.log.num.partitions=5',
    'group.share.min.record.lock.duration.ms=1000',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms=200',
  ],
  secured: Object.entries(securedOptions()).map(option => option.join('=')),
}

/** Postpones retention. Its first run, after 30 s by default, would delete the test records with timestamp 0. */
const NO_RETENTION = 'log.initial.task.delay.ms=3600000'

/**
 * Returns the address of the broker for a script: either `running`,
 * or a new broker that stops when this part of the suite ends.
 */
export async function brokerFor(
  context: SuiteContext,
  name: ScriptName,
  kind: 'ottla' | 'kafka',
  running?: string,
): Promise<string> {
  if (running !== undefined) return (await attachToBroker(running)).bootstrap
  if (name === 'secured' && kind === 'ottla') return startSecuredOttla(context)
  const broker = await (kind === 'kafka' ? startKafka : startOttla)({ overrides: [...OPTIONS[name], NO_RETENTION] })
  context.defer(() => broker.stop())
  return broker.bootstrap
}

/** As for Kafka, the controller listener has the port after the broker's. */
async function startSecuredOttla(context: SuiteContext): Promise<string> {
  const data = temporaryFolder(context, 'ask-secured')
  const port = await freePort(2)
  const listeners = `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${port + 1}`
  const broker = await spawnBroker({ port, data, overrides: { ...securedOptions(), listeners } })
  context.defer(() => broker.end())
  return broker.address
}
