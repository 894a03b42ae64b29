/** The definitions of `ottla backup` and its subcommands. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { duration, listed, nonEmpty, once, oneOf, parseKeep } from '../../flag-values.js'
import { lazy, type RunTask, refuseParentFlags, registryOption, withConfirmationFlags } from '../definition.js'

const PARTS = ['groups', 'acls', 'quotas', 'users', 'schemas', 'hidden']
const PLACE = 'a directory, or s3://BUCKET/PREFIX?endpoint=URL&region=NAME'
const KEEP = 'delete backups older than this, such as 30d, unless they hold data that newer ones lack'
const INTERVAL_MS_MAX = 7 * 86_400_000

/** Defines `ottla backup` and its subcommands. `runAlone` runs the subcommands that need no cluster. */
export function addBackup(backup: Command, run: RunTask, runAlone: RunTask): void {
  backup
    .usage('[options] <destination> | <command> <destination>')
    .argument('<destination>', PLACE, nonEmpty)
    .option('--topics <topics>', 'only these topics, separated by commas; * is a wildcard', listed(nonEmpty))
    .option('--exclude <topics>', 'leave out these topics', listed(nonEmpty))
    .option(
      '--without <parts>',
      'leave out groups, acls, quotas, users or schemas; hidden accepts that ACLs may hide topics or groups',
      listed(oneOf(PARTS)),
    )
    .option('--allow-gaps <topics>', 'accept missing offsets in these topics', listed(nonEmpty))
    .option(
      '--allow-unknown-schemas <topics>',
      'accept schema ids in these topics whose schemas are not saved',
      listed(nonEmpty),
    )
    .addOption(
      new Option('-f, --follow [interval]', 'keep running, and make a backup at this interval')
        .argParser(parseInterval)
        .preset('1m'),
    )
    .option('--keep <duration>', KEEP, once(parseKeep))
    .option('--full', 'make a full backup instead of an incremental one, also in a folder that has lost its backups')
    .option('--take-over', 'continue the backups of another cluster that this cluster replaces')
    .option(
      '--name <name>',
      "commit progress as group ottla-backup.NAME (default: the destination's last part)",
      nonEmpty,
    )
    .addOption(new Option('--no-group', 'do not commit the progress to a consumer group').conflicts('name'))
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
  subcommand('list', 'list the backups of a destination, the newest first').option(
    '--all',
    'list all backups, not only the newest 20',
  )
  const verify = subcommand('verify', 'read the newest backup, and name each missing or damaged object')
    .option('--backup <id>', 'verify this backup instead of the newest', once(nonEmpty))
    .addOption(new Option('--all', 'verify all backups').conflicts('backup'))
  addAgainst(verify, run, runAlone)
  // Commander stores the value of --keep on the parent command, which has the same flag and parses it.
  withConfirmationFlags(subcommand('prune', 'delete old backups, and the objects that no remaining backup needs'))
    .option('--keep <duration>', KEEP)
    .option('--drop-last-copies', 'also delete old backups that hold data that newer ones lack')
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
  const about = 'also compare the backup with its source or a restored cluster (default: as for `ottla topics`)'
  verify
    .addOption(new Option('--against [host:port]', about).argParser(once(nonEmpty)).conflicts('all'))
    .option('--strict', 'with --against: also fail on differences that may have arisen after the backup')
    .option('--allow-gaps <topics>', 'with --against: accept missing offsets in these topics')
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
