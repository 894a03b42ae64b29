/** The table of suites. `.ci/run`, `npm run compat`, the GitHub workflows and the manual's list all come from it. */
import { PREVIOUS_RELEASE } from '../releases/commits.js'
import type { Load } from './runner/schedule.js'

/**
 * Says when a command runs.
 *
 *     gate     for each change
 *     short    for a change to what its suite guards, and in each long run
 *     long     in each long run
 *     inTurn   in a long run that has time for it; the commands that have waited longest go first
 */
export const FORMS = ['gate', 'short', 'long', 'inTurn'] as const
export type Form = (typeof FORMS)[number]

/**
 * Maps the `sh` arguments of each command to its budget in seconds, on two busy cores. For a suite with the load
 * 'background', which gets the CPU last, the budget counts CPU time.
 *
 * $SEED expands to the first seed. $NEW_SEEDS and $NO_PULL expand to the flags with those names, if they apply.
 */
type Commands = Readonly<Record<string, number>>

export interface SuiteRow extends Readonly<Partial<Record<Form, Commands>>> {
  /** The npm script. Default: `compat` with the suite's name. */
  readonly script?: string
  /** For a suite of `compat`: the folder of its main.ts, relative to test/. Default: its name in compat/. */
  readonly folder?: string
  readonly question: string
  /**
   * The folders and files whose faults the suite finds. A suite of `compat` also guards its own folder.
   * `.ci/run --since` chooses suites by them.
   */
  readonly guards: readonly string[]
  readonly load: Load
  /** True if the suite uses the fixed ports of the manual or the compose files. Only one such suite runs at a time. */
  readonly hasFixedPorts?: boolean
}

const UPGRADE = 'lifecycle --only upgrade,rollback,upgrade-again'
const SOURCE = ['protocol', 'storage', 'src', 'web']
/** The code that keeps and replicates a cluster's data. */
const NODES = [
  'storage',
  'src/broker',
  'src/controller',
  'src/coordinator',
  'src/health',
  'src/metadata',
  'src/raft',
  'src/repair',
  'src/replication',
  'src/tiered',
]

