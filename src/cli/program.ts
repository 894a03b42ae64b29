import { Command, Option } from 'commander'
import { hasFolderCalls } from '../runtime/node/folder-calls.js'
import { readPackageVersion } from '../runtime/node/package-version.js'
import { parseAddress } from '../services/http/address.js'
import type { CertificatesOptions } from './certificates.js'
import { bootstrapOption, withAddressArgument, withSubcommandFirst, withTargetFlags } from './connection/flags.js'
import type { ConsoleFlags } from './console.js'
import type { DoctorOptions } from './doctor/doctor.js'
import { timeout } from './flag-values.js'
import type { ClusterOptions } from './local-cluster/cluster.js'
import type { FormatOptions } from './node/format.js'
import type { HealthFlags } from './node/health.js'
import type { StartOptions } from './node/start.js'
import { complainOfUsage, isOutputFile, say, USAGE_STATUS } from './output.js'
import type { RecoverOptions } from './recovery/recover-quorum.js'
import type { RestoreFlags } from './restore/restore-flags.js'

const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent']
const LOG_FORMATS = ['json', 'text']
const PORT_MAX = 65_535

export interface ProgramContext {
  /** The folder of package.json. */
  readonly root: URL
  /** Called when the started node serves clients. */
  onReady?(): void
}

type Pairs = Record<string, string>

/** Parses a repeatable `key=value` argument. */
function pairs(option: string, example: string): (text: string, previous: Pairs) => Pairs {
  return (text, previous) => {
    const at = text.indexOf('=')
    if (at <= 0) fail(`${option} '${text}': allowed is key=value, for example ${option} ${example}`)
    return { ...previous, [text.slice(0, at).trim()]: text.slice(at + 1).trim() }
  }
}

/** How long a finished command waits for pending file I/O on a folder-based object store. */
const HUNG_FOLDER_MS = 3000
const HOST = 'address for clients; default: localhost. 0.0.0.0 lets in containers and other machines'
const TIERED_STORAGE = 'remote storage for tiered topics: a directory or s3:// URL (docs/operate/tiered-storage.md)'

const featurePairs = pairs('--feature', 'metadata.version=30')

function feature(text: string, previous: Pairs): Pairs {
  const levels = featurePairs(text, previous)
  if (!/^[^=]+=\s*\d+\s*$/.test(text)) fail(`--feature ${text}: allowed is a level, 0 or more`)
  return levels
}

function portNumber(text: string): number {
  const port = Number(text)
  if (!/^\d+$/.test(text) || port > PORT_MAX) fail(`--port '${text}': allowed is 0 (any free port) to ${PORT_MAX}`)
  return port
}

/** Parses --host to the form that `listeners` uses, in which an IPv6 address has brackets. */
function hostName(text: string): string {
  const host = text.replace(/^\[(.*)\]$/, '$1')
  if (/^[\w.-]+$/.test(host)) return host
  if (!/^[\da-f]*(:[\da-f.]*){2,}$/i.test(host))
    fail(`--host '${text}': allowed is a name or an address, without a port`)
  return `[${host}]`
}

/** Returns the validator for a flag with an HTTP address. An empty address is valid, and turns the server off. */
function httpAddress(option: string): (text: string) => string {
  return text => {
    if (text.trim() === '' || parseAddress(text.trim(), '') !== null) return text
    fail(`${option} '${text}': expected a port up to ${PORT_MAX}, host:port, or :port for every interface`)
  }
}

function fail(message: string): never {
  process.exit(complainOfUsage([message]))
}

const logLevel = () =>
  new Option('--log-level <level>', 'lowest log level that is printed').choices(LOG_LEVELS).default('info')

const override = (description: string) =>
  new Option('--override <key=value>', description).argParser(pairs('--override', 'num.partitions=3')).default({})

const unset = () =>
  new Option('--unset <key>', 'remove a config that an earlier --override has set (repeatable)').argParser(
    (key: string, previous: readonly string[] = []) => {
      if (key.includes('=')) fail('--unset: allowed is the name of a config, without a value')
      return [...previous, key.trim()]
    },
  )

const unsetAll = () => new Option('--unset-all', 'use no configs of earlier starts, and forget them')

const service = (flag: string, description: string, port: number) =>
  new Option(`--${flag} [address]`, description).preset(String(port)).argParser(httpAddress(`--${flag}`))

