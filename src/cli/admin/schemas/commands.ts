import { type Command, Option } from 'commander'
import { COMPATIBILITY_LEVELS } from '../../../config/broker-options/registry.js'
import { SCHEMA_TYPES } from '../../../serde/formats/format.js'
import { integer, once } from '../../flag-values.js'
import { lazy, protoPath, type RunTask, withConfirmationFlags, withUnneededYes } from '../definition.js'

export const listSubjects = lazy(async () => (await import('./subjects.js')).list)

export function addSchemas(parent: Command, run: RunTask): void {
  const reading = (syntax: string) =>
    parent
      .command(syntax)
      .addOption(inAnyCase(new Option('--type <type>', 'schema type (default: detect it from the file)'), SCHEMA_TYPES))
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
    .option('--versions', 'list the versions of the subject, or with --id the versions that use that id')
    .action(run(lazy(async () => (await import('./subjects.js')).get)))
  withUnneededYes(submitting('register'))
    .description('register a schema file, and the files that it references')
    .option('--dry-run', 'only check, like `schemas check`')
    .action(run(lazy(async () => (await import('./register.js')).register)))
  submitting('check')
    .description('test whether a schema file is compatible; exit status 4 if not')
    .action(run(lazy(async () => (await import('./register.js')).check)))
  reading('diff <subject> [from] [to]')
    .description('compare versions or files (default: the last two versions); exit status 4 if they differ')
    .action(run(lazy(async () => (await import('./diff.js')).diff)))
  withConfirmationFlags(parent.command('delete <subject> [version]'))
    .description('soft-delete a subject or one version; existing records stay readable')
    .option('--permanent', 'hard-delete the schemas; records that use them can no longer be decoded')
    .action(run(lazy(async () => (await import('./subjects.js')).remove)))
  withConfirmationFlags(parent.command('level [subject]'))
    .description('show or change the compatibility level of a subject, or the global one')
    .addOption(inAnyCase(new Option('--set <level>', 'the new level'), COMPATIBILITY_LEVELS))
    .addOption(
      new Option('--unset', 'remove all settings of the subject, so that the global ones apply').conflicts('set'),
    )
    .action(run(lazy(async () => (await import('./level.js')).level)))
}

function inAnyCase(option: Option, choices: readonly string[]): Option {
  const choose = option.choices(choices).parseArg!
  return option.argParser((text, previous) => choose(text.toUpperCase().replaceAll('-', '_'), previous))
}
