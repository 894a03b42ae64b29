/** The line that a failed command prints with --json, in place of its result. */
import type { Command } from 'commander'
import { printable } from '../runtime/text.js'
import { USAGE_STATUS } from './output.js'

/** These commands print one line per record. The reader of their output would take an error for a record. */
const RECORD_COMMANDS = ['consume', 'export']

/** `code` is the name of Kafka's error, if a broker sent one. */
export function errorLine(message: string, status: number, code: string | null = null): string {
  return `${printable(JSON.stringify({ error: { message, status, code } }))}\n`
}

/** Whether a command that has parsed its flags must print its failure as JSON. */
export function wantsJsonError(command: Command): boolean {
  return command.optsWithGlobals().json === true && !RECORD_COMMANDS.includes(command.name())
}

/** Makes `command` and its subcommands print errors of the command line as JSON too, if that has --json. */
export function addJsonErrors(command: Command, program = command): void {
  if (RECORD_COMMANDS.includes(command.name())) return
  const { outputError, writeOut } = command.configureOutput()
  command.configureOutput({
    outputError: (text, write) => {
      outputError!(text, write)
      // Look at the words, because the error may come before --json is parsed.
      if (program.args.includes('--json')) writeOut!(errorLine(text.replace(/^error: /, '').trim(), USAGE_STATUS))
    },
  })
  for (const subcommand of command.commands) addJsonErrors(subcommand, program)
}
