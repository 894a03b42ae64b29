/** The flags of `ottla check`. */
import { type Command, Option } from 'commander'
import { PORT_MAX } from '../../kafka-client/address.js'
import { addImportOptions } from '../admin/records/import-options.js'
import { duration, integer, listed, nonEmpty, once, timeout } from '../flag-values.js'
import type { CheckFlags } from './run-check.js'

const ALLOW = 'intended behaviour that may pass: start-at-end, out-of-order, weak-acks, overlap, reads-back:TOPIC'

export function addCheck(program: Command): void {
  const text = once(nonEmpty)
  const separator = (given: string) => nonEmpty(given).replaceAll('\\t', '\t')
  const registry = 'serve a schema registry, at the URL in SCHEMA_REGISTRY_URL'
  const scenarios =
    'only these scenarios: commit-crash, work-crash, slow-work, work-error, ' +
    'rebalance, sigterm, broker-restart, lost-response'
  const command = program
    .command('check')
    .description('crash a consumer, and report the records that it loses or repeats (docs/testing/check.md)')
    .usage('[options] -- <command...>')
    .argument('<command...>', 'the command that starts the consumer, which must connect to KAFKA_BOOTSTRAP_SERVERS')
    .requiredOption('--topic <topic>', 'the topic that the consumer reads', text)
    .requiredOption('-g, --group <group>', "the consumer's group", text)
    .option(
      '--dependency <variables>',
      'variables with the URL or HOST:PORT of a database or service; its requests will fail and lag',
      listed(nonEmpty),
    )
    .addOption(
      new Option(
        '--done-command <command>',
        'a shell command that prints the keys of all finished records, one per line',
      )
        .argParser(text)
        .conflicts(['done', 'output']),
    )
    .option('--done <file>', 'the file to which the consumer appends the key of each finished record', text)
    .addOption(
      new Option('--output <topic>', 'the topic to which the consumer writes the key of each finished record')
        .argParser(text)
        .conflicts('done'),
    )
    .option(
      '--dead-letter <topics>',
      'retry and dead letter topics; a record there is finished, unless the consumer reads that topic',
      listed(nonEmpty),
    )
    .option('--exactly-once', 'fail if a record is finished twice')
    .option('--filter', 'the consumer filters on purpose: accept records that give no result even without faults')
    .option('--no-filter', 'every record must give a result: count those without one as lost')
    .option('--allow <names>', ALLOW, listed(nonEmpty))
    .option('--scenario <names>', scenarios, listed(nonEmpty))
    .option('--random-seed <number>', 'repeat the order and timing of an earlier check', once(integer(0)))
    .option('--keys <count>', "use only this many keys; the consumer must then report 'KEY OFFSET'", once(integer(1)))
    .option('-p, --partitions <count>', 'partitions of the topic; default: as in the seed file, or 3', once(integer(1)))
    .option('--timeout <duration>', 'how long to wait for a start, a commit or a record (default: 40s)', once(timeout))
    .option('--grace <duration>', 'how long a committed record may stay unfinished (default: 3s)', once(duration))
    .option('--outage <duration>', 'how long all requests to a dependency fail (default: 8s)', once(timeout))
    .option('--json', 'print the report as JSON')
    .option('--stop-with-parent', 'stop when the parent process ends')
    .optionsGroup('The temporary broker:')
    .option(
      '--port <number>',
      'broker port, for a consumer with a fixed address; default: any',
      once(integer(0, PORT_MAX)),
    )
    .option('--seed <file>', 'create the topics, schemas and records of a seed file (docs/testing/seed.md)', text)
    .addOption(new Option('--registry [port]', registry).preset('8081').argParser(integer(0, PORT_MAX)))
    .optionsGroup('Input:')
    .addOption(
      new Option('--input <file>', 'write these records, in a format of `ottla produce`')
        .argParser(text)
        .conflicts('keys'),
    )
    .addOption(new Option('--key-separator <text>', 'each line has a key, this text, and a value').argParser(separator))
  addImportOptions(command).action(async (words: string[], flags: CheckFlags) => {
    const { runCheck } = await import('./run-check.js')
    process.exitCode = await runCheck(words, flags)
  })
}
