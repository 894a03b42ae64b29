import { javaPackages } from '../cache.js'
import { runWithThreeNodes } from '../three-nodes.js'
import { activeActiveChecks } from './active-active.js'
import { connectChecks } from './checks.js'
import { debeziumChecks, installDebezium } from './debezium.js'
import { mirrorChecks } from './mirror.js'

/** `npm run compat -- connect`. Returns the exit status. */
export function connectMain(args: readonly string[]): Promise<number> {
  const about = `Runs Kafka Connect with exactly-once sources and a sink while a worker and a node are killed. Then copies topics and
groups from a Kafka broker to the three nodes and back with MirrorMaker 2, and a table of PostgreSQL with Debezium.
MirrorMaker 2 also connects two clusters that write the same topic.`
  const install = async () => {
    await javaPackages()
    await installDebezium()
  }
  const parts = {
    workers: connectChecks,
    'active-active': activeActiveChecks,
    mirror: mirrorChecks,
    debezium: debeziumChecks,
  }
  return runWithThreeNodes({ name: 'connect', about, install, parts }, args)
}
