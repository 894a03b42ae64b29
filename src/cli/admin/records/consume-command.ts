import { type Command, Option } from 'commander'
import { integer, nonEmpty, once, pair, position, repeated } from '../../flag-values.js'
import {
  type AddCommand,
  keySeparator,
  lazy,
  numbers,
  POSITIONS,
  type RunTask,
  withUnneededYes,
} from '../definition.js'
import { addCodecOptions } from './codec-flags.js'
import { compressionOption, partitionerOption } from './produce-command.js'

const OTHER_OUTPUTS = ['json', 'raw', 'verbose', 'keySeparator']

/** Splits the value of --columns at commas. A comma inside quotes is part of a field name. */
function columns(text: string, previous: readonly string[] = []): string[] {
  const paths = nonEmpty(text).match(/(?:"(?:\\.|[^"\\])*"|'[^']*'|[^,])+/g) ?? [text]
  return [...previous, ...paths.map(path => path.trim())]
}

export function addConsume(add: AddCommand, run: RunTask): void {
  const command = add('consume <topics...>', 'print the records of topics', 'print each record as a line of JSON')
  addReadingOptions(command)
    .option(
      '-g, --group <group>',
      "start at this group's committed offsets; commit what a terminal or file has received, if there is no filter",
      once(nonEmpty),
    )
    .option('--commit', 'with --group: commit all that is read, even with a pipe or a filter')
    .option('--no-commit', 'with --group: commit nothing')
    .addOption(
      new Option('--table', 'print only the last value of each key, and no deleted keys').conflicts([
        'follow',
        'from',
        'group',
        'uncommitted',
      ]),
    )
    .addOption(keySeparator('print the key and this text before each value'))
    .addOption(
      new Option('-v, --verbose', 'print partition, offset, time, key and headers').conflicts([
        'json',
        'raw',
        'keySeparator',
      ]),
    )
    .addOption(new Option('--raw', 'print values without a newline after each').conflicts('json'))
    .addOption(new Option('--csv', 'print each record as a row of CSV').conflicts(OTHER_OUTPUTS))
    .addOption(
      new Option('--columns <paths>', 'print CSV with these fields, such as key,value.amount')
        .argParser(columns)
        .implies({ csv: true })
        .conflicts(OTHER_OUTPUTS),
    )
  addCodecOptions(command).action(run(lazy(async () => (await import('./consume.js')).consume)))
}

export function addReplay(add: AddCommand, run: RunTask): void {
  const command = add('replay <topics...>', 'write the records of topics, such as dead letters, to another topic')
    .requiredOption('--to <topic>', 'the topic that gets the records, with the current time', once(nonEmpty))
    .requiredOption(
      '-g, --group <group>',
      "start at this group's committed offsets, and commit what the target has acknowledged",
      once(nonEmpty),
    )
  addReadingOptions(command)
    .option('--commit', 'with a filter: also commit the records that it leaves out')
    .option('--no-commit', 'commit nothing')
    .option('--allow-expiry', "write more than the target's retention.bytes")
    .option('--allow-other-topics', "also write a share group's dead letters that come from other topics than --to")
    .addOption(partitionerOption())
    .addOption(compressionOption())
  addCodecOptions(withUnneededYes(command)).action(run(lazy(async () => (await import('./replay.js')).replay)))
}

/** Adds the flags that select the records to read. */
function addReadingOptions(command: Command): Command {
  return command
    .option('--from <position>', `${POSITIONS} (default: earliest)`, position)
    .option('--until <position>', 'stop before this position (default: latest)', position)
    .addOption(new Option('-f, --follow', 'wait for new records').conflicts('until'))
    .option('-n, --count <number>', 'stop after this many records', integer(1, Number.MAX_SAFE_INTEGER))
    .option('-p, --partition <numbers>', 'only these partitions', numbers)
    .option('-k, --key <text>', 'only records with this key', once(String))
    .option('-H, --header <name=value>', 'only records with this header (repeatable)', repeated(pair))
    .option('--grep <pattern>', 'only records whose value matches this regular expression', once(String))
    .option(
      '--filter <condition>',
      'only records whose fields match this condition, based on CEL (docs/reference/filters.md)',
      once(nonEmpty),
    )
    .option('--uncommitted', 'include records of open and aborted transactions')
    .option('--allow-gaps', 'accept missing offsets, as in a topic that is or was compacted')
}
