/** The definitions of `ottla cluster balance`, `drain`, `uncordon` and `cancel`. */
import { type Command, Option } from 'commander'
import { FULL_PERCENT, HEADROOM_PERCENT } from '../../../planner/goal.js'
import { integer, nonEmpty, once, repeated } from '../../flag-values.js'
import { careful, lazy, type Run } from '../definition.js'
import { moving } from './flags.js'

export function addBalancing(add: (syntax: string) => Command, run: Run): void {
  const task = (name: keyof typeof import('./balance.js')) =>
    run(lazy(async () => (await import('./balance.js'))[name]))
  const ofNodes = (name: string) =>
    add(name)
      .argument('<nodes...>', 'ids of brokers', repeated(integer(0)))
      .option('--dir <path>', 'only this log directory', once(nonEmpty))
  moving(add('balance [topics...]'))
    .description('even out replicas, leaders and bytes over nodes and disks')
    .option('--leaders', 'only the leaders, which copies nothing')
    .addOption(
      new Option('--full-percent <percent>', `the use from which a disk is full (default: ${FULL_PERCENT})`)
        .argParser(integer(HEADROOM_PERCENT + 1, 100))
        .conflicts('leaders'),
    )
    .action(task('balance'))
  moving(ofNodes('drain')).description('cordon nodes or disks, and move all their replicas away').action(task('drain'))
  careful(ofNodes('uncordon')).description('let drained nodes or disks get replicas again').action(task('uncordon'))
  careful(add('cancel')).description('cancel the moves in progress, and remove their throttles').action(task('cancel'))
}
