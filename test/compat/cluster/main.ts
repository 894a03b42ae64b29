import { parseArgs } from 'node:util'
import type { SuiteContext } from '../../harness/checks.js'
import { cacheDirectory } from '../../harness/folders.js'
import { endAllProcesses } from '../../harness/process.js'
import { PrintedResults } from '../printed-results.js'
import { clusterChecks, installClients } from './checks.js'
import { startKafkaCluster } from './kafka.js'
import { endLoads } from './load.js'
import { startOttlaCluster } from './ottla.js'
import type { StartedCluster } from './started.js'

const usage = `npm run compat -- cluster [options]

Starts three nodes with npm run cluster and the files in config/, and tests them with kafkajs, librdkafka and Apache
Kafka's tools. Then kills and restarts each node while clients write, and checks that no record was lost.

  --kafka                 test three nodes of Apache Kafka, to validate the checks themselves
  --override NAME=VALUE   set an option of all nodes of Ottla (repeatable)
  --install               only install what is needed

Everything is installed into ${cacheDirectory}. Set OTTLA_COMPAT to use another folder.
`

/** `npm run compat -- cluster`. Returns the exit status. */
export async function clusterMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      kafka: { type: 'boolean', default: false },
      override: { type: 'string', multiple: true, default: [] },
      install: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  await installClients()
  if (values.install) return 0
  return checkCluster(await (values.kafka ? startKafkaCluster() : startOttlaCluster(values.override)))
}

/** Additional checks for one kind of cluster. */
type MoreChecks = (context: SuiteContext) => Promise<void>

/**
 * Runs the checks against a cluster, removes it and returns the exit status. `before` runs while all nodes are running,
 * `after` when they are stopped.
 */
export async function checkCluster(
  cluster: StartedCluster,
  before: MoreChecks = async () => {},
  after: MoreChecks = async () => {},
): Promise<number> {
  process.stdout.write(`${cluster.name} at ${cluster.addresses.join(', ')}\n`)
  const results = new PrintedResults()
  const interrupt = () => {
    endAllProcesses()
    endLoads()
    void cluster.remove().finally(() => process.exit(130))
  }
  process.once('SIGINT', interrupt)
  process.once('SIGTERM', interrupt)
  try {
    const prefix = `cluster-${Math.random().toString(36).slice(2, 8)}-`
    const context = { bootstrap: cluster.addresses.join(','), prefix, match: '', report: results.report }
    await before(context)
    await clusterChecks(context, cluster)
    await after(context)
  } finally {
    process.off('SIGINT', interrupt)
    process.off('SIGTERM', interrupt)
    await cluster.remove()
  }
  return results.end(cluster.logFile)
}
