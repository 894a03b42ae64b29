import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { temporaryFolder } from '../../harness/checks.js'
import { UsageError } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { runSteps } from '../../install/steps.js'
import { addConfluentClient, CONFLUENT_CLIENT } from './confluent-client.js'
import { type Example, examplesOf } from './examples.js'
import { installPackage } from './project.js'
import { exampleSteps } from './run-examples.js'
import { workersStep } from './workers.js'

const needsConfluent = ({ code }: Example): boolean => code.includes(CONFLUENT_CLIENT)
/** The pages, and which of their examples run here. `compat -- tutorials` runs the test of the README. */
const PAGES: Readonly<Record<string, (example: Example) => boolean>> = {
  'docs/testing/runners.md': () => true,
  'docs/testing/brokers.md': () => true,
  'docs/testing/speed.md': () => true,
  'docs/testing/schemas.md': example => !needsConfluent(example),
  'docs/testing/faults.md': () => true,
  'docs/testing/check.md': () => true,
  'docs/use/transactions.md': () => true,
}
const PARTS = [...Object.keys(PAGES), 'confluent', 'workers']

export const suite = defineSuite({
  about: `Tests the packed package as the manual describes it. A PART is a page, whose examples are run;
\`confluent\`: the recipe for Confluent's client, which is compiled at the first run; or
\`workers\`: many test files in parallel.`,
  operands: '[PART]...',
  async run(context, { operands }) {
    const unknown = operands.find(part => !PARTS.includes(part))
    if (unknown !== undefined) throw new UsageError(`unknown part ${unknown}; there are ${PARTS.join(', ')}`)
    const createProject = await installPackage(temporaryFolder(context, 'manual'))
    const stepsOf = async (part: string) => {
      if (part === 'workers') return [workersStep(createProject)]
      const project = createProject(basename(part, '.md'))
      if (part === 'confluent') await addConfluentClient(project)
      const page = part === 'confluent' ? 'docs/testing/schemas.md' : part
      return exampleSteps(page, examplesOf(readFileSync(page, 'utf8')).filter(PAGES[part] ?? needsConfluent), project)
    }
    for (const part of operands.length > 0 ? operands : PARTS) await runSteps(context, await stepsOf(part))
  },
})
