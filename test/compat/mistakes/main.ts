import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { projectDirectory } from '../broker.js'
import { PrintedResults } from '../printed-results.js'
import { addressScenarios } from './addresses.js'
import { electionScenarios } from './elections.js'
import { fileScenarios } from './files.js'
import { historyScenarios } from './histories.js'
import { procedureScenarios } from './procedures.js'
import { setAsideScenarios } from './set-aside.js'
import { type Scenario, Site } from './site.js'
import { upgradeScenarios } from './upgrades.js'

const LOG_LINES_SHOWN = 25

const areas: Readonly<Record<string, readonly Scenario[]>> = {
  elections: electionScenarios,
  histories: historyScenarios,
  addresses: addressScenarios,
  files: fileScenarios,
  'set-aside': setAsideScenarios,
  procedures: procedureScenarios,
  upgrades: upgradeScenarios,
}

const usage = `npm run compat -- mistakes [options]

Makes the mistakes of operators with real processes, and checks that no committed record is lost.

  --only A,B      only these areas: ${Object.keys(areas).join(', ')}
  --match TEXT    only scenarios whose name contains TEXT
  --long          also the scenarios of the long form
  --jobs N        run N scenarios at a time (default 3)
  --ottla FILE    test the dist/bundle/main.cjs of another version

With ALL_MISTAKES=1 and --long, each procedure of the manual also runs as written, without each of its steps, and with
each two neighbouring steps swapped.
`

export async function mistakesMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string', default: Object.keys(areas).join() },
      match: { type: 'string', default: '' },
      long: { type: 'boolean', default: false },
      jobs: { type: 'string', default: '3' },
      ottla: { type: 'string', default: join(projectDirectory, 'dist/bundle/main.cjs') },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const waiting = values.only
    .split(',')
    .flatMap(area => {
      const scenarios = areas[area]
      if (scenarios === undefined) throw new Error(`unknown area ${area}; there are ${Object.keys(areas).join(', ')}`)
      return scenarios.map(scenario => ({ ...scenario, name: `${area}: ${scenario.name}` }))
    })
    .filter(({ name, isLong }) => name.includes(values.match) && (values.long || isLong !== true))
  const results = new PrintedResults()
  const sites = new Set<Site>()
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.once(signal, () => process.exit(130))
  }
  process.once('exit', () => {
    for (const site of sites) for (const node of site.nodes) node.signal('SIGKILL')
  })
  const work = async () => {
    for (let scenario = waiting.shift(); scenario !== undefined; scenario = waiting.shift()) {
      const site = new Site(resolve(values.ottla))
      sites.add(site)
      const startedAt = Date.now()
      const failure = await scenario.run(site).then(
        () => ({}),
        error => ({ error: describeFailure(error, site) }),
      )
      results.report({ check: scenario.name, tookMs: Date.now() - startedAt, ...failure })
      await site.remove()
      sites.delete(site)
    }
  }
  await Promise.all(Array.from({ length: Number(values.jobs) }, work))
  return results.end()
}

function describeFailure(error: unknown, site: Site): string {
  const logs = site.nodes.map(({ id, output }) =>
    [`-- node ${id}`, ...output.trimEnd().split('\n').slice(-LOG_LINES_SHOWN)].join('\n'),
  )
  return [error instanceof Error ? error.stack : String(error), ...logs].join('\n')
}
