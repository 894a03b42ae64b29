import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { run, runOrThrow } from '../../harness/process.js'
import { kafkaJars } from '../broker.js'
import { installed, requireJava, succeeds, systemPackages } from '../cache.js'
import { readTable, runUnits, type TestTable } from './librdkafka-run.js'
import { clientSetups, extendedUnits, securedBrokers, securedUnits } from './librdkafka-security.js'
import type { InstalledSuite, UpstreamSuite } from './suite.js'

/** The Debian release that contains this version of the source. */
const debian = { release: 'trixie', version: '2.8.0-1' }
const upstreamVersion = debian.version.replace(/-[^-]*$/, '')
const keyring = '/usr/share/keyrings/debian-archive-keyring.gpg'

const admin = '0081_admin'
const rebalance = '0113_cooperative_rebalance'
const latency = '0055_producer_latency'
const barrier = '0137_barrier_batch_consume'
const transactions = '0103_transactions'
/** These create topics by writing to them. */
const transactionsWithNewTopics = ['do_test_misuse_txn', 'do_test_fenced_txn']
/** These create topics with three replicas. */
const transactionsOfNodes = [
  'do_test_basic_producer_txn',
  'do_test_consumer_producer_txn',
  'do_test_empty_txn',
  'do_test_wmark_isolation_level',
  'do_test_txn_abort_control_message_leader_epoch',
]

/**
 * Tests that are split, because only some parts work here or because they take too long. Maps each test to its parts.
 * Each part is either listed here or left out in the record.
 */
export const parts: Readonly<Record<string, readonly string[]>> = {
  [latency]: [
    'standard settings',
    'low linger.ms',
    'microsecond linger.ms',
    'high linger.ms',
    'linger.ms < 1000',
    'no acks',
    'idempotence',
    'transactions',
  ],
  '0061_consumer_lag': ['without transactions', 'with transactions'],
  [admin]: [
    'do_test_unclean_destroy',
    'do_test_CreateTopics',
    'do_test_DeleteTopics',
    'do_test_CreatePartitions',
    'do_test_CreateAcls',
    'do_test_DescribeAcls',
    'do_test_DeleteAcls',
    'do_test_AlterConfigs',
    'do_test_IncrementalAlterConfigs',
    'do_test_DescribeConfigs',
    'do_test_DeleteRecords',
    'do_test_ListConsumerGroups',
    'do_test_DescribeConsumerGroups:',
    'do_test_DescribeConsumerGroups_with_authorized_ops',
    'do_test_DescribeTopics',
    'do_test_DescribeCluster',
    'do_test_DeleteGroups',
    'do_test_DeleteConsumerGroupOffsets',
    'do_test_ListOffsets',
    'do_test_AlterConsumerGroupOffsets',
    'do_test_ListConsumerGroupOffsets',
    'do_test_UserScramCredentials',
  ],
  [rebalance]: [
    'a_assign_tests',
    'b_subscribe_with_cb_test',
    'c_subscribe_no_cb_test',
    'd_change_subscription_add_topic',
    'e_change_subscription_remove_topic',
    'f_assign_call_cooperative',
    'g_incremental_assign_call_eager',
    'h_delete_topic',
    'i_delete_topic_2',
    'j_delete_topic_no_rb_callback',
    'k_add_partition',
    'l_unsubscribe',
    'm_unsubscribe_2',
    'n_wildcard',
    'o_java_interop',
    's_subscribe_when_rebalancing',
    't_max_poll_interval_exceeded',
    'use_rebalance_cb: 1',
    'use_rebalance_cb: 0',
    'v_commit_during_rebalance',
    'x_incremental_rebalances',
  ],
  [barrier]: [
    'do_test_consume_batch_with_seek',
    'do_test_consume_batch_store_offset',
    'do_test_consume_batch_with_pause_and_resume_different_batch',
    'do_test_consume_batch_with_pause_and_resume_same_batch',
    'do_test_consume_batch_control_msgs',
  ],
  [transactions]: [...transactionsWithNewTopics, ...transactionsOfNodes, 'do_test_fatal_idempo_error_without_kip360'],
}

