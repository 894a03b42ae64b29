/** Runs commands in the folder of a user's project. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { type Finished, outputOf, type RunOptions, run } from '../../harness/process.js'

const COMMAND_MS_MAX = 600_000

/** The environment for commands that contact no registry. Without extra certificates, Node.js starts 0.1 s faster. */
export const OFFLINE = { NODE_EXTRA_CA_CERTS: undefined }

export interface Project {
  readonly folder: string
  /** The variables for the project's commands, in addition to those of this process. Undefined removes a variable. */
  readonly env: NonNullable<RunOptions['env']>
  /** Runs a command that needs no registry, and resolves with how it ended. */
  attempt(command: readonly string[], options?: RunOptions): Promise<Finished>
  /** Like `attempt`, but resolves with the standard output, and rejects if the command fails. */
  run(command: readonly string[], options?: RunOptions): Promise<string>
  /** Writes files by their relative paths. An object is written as JSON. */
  write(files: Readonly<Record<string, string | object>>): void
}

/** Creates the folder if it is missing. `node` is the first Node.js on the PATH of the project's commands. */
export function projectIn(folder: string, node = process.execPath): Project {
  mkdirSync(folder, { recursive: true })
  // What npm tells this process must not reach the npm of the project.
  const inherited = Object.keys(process.env).filter(name => /^npm_/i.test(name))
  const env = {
    ...Object.fromEntries(inherited.map(name => [name, undefined])),
    // npx must not install what is missing.
    npm_config_yes: 'false',
    // Look up the name of the PATH variable, because Windows spells it `Path`.
    [Object.keys(process.env).find(name => /^path$/i.test(name))!]: dirname(node) + delimiter + process.env.PATH,
    KAFKAJS_NO_PARTITIONER_WARNING: '1',
  }
  const attempt: Project['attempt'] = ([program, ...args], options) =>
    run(program!, args, {
      cwd: folder,
      timeoutMs: COMMAND_MS_MAX,
      ...options,
      env: { ...env, ...OFFLINE, ...options?.env },
    })
  return {
    folder,
    env,
    attempt,
    run: async (command, options) => outputOf(command.join(' '), await attempt(command, options)),
    write(files) {
      for (const [name, content] of Object.entries(files)) {
        writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content))
      }
    },
  }
}
