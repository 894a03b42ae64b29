import { check, inParallel, temporaryFolder } from '../../harness/checks.js'
import { MATCH, number } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { installTools, Project } from './project.js'
import { SITUATIONS } from './situations.js'
import { CASES, expectVerdict } from './verdicts.js'

export const suite = defineSuite({
  about: 'Runs `ottla check` on real consumers with and without bugs.',
  parts: { verdicts: 'each consumer gets the right verdict and fix', situations: 'unusual consumers and setups' },
  flags: {
    runs: number('how often each consumer of `verdicts` is checked', 1),
    jobs: number('checks that run at the same time', 6),
    match: MATCH,
  },
  install: installTools,
  async run(context, { flags, parts }) {
    const tools = await installTools()
    const root = temporaryFolder(context, 'check')
    const jobs: [name: string, body: () => Promise<unknown>][] = []
    for (let run = 0; parts.includes('verdicts') && run < flags.runs; run++) {
      for (const one of CASES) {
        const name = `${one.consumer} ${one.fix === undefined ? 'passes' : 'fails'}`
        jobs.push([name, () => expectVerdict(new Project(root, tools), one)])
      }
    }
    for (const [name, situation] of parts.includes('situations') ? Object.entries(SITUATIONS) : []) {
      jobs.push([name, () => situation(files => new Project(root, tools, files))])
    }
    await inParallel(jobs, flags.jobs, ([name, body]) => check(context, name, body))
  },
})
