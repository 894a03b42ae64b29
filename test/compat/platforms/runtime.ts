import type { SuiteContext } from '../../harness/checks.js'
import type { Finished } from '../../harness/process.js'

/** A JavaScript runtime on which the scenarios run. */
export interface Runtime {
  /** A line for the help text. */
  readonly about: string
  /** Options of `npm install` for a runtime of another system, such as `--os=win32`. */
  readonly npmOptions?: readonly string[]
  /** Installs the runtime, and registers a clean-up for any process that the runtime leaves running. */
  install(context: SuiteContext): Promise<InstalledRuntime>
}

export interface InstalledRuntime {
  /**
   * Runs a script of the project and waits until it ends. The path is relative to `cwd` and has forward slashes.
   * Without this method, the scenarios are left out.
   */
  run?(script: string, options: ScriptOptions): Promise<Finished>
  /** What stands between `process.execPath` and a script when a scenario starts a process. Default: nothing. */
  readonly childArguments?: readonly string[]
  /** Checks that only this runtime has. They run after the scenarios. */
  readonly checks?: readonly ProjectCheck[]
}

export interface ScriptOptions {
  /** The folder of the project. */
  readonly cwd: string
  readonly env: Readonly<Record<string, string | undefined>>
  readonly timeoutMs: number
}

/** A check that runs programs in the project. It throws if it fails. */
export interface ProjectCheck {
  readonly name: string
  run(options: ScriptOptions): Promise<void>
}