/** Tests that take more than a minute, and whose subject shorter ones cover too. */
const long: readonly string[] = [
  '0076_produce_retry',
  '0094_idempotence_msg_timeout',
  '0098_consumer_txn',
  ...parts[rebalance]!.filter(part => part.startsWith('use_')).map(part => `${rebalance}/${part}`),
]

/** Tests that expect a message within 5 ms, so nothing else may run at the same time. */
const alone: readonly string[] = [
  'standard settings',
  'low linger.ms',
  'microsecond linger.ms',
  'no acks',
  'idempotence',
].map(part => `${latency}/${part}`)

/** Tests that create topics with three replicas or fetch from the closest replica. */
const threeNodes: readonly string[] = [
  '0098_consumer_txn',
  '0101_fetch_from_follower',
  ...transactionsOfNodes.map(part => `${transactions}/${part}`),
  '0107_topic_recreate',
  '0111_delay_create_topics',
]

/** librdkafka's own tests, built from Debian's source package. */
export const librdkafkaTests: UpstreamSuite = {
  name: 'librdkafka',
  about: 'the tests folder of librdkafka: the client behind kcat and most languages',
  // The tests spend most of their time waiting.
  jobs: 8,
  // Four partitions is what its tests expect; with no delay members that start together do not join together.
  broker: { overrides: ['num.partitions=4', 'group.initial.rebalance.delay.ms=1000'] },
  unitOf: name => name,
  isLong: unit => long.includes(unit),
  install: () => install(unit => !threeNodes.includes(unit) && !(unit in securedUnits)),
}

/** Those of librdkafka's tests that want three brokers. */
export const librdkafkaNodesTests: UpstreamSuite = {
  name: 'librdkafka-nodes',
  about: "librdkafka's tests that want three brokers",
  jobs: 3,
  broker: {
    nodeIds: [1, 2, 3],
    overrides: [
      'num.partitions=4',
      'group.initial.rebalance.delay.ms=1000',
      // What the scenario of two of them says.
      'auto.create.topics.enable=false',
      'replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector',
    ],
  },
  unitOf: name => name,
  isLong: unit => long.includes(unit),
  install: () => install(unit => threeNodes.includes(unit)),
}

/** Those of librdkafka's tests that want TLS, SASL or an authorizer. */
export const librdkafkaSecurityTests: UpstreamSuite = {
  name: 'librdkafka-security',
  about: "librdkafka's tests of TLS, SASL and ACLs",
  jobs: 7,
  broker: securedBrokers,
  unitOf: name => name,
  // 0097 fails by chance: if the broker's certificate arrives during the client's first call of OpenSSL, the client
  // reports its own refusal of it with another error code. So it runs only with --long.
  isLong: unit => unit === '0097_ssl_verify',
  install: () => install(unit => unit in securedUnits || unit in extendedUnits, true),
}

/** Installs the compilers, libraries and Java tools that the tests need. */
export async function installBuildTools(): Promise<void> {
  await requireJava()
  // Install Kafka's jars now, before a test has to wait for them.
  await kafkaJars()
  const has = (file: string) => () => succeeds('test', ['-e', file])
  await systemPackages([
    {
      packages: ['build-essential'],
      present: () => succeeds('sh', ['-c', 'gcc --version && g++ --version && make -v']),
    },
    { packages: ['libssl-dev'], present: has('/usr/include/openssl/ssl.h') },
    { packages: ['libcurl4-openssl-dev'], present: () => succeeds('curl-config', ['--version']) },
    { packages: ['zlib1g-dev'], present: has('/usr/include/zlib.h') },
    { packages: ['libzstd-dev'], present: has('/usr/include/zstd.h') },
    { packages: ['rapidjson-dev'], present: has('/usr/include/rapidjson/schema.h') },
    { packages: ['debian-archive-keyring'], present: has(keyring) },
  ])
}

