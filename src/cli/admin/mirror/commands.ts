/** The definitions of `ottla mirror` and its subcommands. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { withoutUnit } from '../../../config/units.js'
import { duration, integer, listed, nonEmpty, once, oneOf } from '../../flag-values.js'
import { lazy, type RunTask, refuseParentFlags, replicaCount, withConfirmationFlags } from '../definition.js'
import { throttle } from '../moves/flags.js'

const PARTS = ['groups', 'schemas', 'hidden']
const STAGED_BYTES_MIN = 2 ** 20
const WAIT_MS_MIN = 1000

/** `mirror` has the connection flags already. They are those of the target. */
export function addMirror(mirror: Command, run: RunTask): void {
  const connection = mirror.options.filter(({ long }) => long !== '--json')
  mirror
    .usage('[options] <source> | <command> [options]')
    .argument('[source]', 'bootstrap servers of the source, separated by commas; -b names the target', nonEmpty)
    .option('--name <mirror>', 'name of the mirror, if the target has several (default: default)', once(nonEmpty))
    .option('--topics <names>', 'only these topics, separated by commas; * is a wildcard', listed(nonEmpty))
    .option('--exclude <names>', 'leave out these topics', listed(nonEmpty))
    .option(
      '--without <parts>',
      'leave out groups or schemas; hidden accepts that ACLs may hide topics or groups',
      listed(oneOf(PARTS, 'ACLs are copied only with --acls.')),
    )
    .option(
      '--allow-gaps <topics>',
      'accept missing or already deleted records in these source topics',
      listed(nonEmpty),
    )
    .option(
      '--allow-unknown-schemas <topics>',
      'accept schema ids in these topics whose schemas are not mirrored',
      listed(nonEmpty),
    )
    .option('--acls', 'also mirror the ACLs of the topics, groups and transactional ids')
    .option(
      '-r, --replication-factor <count>',
      "for new topics (default: the source's, adapted to the target)",
      replicaCount,
    )
    .option('--throttle <rate>', 'limit the bytes fetched per second, such as 50MiB (default: none)', throttle)
    .option(
      '--staging-limit <size>',
      'limit the transactional data staged in the target until the next checkpoint (default: 20GiB)',
      parseSize,
    )
    .action(run(lazy(async () => (await import('./run.js')).run)))
    .hook('preSubcommand', refuseParentFlags('running a mirror'))
  withSourceFlags(mirror)
  // Subcommands repeat the flags of `mirror` that they take. Commander parses and stores them on the parent.
  const subcommand = (name: string, about: string) => {
    const command = mirror.command(name).description(about)
    for (const { flags, description } of connection) command.option(flags, description)
    return command.option('--json', 'print JSON instead of text')
  }
  subcommand('status', 'show the lag and the problems of the mirrors that write to a cluster')
    .option('--name <mirror>', 'only this mirror')
    .option('-v, --verbose', 'print a row for each partition, instead of each topic')
    .action(run(lazy(async () => (await import('./status.js')).status)))
  addVerify(subcommand('verify', 'compare source and target, and report the first difference in each partition'), run)
  const promote = subcommand('promote', 'fail over: end a mirror permanently, and make its topics writable')
    .option('--name <mirror>', 'name of the mirror, if the target has several')
    .addOption(new Option('--wait <duration>', 'how long to wait for a lag of 0 (default: 1m)').argParser(parseWait))
    .option('--no-wait', 'promote at once with what has arrived, even if the source is still up')
    .option('--strict', 'do not promote if any data may be missing (default: promote, and exit with 4)')
    .addOption(
      new Option(
        '--group-offsets <side>',
        'which committed offsets to keep for a group that is ahead in the target',
      ).choices(['source', 'target']),
    )
    .option('--accept-unfinished', 'promote even during the initial copy; transactions may then be incomplete')
    .option(
      '--source <host:port>',
      'bootstrap servers of the source (default: those that the mirror used)',
      once(nonEmpty),
    )
    .action(run(lazy(async () => (await import('./promote.js')).promote)))
  withConfirmationFlags(withSourceFlags(promote))
}

function addVerify(verify: Command, run: RunTask): void {
  withSourceFlags(verify)
    .argument('[source]', 'bootstrap servers of the source (default: those that the mirror used)', nonEmpty)
    .option('--name <mirror>', 'name of the mirror, if the target has several')
    .option('--topics <names>', "only these topics, separated by commas; * is a wildcard (default: the mirror's)")
    .option('--exclude <names>', 'leave out these topics')
    .option('--without <parts>', 'do not compare groups or schemas; hidden accepts that ACLs may hide topics or groups')
    .option('--no-configs', 'do not compare the configs of topics and groups')
    .option('--allow-gaps <topics>', 'accept missing or already deleted records in these source topics')
    .option('--throttle <rate>', 'limit the bytes fetched per second from each cluster (default: none)')
    .option('--wait <duration>', 'how long the target may take to catch up (default: 1m)', duration)
    .option(
      '--max-keys <count>',
      'limit the keys of compacted topics held in memory (default: 1000000)',
      integer(1, 16_000_000),
    )
    .action(run(lazy(async () => (await import('./verify.js')).verify)))
}

function withSourceFlags(command: Command): Command {
  return command
    .option('--source-config <file>', 'client configs for TLS and SASL, for the source', once(nonEmpty))
    .option(
      '--source-msk-iam <region>',
      'authenticate to an Amazon MSK source with IAM; auto detects the region',
      once(nonEmpty),
    )
    .option('--source-profile <profile>', 'use a cluster saved with `ottla profiles` as the source', once(nonEmpty))
    .option('--source-registry <url>', "the source's schema registry, if _schemas cannot be read", once(nonEmpty))
}

function parseSize(text: string): number {
  const converted = withoutUnit('.bytes', text)
  const bytes = converted.ok ? Number(converted.text) : Number.NaN
  if (Number.isSafeInteger(bytes) && bytes >= STAGED_BYTES_MIN) return bytes
  throw new InvalidArgumentError('Allowed is a size from 1MiB on, such as 50GiB.')
}

function parseWait(text: string): number {
  const ms = duration(text)
  if (ms >= WAIT_MS_MIN) return ms
  throw new InvalidArgumentError('Allowed is a duration from 1s on, such as 5m. See also --no-wait.')
}
