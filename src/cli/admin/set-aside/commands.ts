import { type Command, Option } from 'commander'
import { setAsideKinds } from '#storage/set-aside/entry.js'
import { Status } from '../../../kafka-client/failure.js'
import { nonEmpty, once, repeated } from '../../flag-values.js'
import { wantsJsonError } from '../../json-errors.js'
import type { Host } from '../commands.js'
import { numbers, withConfirmationFlags } from '../definition.js'
import { reportFailure } from '../session.js'
import { Terminal } from '../terminal.js'

/** The subcommands of `ottla set-aside`. They read the disks of this machine, and connect to no cluster. */
export function addSetAside(parent: Command, host: Host): void {
  const add = (name: string, task: 'list' | 'exportRecords' | 'remove', about: string) =>
    parent
      .command(name)
      .description(about)
      .argument('<paths...>', 'log directories, or the server.properties file of a node')
      .option('--topic <name>', 'only entries of this topic', once(nonEmpty))
      .option('-p, --partition <numbers>', 'only these partitions', numbers)
      .option('--id <id>', 'only this entry of `set-aside list` (repeatable)', repeated(nonEmpty))
      .addOption(new Option('--kind <kind>', 'only entries of this kind').choices(setAsideKinds))
      .action(async function (this: Command, paths: string[]) {
        const terminal = new Terminal(host)
        try {
          const { tasks } = await import('./tasks.js')
          await tasks[task](terminal, this.optsWithGlobals(), paths)
          host.exitCode = Status.OK
        } catch (error) {
          host.exitCode = reportFailure(terminal, error, wantsJsonError(this))
        }
      })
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
