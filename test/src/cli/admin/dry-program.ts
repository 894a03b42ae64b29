import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { pathToFileURL } from 'node:url'
import type { Command } from 'commander'
import { addAdminCommands } from '#src/cli/admin/commands.js'
import { createProgram } from '#src/cli/program.js'

export const treeOf = (command: Command): Command[] => [command, ...command.commands.flatMap(treeOf)]

/** The whole program. Its commands only report that they were reached. */
export function dryProgram() {
  const { program, cluster } = createProgram({ root: pathToFileURL('./') })
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()]
  addAdminCommands(program, cluster, { stdin, stdout, stderr, env: {}, exit: () => assert.fail() })
  const seen = { output: '', reached: null as Command | null }
  const write = (text: string) => {
    seen.output += text
  }
  for (const command of treeOf(program)) {
    command.configureOutput({ writeOut: write, writeErr: write }).exitOverride()
    if (command !== program) command.action(() => void Object.assign(seen, { reached: command }))
  }
  return { program, seen }
}

/** Splits as a shell does, and drops pipes and redirections. */
export function parse(line: string) {
  const { program, seen } = dryProgram()
  const words = [...line.matchAll(/'([^']*)'|\S+/g)]
  const end = words.findIndex(([word]) => /^[<>|]$/.test(word))
  const args = words.slice(1, end < 0 ? undefined : end).map(([word, quoted]) => quoted ?? word)
  try {
    program.parse(args, { from: 'user' })
    return { ...seen, status: 0 }
  } catch (error) {
    return { ...seen, status: (error as { exitCode: number }).exitCode }
  }
}

/** Asserts that a line is a whole command, with known flags. */
export function expectParses(line: string): void {
  const { output, reached } = parse(line)
  assert.deepEqual([line.split(' ')[0], output, reached?.commands.length], ['ottla', '', 0], line)
}