/** The suites of each part. The GitHub workflows have a job for each part. */
export const PARTS: Readonly<Record<string, Readonly<Record<string, SuiteRow>>>> = {
  package: {
    lint: {
      script: 'lint',
      question: 'Is all code formatted, and free of what the linter finds?',
      guards: [...SOURCE, 'test', 'examples', 'biome.json'],
      gate: { '': 30 },
      load: 'first',
    },
    readme: {
      question: 'Do the commands in the README work?',
      guards: ['README.md', 'package.json', 'config', 'src/cli/node', 'src/cli/local-cluster'],
      gate: { '': 15 },
      load: 'waits',
      hasFixedPorts: true,
    },
    install: {
      folder: 'install',
      question: 'Does the package work in other projects, with their test runners and compilers?',
      guards: [
        'package.json',
        'build.mjs',
        'rolldown.config.mjs',
        'src/index.ts',
        'src/testing/runners',
        'src/cli/packaging',
      ],
      gate: { "'the tarball on the latest'": 60 },
      short: { "'git URL' 'the tarball on' untested refusal nodenext 'Jest, CommonJS' forks Mocha node:test": 240 },
      inTurn: { '': 480 },
      load: 'cpu',
    },
    wheel: {
      question: 'Does the wheel work in empty virtual environments, and do ruff and mypy accept the Python files?',
      guards: ['python', 'ruff.toml', 'examples/pytest', 'src/testing/controls'],
      short: { '': 80 },
      load: 'cpu',
    },
    manual: {
      question:
        "Do the tutorials, `examples/` and the guides' code work word for word, and 200 test files in parallel?",
      guards: [
        'README.md',
        'docs/start',
        'docs/testing',
        'docs/use',
        'examples',
        'src/testing',
        'src/cli/admin',
        'src/cli/local-cluster',
      ],
      short: { '--only tutorials,examples,guides': 200 },
      inTurn: { '--install': 480 },
      load: 'cpu',
      hasFixedPorts: true,
    },
  },
  simulator: {
    'simulated-tests': {
      script: 'test:all',
      question: 'Do the slow tests pass that need no real time?',
      guards: [...SOURCE, 'test/src', 'test/storage', 'test/sim', 'test/support'],
      short: { '--simulated $NEW_SEEDS': 550 },
      load: 'background',
    },
    sim: {
      script: 'sim',
      question: 'Does a cluster keep its promises under any combination of faults?',
      guards: [...NODES, 'test/sim'],
      gate: { '--seed $SEED --runs 20 --brief': 220 },
      long: { '--seed $SEED --minutes 6 --brief': 400 },
      load: 'background',
    },
    'sim-moves': {
      script: 'sim',
      question: 'Does every planned leader move keep every accepted record?',
      guards: ['src/health', 'src/controller', 'src/replication', 'test/sim'],
      gate: { '--moves yes --seed $SEED --runs 16 --brief': 80 },
      long: { '--moves yes --seed $SEED --minutes 1.5 --brief': 110 },
      load: 'background',
    },
    'sim-sick': {
      script: 'sim',
      question: 'Does a cluster go on while one node or link is sick?',
      guards: ['src/health', 'src/controller', 'src/replication', 'test/sim'],
      gate: { '--sick yes --seed $SEED --runs 48 --brief': 100 },
      long: { '--sick yes --seed $SEED --minutes 1.5 --brief': 110 },
      load: 'background',
    },
    'sim-mutants': {
      script: 'sim',
      question: 'Can the simulator still find bugs?',
      guards: [...NODES, 'test/sim'],
      gate: { '--mutants --every 32': 60 },
      long: { '--mutants': 1400 },
      load: 'background',
    },
    'sim-backup': {
      script: 'sim:backup',
      question: 'Does each successful backup restore what the source had?',
      guards: ['src/tools/backup', 'src/tools/restore', 'src/tools/transfer', 'test/sim/backup'],
      gate: { '--from $SEED --runs 10': 20, '--mutants --every 4': 50 },
      long: { '--from $SEED --runs 200 --minutes 1': 200, '--mutants': 150 },
      load: 'background',
    },
    'sim-mirror': {
      script: 'sim:mirror',
      question: 'Does a promoted mirror have what its source had?',
      guards: ['src/tools/mirror', 'src/tools/transfer', 'src/copies', 'test/sim/mirror'],
      gate: { '--from $SEED --runs 12': 30, '--episode restore --from $SEED --runs 3': 10, '--mutants --every 5': 60 },
      long: { '--from $SEED --minutes 1.5': 110, '--episode restore --from $SEED --minutes 0.5': 40, '--mutants': 260 },
      load: 'background',
    },
  },
  protocol: {
    vectors: {
      script: 'vectors',
      question: "Are messages and records encoded like Kafka's?",
      guards: ['protocol', 'test/vectors'],
      gate: { 'test/vectors/messages.jsonl.gz test/vectors/records.jsonl.gz': 5 },
      load: 'background',
    },
    crash: {
      script: 'crash',
      question: 'Does a killed broker recover every acknowledged record?',
      guards: ['storage', 'src/replication', 'test/crash'],
      gate: { '--rounds 12': 40 },
      long: { '--minutes 1 --seed $SEED': 80 },
      load: 'cpu',
    },
    fuzz: {
      script: 'fuzz',
      question: 'Does a broker survive invalid input?',
      guards: ['protocol', 'src/server', 'src/request', 'src/handlers', 'src/coordinator', 'test/fuzz'],
      gate: { '--frames 50000': 50 },
      long: { '--minutes 1': 100 },
      load: 'cpu',
    },
    ask: {
      question: "Are responses equal to Kafka's?",
      guards: ['protocol', 'src/handlers', 'src/request', 'src/coordinator', 'src/controller', 'src/security'],
      gate: { '--short': 90 },
      inTurn: { '': 300 },
      load: 'cpu',
    },
    disk: {
      question: "Can Kafka read our files, and can we read Kafka's?",
      guards: ['storage', 'protocol/records', 'protocol/internal'],
      gate: { '--short': 40 },
      inTurn: { '': 300 },
      load: 'cpu',
    },
    costs: {
      question: 'Does a request stay within its budget of system calls, hand-overs and copies?',
      guards: ['protocol/records', 'storage', 'src/replication', 'src/runtime', 'src/server'],
      gate: { '': 45 },
      load: 'alone',
    },
    assignors: {
      question: "Do the assignors return the results of Kafka's classes?",
      guards: ['src/coordinator/group'],
      inTurn: { '': 90 },
      load: 'cpu',
    },
  },
  clients: {
    clients: {
      folder: 'compat/suites',
      question: 'Do real clients work?',
      guards: ['protocol', 'src/handlers', 'src/coordinator', 'src/replication', 'test/compat/clients'],
      gate: { '--only kafkajs,platformatic,kcat,confluent,franz-go': 100 },
      inTurn: { '': 300 },
      load: 'cpu',
    },
    upstream: {
      question: "Do the clients' own test suites pass?",
      guards: ['protocol', 'src/handlers', 'src/coordinator'],
      inTurn: { '': 2400 },
      load: 'all-cpus',
      hasFixedPorts: true,
    },
    groups: {
      question: "Do all group types work with Kafka's clients, tools, directories and nodes?",
      guards: ['src/coordinator/group', 'src/coordinator/share', 'src/share-delivery'],
      short: { '--only tools,failures': 200 },
      inTurn: { '': 600 },
      load: 'cpu',
    },
    streams: {
      question: 'Are the results of Kafka Streams exact while nodes fail?',
      guards: ['src/coordinator'],
      inTurn: { '': 360 },
      load: 'cpu',
    },
    connect: {
      question: 'Do Kafka Connect, MirrorMaker 2 and Debezium copy each record once while they and nodes fail?',
      guards: ['src/coordinator'],
      inTurn: { '': 420 },
      load: 'cpu',
    },
    processors: {
      question: 'Do Spark and Flink continue while they and nodes fail?',
      guards: ['src/coordinator/transaction'],
      inTurn: { '': 300 },
      load: 'cpu',
    },
  },
  clusters: {
    cluster: {
      question: 'Do three nodes work with real clients while nodes fail?',
      guards: ['src/raft', 'src/controller', 'src/replication', 'src/metadata'],
      inTurn: { '': 300 },
      load: 'cpu',
    },
    ordinary: {
      question: 'Do running applications fare at least as well as with Kafka on an ordinary day?',
      guards: ['src/health', 'src/repair', 'src/controller', 'src/broker', 'src/cli/node'],
      gate: { '': 300 },
      inTurn: { '--long': 1500 },
      load: 'cpu',
    },
    reconnects: {
      question: 'Do old and new clients continue after all nodes restart, or come back empty?',
      guards: ['src/server', 'src/broker', 'src/metadata'],
      short: { '': 100 },
      inTurn: { '--minutes 4': 330 },
      load: 'waits',
    },
    failover: {
      question: 'Does a fault of a node, disk or link harm default clients no more than on Kafka?',
      guards: ['src/health', 'src/peers', 'src/controller', 'src/replication', 'test/bench/sick'],
      short: { '--only isolated,burst-pause --seed 1 --count 1': 120 },
      inTurn: { '--rows': 1200, '--seed $SEED --minutes 5': 480, '--lasting --seed $SEED --minutes 5': 600 },
      load: 'cpu',
    },
    mistakes: {
      question: "Do committed records survive an operator's mistakes?",
      guards: ['src/raft', 'src/repair', 'src/cli/node', 'src/cli/recovery', 'storage/directory', 'storage/set-aside'],
      short: { '': 120 },
      inTurn: { '--long': 1200 },
      load: 'cpu',
    },
    damage: {
      question: "Do committed records survive one node's damaged files and wrong clock, and is that node repaired?",
      guards: ['storage', 'src/repair'],
      short: { '': 100 },
      inTurn: { '--long': 1800 },
      load: 'cpu',
    },
    power: {
      question: 'Does a power failure of any or all nodes lose no acknowledged record, offset or transaction?',
      guards: ['storage', 'src/replication', 'src/raft'],
      gate: { '--only one,three,failed-sync,closed-file,full-disk --cuts 6 --seed $SEED': 130 },
      long: { '--minutes 3 --seed $SEED': 300 },
      inTurn: {
        '--only one,three --minutes 3 --seed $SEED --on-disk': 260,
        '--only one,three --minutes 3 --seed $SEED --kill': 260,
      },
      load: 'cpu',
    },
    mixed: {
      question: 'Do Ottla and Kafka nodes form one cluster?',
      guards: ['protocol', 'src/raft', 'src/controller', 'src/metadata', 'src/replication'],
      gate: { '--only c2 --short': 280 },
      inTurn: { '': 1200 },
      load: 'cpu',
    },
    lifecycle: {
      question: 'Can the command upgrade, grow, repair and shrink a cluster under load?',
      guards: [
        'src/planner',
        'src/tools/balance',
        'src/cli/admin/nodes',
        'src/cli/admin/moves',
        'src/controller',
        'protocol/ottla',
      ],
      short: { '--no-upgrade --only grow,balance,voter,remove': 120 },
      inTurn: { '': 480, '--kafka': 480 },
      load: 'cpu',
    },
    upgrades: {
      script: 'compat',
      question: 'Do nodes of the oldest and the previous release roll to this version and back, under load?',
      guards: ['protocol', 'src/controller', 'src/health', 'src/metadata', 'src/raft', 'test/compat/lifecycle'],
      long: { [UPGRADE]: 150, [`${UPGRADE} --from ${PREVIOUS_RELEASE}`]: 150 },
      // A leader that stops drops a follower that is half a second late, and the suite allows no short ISR.
      load: 'alone',
    },
    tools: {
      question: "Do Kafka's cluster tools work?",
      guards: ['src/handlers', 'src/controller'],
      inTurn: { '': 720 },
      load: 'cpu',
    },
    chaos: {
      script: 'chaos',
      question: 'Do real processes and clients keep their promises under faults?',
      guards: [...NODES, 'test/chaos'],
      short: { '--minutes 0.5 --seed $SEED': 90 },
      long: { '--minutes 2 --seed $SEED': 180 },
      load: 'cpu',
    },
    soak: {
      script: 'soak',
      question: 'Do memory, descriptors and files stay level while clients, groups and topics come and go?',
      guards: ['src/server', 'src/runtime', 'src/coordinator', 'src/replication', 'storage/producers', 'test/soak'],
      short: { '--seed $SEED': 110 },
      long: { '--mutants': 400 },
      inTurn: { '--minutes 6 --seed $SEED': 420 },
      load: 'cpu',
    },
  },
  security: {
    security: {
      question: 'Do TLS, SASL, ACLs and quotas work with real clients, tools and clusters?',
      guards: ['src/security', 'docs/operate/security.md', 'docs/operate/tls.md'],
      short: { '--only clients,tools,embedded,guide,cluster': 130 },
      inTurn: { '': 420 },
      load: 'cpu',
    },
    setups: {
      question: 'Do key stores, JAAS files and OAuth key sets mean the same as in Kafka?',
      guards: ['src/security', 'src/config', 'src/cli/container'],
      gate: { '--only jaas,oauth,sasl': 30 },
      inTurn: { '': 180 },
      load: 'cpu',
    },
    chains: {
      question: 'Does TLS refuse the certificate chains that Java refuses?',
      guards: ['src/runtime/x509', 'src/security/tls'],
      gate: { '': 20 },
      inTurn: { '--long': 200 },
      load: 'cpu',
    },
  },
  stores: {
    'object-store': {
      question: 'Does the S3 client behave the same on SeaweedFS, MinIO and Garage, and choose the right hosts?',
      guards: ['src/object-store'],
      short: { minio: 45 },
      inTurn: { '': 180 },
      load: 'waits',
    },
    'tiered-cluster': {
      folder: 'compat/tiered/cluster',
      question: 'Is a tiered topic complete while nodes and the store fail, and is its bucket emptied afterwards?',
      guards: ['src/tiered', 'src/object-store'],
      short: { '--short --server minio --only failures': 90 },
      inTurn: { '': 300 },
      load: 'cpu',
    },
    tiered: {
      question: "Does tiered storage answer like Kafka's, and write the same metadata and indexes?",
      guards: ['src/tiered'],
      inTurn: { '': 240 },
      load: 'cpu',
    },
    backup: {
      question: 'Does a lost cluster or a deleted topic come back from its backup?',
      guards: [
        'src/tools/backup',
        'src/tools/restore',
        'src/tools/transfer',
        'src/cli/restore',
        'src/cli/admin/backup',
        'src/copies',
      ],
      short: { '': 160 },
      inTurn: { '--long': 480, '--kafka --only state,lost-cluster,streams': 360 },
      load: 'cpu',
    },
    mirror: {
      question: 'Do transactions and Kafka Streams continue exactly on a promoted mirror of Apache Kafka?',
      guards: ['src/tools/mirror', 'src/tools/transfer', 'src/cli/admin/mirror', 'src/copies'],
      short: { '': 100 },
      inTurn: { '--long': 420 },
      load: 'cpu',
    },
  },
  services: {
    platforms: {
      question: "Does the package work on Bun, Deno and Windows' Node.js, and in bundled programs?",
      guards: ['package.json', 'rolldown.config.mjs', 'protocol/records', 'storage/system', 'src/runtime'],
      short: {
        "--match=round-trip --match=restart --match=tls --match=command-start --match='test with' --match=permissions --match='import.mjs esm' --match='webpack require' --match=decoders --match='deleted topic'": 220,
      },
      inTurn: { '': 600 },
      load: 'cpu',
    },
    cli: {
      question: 'Do the commands for topics, groups and users, and `apply`, work with Apache Kafka?',
      guards: ['src/cli/admin', 'src/cli/connection', 'src/kafka-client', 'src/tools/apply'],
      short: { '--short': 160 },
      inTurn: { '': 360 },
      load: 'cpu',
    },
    chart: {
      question: 'Does the Helm chart render valid objects and node options?',
      guards: ['deploy/helm', 'src/cli/container'],
      short: { '': 60 },
      inTurn: { '--long': 120 },
      load: 'cpu',
    },
    check: {
      question: 'Does `ottla check` give real consumers the right verdict?',
      guards: ['src/testing/check', 'src/cli/check'],
      short: { '': 280 },
      inTurn: { '--long': 900 },
      load: 'all-cpus',
    },
    controls: {
      question: 'Do faults work from JavaScript, Python and Java, and do the fixtures for pytest and JUnit run?',
      guards: ['src/testing/controls', 'docs/testing/http-controls.md'],
      short: { '': 80 },
      inTurn: { '--kafka': 120 },
      load: 'cpu',
    },
    registry: {
      question: 'Does the schema registry answer like others, and work with real serializers?',
      guards: ['src/services/registry', 'src/serde'],
      short: { '--only answers,topic,serializers,avro,protobuf,protoc': 120 },
      inTurn: { '': 240 },
      load: 'cpu',
    },
    'registry-nodes': {
      question: 'Does a failover of the registry lose or repeat an id?',
      guards: ['src/services/registry'],
      inTurn: { '': 120 },
      load: 'cpu',
    },
    console: {
      question: 'Does each task of the console work in a browser, without findings of axe?',
      guards: ['web', 'src/services/console', 'src/services/http'],
      gate: { '--only pages': 20 },
      short: { "--only shop --match 'avro: a payment'": 70 },
      inTurn: { '': 600, '--kafka': 600 },
      load: 'cpu',
    },
    spreadsheets: {
      question: 'Do files keep their types to and from pandas, DuckDB and LibreOffice?',
      guards: ['src/serde/files'],
      inTurn: { '': 120 },
      load: 'cpu',
    },
    doctor: {
      question: 'Does `ottla doctor` understand Apache Kafka and broken containers?',
      guards: ['src/tools/doctor', 'src/cli/doctor'],
      inTurn: { '': 180 },
      load: 'waits',
      hasFixedPorts: true,
    },
    incidents: {
      question: 'Do the doctor and the Health page name the cause of an incident, and does their advice work?',
      guards: ['src/tools/doctor', 'src/cli/doctor'],
      short: { '--only dead-node,two-dead-nodes,wiped-node,stuck-consumer': 90 },
      inTurn: { '--browser': 600 },
      load: 'waits',
    },
    monitoring: {
      question: 'Do the dashboard and the alerts work with Prometheus?',
      guards: ['src/services/metrics', 'config/grafana-dashboard.json', 'config/prometheus-alerts.yml'],
      inTurn: { '': 300 },
      load: 'waits',
    },
    telemetry: {
      question: 'Do the metrics of real clients arrive?',
      guards: ['src/telemetry'],
      inTurn: { '': 90 },
      load: 'waits',
    },
  },
  system: {
    'slow-crash': {
      script: 'crash',
      question: 'Does a broker that is killed on a stalled disk recover every acknowledged record?',
      guards: ['storage', 'test/crash'],
      inTurn: { '--minutes 2 --seed $SEED --slow-disk': 180 },
      load: 'cpu',
    },
    'slow-chaos': {
      script: 'chaos',
      question: 'Do real processes keep their promises while disks stall?',
      guards: ['storage', 'test/chaos'],
      inTurn: { '--minutes 4 --seed $SEED --slow-disk': 330 },
      load: 'all-cpus',
    },
    slow: {
      question: 'Do other clients wait for a slow disk, a slow name server or a large batch?',
      guards: ['storage', 'src/runtime', 'src/replication'],
      inTurn: { '': 1650, '--mode queued --only stall,stall-only-disk,fsfreeze': 360 },
      load: 'alone',
    },
    copies: {
      question: 'Are copies of slow sources complete?',
      guards: ['src/tools/backup', 'src/tools/mirror', 'src/tools/transfer'],
      inTurn: { '': 300 },
      load: 'cpu',
    },
    memory: {
      question: 'Do default options fit into 512 MB of memory, also if a parent cgroup has the limit?',
      guards: ['src/runtime', 'src/server', 'storage/journal', 'storage/producers'],
      inTurn: { '': 280, '--parent --only defaults': 80 },
      load: 'alone',
    },
    closed: {
      question: 'Can another machine connect, or another user read files, after any documented start?',
      guards: [
        'config',
        'docker',
        'deploy/systemd',
        'src/cli/node',
        'src/cli/container',
        'src/config',
        'src/security',
        'src/services/http',
      ],
      gate: { '': 90 },
      load: 'cpu',
    },
    image: {
      question: "Do the image's users and name lookups work, also with an old glibc?",
      guards: ['Dockerfile', 'docker'],
      inTurn: { '': 120 },
      load: 'cpu',
    },
    production: {
      question: 'Does the page on `ottla cluster init` lead to a secured cluster that keeps every record?',
      guards: ['deploy/systemd', 'docs/operate/production.md', 'src/cli/setup'],
      short: { '': 180 },
      load: 'cpu',
    },
    operations: {
      question: 'Do the runbook and the systemd unit work?',
      guards: ['deploy/systemd', 'docs/operate/operations.md'],
      inTurn: { '': 300 },
      load: 'cpu',
    },
  },
  kubernetes: {
    kubernetes: {
      question: 'Does the chart keep every record while pods are replaced, upgraded, added and removed?',
      guards: ['deploy/helm', 'src/cli/container'],
      inTurn: { '': 1200 },
      load: 'all-cpus',
    },
  },
  docker: {
    docker: {
      question: 'Do the container image and Docker Compose work?',
      guards: [
        'Dockerfile',
        'docker',
        'docker-compose.yml',
        'docker-compose.secure.yml',
        'src/cli/container',
        'docs/operate/docker.md',
      ],
      short: { '--short --no-pull': 400 },
      inTurn: { $NO_PULL: 900 },
      load: 'cpu',
      hasFixedPorts: true,
    },
  },
  tests: {
    unit: {
      script: 'test',
      question: 'Does a function, a machine or an API behave as specified?',
      guards: [...SOURCE, 'test', 'docs', 'config', 'README.md', 'CHANGELOG.md', 'package.json'],
      gate: { '': 150 },
      inTurn: { '--new-seeds': 130 },
      load: 'first',
    },
    'slow-tests': {
      script: 'test:all',
      question: 'Do the tests pass that start nodes and processes?',
      guards: [...SOURCE, 'test/src', 'test/storage', 'test/releases', 'test/support'],
      short: { '--slow $NEW_SEEDS': 900 },
      load: 'all-cpus',
    },
  },
}

export interface Suite extends SuiteRow {
  readonly name: string
  readonly part: string
}

export const SUITES: readonly Suite[] = Object.entries(PARTS).flatMap(([part, rows]) =>
  Object.entries(rows).map(([name, row]) => ({ ...row, name, part })),
)

/** Returns the folder of a suite of `compat`, relative to test/. */
export const folderOf = ({ name, folder = `compat/${name}` }: Suite) => folder
