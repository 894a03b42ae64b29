/** The names, arguments and flags of the commands for any Kafka cluster. `--help` prints them. */

import { type Command, Option } from 'commander'
import type { Environment } from '../../config/sources.js'
import { Status, suggestion } from '../../kafka-client/failure.js'
import { SCRAM_ITERATIONS_MAX, SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { printable } from '../../runtime/text.js'
import { addCheck } from '../check/check-command.js'
import { bootstrapOption, MSK_IAM, withTargetFlags } from '../connection/flags.js'
import { Profiles } from '../connection/profile-store.js'
import { clearPosition, integer, listed, nonEmpty, once, pair, repeated, timeout } from '../flag-values.js'
import { addJsonErrors, wantsJsonError } from '../json-errors.js'
import * as acls from './acls.js'
import { addApply } from './apply/commands.js'
import { addBackup } from './backup/commands.js'
import * as brokers from './brokers.js'
import { addCompletion } from './completion.js'
import * as configs from './configs.js'
import { addDamageCommands } from './damage/commands.js'
import {
  type AddCommand,
  type CommandTask,
  lazy,
  numbers,
  POSITIONS,
  type RunTask,
  registryOption,
  replicaCount,
  withConfirmationFlags,
  withTieringFlags,
  withUnneededYes,
} from './definition.js'
import { addElections } from './elections/commands.js'
import { addExamples } from './examples.js'
import * as features from './features.js'
import { addFlagHints } from './flag-hints.js'
import * as groups from './groups.js'
import { addMirror } from './mirror/commands.js'
import { addAlter, addAssigning, addBalancing } from './moves/commands.js'
import { addNodeCommands } from './nodes/commands.js'
import * as profiles from './profiles.js'
import * as quotas from './quotas.js'
import { addConsume, addReplay } from './records/consume-command.js'
import { addProduce } from './records/produce-command.js'
import { addSchemas, listSubjects } from './schemas/commands.js'
import { reportFailure, runSession } from './session.js'
import { addSetAside } from './set-aside/commands.js'
import { type Stdio, Terminal } from './terminal.js'
import * as topics from './topics.js'
import { addTransactions, listTransactions } from './transactions/commands.js'
import * as users from './users.js'

/** The parts of `process` that commands use. Tests pass a fake. */
export interface Host extends Stdio {
  readonly env: Environment
  exitCode?: number | string | null | undefined
  exit(status: number): never
}

const TIMEOUT_MS = 30_000
const names = repeated(nonEmpty)

/** Adds the admin commands to `program`, and the admin subcommands to the existing command `ottla cluster`. */
export function addAdminCommands(program: Command, cluster: Command, host: Host): void {
  const runIn =
    (env: Environment): RunTask =>
    task =>
      async function () {
        const options = this.optsWithGlobals<never>()
        const args = this.processedArgs as never[]
        host.exitCode = await runSession(
          host,
          env,
          options,
          session => task(session, options, ...args),
          wantsJsonError(this),
        )
      }
  const run = runIn(host.env)
  const runLocally = runIn({ OTTLA_PROFILE: '' })
  const bare = (syntax: string, about: string) =>
    program.command(syntax).description(about).helpGroup('Commands for any Kafka cluster:')
  const add: AddCommand = (syntax, about, json) => withConnectionFlags(bare(syntax, about), host, json)
  const family = (name: string, about: string, list?: CommandTask) => {
    const command = add(name, about).configureHelp({ showGlobalOptions: true })
    return list === undefined ? command : listByDefault(command, run(list))
  }
  addTopics(family('topics', 'list, describe, create and delete topics', topics.list), run)
  addProduce(add, run)
  addConsume(add, run)
  addReplay(add, run)
  const schemas = bare('schemas', 'list, register, check, compare and delete the schemas of a registry')
  withConnectionFlags(schemas, host, undefined, registryOption()).configureHelp({ showGlobalOptions: true })
  addSchemas(listByDefault(schemas, run(listSubjects)), run)
  addGroups(family('groups', 'show consumer groups and their lag, and reset offsets', groups.list), run)
  addTransactions(family('transactions', 'list and abort transactions, and find hanging ones', listTransactions), run)
  addConfigs(family('configs', 'show and change configs and client quotas'), run)
  family('quotas', 'list the client quotas of users, client ids and IP addresses', quotas.list)
    .command('list')
    .description('list all quotas; `ottla configs` changes them')
    .action(run(quotas.list))
  addAcls(family('acls', 'list, create and delete ACLs', acls.list), run)
  addUsers(family('users', 'list, set and delete SCRAM credentials', users.list), run)
  addApply(add, run)
  addFeatures(family('features', 'show, upgrade and downgrade feature levels', features.list), run)
  const backup = add('backup', 'back up a cluster to a directory or S3 bucket', 'print a line of JSON for each backup')
  // Without --against, the subcommands of `backup` use no cluster, so they ignore profiles and variables.
  addBackup(backup, run, runLocally)
  const mirror = 'replicate a cluster into Ottla continuously, keeping its offsets (docs/reference/mirror.md)'
  addMirror(add('mirror', mirror, 'print the status as lines of JSON'), run)
  addProfiles(withOutputFlags(bare('profiles', 'save connection configs under a name'), host), host)
  const setAside = program
    .command('set-aside')
    .description('list, export and delete records that a broker removed from a log but kept on disk')
  addSetAside(withOutputFlags(setAside, host), runLocally)
  addInit(withOutputFlags(cluster.command('init'), host), runLocally)
  addCluster(syntax => withConnectionFlags(cluster.command(syntax), host), run, runLocally)
  cluster.hook('preSubcommand', refuseNodeOptions)
  addCheck(program)
  addCompletion(program, host, host.env)
  addExamples(program)
  addJsonErrors(program)
  addFlagHints(program)
}

/**
 * Refuses node startup flags such as --port on an admin subcommand. Otherwise `ottla cluster describe --port 9094`
 * would ignore the port and describe the cluster at the default address.
 */
function refuseNodeOptions(cluster: Command, subcommand: Command): void {
  const given = cluster.options.find(option => cluster.getOptionValueSource(option.attributeName()) === 'cli')
  if (given) subcommand.error(`error: ${given.long} is for starting nodes; choose a cluster with --bootstrap-server`)
}

/** Adds the connection and output flags to a command. `place` is the flag with the server's address. */
function withConnectionFlags(command: Command, host: Host, json?: string, place = bootstrapOption()): Command {
  withTargetFlags(command, place).addOption(
    new Option('--timeout <duration>', 'how long to wait for a response').argParser(timeout).default(TIMEOUT_MS, '30s'),
  )
  return withOutputFlags(command, host, json)
}

function withOutputFlags(command: Command, host: Host, json = 'print JSON instead of a table'): Command {
  return command
    .option('--json', json)
    .showHelpAfterError('Add --help to see all flags.')
    .configureOutput({
      writeOut: text => host.stdout.write(text),
      writeErr: text => host.stderr.write(text),
      outputError: (text, write) => write(text.replace(/^error:/, 'ottla:').replace(/[^\n]+/g, printable)),
    })
    .exitOverride(({ exitCode }) => host.exit(exitCode === 0 ? Status.OK : Status.USAGE))
}

/**
 * Makes `command` run `list` if no subcommand is given. Commander's own default subcommand is not used, because it
 * would pass a misspelled subcommand to `list` as an argument.
 */
function listByDefault(command: Command, list: ReturnType<RunTask>): Command {
  return command
    .usage('[command] [options]')
    .argument('[command...]')
    .helpCommand(true)
    .action(([word]: string[]) => {
      if (word === undefined) return list.call(command)
      const known = command.commands.map(one => one.name())
      return command.error(`error: unknown command '${word}'${suggestion(word, known)}`)
    })
}

function addTopics(parent: Command, run: RunTask): void {
  const forceable = (command: Command) =>
    command.option('--force', 'allow this for _schemas or __remote_log_metadata, if the topic is no longer used')
  const changing = (syntax: string) => forceable(withConfirmationFlags(parent.command(syntax)))
  parent
    .command('list')
    .description('list topics with their health')
    .option('--internal', 'include internal topics')
    .action(run(topics.list))
  parent
    .command('describe [topics...]')
    .description('show configs, leaders, replicas, offsets and health')
    .option('--unhealthy', 'only offline and under-replicated partitions')
    .action(run(topics.describe))
  withTieringFlags(withUnneededYes(parent.command('create <names...>')))
    .description('create topics, and wait until they have leaders')
    .option('-p, --partitions <count>', "default: the broker's num.partitions", integer(1))
    .option('-r, --replication-factor <count>', 'default: up to 3, or default.replication.factor if set', replicaCount)
    .option('-c, --config <name=value>', 'a topic config, such as retention.ms=7d (repeatable)', repeated(pair))
    .option('--if-not-exists', 'leave existing topics as they are')
    .action(run(topics.create))
  forceable(addAlter(parent.command('alter <topic>'), run))
  changing('truncate <topic>')
    .description('delete the oldest records')
    .requiredOption('--before <position>', `delete up to here: ${POSITIONS}`, clearPosition)
    .option('-p, --partition <numbers>', 'only these partitions', numbers)
    .action(run(topics.truncate))
  changing('empty <topic>').description('delete all records, and keep the topic').action(run(topics.empty))
  changing('delete <topics...>')
    .description('delete topics with their records')
    .option('--if-exists', 'skip topics that do not exist')
    .action(run(topics.remove))
}

function addGroups(parent: Command, run: RunTask): void {
  parent
    .command('list')
    .description('list groups with their state and lag')
    .option('--topic <topic>', 'only groups that read this topic, with their lag in it', once(nonEmpty))
    .action(run(groups.list))
  parent.command('describe <groups...>').description('show members, offsets and lag').action(run(groups.describe))
  withConfirmationFlags(parent.command('reset-offsets <group>'))
    .description('reset the committed offsets of a group that has no members')
    .option('--to <position>', POSITIONS, clearPosition)
    .addOption(
      new Option('--shift-by <number>', 'add this to each offset; negative to read again')
        .argParser(integer(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER))
        .conflicts('to'),
    )
    .option('--topic <topic>', 'only this topic (repeatable); default: all topics of the group', names)
    .option('-p, --partition <numbers>', 'only these partitions', numbers)
    .action(run(groups.resetOffsets))
  withConfirmationFlags(parent.command('delete-offsets <group>'))
    .description("delete a group's committed offsets for topics that it no longer reads")
    .requiredOption('--topic <topic>', 'a topic (repeatable)', names)
    .action(run(groups.deleteOffsets))
  withConfirmationFlags(parent.command('delete <groups...>'))
    .description('delete groups that have no members')
    .action(run(groups.remove))
}

function addConfigs(parent: Command, run: RunTask): void {
  const add = (syntax: string) =>
    parent
      .command(syntax)
      .option('--topic <topic>', 'topic configs', once(nonEmpty))
      .option('--broker <id>', 'configs of one broker', once(integer(0)))
      .option('--cluster', 'cluster-wide default broker configs')
      .option('-g, --group <group>', 'group configs', once(nonEmpty))
      .option('--user <name>', "quotas of a user, or of '<default>'", once(nonEmpty))
      .option('--client <id>', "quotas of a client id, or of '<default>'", once(nonEmpty))
      .option('--ip <address>', "quotas of an IP address, or of '<default>'", once(nonEmpty))
  add('list [names...]')
    .description('show the configs that are set, or the named configs')
    .option('--all', 'include defaults')
    .action(run(configs.list))
  withConfirmationFlags(add('set <name=value...>'))
    .description('set configs; times and sizes may have units, such as 7d and 10GiB')
    .action(run(configs.set))
  withConfirmationFlags(add('unset <names...>'))
    .description('reset configs to their defaults')
    .action(run(configs.unset))
}

function addAcls(parent: Command, run: RunTask): void {
  const add = (name: string) =>
    parent
      .command(name)
      .addOption(
        new Option('--principal <name>', 'alice or User:alice')
          .argParser(once(nonEmpty))
          .makeOptionMandatory(name === 'create'),
      )
      .option('--topic <topic>', "a topic, or '*' (repeatable)", names)
      .option('-g, --group <group>', "a group, or '*' (repeatable)", names)
      .option('--transactional-id <id>', "a transactional id, or '*' (repeatable)", names)
      .option('--cluster', 'the cluster resource')
      .option('--prefixed', 'treat the resource names as prefixes')
      .option('--operation <names>', 'read, write, create, delete, alter, describe, all, ...', listed(nonEmpty))
      .option('--host <address>', "the client's IP address", once(nonEmpty))
      .addOption(new Option('--allow', 'ACLs that allow').conflicts('deny'))
      .option('--deny', 'ACLs that deny')
  add('list').description('list all ACLs, or those that apply to a resource or principal').action(run(acls.list))
  add('create')
    .description('allow or deny operations')
    .option('--producer', 'the operations that a producer needs')
    .option('--consumer', 'the operations that a consumer needs')
    .option('-y, --yes', 'do not ask if the ACLs might lock you or the nodes out')
    .option('--force', 'create ACLs that seem to match nothing, or that lock you out')
    .action(run(acls.create))
  withConfirmationFlags(add('delete'))
    .description('delete the ACLs that match the flags exactly')
    .option('--force', 'delete them even if that locks you out')
    .action(run(acls.remove))
}

function addUsers(parent: Command, run: RunTask): void {
  const mechanism = () =>
    new Option('--mechanism <name>', 'SCRAM mechanism; default: both').choices(SCRAM_MECHANISMS.map(({ name }) => name))
  parent.command('list').description('list the users that have SCRAM credentials').action(run(users.list))
  withUnneededYes(parent.command('set <user>'))
    .description('create a user or change a password, which is read from a prompt or standard input')
    .addOption(mechanism())
    .option(
      '--iterations <number>',
      'rounds of hashing',
      integer(SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX),
      SCRAM_ITERATIONS_MIN,
    )
    .option('--force', 'set it even if that locks nodes out, or if the name or password looks mistaken')
    .action(run(users.set))
  withConfirmationFlags(parent.command('delete <users...>'))
    .description('delete the SCRAM credentials of users and close their connections; their ACLs stay')
    .addOption(mechanism())
    .option('--force', 'delete them even if that locks you or the nodes out')
    .action(run(users.remove))
}

function addFeatures(parent: Command, run: RunTask): void {
  parent.command('list').description('list features with their levels').action(run(features.list))
  withConfirmationFlags(parent.command('upgrade [name=level...]'))
    .description('raise feature levels (default: all except kraft.version, to their maximum)')
    .action(run(features.upgrade))
  withConfirmationFlags(parent.command('downgrade <name=level...>'))
    .description('lower feature levels')
    .action(run(features.downgrade))
}

function addProfiles(parent: Command, host: Host): void {
  type ProfileTask = (store: Profiles, options: never, name: never) => profiles.Output | Promise<profiles.Output>
  const run = (task: ProfileTask) =>
    async function (this: Command) {
      const terminal = new Terminal(host)
      const options = this.optsWithGlobals()
      try {
        const { data, lines } = await task(new Profiles(host.env), options as never, this.processedArgs[0] as never)
        await terminal.print(options.json ? [JSON.stringify(data)] : lines)
        terminal.sync()
        host.exitCode = Status.OK
      } catch (error) {
        host.exitCode = reportFailure(terminal, error, wantsJsonError(this))
      }
    }
  listByDefault(parent.configureHelp({ showGlobalOptions: true }), run(profiles.list))
  parent.command('list').description('list the profiles').action(run(profiles.list))
  parent
    .command('add <name>')
    .description('save the addresses and client configs of a cluster')
    .option('-b, --bootstrap-server <host:port>', 'bootstrap servers, separated by commas', once(nonEmpty))
    .option('--command-config <file>', 'client configs for TLS and SASL; the profile keeps a copy', once(nonEmpty))
    .option('--msk-iam <region>', MSK_IAM, once(nonEmpty))
    .option('--registry <url>', 'schema registry URL, or several separated by commas', once(nonEmpty))
    .option('--replace', 'replace an existing profile')
    .option('--use', 'also make it the default, like `profiles use`')
    .action(run(profiles.add))
  parent.command('show [profile]').description('show a profile without its secrets').action(run(profiles.show))
  parent
    .command('use [profile]')
    .description('choose the default profile, for commands that name no cluster')
    .option('--none', 'use no profile')
    .action(run(profiles.use))
  withUnneededYes(parent.command('remove <profile>')).description('delete a profile').action(run(profiles.remove))
}

function addInit(command: Command, run: RunTask): void {
  command
    .description(
      'write the files of a secured cluster for systemd; again to add hosts or renew certificates (docs/operate/production.md)',
    )
    .option('--hosts <names>', 'all machines, separated by commas; the first three are voters', listed(nonEmpty))
    .option('--out <directory>', 'the folder of this cluster (default: ottla-setup)', once(nonEmpty))
    .option(
      '--certificates <directory>',
      'use your own HOST.pem, or HOST.key and HOST.crt, and ca.pem unless the CA is public',
      once(nonEmpty),
    )
    .addOption(
      new Option('--days <number>', 'days for which the certificates are valid (default: 365)').conflicts(
        'certificates',
      ),
    )
    .action(run(lazy(async () => (await import('../setup/init.js')).init)))
}

function addCluster(add: (syntax: string) => Command, run: RunTask, runLocally: RunTask): void {
  add('describe').description('show the brokers and the health of a running cluster').action(run(brokers.describe))
  add('quorum')
    .description('show the voters and observers of the KRaft quorum, with their lag')
    .option('-v, --verbose', 'also show directory ids, endpoints, and whether the quorum is static')
    .action(run(brokers.quorum))
  add('log-dirs [topics...]').description('show used and free disk space').action(run(brokers.logDirs))
  addElections(add, run)
  add('reassignments')
    .description('show the partition reassignments in progress')
    .option('--wait', 'wait until they have finished')
    .action(run(brokers.reassignments))
  addBalancing(add, run)
  addAssigning(add, run)
  addNodeCommands(add, run)
  addDamageCommands(add, run, runLocally)
}
