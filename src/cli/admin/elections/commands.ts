import type { Command } from 'commander'
import { lazy, numbers, type RunTask, withConfirmationFlags } from '../definition.js'

export interface ElectionOptions {
  readonly unclean?: boolean
  readonly partition?: readonly number[]
  readonly dryRun?: boolean
  readonly yes?: boolean
}

export function addElections(add: (syntax: string) => Command, run: RunTask): void {
  const preferred = lazy(async () => (await import('./preferred.js')).electPreferredLeaders)
  const unclean = lazy(async () => (await import('./unclean.js')).electUncleanLeaders)
  const noteBlockedWrites = lazy(async () => (await import('./unclean.js')).noteBlockedWrites)
  withConfirmationFlags(add('elect-leaders [topics...]'))
    .description('run a preferred leader election')
    .option('--unclean', 'run an unclean leader election for partitions without a leader; this loses records')
    .option('-p, --partition <numbers>', 'only these partitions', numbers)
    .action(
      run(async (session, options, ...args) => {
        if (!(options as ElectionOptions).unclean) return preferred(session, options, ...args)
        await unclean(session, options, ...args)
        await noteBlockedWrites(session, options, ...args)
      }),
    )
}
