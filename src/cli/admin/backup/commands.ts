/** The definitions of `ottla backup` and its subcommands. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { duration, listed, nonEmpty, once, parseKeep } from '../../flag-values.js'
import { lazy, type RunTask, refuseParentFlags, registryOption, withConfirmationFlags } from '../definition.js'

const PARTS = ['groups', 'acls', 'quotas', 'users', 'hidden']
const PLACE = 'a folder, or s3://BUCKET/PREFIX?endpoint=URL&region=NAME'
const KEEP = 'delete the backups that are older, such as 30d, but not the last copy of anything'
const INTERVAL_MS_MAX = 7 * 86_400_000

/** Defines `ottla backup` and its subcommands. `runAlone` runs the subcommands that need no cluster. */
export function addBackup(backup: Command, run: RunTask, runAlone: RunTask): void {
  backup
    .usage('[options] <destination> | <command> <destination>')
    .argument('<destination>', PLACE, nonEmpty)
    .option('--topics <topics>', 'only these, separated by commas; * stands for any text', listed(nonEmpty))
    .option('--exclude <topics>', 'not these', listed(nonEmpty))
    .option('--without <parts>', `leave out some of ${PARTS.join(', ')}`, listed(parsePart))
    .option('--allow-gaps <topics>', 'accept that the logs of these topics lack records', listed(nonEmpty))
    .addOption(
      new Option('--follow [interval]', 'make a backup after each interval').argParser(parseInterval).preset('1m'),
    )
    .option('--keep <duration>', KEEP, once(parseKeep))
    .option('--full', 'copy all records again, instead of continuing the newest backup')
    .option('--take-over', 'continue the backups of another cluster, which this one replaces')
    .option('--name <name>', 'of the group ottla-backup.NAME (default: the last part of the destination)', nonEmpty)
    .addOption(new Option('--no-group', 'do not commit the saved offsets to that group').conflicts('name'))
    .addOption(registryOption())
    .action(run(lazy(async () => (await import('./run.js')).run)))
    .hook('preSubcommand', refuseParentFlags('making a backup'))
  const subcommand = (name: 'list' | 'verify' | 'prune', about: string) =>
    backup
      .command(name)
      .description(about)
      .argument('<destination>', PLACE, nonEmpty)
      .option('--json', 'print JSON instead of text')
      .action(runAlone(lazy(async () => (await import('./stored.js'))[name])))
  subcommand('list', 'list the backups of a destination, the newest first').option('--all', 'not only the newest 20')
  const verify = subcommand('verify', 'read the newest backup, and name each missing or damaged object')
    .option('--backup <id>', 'this backup instead', once(nonEmpty))
    .addOption(new Option('--all', 'all backups').conflicts('backup'))
  addAgainst(verify, run, runAlone)
  // Commander stores the value of --keep on the parent command, which has the same flag and parses it.
  withConfirmationFlags(subcommand('prune', 'delete old backups, and what no other backup needs'))
    .option('--keep <duration>', KEEP)
    .option('--drop-last-copies', 'also delete old backups that have something that the newer ones lack')
}

function parsePart(text: string): string {
  if (PARTS.includes(text)) return text
  throw new InvalidArgumentError(`Allowed are ${PARTS.join(', ')}.`)
}

function parseInterval(text: string): number {
  const ms = duration(text)
  if (ms >= 1 && ms <= INTERVAL_MS_MAX) return ms
  throw new InvalidArgumentError('Allowed is a duration from 1ms to 7d.')
}

const CONNECTION_FLAGS = ['--bootstrap-server', '--command-config', '--profile', '--msk-iam', '--timeout']

/** Adds --against to `ottla backup verify`. Without that flag, the command ignores profiles and OTTLA_* variables. */
function addAgainst(verify: Command, run: RunTask, runAlone: RunTask): Command {
  const backup = verify.parent!
  const about = 'also compare it with its source or a restored cluster (default: as for other commands)'
  verify
    .addOption(new Option('--against [host:port]', about).argParser(once(nonEmpty)).conflicts('all'))
    .option('--strict', 'with --against: fail also for what may have changed since the backup')
    .option('--allow-gaps <topics>', 'with --against: accept that the logs of these topics lack records')
  // Repeat the connection flags here for the help. Commander stores their values on the parent command.
  const connection = backup.options.filter(({ long }) => CONNECTION_FLAGS.includes(long!))
  for (const { flags, description } of connection) verify.option(flags, description)
  const task = lazy(async () => (await import('./stored.js')).verify)
  return verify.action(() => {
    const { against, strict, allowGaps, bootstrapServer } = verify.optsWithGlobals()
    if (against === undefined) {
      const given = connection.find(option => backup.getOptionValueSource(option.attributeName()) === 'cli')
      if (given || strict) verify.error(`error: ${given?.long ?? '--strict'} needs --against`)
      if (allowGaps) verify.error('error: --allow-gaps needs --against')
      return runAlone(task).call(verify)
    }
    if (against !== true) {
      if (bootstrapServer !== undefined) verify.error('error: --against and --bootstrap-server both name a cluster')
      verify.setOptionValue('bootstrapServer', against)
    }
    return run(task).call(verify)
  })
}
