import { check, inParallel, temporaryFolder } from '../../harness/checks.js'
import { MATCH, number, toggle } from '../../harness/flags.js'
import { defineSuite, type Selection } from '../../harness/suite.js'
import { Databases } from './databases.js'
import { PITFALLS } from './pitfalls.js'
import { Project } from './project.js'
import { RETRIES } from './retries.js'
import { checkService, PAIRS } from './services.js'
import { SITUATIONS, type Situation } from './situations.js'
import { checkStatusCase, STATUS_CASES } from './statuses.js'
import { installTools } from './tools.js'
import { CASES, expectVerdict } from './verdicts.js'

type Job = [name: string, body: Situation]

const FLAGS = {
  long: toggle('all verdicts, statuses and services, including Go and Java; --match also selects from all'),
  runs: number('how often each program of `verdicts`, `statuses` and `services` is checked', 1),
  jobs: number('checks that run at the same time', 6),
  match: MATCH,
}

function selectJobs({ flags, parts }: Selection<typeof FLAGS>): Job[] {
  const wantsAll = flags.long || flags.match !== ''
  const verdicts = CASES.filter(({ isLong }) => wantsAll || !isLong).map(
    (one): Job => [
      `${one.consumer} ${one.fix === undefined ? 'passes' : 'fails'}`,
      create => expectVerdict(create(), one),
    ],
  )
  const services = PAIRS.filter(({ isShort }) => wantsAll || isShort).flatMap((pair): Job[] => [
    [`${pair.file} ${pair.fix} passes`, (create, databases) => checkService(create(), databases, pair, pair.fix)],
    [`${pair.file} ${pair.bug} fails`, (create, databases) => checkService(create(), databases, pair, pair.bug)],
  ])
  const statuses = STATUS_CASES.filter(({ isShort }) => wantsAll || isShort).map(
    (one): Job => [one.name, create => checkStatusCase(create(), one)],
  )
  const repeat = (jobs: Job[]) => Array.from({ length: flags.runs }, () => jobs).flat()
  const byPart: Record<string, Job[]> = {
    services: repeat(services),
    verdicts: repeat(verdicts),
    statuses: repeat(statuses),
    pitfalls: Object.entries(PITFALLS),
    retries: Object.entries(RETRIES),
    situations: Object.entries(SITUATIONS),
  }
  return parts.flatMap(part => byPart[part]!).filter(([name]) => name.includes(flags.match))
}

const install = (selection: Selection<typeof FLAGS>) => installTools(selectJobs(selection).map(([name]) => name))

export const suite = defineSuite({
  about: 'Runs `ottla check` on real consumers with and without bugs.',
  parts: {
    services: 'services without test code fail with a bug, and pass with the fix that the first advice names',
    verdicts: 'each consumer gets the right verdict and fix',
    statuses: 'consumers of an HTTP API fail if they ignore an error status, and pass otherwise',
    pitfalls: 'programs and mistakes that can mislead the check',
    retries: 'consumers that read their own retry topics',
    situations: 'unusual consumers and setups',
  },
  flags: FLAGS,
  install,
  async run(context, selection) {
    const tools = await install(selection)
    const root = temporaryFolder(context, 'check')
    const databases = new Databases(context)
    await inParallel(selectJobs(selection), selection.flags.jobs, ([name, body]) =>
      check(context, name, () => body(files => new Project(root, tools, files), databases)),
    )
  },
})
