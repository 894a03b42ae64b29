import { parseArgs } from 'node:util'
import { installClients } from '../cluster/checks.js'
import { ToolServer } from '../tool-server.js'
import { mixedChecks } from './checks.js'
import { MixedCluster } from './mixed-cluster.js'
import { clusterOptions, clusterUsage, placeOf } from './options.js'
import { installPrograms } from './programs.js'
import { Results, runChecks } from './results.js'
import { type Scenario, scenarios } from './scenarios.js'

const usage = `npm run compat -- mixed [options]

Tests clusters with nodes of Ottla and Apache Kafka: records, groups, leadership, and failures of both kinds of nodes. At
the end, the files of all replicas must be equal.

${scenarios.map(({ name, about }) => `  ${name.padEnd(5)}${about}`).join('\n')}

  --only A,B     only run these clusters ('c' is c1 and c2)
  --short        under load, only kill the leader of the quorum, and empty the disk of one node
  --match TEXT   only run checks whose name contains TEXT
${clusterUsage}`

/** `npm run compat -- mixed`. Returns the exit status. */
export async function mixedMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: { ...clusterOptions, only: { type: 'string' }, short: { type: 'boolean' } },
  })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const chosen = choose(values.only).map(scenario => (values.short ? shorten(scenario) : scenario))
  await installClients()
  const programs = await installPrograms()
  const results = new Results()
  const server = new ToolServer()
  const runTool: ToolServer['run'] = (...call) => server.run(...call)
  try {
    for (const scenario of chosen) {
      process.stdout.write(`${scenario.name}: ${scenario.about}\n`)
      const cluster = await MixedCluster.make(scenario.plan, programs, placeOf(values, scenario.name))
      await runChecks(cluster, context => mixedChecks({ ...context, runTool }, cluster, scenario), {
        name: scenario.name,
        match: values.match,
        results,
      })
    }
  } finally {
    server.end()
  }
  return results.summary()
}

/** The checks of divergence still kill a node of each kind. */
function shorten(scenario: Scenario): Scenario {
  return { ...scenario, losses: [], wiped: scenario.wiped.slice(0, 1) }
}

function choose(only: string | undefined): readonly Scenario[] {
  if (only === undefined) return scenarios
  return only.split(',').flatMap(name => {
    const found = scenarios.filter(one => one.name.startsWith(name))
    if (found.length === 0)
      throw new Error(`unknown cluster ${name}; there are ${scenarios.map(one => one.name).join(', ')}`)
    return found
  })
}
