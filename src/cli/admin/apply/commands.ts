import type { Command } from 'commander'
import { listed, nonEmpty, once, repeated } from '../../flag-values.js'
import { type AddCommand, lazy, type RunTask, registryOption } from '../definition.js'

export function addApply(add: AddCommand, run: RunTask): void {
  const withRegistry = (command: Command) => command.addOption(registryOption())
  withRegistry(
    add('apply <files...>', 'make topics, schemas, users, ACLs and quotas match a file', 'print the plan as JSON'),
  )
    .option('--dry-run', 'only show the plan; the exit status is 4 if it has changes')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--prune', 'also remove what the section `owns` covers and the files do not list')
    .option(
      '--allow-data-loss <topic>',
      'with --yes: let the plan delete records of this topic (repeatable)',
      repeated(nonEmpty),
    )
    .option(
      '--reset-password <user>',
      "set the password of an existing user again, or of all with '*' (repeatable)",
      repeated(nonEmpty),
    )
    .option('--plan <id>', 'stop unless the plan is the one with this id, from an earlier --dry-run', once(nonEmpty))
    .option('--force', 'accept lock-outs, and names or passwords that look mistaken')
    .action(run(lazy(async () => (await import('./apply.js')).apply)))
  withRegistry(
    add('export', 'print topics, schemas, users, ACLs and quotas as a file for `apply`', 'print JSON instead of YAML'),
  )
    .option('--only <sections>', 'some of config, topics, schemas, groups, users, acls and quotas', listed(nonEmpty))
    .action(run(lazy(async () => (await import('./export.js')).print)))
}
