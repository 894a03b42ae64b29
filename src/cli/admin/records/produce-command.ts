import { Option } from 'commander'
import { compressionTypes } from '#protocol/records/compression/compression.js'
import { PARTITIONER_NAMES } from '../../../kafka-client/partitioners.js'
import { integer, nonEmpty, once, pair, repeated } from '../../flag-values.js'
import { type AddCommand, keySeparator, lazy, type RunTask, withUnneededYes } from '../definition.js'
import { addCodecOptions } from './codec-flags.js'
import { addImportOptions, COLUMN_FLAGS } from './import-options.js'

const NOT_WITH_TOMBSTONES = ['raw', 'keySeparator', 'format', 'startLine', 'repartition', ...COLUMN_FLAGS]

export function addProduce(add: AddCommand, run: RunTask): void {
  const json = 'read records as `consume --json`, `kcat -J` or rpk prints them, and print JSON'
  const command = add('produce <topic>', 'write records from lines, JSON or CSV', json)
    .option('--file <file>', 'read this file instead of standard input', once(nonEmpty))
    .option('-k, --key <text>', 'the key of all records', once(String))
    .addOption(keySeparator('each line has a key, this text, and a value').conflicts('key'))
    .option('-H, --header <name=value>', 'a header for all records (repeatable)', repeated(pair))
    .option(
      '-p, --partition <number>',
      "write to this partition (default: by the key, as the topic's records show)",
      once(integer(0)),
    )
    .addOption(
      new Option('--repartition', 'choose partitions by the key, and ignore those in the input').conflicts('partition'),
    )
    .addOption(partitionerOption().conflicts('partition'))
    .addOption(
      new Option('--new-timestamps', 'use the current time instead of the timestamps in the input').conflicts(
        'timestampColumn',
      ),
    )
    .addOption(compressionOption())
    .addOption(new Option('--raw', 'the whole input is the value of one record').conflicts('json'))
    .addOption(
      new Option('--tombstone', 'delete --key, or the key on each line, in every partition that has it').conflicts(
        NOT_WITH_TOMBSTONES,
      ),
    )
    .option('--allow-expiry', "write records even if the topic's retention will delete them at once")
    .option('--allow-unknown-schemas', 'write undecoded schema ids from another cluster unchanged')
    .option('--force', 'replace values in a compacted topic even if the input may mean something else')
    .option('--allow-unencrypted', 'write records unencrypted even if their schema has an encryption rule')
    .option('--dry-run', 'check all of the input, but write nothing')
  addCodecOptions(addImportOptions(withUnneededYes(command))).action(
    run(lazy(async () => (await import('./produce.js')).produce)),
  )
}

export function partitionerOption(): Option {
  const about =
    "hash keys like Java, librdkafka, Sarama, Platformatic or kafkajs 1 (default: as the topic's records show)"
  return new Option('--partitioner <hash>', about).choices(PARTITIONER_NAMES)
}

export function compressionOption(): Option {
  return new Option('--compression <type>', 'compression of the batches').choices(compressionTypes).default('none')
}
