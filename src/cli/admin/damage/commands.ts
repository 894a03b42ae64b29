/** The subcommands of `ottla cluster` that find damaged replicas, and give up records that cannot be repaired. */
import { type Command, Option } from 'commander'
import { integer, nonEmpty, once } from '../../flag-values.js'
import { lazy, type RunTask, withConfirmationFlags } from '../definition.js'

/** Adds `scrub` and `give-up-damaged`. `runLocally` runs a task that needs no cluster. */
export function addDamageCommands(add: (syntax: string) => Command, run: RunTask, runLocally: RunTask): void {
  const inCluster = run(lazy(async () => (await import('./scrub.js')).scrub))
  const inDirectory = runLocally(lazy(async () => (await import('./scrub-directory.js')).scrubDirectory))
  add('scrub')
    .description('check all replicas for corruption, and wait for their repair; exit status 0 if all are intact')
    .option('--topic <topic>', 'only this topic', once(nonEmpty))
    .addOption(
      new Option('--dir <path>', 'check a stopped node instead: give a log directory or its properties file')
        .argParser(once(nonEmpty))
        .conflicts(['bootstrapServer', 'commandConfig', 'mskIam', 'profile']),
    )
    .action(function (this: Command) {
      return (this.opts().dir === undefined ? inCluster : inDirectory).call(this)
    })
  withConfirmationFlags(add('give-up-damaged'))
    .description('drop records that are corrupt on all replicas, so that consumers can continue')
    .requiredOption('--topic <topic>', 'the topic', once(nonEmpty))
    .requiredOption('-p, --partition <number>', 'the partition', once(integer(0)))
    .option('--flip-bit', 'keep the records, and flip the bit that the command offers; this is a guess')
    .option('--ignore-unreachable', 'drop the records even if an unreachable replica may still have them')
    .action(run(lazy(async () => (await import('./give-up.js')).giveUpDamaged)))
}
