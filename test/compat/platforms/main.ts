import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { parseArgs } from 'node:util'
import { describeEnd } from '../../harness/process.js'
import { matchesAny, requireMatches } from '../../harness/selection.js'
import { runSteps, type Step } from '../../install/steps.js'
import { bun } from './bun.js'
import { bundlers } from './bundlers.js'
import { decoders } from './decoders.js'
import { deno } from './deno.js'
import { node } from './node.js'
import { Projects, templateDirectory } from './projects.js'
import type { InstalledRuntime, ProjectCheck, Runtime } from './runtime.js'
import { windows } from './windows.js'

const runtimes: readonly Runtime[] = [node, bun, deno, windows, bundlers, decoders]

const usage = `npm run compat -- platforms [options]

Installs the packed tarball into a project, and runs the same scenarios on each runtime. Build first.

  --only A,B     only these runtimes: ${runtimes.map(({ name }) => name).join(', ')}
  --match TEXT   only checks whose name contains TEXT (repeatable)
  --jobs N       run N checks at a time (default 2)
  --keep         keep the project, to run a scenario by hand
`

const SCRIPT_MS_MAX = 180_000
/** The last line of a scenario. A runtime that has nothing left to wait for may exit with status 0 before that. */
const LAST_LINE = 'the scenario is complete'

/** Returns the exit status. */
export async function platformsMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      match: { type: 'string', multiple: true, default: [] },
      jobs: { type: 'string', default: '2' },
      keep: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const chosen = values.only?.split(',').map(runtimeNamed) ?? runtimes
  const startedAt = Date.now()
  const root = mkdtempSync(join(tmpdir(), 'ottla-platforms-'))
  const projects = new Projects(root)
  const ran: Step[] = []
  let failed = 0
  try {
    for (const runtime of chosen) {
      const installed = await runtime.install()
      try {
        const folder = await projects.folderFor(runtime.npmOptions)
        const steps = stepsOf(runtime.name, installed, folder).filter(({ name }) => matchesAny(name, values.match))
        ran.push(...steps)
        failed += await runSteps(steps, Math.max(1, Number(values.jobs)))
      } finally {
        await installed.stop?.()
      }
    }
  } finally {
    if (values.keep) process.stdout.write(`projects: ${root}\n`)
    else rmSync(root, { recursive: true, force: true })
  }
  requireMatches(ran, values.match)
  process.stdout.write(
    `\n${ran.length - failed} passed, ${failed} failed (${Math.round((Date.now() - startedAt) / 1000)} s)\n`,
  )
  return failed === 0 && ran.length > 0 ? 0 : 1
}

function runtimeNamed(name: string): Runtime {
  const runtime = runtimes.find(one => one.name === name)
  if (runtime === undefined) throw new Error(`unknown runtime ${name}\n\n${usage}`)
  return runtime
}

function stepsOf(runtimeName: string, runtime: InstalledRuntime, cwd: string): Step[] {
  const env = {
    KAFKAJS_NO_PARTITIONER_WARNING: '1',
    NO_COLOR: '1',
    SCENARIO_CHILD_ARGUMENTS: JSON.stringify(runtime.childArguments ?? []),
  }
  const { run } = runtime
  const files = readdirSync(join(templateDirectory, 'scenarios'))
  const scenarios = run === undefined ? [] : files.map(file => scenario(run, file))
  return [...scenarios, ...(runtime.checks ?? [])].map(check => ({
    name: `${runtimeName}: ${check.name}`,
    run: () => check.run({ cwd, env, timeoutMs: SCRIPT_MS_MAX }),
  }))
}

/** Each scenario has its own process, which must exit by itself after it has closed its brokers. */
function scenario(run: NonNullable<InstalledRuntime['run']>, file: string): ProjectCheck {
  return {
    name: basename(file, '.mjs'),
    run: async options => {
      const finished = await run(`scenarios/${file}`, options)
      const isComplete = finished.stdout.includes(LAST_LINE)
      if (finished.code !== 0 || finished.timedOut || !isComplete) throw new Error(describeEnd(finished))
    },
  }
}
