import { type Command, Option } from 'commander'
import { COMPATIBILITY_LEVELS } from '../../../config/broker-options/registry.js'
import { SCHEMA_TYPES } from '../../../serde/formats/format.js'
import { integer, once } from '../../flag-values.js'
import { lazy, protoPath, type RunTask, withConfirmationFlags } from '../definition.js'

export const listSubjects = lazy(async () => (await import('./subjects.js')).list)

export function addSchemas(parent: Command, run: RunTask): void {
  const reading = (syntax: string) =>
    parent
      .command(syntax)
      .addOption(inAnyCase(new Option('--type <type>', 'default: by the name and content of the file'), SCHEMA_TYPES))
      .addOption(protoPath())
  const submitting = (name: string) =>
    reading(`${name} <subject> <file>`).option('--normalize', 'let the registry normalize the schema')
  parent
    .command('list [text]')
    .description('list the subjects, or those with this text in their name')
    .option('--deleted', 'list the soft-deleted subjects instead')
    .action(run(listSubjects))
  parent
    .command('get [subject] [version]')
    .description('print a schema (default: the latest version)')
    .option('--id <number>', 'the schema with this id', once(integer(0)))
    .option('--versions', 'list the versions of the subject, or those that have the id')
    .action(run(lazy(async () => (await import('./subjects.js')).get)))
  submitting('register')
    .description('register a file, and before it the files that it uses')
    .option('--dry-run', 'only check, like `schemas check`')
    .action(run(lazy(async () => (await import('./register.js')).register)))
  submitting('check')
    .description('test whether a file is compatible; exit status 4 if not')
    .action(run(lazy(async () => (await import('./register.js')).check)))
  reading('diff <subject> [from] [to]')
    .description('compare versions or files (default: the last two versions); exit status 4 if they differ')
    .action(run(lazy(async () => (await import('./diff.js')).diff)))
  withConfirmationFlags(parent.command('delete <subject> [version]'))
    .description('delete a subject or one version; consumers can still read their records')
    .option('--permanent', 'also remove the schemas, so that their records cannot be decoded any more')
    .action(run(lazy(async () => (await import('./subjects.js')).remove)))
  withConfirmationFlags(parent.command('level [subject]'))
    .description('show or change the compatibility level of a subject, or the global one')
    .addOption(inAnyCase(new Option('--set <level>', 'the new level'), COMPATIBILITY_LEVELS))
    .addOption(new Option('--unset', 'return the subject to the global settings').conflicts('set'))
    .action(run(lazy(async () => (await import('./level.js')).level)))
}

function inAnyCase(option: Option, choices: readonly string[]): Option {
  const choose = option.choices(choices).parseArg!
  return option.argParser((text, previous) => choose(text.toUpperCase().replaceAll('-', '_'), previous))
}
