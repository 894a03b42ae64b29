import { javaPackages } from '../cache.js'
import { runWithThreeNodes, type ThreeNodeSuite } from '../three-nodes.js'
import { installApplication, streamsChecks } from './checks.js'

/** A killed application is replaced soon. */
const OPTIONS = {
  'group.streams.min.session.timeout.ms': '10000',
  'group.streams.session.timeout.ms': '10000',
  'group.streams.min.heartbeat.interval.ms': '500',
  'group.streams.heartbeat.interval.ms': '500',
}

/** `npm run compat -- streams`. Returns the exit status. */
export function streamsMain(args: readonly string[]): Promise<number> {
  const about = `Runs a Kafka Streams application with processing.guarantee=exactly_once_v2 while each node is killed and
restarted, and the application itself restarts without its state. All its results must appear exactly once.
The part 'application' uses a classic group, and 'streams-group' uses group.protocol=streams.`
  const install = async () => {
    await javaPackages()
    await installApplication()
  }
  const parts: ThreeNodeSuite['parts'] = {
    application: (context, cluster) => streamsChecks(context, cluster, 'classic'),
    'streams-group': (context, cluster) => streamsChecks(context, cluster, 'streams'),
  }
  return runWithThreeNodes({ name: 'streams', about, install, parts, options: OPTIONS }, args)
}
