/** The definitions of the commands that move replicas, such as `ottla cluster balance` and `ottla topics alter`. */
import { type Command, Option } from 'commander'
import { FULL_PERCENT, HEADROOM_PERCENT } from '../../../planner/goal.js'
import { integer, nonEmpty, once, repeated } from '../../flag-values.js'
import { lazy, numbers, type RunTask, replicaCount, withConfirmationFlags, withTieringFlags } from '../definition.js'
import { alterTiering } from '../tiering.js'
import * as topics from '../topics.js'
import { withMoveFlags } from './flags.js'

export function addBalancing(add: (syntax: string) => Command, run: RunTask): void {
  const task = (name: keyof typeof import('./balance.js')) =>
    run(lazy(async () => (await import('./balance.js'))[name]))
  const ofNodes = (name: string) =>
    add(name)
      .argument('<nodes...>', 'ids of brokers', repeated(integer(0)))
      .option('--dir <path>', 'only this log directory', once(nonEmpty))
  withMoveFlags(add('balance [topics...]'))
    .description('balance replicas, leaders and bytes across brokers and log directories')
    .option('--leaders', 'balance only the leaders, which moves no data')
    .addOption(
      new Option('--full-percent <percent>', `the disk usage at which a disk counts as full (default: ${FULL_PERCENT})`)
        .argParser(integer(HEADROOM_PERCENT + 1, 100))
        .conflicts('leaders'),
    )
    .action(task('balance'))
  withMoveFlags(ofNodes('drain'))
    .description('cordon brokers or log directories, and move all their replicas away')
    .action(task('drain'))
  withConfirmationFlags(ofNodes('uncordon'))
    .description('let drained brokers or log directories receive replicas again')
    .action(task('uncordon'))
  withConfirmationFlags(add('cancel'))
    .description('cancel the reassignments in progress, and remove their throttles')
    .action(task('cancel'))
}

const assignTask = (name: keyof typeof import('./assign.js')) => lazy(async () => (await import('./assign.js'))[name])

export function addAssigning(add: (syntax: string) => Command, run: RunTask): void {
  add('assignment [topics...]')
    .description("print the replica assignment as Kafka's reassignment JSON")
    .action(run(assignTask('assignment')))
  withMoveFlags(add('reassign <file>'))
    .description("reassign partitions from Kafka's reassignment JSON; the file name - means standard input")
    .action(run(assignTask('reassign')))
  withMoveFlags(
    add('move <topics...>')
      .description('move replicas between the log directories of a broker (JBOD)')
      .addOption(new Option('--node <id>', 'the broker').argParser(once(integer(0))).makeOptionMandatory())
      .requiredOption('--to-dir <path>', 'the log directory to move to', once(nonEmpty))
      .option('--from-dir <path>', 'only the replicas in this directory', once(nonEmpty))
      .option('-p, --partition <numbers>', 'only these partitions', numbers),
  ).action(run(assignTask('move')))
}

/** Defines `ottla topics alter`. One run changes either the partitions, the replication factor or the tiering. */
export function addAlter(command: Command, run: RunTask): Command {
  const ofMoves = ['replicationFactor', 'throttle', 'parallel', 'savePlan']
  const partitions = new Option('-p, --partitions <count>', 'the new total number of partitions')
    .argParser(integer(1))
    .conflicts(ofMoves)
  command
    .description('add partitions, change the replication factor, or turn tiered storage on or off')
    .addOption(partitions)
    .option('-r, --replication-factor <count>', 'add or remove replicas to reach this factor', replicaCount)
  withTieringFlags(command).option(
    '--no-tiered',
    'turn tiered storage off, and delete the records that are only in the object store',
  )
  for (const option of command.options.filter(({ long }) => /tiered|local-retention/.test(long!))) {
    option.conflicts(['partitions', ...ofMoves])
  }
  return withMoveFlags(command).action(() => {
    const given = command.opts()
    if (given.partitions !== undefined) return run(topics.alter).call(command)
    if (given.replicationFactor !== undefined) return run(assignTask('changeFactor')).call(command)
    if (given.tiered === false && given.localRetention !== undefined) {
      return command.error("error: option '--no-tiered' cannot be used with option '--local-retention <limit>'")
    }
    if (given.tiered !== undefined || given.localRetention !== undefined) return run(alterTiering).call(command)
    return command.error(
      "error: required option '--tiered', '--partitions <count>' or '--replication-factor <count>' not specified",
    )
  })
}
