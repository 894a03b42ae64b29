import { type Command, InvalidArgumentError } from 'commander'
import { OPEN_STATES, TRANSACTION_STATES } from '../../../kafka-client/admin/transaction-states.js'
import { duration, integer, listed, nonEmpty, once } from '../../flag-values.js'
import { lazy, numbers, type RunTask, withConfirmationFlags } from '../definition.js'

export const listTransactions = lazy(async () => (await import('./inspect.js')).list)

export function addTransactions(parent: Command, run: RunTask): void {
  parent
    .command('list')
    .description('list transactional ids with the state of their transactions')
    .option('--state <states>', `only these states: open, or any of ${TRANSACTION_STATES.join(', ')}`, listed(statesOf))
    .option('--longer-than <duration>', 'only transactions that have been open for longer than this', once(duration))
    .action(run(listTransactions))
  parent
    .command('describe <ids...>')
    .description('show the producer, the timeout and the partitions of transactional ids')
    .action(run(lazy(async () => (await import('./inspect.js')).describe)))
  parent
    .command('hanging [topics...]')
    .description('find open transactions that no coordinator will end; exit status 4 if there are any')
    .option('-p, --partition <numbers>', 'only these partitions', numbers)
    .action(run(lazy(async () => (await import('./inspect.js')).hanging)))
  withConfirmationFlags(parent.command('abort [id]'))
    .description('abort the transaction of a transactional id, or one that hangs in a partition')
    .option('--fence', 'fence the producer of the id even if it has no open transaction')
    .option('--topic <topic>', 'the topic of a hanging transaction', once(nonEmpty))
    .option('-p, --partition <number>', 'the partition of the hanging transaction', once(integer(0)))
    .option(
      '--start-offset <offset>',
      'the first offset of the hanging transaction',
      once(integer(0, Number.MAX_SAFE_INTEGER)),
    )
    .action(run(lazy(async () => (await import('./abort.js')).abort)))
}

function statesOf(text: string): string[] {
  if (text.toLowerCase() === 'open') return OPEN_STATES
  const state = TRANSACTION_STATES.find(name => name.toLowerCase() === text.toLowerCase())
  if (state === undefined) throw new InvalidArgumentError(`Allowed are open, ${TRANSACTION_STATES.join(', ')}.`)
  return [state]
}
