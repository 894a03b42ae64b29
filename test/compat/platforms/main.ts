import { cpSync, existsSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { part, temporaryFolder } from '../../harness/checks.js'
import { number, texts, toggle } from '../../harness/flags.js'
import { describeEnd } from '../../harness/process.js'
import { matchesAny, requireMatches } from '../../harness/selection.js'
import { defineSuite } from '../../harness/suite.js'
import { installInto, OFFLINE, packedPackage, projectIn } from '../../install/package.js'
import { runSteps, type Step } from '../../install/steps.js'
import { visibleNames } from '../../support/system/visible-names.js'
import { compatDirectory } from '../broker.js'
import { versions } from '../versions.js'
import { bun } from './bun.js'
import { bundlers } from './bundlers.js'
import { decoders } from './decoders.js'
import { deno } from './deno.js'
import { fuse } from './fuse.js'
import { node } from './node.js'
import type { InstalledRuntime, ProjectCheck, Runtime } from './runtime.js'
import { windows } from './windows.js'

const RUNTIMES: Readonly<Record<string, Runtime>> = { node, bun, deno, windows, bundlers, decoders, fuse }

/** The files that are copied into each project. */
const TEMPLATES = join(compatDirectory, 'platforms', 'project')
/** The client and its codecs. None has native code, so they run on every platform. */
const CLIENT_PACKAGES = [
  `kafkajs@${versions.kafkajs}`,
  `kafkajs-snappy@${versions.kafkajsSnappy}`,
  `lz4js@${versions.lz4js}`,
  `@bokuweb/zstd-wasm@${versions.zstdWasm}`,
]
const SCRIPT_MS_MAX = 180_000
/** The last line of a scenario. A runtime that has nothing left to wait for may exit with status 0 before that. */
const LAST_LINE = 'the scenario is complete'

export const suite = defineSuite({
  about: 'Installs the packed tarball into a project, and runs the same scenarios on each runtime.',
  parts: RUNTIMES,
  flags: {
    match: texts('TEXT', 'only run checks whose name contains TEXT'),
    jobs: number('run this many checks at a time', 2),
    keep: toggle('keep the project, to run a scenario by hand'),
  },
  async run(parent, { flags, parts }) {
    const root = flags.keep ? mkdtempSync(join(tmpdir(), 'ottla-platforms-')) : temporaryFolder(parent, 'platforms')
    if (flags.keep) console.log(`projects: ${root}`)
    const tarball = await packedPackage()
    const all: Step[] = []
    for (const name of parts) {
      await part(parent, '', async context => {
        const { install, npmOptions = [] } = RUNTIMES[name]!
        // Runtimes with the same npm flags share a project.
        // Its folder name contains a space, as users' folders often do.
        const folder = join(root, npmOptions.length === 0 ? 'a project' : `project for ${name}`)
        const steps = stepsOf(name, await install(context), folder)
        all.push(...steps)
        if (!existsSync(folder)) {
          await installInto(projectIn(folder), [...npmOptions, tarball, ...CLIENT_PACKAGES])
          cpSync(TEMPLATES, folder, { recursive: true })
        }
        const chosen = steps.filter(step => matchesAny(step.name, flags.match))
        await runSteps(context, chosen, flags.jobs)
      })
    }
    requireMatches(all, flags.match)
  },
})

function stepsOf(runtimeName: string, runtime: InstalledRuntime, cwd: string): Step[] {
  const env = {
    ...OFFLINE,
    KAFKAJS_NO_PARTITIONER_WARNING: '1',
    NO_COLOR: '1',
    SCENARIO_CHILD_ARGUMENTS: JSON.stringify(runtime.childArguments ?? []),
  }
  const { run } = runtime
  const files = visibleNames(join(TEMPLATES, 'scenarios'))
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