/** Defines a command line that has only `start`. */
function createStartProgram(around: ProgramContext): Command {
  const program = new Command('ottla')
    .description('A broker compatible with Apache Kafka: same protocol, same files')
    .version(readPackageVersion() ?? 'unknown')
    .showHelpAfterError()
    // Subcommands inherit this exit status for usage errors.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : USAGE_STATUS))
  addStart(program, around)
  return program
}

/** Defines the command line, except for the admin commands, which are loaded on demand. */
export function createProgram(around: ProgramContext): { program: Command; cluster: Command } {
  const program = createStartProgram(around)
  const cluster = addCluster(program, around)
  addContainer(program)
  addHealth(program)
  addConsole(program)
  addTools(program)
  addRecovery(program)
  addRestore(program)
  return { program, cluster }
}

/** Keeps surplus arguments out of Commander's error, because the shell splits an unquoted password at its spaces. */
function hideExcessArguments(command: Command): Command {
  const { outputError } = command.configureOutput()
  command.configureOutput({
    outputError: (text, write) =>
      outputError!(text.replace(/^(error: too many arguments.*? but got \d+): .*/s, '$1.\n'), write),
  })
  for (const subcommand of command.commands) hideExcessArguments(subcommand)
  return command
}

/** Defines the commands that `args` may need. Leaving out the others lets nodes and health checks start faster. */
async function createProgramFor(args: readonly string[], around: ProgramContext): Promise<Command> {
  const wantsHelp = args.includes('--help') || args.includes('-h')
  if (args[0] === 'start' && !wantsHelp) return createStartProgram(around)
  const { program, cluster } = createProgram(around)
  const isOwn = program.commands.some(command => command !== cluster && command.name() === args[0])
  // The help needs the admin module too, because it holds the examples of all commands.
  if (!isOwn || wantsHelp) {
    const { addAdminCommands } = await import('./admin/commands.js')
    addAdminCommands(program, cluster, process)
  } else if (args.includes('--json')) (await import('./json-errors.js')).addJsonErrors(program)
  return program
}

/** Runs a command line, and sets the exit status of the process. */
export async function run(args: readonly string[], around: ProgramContext): Promise<void> {
  if (isOutputFile()) (await import('./standard-files.js')).reportShortWrites()
  const program = hideExcessArguments(await createProgramFor(args, around))
  // Leave --version to the subcommand. Otherwise `schemas get orders-value --version 2` would print Ottla's version.
  if (args[0] === 'schemas') program.enablePositionalOptions()
  const cluster = program.commands.find(command => command.name() === 'cluster')
  await program.parseAsync(cluster === undefined ? args : withSubcommandFirst(args, cluster), { from: 'user' })
  if (hasFolderCalls()) setTimeout(endDespiteHungFolder, HUNG_FOLDER_MS).unref()
}

/** Kills the process if file I/O on a folder-based object store still hangs. `process.exit` would hang too. */
function endDespiteHungFolder(): void {
  if (!hasFolderCalls()) return
  process.stderr.write('ottla: the folder of the object store does not answer, so the process kills itself\n')
  process.kill(process.pid, 'SIGKILL')
}

