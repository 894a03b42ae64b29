/** The table of suites. `.ci/run`, `npm run compat`, the GitHub workflows and the manual's list all come from it. */
import { PREVIOUS_RELEASE } from '../releases/commits.js'
import type { Load } from './runner/schedule.js'

export interface SuiteRow {
  /** The npm script. Default: `compat` with the suite's name. */
  readonly script?: string
  /** For a suite of `compat`: the folder of its main.ts, relative to test/. Default: its name in compat/. */
  readonly folder?: string
  readonly question: string
  /**
   * The `sh` arguments of each command in the suite's short form. $SEED expands to the first seed. $NEW_SEEDS and
   * $NO_PULL expand to the flags with those names if they were given. A suite without a short form runs only with
   * --long.
   */
  readonly short?: readonly string[]
  /** The arguments of each command in the long form, written as in `short`. Default: one command without arguments. */
  readonly long?: readonly string[]
  /**
   * The time budget in seconds for the longest command of the short form, while other suites run too. For a suite with
   * the load 'background', which gets the CPU last, the budget counts CPU time.
   */
  readonly budget?: number
  readonly load: Load
  /** True if the suite uses the fixed ports of the manual or the compose files. Only one such suite runs at a time. */
  readonly hasFixedPorts?: boolean
}

/** The suites of each part. The GitHub workflows have a job for each part. */
export const PARTS: Readonly<Record<string, Readonly<Record<string, SuiteRow>>>> = {
  package: {
    lint: {
      script: 'lint',
      question: 'Is all code formatted, and free of what the linter finds?',
      short: [''],
      budget: 20,
      load: 'first',
    },
    readme: {
      question: 'Do the commands in the README work?',
      short: [''],
      budget: 10,
      load: 'waits',
      hasFixedPorts: true,
    },
    install: {
      folder: 'install',
      question: 'Does the package work in other projects, with their test runners and compilers?',
      short: ["'git URL' 'the tarball on' untested refusal nodenext 'Jest, CommonJS' forks Mocha node:test"],
      budget: 200,
      load: 'cpu',
    },
    tutorials: {
      question: "Do the README's test and the tutorials work word for word?",
      short: [''],
      budget: 120,
      load: 'cpu',
      hasFixedPorts: true,
    },
    examples: {
      question: 'Do the projects in `examples/` work?',
      short: [''],
      long: ['--install'],
      budget: 40,
      load: 'cpu',
      hasFixedPorts: true,
    },
    wheel: {
      question: 'Does the wheel work in empty virtual environments, and do ruff and mypy accept the Python files?',
      short: [''],
      budget: 40,
      load: 'cpu',
    },
    manual: {
      question: "Do the examples for test runners and for Confluent's client work, and 200 test files in parallel?",
      short: [
        'docs/testing/runners.md docs/testing/brokers.md docs/testing/schemas.md docs/testing/faults.md ' +
          'docs/testing/check.md docs/testing/speed.md docs/use/transactions.md',
      ],
      budget: 50,
      load: 'cpu',
    },
  },
  simulator: {
    'simulated-tests': {
      script: 'test:all',
      question: 'Do the slow tests pass that need no real time?',
      short: ['--simulated'],
      long: ['--simulated $NEW_SEEDS'],
      budget: 200,
      load: 'background',
    },
    sim: {
      script: 'sim',
      question: 'Does a cluster keep its promises under any combination of faults?',
      short: ['--seed $SEED --runs 20 --brief'],
      long: ['--seed $SEED --runs 200 --brief'],
      budget: 130,
      load: 'background',
    },
    'sim-moves': {
      script: 'sim',
      question: 'Does every planned leader move keep every accepted record?',
      short: ['--moves yes --seed $SEED --runs 16 --brief'],
      long: ['--moves yes --seed $SEED --runs 500 --brief'],
      budget: 60,
      load: 'background',
    },
    'sim-sick': {
      script: 'sim',
      question: 'Does a cluster go on while one node or link is sick?',
      short: ['--sick yes --seed $SEED --runs 48 --brief'],
      long: ['--sick yes --seed $SEED --runs 1000 --brief'],
      budget: 60,
      load: 'background',
    },
    'sim-mutants': {
      script: 'sim',
      question: 'Can the simulator still find bugs?',
      short: ['--mutants --every 4'],
      long: ['--mutants'],
      budget: 120,
      load: 'background',
    },
    'sim-backup': {
      script: 'sim:backup',
      question: 'Does each successful backup restore what the source had?',
      short: ['--from $SEED --runs 10', '--mutants --every 4'],
      long: ['--from $SEED --runs 300', '--mutants'],
      budget: 20,
      load: 'background',
    },
    'sim-mirror': {
      script: 'sim:mirror',
      question: 'Does a promoted mirror have what its source had?',
      short: ['--from $SEED --runs 12', '--episode restore --from $SEED --runs 3', '--mutants --every 5'],
      long: ['--from $SEED --runs 200', '--episode restore --from $SEED --runs 50', '--mutants'],
      budget: 30,
      load: 'background',
    },
  },
  protocol: {
    vectors: {
      script: 'vectors',
      question: "Are messages and records encoded like Kafka's?",
      short: ['test/vectors/messages.jsonl.gz test/vectors/records.jsonl.gz'],
      long: ['test/vectors/messages.jsonl.gz test/vectors/records.jsonl.gz'],
      budget: 5,
      load: 'background',
    },
    crash: {
      script: 'crash',
      question: 'Does a killed broker recover every acknowledged record?',
      short: ['--rounds 12'],
      long: ['--rounds 60'],
      budget: 20,
      load: 'cpu',
    },
    fuzz: {
      script: 'fuzz',
      question: 'Does a broker survive invalid input?',
      short: ['--frames 50000'],
      long: ['--frames 500000'],
      budget: 30,
      load: 'cpu',
    },
    ask: { question: "Are responses equal to Kafka's?", short: ['--short'], budget: 60, load: 'cpu' },
    disk: {
      question: "Can Kafka read our files, and can we read Kafka's?",
      short: ['--short'],
      budget: 40,
      load: 'cpu',
    },
    costs: {
      question: 'Does a request stay within its budget of system calls, hand-overs and copies?',
      short: [''],
      budget: 30,
      load: 'alone',
    },
    assignors: { question: "Do the assignors return the results of Kafka's classes?", load: 'cpu' },
  },
  clients: {
    clients: {
      folder: 'compat/suites',
      question: 'Do real clients work?',
      short: ['--only kafkajs,platformatic,kcat,confluent,franz-go'],
      budget: 70,
      load: 'cpu',
    },
    upstream: { question: "Do the clients' own test suites pass?", load: 'all-cpus', hasFixedPorts: true },
    groups: {
      question: "Do all group types work with Kafka's clients, tools, directories and nodes?",
      short: ['--only tools,failures'],
      budget: 100,
      load: 'cpu',
    },
    streams: { question: 'Are the results of Kafka Streams exact while nodes fail?', load: 'cpu' },
    connect: {
      question: 'Do Kafka Connect, MirrorMaker 2 and Debezium copy each record once while they and nodes fail?',
      load: 'cpu',
    },
    processors: { question: 'Do Spark and Flink continue while they and nodes fail?', load: 'cpu' },
  },
  clusters: {
    cluster: { question: 'Do three nodes work with real clients while nodes fail?', load: 'cpu' },
    ordinary: {
      question: 'Do running applications fare at least as well as with Kafka on an ordinary day?',
      short: [''],
      long: ['--long'],
      budget: 300,
      load: 'cpu',
    },
    reconnects: {
      question: 'Do old and new clients continue after all nodes restart, or come back empty?',
      short: [''],
      long: ['--runs 20'],
      budget: 90,
      load: 'waits',
    },
    failover: {
      question: 'Does a fault of a node, disk or link harm default clients no more than on Kafka?',
      short: ['--only isolated,burst-pause --seed 1 --count 1'],
      long: ['--rows', '--seed $SEED --count 10', '--lasting --seed $SEED --count 4'],
      budget: 120,
      load: 'cpu',
    },
    mistakes: {
      question: "Do committed records survive an operator's mistakes, and rolling upgrades?",
      short: [''],
      long: ['--long'],
      budget: 100,
      load: 'cpu',
    },
    damage: {
      question: "Do committed records survive one node's damaged files and wrong clock, and is that node repaired?",
      short: [''],
      long: ['--long'],
      budget: 80,
      load: 'cpu',
    },
    power: {
      question: 'Does a power failure of any or all nodes lose no acknowledged record, offset or transaction?',
      short: ['--only one,three,failed-sync,closed-file,full-disk --cuts 6 --seed $SEED'],
      long: ['--cuts 100 --seed $SEED', '--only one,three --cuts 24 --seed $SEED --on-disk'],
      budget: 120,
      load: 'cpu',
    },
    mixed: {
      question: 'Do Ottla and Kafka nodes form one cluster?',
      short: ['--only c2 --short'],
      budget: 130,
      load: 'cpu',
    },
    lifecycle: {
      question: 'Can the command upgrade, grow, repair and shrink a cluster under load?',
      short: ['--no-upgrade --only grow,balance,voter,remove'],
      long: ['', `--from ${PREVIOUS_RELEASE}`, '--kafka'],
      budget: 70,
      load: 'cpu',
    },
    tools: { question: "Do Kafka's cluster tools work?", load: 'cpu' },
    chaos: {
      script: 'chaos',
      question: 'Do real processes and clients keep their promises under faults?',
      short: ['--minutes 0.5 --seed $SEED'],
      long: ['--minutes 2 --seed $SEED'],
      budget: 90,
      load: 'cpu',
    },
    soak: {
      script: 'soak',
      question: 'Do memory, descriptors and files stay level while clients, groups and topics come and go?',
      short: ['--seed $SEED'],
      long: ['--seed $SEED', '--mutants', '--minutes 6 --seed $SEED'],
      budget: 60,
      load: 'cpu',
    },
  },
  security: {
    security: {
      question: 'Do TLS, SASL, ACLs and quotas work with real clients, tools and clusters?',
      short: ['--only clients,tools,embedded,guide,cluster'],
      budget: 130,
      load: 'cpu',
    },
    setups: {
      question: 'Do key stores, JAAS files and OAuth key sets mean the same as in Kafka?',
      short: ['--only jaas,oauth,sasl'],
      budget: 20,
      load: 'cpu',
    },
    chains: {
      question: 'Does TLS refuse the certificate chains that Java refuses?',
      short: [''],
      long: ['--long'],
      budget: 20,
      load: 'cpu',
    },
  },
  stores: {
    'object-store': {
      question: 'Does the S3 client behave the same on SeaweedFS, MinIO and Garage, and choose the right hosts?',
      short: ['minio'],
      budget: 30,
      load: 'waits',
    },
    'tiered-cluster': {
      folder: 'compat/tiered/cluster',
      question: 'Is a tiered topic complete while nodes and the store fail, and is its bucket emptied afterwards?',
      short: ['--short --server minio --only failures'],
      budget: 90,
      load: 'cpu',
    },
    tiered: {
      question: "Does tiered storage answer like Kafka's, and write the same metadata and indexes?",
      load: 'cpu',
    },
    backup: {
      question: 'Does a lost cluster or a deleted topic come back from its backup?',
      short: [''],
      long: ['--long', '--kafka --only state,lost-cluster,streams'],
      budget: 90,
      load: 'cpu',
    },
    mirror: {
      question: 'Do transactions and Kafka Streams continue exactly on a promoted mirror of Apache Kafka?',
      short: [''],
      long: ['--long'],
      budget: 80,
      load: 'cpu',
    },
  },
  services: {
    platforms: {
      question: "Does the package work on Bun, Deno and Windows' Node.js, and in bundled programs?",
      short: [
        "--match=round-trip --match=restart --match=tls --match=command-start --match='test with' " +
          "--match=permissions --match='import.mjs esm' --match='webpack require' --match=decoders " +
          "--match='deleted topic'",
      ],
      budget: 120,
      load: 'cpu',
    },
    cli: {
      question: 'Do the commands for topics, groups and users work with Apache Kafka?',
      short: ['--short'],
      budget: 70,
      load: 'cpu',
    },
    chart: {
      question: 'Does the Helm chart render valid objects and node options?',
      short: [''],
      long: ['--long'],
      budget: 30,
      load: 'cpu',
    },
    check: {
      question: 'Does `ottla check` give real consumers the right verdict?',
      short: [''],
      long: ['--long --runs 5'],
      budget: 180,
      load: 'all-cpus',
    },
    controls: {
      question: 'Do faults work from JavaScript, Python and Java, and do the fixtures for pytest and JUnit run?',
      short: [''],
      long: ['', '--kafka'],
      budget: 40,
      load: 'cpu',
    },
    registry: {
      question: 'Does the schema registry answer like others, and work with real serializers?',
      short: ['--only answers,topic,serializers,avro,protobuf,protoc'],
      budget: 55,
      load: 'cpu',
    },
    'registry-nodes': { question: 'Does a failover of the registry lose or repeat an id?', load: 'cpu' },
    console: {
      question: 'Does each task of the console work in a browser, without findings of axe?',
      short: ["--only shop --match 'avro: a payment'", '--only pages'],
      long: ['', '--kafka'],
      budget: 45,
      load: 'cpu',
    },
    spreadsheets: { question: 'Do files keep their types to and from pandas, DuckDB and LibreOffice?', load: 'cpu' },
    doctor: {
      question: 'Does `ottla doctor` understand Apache Kafka and broken containers?',
      load: 'waits',
      hasFixedPorts: true,
    },
    incidents: {
      question: 'Do the doctor and the Health page name the cause of an incident, and does their advice work?',
      short: ['--only dead-node,two-dead-nodes,wiped-node,stuck-consumer'],
      long: ['--browser'],
      budget: 120,
      load: 'waits',
    },
    monitoring: { question: 'Do the dashboard and the alerts work with Prometheus?', load: 'waits' },
    telemetry: { question: 'Do the metrics of real clients arrive?', load: 'waits' },
  },
  system: {
    'slow-crash': {
      script: 'crash',
      question: 'Does a broker that is killed on a stalled disk recover every acknowledged record?',
      long: ['--rounds 30 --slow-disk'],
      load: 'cpu',
    },
    'slow-chaos': {
      script: 'chaos',
      question: 'Do real processes keep their promises while disks stall?',
      long: ['--minutes 4 --seed $SEED --slow-disk'],
      load: 'all-cpus',
    },
    slow: {
      question: 'Do other clients wait for a slow disk, a slow name server or a large batch?',
      long: ['', '--mode queued --only stall,stall-only-disk,fsfreeze'],
      load: 'alone',
    },
    copies: { question: 'Are copies of slow sources complete?', load: 'cpu' },
    memory: {
      question: 'Do default options fit into 512 MB of memory, also if a parent cgroup has the limit?',
      long: ['', '--parent --only defaults'],
      load: 'alone',
    },
    closed: {
      question: 'Can another machine connect, or another user read files, after any documented start?',
      short: [''],
      budget: 40,
      load: 'cpu',
    },
    image: { question: "Do the image's users and name lookups work, also with an old glibc?", load: 'cpu' },
    operations: { question: 'Do the runbook and the systemd unit work?', load: 'cpu' },
  },
  kubernetes: {
    kubernetes: {
      question: 'Does the chart keep every record while pods are replaced, upgraded, added and removed?',
      load: 'all-cpus',
    },
  },
  docker: {
    docker: {
      question: 'Do the container image and Docker Compose work?',
      short: ['--short --no-pull'],
      long: ['$NO_PULL'],
      budget: 180,
      load: 'cpu',
      hasFixedPorts: true,
    },
  },
  tests: {
    unit: {
      script: 'test',
      question: 'Does a function, a machine or an API behave as specified?',
      short: [''],
      long: ['$NEW_SEEDS'],
      budget: 90,
      load: 'first',
    },
    'slow-tests': {
      script: 'test:all',
      question: 'Do the tests pass that start nodes and processes?',
      short: ['--slow'],
      long: ['--slow $NEW_SEEDS'],
      budget: 480,
      load: 'all-cpus',
    },
  },
}

export const SUITES: readonly (SuiteRow & { readonly name: string; readonly part: string })[] = Object.entries(
  PARTS,
).flatMap(([part, rows]) => Object.entries(rows).map(([name, row]) => ({ ...row, name, part })))
