import { type Command, Option } from 'commander'
import { setAsideKinds } from '#storage/set-aside/entry.js'
import { nonEmpty, once, repeated } from '../../flag-values.js'
import { lazy, numbers, type RunTask, withConfirmationFlags } from '../definition.js'

/** The subcommands of `ottla set-aside`. They read the disks of this machine, and connect to no cluster. */
export function addSetAside(parent: Command, runLocally: RunTask): void {
  const add = (name: string, task: 'list' | 'exportRecords' | 'remove', about: string) =>
    parent
      .command(name)
      .description(about)
      .argument('<paths...>', 'log directories, or the server.properties file of a node')
      .option('--topic <name>', 'only entries of this topic', once(nonEmpty))
      .option('-p, --partition <numbers>', 'only these partitions', numbers)
      .option('--id <id>', 'only this entry of `set-aside list` (repeatable)', repeated(nonEmpty))
      .addOption(new Option('--kind <kind>', 'only entries of this kind').choices(setAsideKinds))
      .action(runLocally(lazy(async () => (await import('./tasks.js'))[task])))
  parent.configureHelp({ showGlobalOptions: true })
  add('list', 'list', 'list the records that were set aside, and stray logs')
  add('export', 'exportRecords', 'print the records of one topic as `ottla consume --json` does')
    .addOption(
      new Option('--open', 'include records of transactions whose outcome is unknown').conflicts('uncommitted'),
    )
    .addOption(new Option('--no-open', 'leave those records out, and still exit with 0').conflicts('uncommitted'))
    .option('--uncommitted', 'include records of open and aborted transactions')
  withConfirmationFlags(add('delete', 'remove', 'delete records that were set aside, and stray logs'))
}