function addStart(program: Command, around: ProgramContext): void {
  program
    .command('start')
    .description('start a node: a broker, a KRaft controller, or both')
    .argument('[properties]', 'a Kafka server.properties file with log.dirs; default: a single node on localhost:9092')
    .addOption(override('set a broker config, also for later starts on this data (repeatable)'))
    .addOption(unset())
    .addOption(unsetAll())
    .option('--host <address>', HOST, hostName)
    .option('--port <number>', 'port for clients (0: any free port)', portNumber)
    .option('--data <directory>', 'data directory (log.dirs)')
    .addOption(
      new Option('--ephemeral', 'store the data in a temporary directory, which is deleted on exit').conflicts('data'),
    )
    .option('--cluster-id <id>', 'cluster id for a new data directory (22 characters of base64)')
    .addOption(
      new Option(
        '--new-cluster-id <id>',
        'like --cluster-id, but the node adopts the id of running controllers',
      ).conflicts('clusterId'),
    )
    .option('--tiered-storage <url>', TIERED_STORAGE)
    .option('--stop-with-parent', 'stop when the parent process exits or closes our standard input')
    .option('--dev', 'for development: skip the rebalance delays and session timeouts of consumers')
    .option('--seed <file>', 'create the topics, users, ACLs and records of a YAML or JSON file (docs/testing/seed.md)')
    .option(
      '--http <[host:]port>',
      'serve /livez, /readyz and /metrics; on loopback unless a host is given',
      httpAddress('--http'),
    )
    .addOption(service('registry', 'serve a schema registry at [host:]port (docs/use/registry.md)', 8081))
    .addOption(service('console', 'serve the web console at [host:]port (docs/use/console.md)', 8080))
    .option('--controls', 'serve the test controls over HTTP; needs --http')
    .addOption(
      new Option('--clock <kind>', 'a virtual clock can be advanced with the test controls').choices([
        'real',
        'virtual',
      ]),
    )
    .option('--transient-errors', 'make clients retry where Kafka does (docs/testing/faults.md); needs --controls')
    .addOption(logLevel())
    .addOption(
      new Option('--log-format <format>', 'format of log lines (default: text on a terminal, otherwise json)').choices(
        LOG_FORMATS,
      ),
    )
    .action(async (properties: string | undefined, options: StartOptions) => {
      const { start } = await import('./node/start.js')
      process.exitCode = await start(properties, options, around.onReady)
    })
}

function addCluster(program: Command, around: ProgramContext): Command {
  return program
    .command('cluster')
    .summary('start several nodes on this machine, or operate a running cluster')
    .description('start several nodes on this machine and print their logs side by side; Ctrl-C stops them')
    .argument('[properties...]', 'one properties file for each node; default: config/broker-{1,2,3}.properties')
    .addOption(override('set a broker config on all nodes, also for later starts (repeatable)'))
    .addOption(unset())
    .addOption(unsetAll())
    .option('--tiered-storage <url>', TIERED_STORAGE)
    .option(
      '--nodes <number>',
      'start this many nodes without properties files, up to one per core (docs/operate/scaling.md)',
    )
    .option('--data <directory>', 'with --nodes: data directory of all nodes; default: ottla-cluster')
    .option('--host <address>', HOST, hostName)
    .option('--port <number>', "with --nodes: the first node's port for clients; default: 9092")
    .option('--http <[host:]port>', "with --nodes: the first node's port for /livez, /readyz and /metrics")
    .addOption(service('registry', 'serve a schema registry at this port, plus 10 for each further node', 8081))
    .addOption(service('console', 'serve the web console at this port, plus 10 for each further node', 8080))
    .option('--machines <hosts>', 'with --nodes: the --host of each machine of the cluster, separated by commas')
    .option('--cluster-id <id>', 'with --nodes: cluster id for a new data directory, needed to join a restored cluster')
    .addOption(logLevel())
    .action(async (files: string[], options: ClusterOptions) => {
      const { cluster } = await import('./local-cluster/cluster.js')
      process.exitCode = await cluster(files, options, new URL('config/', around.root))
    })
}

/** Commands of the container image. */
function addContainer(program: Command): void {
  program
    .command('docker-start')
    .description('start a node configured by KAFKA_* variables, like the apache/kafka image (docs/operate/docker.md)')
    .argument('[assignments...]', 'VARIABLE=value, overrides the environment')
    .action(async (assignments: string[]) => {
      const { dockerStart } = await import('./container/docker-start.js')
      process.exitCode = await dockerStart(assignments)
    })

  // In the container image, kafka-topics.sh and Kafka's other scripts are links that call this command.
  program.command('kafka-tool <name> [words...]', { hidden: true }).action(async (name: string, words: string[]) => {
    const { runTool } = await import('./container/kafka-tools/run-tool.js')
    process.exitCode = await runTool(name, words, process)
  })

  // The containers and hooks of the Helm chart call this command.
  program.command('pod <step>', { hidden: true }).action(async (step: string) => {
    const { runStep } = await import('./container/pod/run-step.js')
    process.exitCode = await runStep(step)
  })
}