async function install(isWanted: (unit: string) => boolean, isSecured = false): Promise<InstalledSuite> {
  await installBuildTools()
  const directory = await installed('librdkafka-tests', { ...debian, recipe: 4 }, async partial => {
    await fetchSource(partial)
    const source = join(partial, `librdkafka-${upstreamVersion}`)
    // Some tests need RapidJSON. GCC 15 and later reject an unused template in Debian's version of it.
    await build(source, ['--CXXFLAGS=-Wno-template-body'])
    await compileProducer(join(source, 'tests', 'java'))
  })
  const source = join(directory, `librdkafka-${upstreamVersion}`)
  const table = readTable(readFileSync(join(source, 'tests', 'test.c'), 'utf8'))
  return {
    version: upstreamVersion,
    units: unitsOf(table).filter(isWanted),
    run: async given => {
      const context =
        isSecured && given.nodes !== undefined ? { ...given, setupOf: await clientSetups(given.nodes) } : given
      // The admin tests change ACLs that apply to other tests.
      const isAlone = (unit: string) => alone.includes(unit) || (isSecured && unit.startsWith(admin))
      await runUnits(source, table, { ...context, units: context.units.filter(unit => !isAlone(unit)) })
      await runUnits(source, table, { ...context, units: context.units.filter(isAlone), jobs: 1 })
    },
  }
}

/** Returns each test, or its parts if it is split. */
function unitsOf(table: TestTable): string[] {
  return [...table.keys()].flatMap(test => parts[test]?.map(part => `${test}/${part}`) ?? [test])
}

/**
 * Downloads Debian's source package. Uses separate package lists, because those of this machine may not contain
 * sources.
 */
async function fetchSource(directory: string): Promise<void> {
  const apt = join(directory, 'apt')
  mkdirSync(join(apt, 'lists', 'partial'), { recursive: true })
  mkdirSync(join(apt, 'cache'), { recursive: true })
  const source = `deb-src [signed-by=${keyring}] http://deb.debian.org/debian ${debian.release} main\n`
  writeFileSync(join(apt, 'sources.list'), source)
  const settings = {
    'Dir::Etc::sourcelist': join(apt, 'sources.list'),
    'Dir::Etc::sourceparts': '/dev/null',
    'Dir::State::lists': join(apt, 'lists'),
    'Dir::Cache': join(apt, 'cache'),
    'APT::Sandbox::User': '',
  }
  const options = Object.entries(settings).flatMap(([name, value]) => ['-o', `${name}=${value}`])
  await runOrThrow('apt-get', [...options, 'update'], { timeoutMs: 300_000 })
  await runOrThrow('apt-get', [...options, 'source', '--download-only', `librdkafka=${debian.version}`], {
    cwd: directory,
    timeoutMs: 300_000,
  })
  await runOrThrow('tar', ['-xf', `librdkafka_${upstreamVersion}.orig.tar.gz`], { cwd: directory })
  rmSync(apt, { recursive: true })
}

/** Builds the library and its test program. `flags`: more arguments for `configure`. */
export async function build(source: string, flags: readonly string[] = []): Promise<void> {
  const make = ['make', `-j${availableParallelism()}`]
  // Leave out Kerberos, and use the included copy of lz4.
  const without = ['--disable-gssapi', '--disable-lz4-ext']
  const steps = [
    ['./configure', '--enable-curl', '--disable-debug-symbols', ...without, ...flags],
    [...make, '-C', 'src', 'librdkafka.a', 'librdkafka.so.1'],
    [...make, '-C', 'src-cpp'],
    [...make, '-C', 'tests', 'build'],
  ]
  for (const step of steps) await runOrThrow('nice', ['-n', '15', ...step], { cwd: source, timeoutMs: 1_800_000 })
  await run('find', [source, '-name', '*.o', '-delete'])
}

/**
 * Compiles the Java producer that some tests start. They run `make` before, which would fail: one of the other classes
 * does not compile with Kafka 4. No test here needs it, and `make` skips classes that exist.
 */
async function compileProducer(directory: string): Promise<void> {
  await runOrThrow('javac', ['-cp', await kafkaJars(), 'TransactionProducerCli.java', 'IncrementalRebalanceCli.java'], {
    cwd: directory,
    timeoutMs: 300_000,
  })
  writeFileSync(join(directory, 'Murmur2Cli.class'), '')
}
