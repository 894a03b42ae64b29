import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { parseArgs } from 'node:util'
import { runSteps, type Step } from '../../install/steps.js'
import { addConfluentClient, CONFLUENT_CLIENT } from './confluent-client.js'
import { type Example, examplesOf } from './examples.js'
import { installPackage } from './project.js'
import { exampleSteps } from './run-examples.js'
import { workersStep } from './workers.js'

/*
 * npm run compat -- manual [PART]... [--write]: tests the packed package as the manual describes it. A part is a page,
 * whose examples are run; `confluent`: the recipe for Confluent's client, which is compiled at the first run; or
 * `workers`: many test files in parallel. --write puts their table into docs/internals/performance.md.
 */

const needsConfluent = ({ code }: Example): boolean => code.includes(CONFLUENT_CLIENT)
/** The pages, and which of their examples run here. `compat -- tutorials` runs the test of the README. */
const PAGES: Readonly<Record<string, (example: Example) => boolean>> = {
  'docs/testing/runners.md': () => true,
  'docs/testing/brokers.md': () => true,
  'docs/testing/speed.md': () => true,
  'docs/testing/schemas.md': example => !needsConfluent(example),
  'docs/testing/faults.md': () => true,
  'docs/reference/errors.md': () => true,
  'docs/use/transactions.md': () => true,
}
const PARTS = [...Object.keys(PAGES), 'confluent', 'workers']

/** Returns the exit status. */
export async function manualMain(args: readonly string[]): Promise<number> {
  const options = { write: { type: 'boolean', default: false } } as const
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true })
  const unknown = positionals.find(part => !PARTS.includes(part))
  if (unknown !== undefined) throw new Error(`unknown part ${unknown}; there are ${PARTS.join(', ')}`)
  const startedAt = Date.now()
  const root = mkdtempSync(join(tmpdir(), 'ottla-manual-'))
  try {
    const createProject = await installPackage(root)
    const stepsOf = async (part: string): Promise<Step[]> => {
      if (part === 'workers') return [workersStep(createProject, values.write)]
      const project = createProject(basename(part, '.md'))
      if (part === 'confluent') await addConfluentClient(project)
      const page = part === 'confluent' ? 'docs/testing/schemas.md' : part
      return exampleSteps(page, examplesOf(readFileSync(page, 'utf8')).filter(PAGES[part] ?? needsConfluent), project)
    }
    const steps: Step[] = []
    for (const part of positionals.length > 0 ? positionals : PARTS) steps.push(...(await stepsOf(part)))
    const failed = await runSteps(steps, 1)
    const seconds = Math.round((Date.now() - startedAt) / 1000)
    process.stdout.write(`\n${steps.length - failed} passed, ${failed} failed (${seconds} s)\n`)
    return failed === 0 ? 0 : 1
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}
