import { readdirSync } from 'node:fs'
import { texts, toggle } from '../../harness/flags.js'
import { requireMatches } from '../../harness/selection.js'
import { defineSuite } from '../../harness/suite.js'
import { visibleNames } from '../../support/system/visible-names.js'
import { type Checks, runChecks } from '../packed/checks.js'
import { followExample, followGuide, followTutorial, guideProject } from './pages.js'
import { checkWorkers, WORKERS } from './workers.js'

const GUIDES = [
  ...['check', 'runners', 'brokers', 'speed', 'schemas', 'faults'].map(name => `docs/testing/${name}.md`),
  'docs/use/transactions.md',
]

const checksOf = (names: readonly string[], body: (name: string) => Promise<void>): Checks =>
  Object.fromEntries(names.map(name => [name, () => body(name)]))

export const suite = defineSuite({
  about: 'Tests the packed package as the manual describes it.',
  parts: {
    tutorials: "the README's test and each tutorial, in an empty folder",
    examples: 'a copy of each project in examples/, as its README describes',
    guides: 'the examples of the guides for tests',
    confluent: "the recipe for Confluent's client, which is compiled at the first run",
    workers: 'many test files in parallel',
  },
  flags: {
    match: texts('TEXT', 'only follow pages whose path contains TEXT'),
    install: toggle(
      "run the install commands of all pages; by default, only the README's run, and the others use the cache",
    ),
  },
  async run(context, { flags, parts }) {
    const tutorials = readdirSync('docs/start').flatMap(name => (name.startsWith('first-') ? `docs/start/${name}` : []))
    const examples = visibleNames('examples').flatMap(name => (name === 'README.md' ? [] : `examples/${name}`))
    const checks: Readonly<Record<string, Checks>> = {
      tutorials: checksOf(['README.md', ...tutorials], path => followTutorial(context, path, flags.install)),
      examples: checksOf(examples, folder => followExample(context, folder, flags.install)),
      guides: checksOf(GUIDES, path => followGuide(context, path)),
      confluent: { "Confluent's client": () => followGuide(context, 'docs/testing/schemas.md', true) },
      workers: {
        [`test files in ${WORKERS} workers of Vitest`]: () => checkWorkers(folder => guideProject(context, folder)),
      },
    }
    const run = (names: string[], jobs: number) => {
      const chosen = names.flatMap(name => (parts.includes(name) ? Object.entries(checks[name]!) : []))
      return runChecks(context, Object.fromEntries(chosen), jobs, flags.match)
    }
    // Tutorials and examples use fixed ports, so they take turns. The workers are measured, so they run alone.
    const ran = await Promise.all([run(['tutorials', 'examples'], 1), run(['guides', 'confluent'], 2)])
    requireMatches([...ran.flat(), ...(await run(['workers'], 1))], flags.match)
  },
})