function addHealth(program: Command): void {
  const nodes = bootstrapOption('the nodes to check, separated by commas; default: the node of this container')
  withTargetFlags(withAddressArgument(program.command('health')), nodes, false)
    .description('check that a node serves clients; exit status 0 if it does')
    .option('--timeout <duration>', 'how long to wait for a response (default: 4s)', timeout)
    .option('--json', 'print the result as JSON')
    .action(async (address: string | undefined, flags: HealthFlags) => {
      const { health } = await import('./node/health.js')
      process.exitCode = await health(address, flags)
    })
}

function addConsole(program: Command): void {
  withTargetFlags(withAddressArgument(program.command('console')))
    .description('serve the web console for any Kafka cluster (docs/use/console.md)')
    .option('--timeout <duration>', 'how long to wait for a response of a broker (default: 10s)', timeout)
    .option('--listen <[host:]port>', 'address of the console; on loopback unless a host is given', '8080')
    .option('--registry <url>', 'schema registry URL, or several separated by commas')
    .option(
      '--allowed-hosts <names>',
      'more host names for a console without a token, separated by commas; *.example.com matches subdomains',
      (text: string, previous: readonly string[] = []) => [...previous, ...text.split(',')],
    )
    .option('--read-only', 'refuse all changes')
    .option('--cluster-name <name>', "the name on every page; default: the profile's name, or console.cluster.name")
    .action(async (address: string | undefined, flags: ConsoleFlags) => {
      const { runConsole } = await import('./console.js')
      process.exitCode = await runConsole(address, flags)
    })
}

function addTools(program: Command): void {
  withTargetFlags(withAddressArgument(program.command('doctor')))
    .description(
      'explain why a client cannot connect or work, and how to fix it; changes nothing (docs/operate/doctor.md)',
    )
    .option('--timeout <duration>', 'time limit for all checks together', '30s')
    .option('--json', 'print the report as JSON')
    .action(async (address: string | undefined, options: DoctorOptions) => {
      const { doctor } = await import('./doctor/doctor.js')
      process.exitCode = await doctor(address, options)
    })

  program
    .command('format')
    .description('format log directories, like kafka-storage format (`start` formats new directories itself)')
    .argument('[properties]', 'a server.properties file')
    .addOption(override('override a broker config of the file (repeatable)'))
    .option(
      '-t, --cluster-id <id>',
      'cluster id (22 characters of base64); default for a node without peers: a random id',
    )
    .option('-g, --ignore-formatted', 'skip directories that are already formatted')
    .option('-r, --release-version <version>', 'initial metadata.version, for example 4.3 or 4.3-IV0')
    .option('-f, --feature <name=level>', 'initial level of a feature (repeatable)', feature, {})
    .option('-s, --standalone', 'start a dynamic quorum with this node as its only voter')
    .option('-I, --initial-controllers <list>', 'initial voters of a dynamic quorum: id@host:port:directory-id,...')
    .option('-N, --no-initial-controllers', 'join an existing dynamic quorum')
    .option('-S, --add-scram <credential...>', 'initial SCRAM credentials; a formatted directory gets none')
    .action(async (properties: string | undefined, options: FormatOptions) => {
      const { format } = await import('./node/format.js')
      process.exitCode = await format(properties, options)
    })

  program
    .command('certificates')
    .description('create a certificate authority, and certificates for nodes and clients (docs/operate/tls.md)')
    .option('--out <directory>', 'output directory; a certificate authority in it is reused', 'certificates')
    .option('--node <name=hosts...>', 'create a node certificate for these host names and IPs, separated by commas')
    .option('--client <name...>', 'create a client certificate for mTLS (mutual TLS)')
    .option('--days <number>', 'days for which node and client certificates are valid', '365')
    .option('--renew', 'replace the keys and certificates of these nodes and clients')
    .action(async (options: CertificatesOptions) => {
      const { certificates } = await import('./certificates.js')
      process.exitCode = certificates(options)
    })

  program
    .command('random-uuid')
    .description("print a random UUID in Kafka's format, for example for a cluster id")
    .action(async () => {
      const { createNodeRandom } = await import('../runtime/node/random.js')
      say(createNodeRandom().uuid())
    })
}

