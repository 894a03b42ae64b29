import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SuiteContext } from '../../../harness/checks.js'
import { logDirectory } from '../../../harness/folders.js'
import { type Finished, outputOf, type RunOptions, run } from '../../../harness/process.js'
import { oracleScript } from '../../broker.js'

/** Runs Kafka's command line tools, named like their scripts, against the tested broker. */
export interface Tools {
  /** Runs a tool and returns its result. Adds `--bootstrap-server` to the arguments. */
  readonly run: (tool: string, args: readonly string[], options?: RunOptions) => Promise<Finished>
  /** Runs a tool without adding arguments. */
  readonly runAsIs: Tools['run']
  /** Runs a tool that must succeed. Returns its standard output. */
  readonly succeed: (tool: string, args: readonly string[], input?: string) => Promise<string>
  /**
   * Runs a tool that must fail with this message. `any`: its exit status may be 0, because some tools hide failures.
   */
  readonly fail: (tool: string, args: readonly string[], says: RegExp, status?: 'any') => Promise<void>
  /** Writes a file for a tool. Returns its path. */
  readonly file: (name: string, content: string) => string
  /** Creates a topic. */
  readonly createTopic: (name: string, partitions?: number, ...configs: string[]) => Promise<string>
}

function runAlone(tool: string, args: readonly string[], options: RunOptions): Promise<Finished> {
  return run('bash', [oracleScript, 'tool', tool, ...args], options)
}

/** `server`: the option that contains the address; `--bootstrap-controller` for a controller listener. */
export function makeTools(context: SuiteContext, server = '--bootstrap-server'): Tools {
  const { runTool: runAnywhere = runAlone } = context
  const runAsIs: Tools['run'] = (tool, args, options = {}) => runAnywhere(tool, args, { timeoutMs: 60_000, ...options })
  const runTool: Tools['run'] = (tool, args, options) => {
    const address = [server, context.bootstrap]
    // Tools with subcommands expect this option first. Only `cluster` expects it last.
    return runAsIs(tool, tool === 'cluster' ? [...args, ...address] : [...address, ...args], options)
  }
  const succeed: Tools['succeed'] = async (tool, args, input) => {
    return outputOf(`${tool} ${args.join(' ')}`, await runTool(tool, args, input === undefined ? {} : { input }))
  }
  return {
    run: runTool,
    runAsIs,
    succeed,
    fail: async (tool, args, says, status) => {
      const finished = await runTool(tool, args)
      assert.match(finished.stdout + finished.stderr, says)
      if (status !== 'any') assert.notEqual(finished.code, 0, `${tool} ${args.join(' ')} ends with status 0`)
    },
    file: (name, content) => {
      const directory = join(logDirectory, 'files')
      mkdirSync(directory, { recursive: true })
      const path = join(directory, context.prefix + name)
      writeFileSync(path, content)
      return path
    },
    createTopic: async (name, partitions = 1, ...configs) => {
      const topic = context.prefix + name
      const flags = configs.flatMap(config => ['--config', config])
      await succeed('topics', ['--create', '--topic', topic, '--partitions', String(partitions), ...flags])
      return topic
    },
  }
}

/** Splits the lines of a printed table at white space, without empty lines. */
export function rows(output: string): string[][] {
  const lines = output.split('\n').filter(line => line.trim() !== '')
  return lines.map(line => line.trim().split(/\s+/))
}

/** Returns the rows that begin with this word. */
export function rowsOf(output: string, first: string): string[][] {
  return rows(output).filter(row => row[0] === first)
}

/** Returns the voters in the output of `metadata-quorum describe --status`. */
export function votersIn(status: string): { id: number; directoryId: string | null; endpoints?: string[] }[] {
  return JSON.parse(/CurrentVoters:\s+(\[.*\])/.exec(status)?.[1] ?? '[]')
}
