import { join, resolve } from 'node:path'
import { check, describeError, inParallel, part } from '../../harness/checks.js'
import { MATCH, number, text, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { projectDirectory } from '../broker.js'
import { addressScenarios } from './addresses.js'
import { electionScenarios } from './elections.js'
import { fileScenarios } from './files.js'
import { historyScenarios } from './histories.js'
import { procedureScenarios } from './procedures.js'
import { setAsideScenarios } from './set-aside.js'
import { type Scenario, Site } from './site.js'
import { wipeScenarios } from './wipes.js'

const LOG_LINES_SHOWN = 25

const AREAS: Readonly<Record<string, { about: string; scenarios: readonly Scenario[] }>> = {
  elections: { about: 'leaders after nodes have stopped or lost data', scenarios: electionScenarios },
  wipes: { about: 'brokers that all come back empty beside a controller', scenarios: wipeScenarios },
  histories: { about: 'nodes and disks with another history', scenarios: historyScenarios },
  addresses: { about: 'nodes whose addresses change', scenarios: addressScenarios },
  files: { about: 'files and directories that are missing, unreadable or replaced', scenarios: fileScenarios },
  'set-aside': { about: 'records that a node sets aside', scenarios: setAsideScenarios },
  procedures: { about: 'the procedures of the manual', scenarios: procedureScenarios },
}

export const suite = defineSuite({
  about: `Makes the mistakes of operators with real processes, and checks that no committed record is lost.

With ALL_MISTAKES=1 and --long, each procedure of the manual also runs as written, without each of its steps, and with
each two neighbouring steps swapped.`,
  parts: AREAS,
  flags: {
    match: MATCH,
    long: toggle('also the scenarios of the long form'),
    jobs: number('run this many scenarios at a time', 3),
    ottla: text('FILE', 'test the dist/bundle/main.cjs of another version'),
  },
  async run(parent, { flags, parts }) {
    const script = resolve(flags.ottla ?? join(projectDirectory, 'dist/bundle/main.cjs'))
    const scenarios = parts
      .flatMap(area => AREAS[area]!.scenarios.map(scenario => ({ ...scenario, name: `${area}: ${scenario.name}` })))
      .filter(({ isLong }) => flags.long || isLong !== true)
    await inParallel(scenarios, flags.jobs, ({ name, run }) =>
      part(parent, '', context =>
        check(context, name, async () => {
          const site = new Site(script)
          context.defer(() => site.remove())
          await run(site).catch(error => Promise.reject(describeFailure(error, site)))
        }),
      ),
    )
  },
})

function describeFailure(error: unknown, site: Site): string {
  const logs = site.nodes.map(({ id, output }) =>
    [`-- node ${id}`, ...output.trimEnd().split('\n').slice(-LOG_LINES_SHOWN)].join('\n'),
  )
  return [describeError(error), ...logs].join('\n')
}
