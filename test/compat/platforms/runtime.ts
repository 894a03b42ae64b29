/** What the runtimes share: a project, and the scenarios in it. */
import { basename, join } from 'node:path'
import type { SuiteContext } from '../../harness/checks.js'
import { describeEnd, type Finished, type RunOptions } from '../../harness/process.js'
import { visibleNames } from '../../support/system/visible-names.js'
import type { Checks } from '../packed/checks.js'
import type { Project } from '../packed/project.js'
import { scratchProject } from '../packed/scratch.js'
import { versions } from '../versions.js'

/** A JavaScript runtime on which the scenarios run. */
export interface Runtime {
  /** A line for the help text. */
  readonly about: string
  /** Installs the runtime, and registers a clean-up for any process that the runtime leaves running. */
  checks(context: SuiteContext): Promise<Checks>
}

/** The files that are copied into each project. */
const TEMPLATE = 'test/compat/platforms/project'
/** The client and its codecs. None has native code, so they run on every platform. */
const CLIENT_PACKAGES = {
  kafkajs: versions.kafkajs,
  'kafkajs-snappy': versions.kafkajsSnappy,
  lz4js: versions.lz4js,
  '@bokuweb/zstd-wasm': versions.zstdWasm,
}
export const SCRIPT_MS_MAX = 180_000
/** The last line of a scenario. A runtime that has nothing left to wait for may exit with status 0 before that. */
const LAST_LINE = 'the scenario is complete'

export function scenarioProject(context: SuiteContext, npmOptions: readonly string[] = []): Promise<Project> {
  return scratchProject(context, { libraries: CLIENT_PACKAGES, template: TEMPLATE, npmOptions })
}

/**
 * Each scenario has its own process, which must exit by itself after it has closed its brokers. `run` gets a path that
 * is relative to the project and has forward slashes. `childArguments` stand between `process.execPath` and a script
 * when a scenario starts a process.
 */
export function scenarios(
  run: (script: string, options: RunOptions) => Promise<Finished>,
  childArguments: string[] = [],
): Checks {
  const env = { NO_COLOR: '1', SCENARIO_CHILD_ARGUMENTS: JSON.stringify(childArguments) }
  const check = async (file: string) => {
    const finished = await run(`scenarios/${file}`, { env, timeoutMs: SCRIPT_MS_MAX })
    const isComplete = finished.stdout.includes(LAST_LINE)
    if (finished.code !== 0 || finished.timedOut || !isComplete) throw new Error(describeEnd(finished))
  }
  const files = visibleNames(join(TEMPLATE, 'scenarios'))
  return Object.fromEntries(files.map(file => [basename(file, '.mjs'), () => check(file)]))
}

/** The Node.js that runs the suite. It shows that the scenarios themselves are right. */
export const node: Runtime = {
  about: 'the Node.js that runs the suite',
  async checks(context) {
    const project = await scenarioProject(context)
    return scenarios((script, options) => project.attempt([process.execPath, script], options))
  },
}
