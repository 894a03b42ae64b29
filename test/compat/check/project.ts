import assert from 'node:assert/strict'
import { cpSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import type { CheckReport } from '#src/index.js'
import { describeEnd, type Finished, type RunOptions, run } from '../../harness/process.js'
import type { Tools } from './tools.js'

export const OTTLA = resolve('dist/bundle/main.cjs')
const STATUSES = { pass: 0, fail: 1, 'not shown': 3 }

/** Flags of `ottla check`: a list, or text that is split at spaces. */
type CheckFlags = string | readonly string[]

/** A folder with the consumers and services, in which one check runs. */
export class Project {
  readonly folder: string
  readonly #tools: Tools

  constructor(root: string, tools: Tools, files: Readonly<Record<string, string>> = {}) {
    this.folder = mkdtempSync(join(root, 'project-'))
    this.#tools = tools
    cpSync('test/compat/check/consumers', this.folder, { recursive: true })
    cpSync('test/compat/check/services', this.folder, { recursive: true })
    symlinkSync(join(tools.packages, 'node_modules'), join(this.folder, 'node_modules'))
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text)
  }

  /** Turns 'kafkajs.mjs default' into a command. */
  commandOf(consumer: string): string[] {
    const { node, python, go, java } = this.#tools
    const [file = '', ...args] = consumer.split(' ')
    if (file.endsWith('.go')) return [go!, file, ...args]
    if (file.endsWith('.java')) return [...java!, basename(file, '.java'), ...args]
    return [file.endsWith('.py') ? python : node, file, ...args]
  }

  /** Runs `ottla check` with additional environment variables. */
  run(command: readonly string[], flags: CheckFlags, added?: RunOptions['env']): Promise<Finished> {
    const listed = typeof flags === 'string' ? flags.split(' ') : flags
    const args = [OTTLA, ...'check --topic orders --group billing --json'.split(' '), ...listed, '--', ...command]
    const env = { NODE_EXTRA_CA_CERTS: undefined, KAFKAJS_NO_PARTITIONER_WARNING: '1', ...added }
    return run(process.execPath, args, { cwd: this.folder, env, timeoutMs: 300_000 })
  }

  /** Runs `ottla check`, and checks its exit status and that it leaves no process behind. */
  async check(
    command: readonly string[],
    flags: CheckFlags = '--done done.txt',
    env?: RunOptions['env'],
  ): Promise<CheckReport> {
    const finished = await this.run(command, flags, env)
    assert.match(finished.stdout, /^\{"verdict"/, describeEnd(finished))
    const report: CheckReport = JSON.parse(finished.stdout)
    assert.equal(finished.code, STATUSES[report.verdict], describeEnd(finished))
    assert.deepEqual(this.processes(), [])
    return report
  }

  /** Returns the command lines of the processes that work in the folder. */
  processes(): string[] {
    return readdirSync('/proc').flatMap(id => {
      try {
        return readlinkSync(`/proc/${id}/cwd`) === this.folder ? readFileSync(`/proc/${id}/cmdline`, 'utf8') || [] : []
      } catch {
        return []
      }
    })
  }
}
