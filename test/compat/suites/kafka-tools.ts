import { kafkaJars } from '../broker.js'
import type { Suite } from '../suite.js'
import { clusterChecks } from './tools/cluster.js'
import { groupChecks } from './tools/groups.js'
import { recordChecks } from './tools/records.js'
import { makeTools } from './tools/tools.js'
import { topicChecks } from './tools/topics.js'
import { transactionChecks } from './tools/transactions.js'

/** Checks of Apache Kafka's command line tools, which use the Java clients. */
export const kafkaToolsSuite: Suite = {
  name: 'kafka-tools',
  about: "Apache Kafka's command line tools, and with them the Java producer, consumer and admin client",
  install: () => kafkaJars(),
  run: async context => {
    const tools = makeTools(context)
    await topicChecks(context, tools)
    await recordChecks(context, tools)
    await groupChecks(context, tools)
    await transactionChecks(context, tools)
    await clusterChecks(context, tools)
  },
}
