/** The definitions of `ottla mirror` and its subcommands. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { withoutUnit } from '../../../config/units.js'
import { duration, integer, listed, nonEmpty, once } from '../../flag-values.js'
import { lazy, type RunTask, refuseParentFlags, withConfirmationFlags } from '../definition.js'
import { throttle } from '../moves/flags.js'

const PARTS = ['groups', 'schemas', 'hidden']
const REPLICAS_MAX = 32_767
const STAGED_BYTES_MIN = 2 ** 20
const WAIT_MS_MIN = 1000

/** `mirror` has the connection flags already. They are those of the target. */
export function addMirror(mirror: Command, run: RunTask): void {
  const connection = mirror.options.filter(({ long }) => long !== '--json')
  mirror
    .usage('[options] <source> | <command> [options]')
    .argument('[source]', 'brokers of the cluster to copy, separated by commas; -b names the target', nonEmpty)
    .option('--name <mirror>', 'tells several mirrors of one target apart (default: default)', once(nonEmpty))
    .option('--topics <names>', 'only these, separated by commas; * stands for any text', listed(nonEmpty))
    .option('--exclude <names>', 'not these', listed(nonEmpty))
    .option('--without <parts>', `leave out some of ${PARTS.join(', ')}`, listed(parsePart))
    .option('--allow-gaps <topics>', 'accept that the source lacks or has deleted records of these', listed(nonEmpty))
    .option('--acls', 'also follow the ACLs of the topics, groups and transactional ids')
    .option(
      '--replication-factor <count>',
      "of new topics (default: the source's, adapted to the target)",
      integer(1, REPLICAS_MAX),
    )
    .option('--throttle <rate>', 'the most bytes to fetch per second, such as 50MiB (default: none)', throttle)
    .option(
      '--staging-limit <size>',
      'the most that may wait in the target for a checkpoint (default: 20GiB)',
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
    .option('--verbose', 'a row for each partition, instead of each topic')
    .action(run(lazy(async () => (await import('./status.js')).status)))
  addVerify(subcommand('verify', 'read both clusters, and name the first difference of each partition'), run)
  const promote = subcommand('promote', 'end a mirror, and make its topics writable for good')
    .option('--name <mirror>', 'needed if the cluster has several mirrors')
    .addOption(new Option('--wait <duration>', 'how long to wait for a lag of 0 (default: 1m)').argParser(parseWait))
    .option('--no-wait', 'promote what has arrived, even if the source answers')
    .option('--strict', 'promote nothing, and exit with 4, if anything is or may be missing')
    .addOption(
      new Option('--group-offsets <side>', 'whose offsets a group keeps if it is ahead in the target').choices([
        'source',
        'target',
      ]),
    )
    .option('--accept-unfinished', 'promote even during the first copy, when transactions may be there in part')
    .option('--source <host:port>', 'brokers of the source (default: those that the mirror has used)', once(nonEmpty))
    .action(run(lazy(async () => (await import('./promote.js')).promote)))
  withConfirmationFlags(withSourceFlags(promote))
}

function addVerify(verify: Command, run: RunTask): void {
  withSourceFlags(verify)
    .argument('[source]', 'brokers of the source (default: those that the mirror has used)', nonEmpty)
    .option('--name <mirror>', 'needed if the cluster has several mirrors')
    .option('--topics <names>', "only these, separated by commas; * stands for any text (default: the mirror's)")
    .option('--exclude <names>', 'not these')
    .option('--without <parts>', `do not compare some of ${PARTS.join(', ')}`)
    .option('--no-configs', 'do not compare the configs of topics and groups')
    .option('--allow-gaps <topics>', 'accept that the source lacks or has deleted records of these')
    .option('--throttle <rate>', 'the most bytes to fetch per second from each cluster (default: none)')
    .option('--wait <duration>', 'how long the target may take to catch up (default: 1m)', duration)
    .option('--max-keys <count>', 'of compacted topics to hold in memory (default: 1000000)', integer(1, 16_000_000))
    .action(run(lazy(async () => (await import('./verify.js')).verify)))
}

function withSourceFlags(command: Command): Command {
  return command
    .option('--source-config <file>', 'TLS and SASL settings for the source', once(nonEmpty))
    .option('--source-msk-iam <region>', 'log in at the source with IAM; auto finds the region', once(nonEmpty))
    .option('--source-profile <profile>', 'the source is this cluster of `ottla profiles`', once(nonEmpty))
    .option('--source-registry <url>', "the source's schema registry, if _schemas cannot be read", once(nonEmpty))
}

function parsePart(text: string): string {
  if (PARTS.includes(text)) return text
  throw new InvalidArgumentError(`Allowed are ${PARTS.join(', ')}. ACLs are copied only with --acls.`)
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
