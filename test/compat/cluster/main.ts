import { texts } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { KAFKA } from '../mixed/options.js'
import { clusterChecks, contextOf, installClients } from './checks.js'
import { startKafkaCluster } from './kafka.js'
import { startOttlaCluster } from './ottla.js'

export const suite = defineSuite({
  about: `Starts three nodes with npm run cluster and the files in config/, and tests them with kafkajs, librdkafka
and Apache Kafka's tools. Then kills and restarts each node while clients write, and checks that no record was lost.`,
  flags: { kafka: KAFKA, override: texts('NAME=VALUE', 'set an option of all nodes of Ottla') },
  install: installClients,
  async run(parent, { flags }) {
    const cluster = await (flags.kafka ? startKafkaCluster(parent) : startOttlaCluster(parent, flags.override))
    await clusterChecks(contextOf(parent, cluster), cluster)
  },
})