function addRecovery(program: Command): void {
  program
    .command('recover-quorum')
    .description('make a stopped node the only KRaft voter, after losing a majority (docs/operate/quorum.md)')
    .argument('<properties>', 'the server.properties file of the node')
    .addOption(override('override a broker config of the file (repeatable)'))
    .option('--lost <ids>', 'ids of the permanently lost nodes, separated by commas; omit it to only inspect')
    .option('--from <directory>', "a copy of another node's metadata directory; used if its log is ahead")
    .option('--ignore-reachable', "continue even if a proxy or another program answers at a node's address")
    .option('--follow', 'rejoin a quorum recovered without this node; data that only this node has is lost')
    .option('--dry-run', 'show the change, but do not make it')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (properties: string, options: RecoverOptions) => {
      const { recoverQuorum } = await import('./recovery/recover-quorum.js')
      process.exitCode = await recoverQuorum(properties, options, process)
    })
}

function addRestore(program: Command): void {
  const all = (text: string, previous: readonly string[] = []) => [...previous, text]
  const ofNode = (syntax: string, about: string) => new Option(syntax, about).conflicts('nodes')
  const command = program
    .command('restore')
    .description('restore a backup into a running cluster, or as new nodes (docs/operate/restore.md)')
    .argument('<source>', 'the directory or URL that `ottla backup` wrote to')
    .option('--backup <id>', 'an id from `ottla backup list`; default: the newest')
    .option('--at <time>', 'restore to a point in time, such as 2025-01-31T12:00Z, or 2h (ago)')
    .option('--topics <names>', 'only these topics, separated by commas; * is a wildcard (repeatable)', all)
    .option('--exclude <names>', 'leave out these topics (repeatable)', all)
    .option(
      '-r, --replication-factor <number>',
      'for all topics; default: as in the backup or 3, up to the broker count',
    )
    .option('--keep-old-records', 'turn retention off, so that old restored records are not deleted')
    .addOption(
      new Option('--allow-expiry', 'restore even if retention will soon delete old records').conflicts(
        'keepOldRecords',
      ),
    )
    .option('--dry-run', 'show what would be restored, but write nothing')
    .optionsGroup('To restore topics into a running cluster (name it with -b, --profile or --command-config):')
  withTargetFlags(command, bootstrapOption('bootstrap servers, separated by commas'), false)
    .option('--as <name>', 'restore one topic under this name')
    .option('--without <parts>', 'leave out groups (committed offsets) or schemas (repeatable)', all)
    .option('--wait-for-delete', 'if a topic exists, wait for its deletion, and create it before clients can')
    .option('--throttle <rate>', 'limit the bytes written per second, such as 50MiB (default: none)')
    .option('--timeout <duration>', 'how long to wait for a response (default: 30s)')
    .option('--json', 'print JSON instead of text')
    .option('-y, --yes', 'do not ask for confirmation')
    .optionsGroup('To restore into the data directories of new nodes:')
    .option('--data <directory>', 'an empty directory, for `ottla start --data` or `ottla cluster --data`')
    .option('--nodes <number>', 'for `ottla cluster --nodes`: the number of nodes')
    .addOption(override('a broker config that the nodes will start with (repeatable)'))
    .option('--add-scram <credential>', 'add a user: SCRAM-SHA-512=[name=alice,password=secret] (repeatable)', all)
    .option('--allow-anonymous', 'let clients read without a login or ACLs, even if the old cluster was secured')
    .optionsGroup('To restore a cluster on several machines (run the command on each):')
    .addOption(ofNode('--config <file>', "the node's server.properties"))
    .addOption(ofNode('--container', 'read the broker configs from KAFKA_* variables').conflicts(['config', 'data']))
    .option('--brokers <ids>', 'all brokers of the new cluster, such as 1,2,3, or with racks 1@a,2@b,3@c')
    .option('--label <text>', 'any text that identifies this restore: the same on all machines, and never reused')
    .option('--machines <hosts>', 'with --nodes: the --host of each machine, as for `ottla cluster`')
    .option('--host <address>', 'with --machines: the address of this machine')
    .addOption(ofNode('--standalone', 'as for `ottla format`: this node is the first voter of a dynamic quorum'))
    .addOption(ofNode('--initial-controllers <list>', 'as for `ottla format`: id@host:port:directory-id,...'))
    .addOption(ofNode('--no-initial-controllers', 'as for `ottla format`: this node joins a dynamic quorum'))
    .action(async (source: string, flags: RestoreFlags) => {
      const { restore } = await import('./restore/restore.js')
      process.exitCode = await restore(source, flags, process, process.env)
    })
}
