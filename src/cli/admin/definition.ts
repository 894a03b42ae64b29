/** Types and flags that the definitions of the admin commands share. */
import { type Command, Option } from 'commander'
import { integer, listed, nonEmpty, once, repeated } from '../flag-values.js'
import type { AdminSession } from './session.js'

/** The implementation of a command. Commander's arguments are untyped, so `never` lets each task type its own. */
export type CommandTask = (session: AdminSession, options: never, ...args: never[]) => Promise<void>
export type RunTask = (task: CommandTask) => (this: Command) => Promise<void>
/** Adds a command that has the connection flags. `json` is the help text of its --json flag. */
export type AddCommand = (syntax: string, about: string, json?: string) => Command

export const POSITIONS = 'earliest, latest, an offset, -10 (before the end), 2h (ago) or a time'
export const numbers = listed(integer(0))
export const replicaCount = integer(1, 32_767)

/** Wraps a task whose code is imported only when it runs, so that other commands do not load that code. */
export function lazy(load: () => Promise<CommandTask>): CommandTask {
  return async (...args) => (await load())(...args)
}

/** Adds --dry-run and --yes to a command that calls `AdminSession.confirm`. */
export function withConfirmationFlags(command: Command): Command {
  return command
    .option('--dry-run', 'show the change, but do not make it')
    .option('-y, --yes', 'do not ask for confirmation')
}

/** Accepts --yes on a command that makes a change without asking, so that a script can pass it to each change. */
export function withUnneededYes(command: Command): Command {
  return command.addOption(new Option('-y, --yes', 'has no effect, because this command never asks').hideHelp())
}

/**
 * Creates a hook that refuses the parent's flags that a subcommand lacks. Otherwise `ottla backup prune --topics
 * orders` would prune all topics. `purpose` says what the parent does.
 */
export function refuseParentFlags(purpose: string): (parent: Command, subcommand: Command) => void {
  return (parent, subcommand) => {
    const own = subcommand.options.map(({ long }) => long)
    const given = parent.options.find(
      option => !own.includes(option.long) && parent.getOptionValueSource(option.attributeName()) === 'cli',
    )
    if (given) subcommand.error(`error: ${given.long} is for ${purpose}, not for \`${subcommand.name()}\``)
  }
}

/** Adds the tiered storage flags of `topics create` and `topics alter`. */
export function withTieringFlags(command: Command): Command {
  const about = 'local retention per partition, such as 1h or 10GiB; implies --tiered (repeatable)'
  return command
    .option('--tiered', 'use tiered storage: upload closed segments to the object store')
    .option('--local-retention <limit>', about, repeated(nonEmpty))
}

export function keySeparator(description: string): Option {
  return new Option('--key-separator <text>', description)
    .argParser(text => nonEmpty(text).replaceAll('\\t', '\t'))
    .conflicts(['json', 'raw'])
}

export function registryOption(): Option {
  const about = 'schema registry URL, or several separated by commas (env: OTTLA_REGISTRY)'
  return new Option('--registry <url>', about).argParser(once(nonEmpty))
}

export function protoPath(): Option {
  const about = 'a directory with the files that a schema imports (repeatable)'
  return new Option('--proto-path <folder>', about).argParser(repeated(nonEmpty))
}
