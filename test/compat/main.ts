import { parseArgs } from 'node:util'
import { attachToBroker, type StartedBroker, startKafka, startOttla } from './broker.js'
import { cacheDirectory } from './cache.js'
import { endAllProcesses } from './process.js'
import type { CheckResult, Suite } from './suite.js'
import { confluentSuite } from './suites/confluent.js'
import { franzGoSuite } from './suites/franz-go.js'
import { kafkaToolsSuite } from './suites/kafka-tools.js'
import { kafkajsSuite } from './suites/kafkajs.js'
import { kcatSuite } from './suites/kcat.js'
import { platformaticSuite } from './suites/platformatic.js'

const suites: readonly Suite[] = [
  // The longest suite first, because the others run at the same time.
  kafkaToolsSuite,
  kafkajsSuite,
  platformaticSuite,
  kcatSuite,
  confluentSuite,
  franzGoSuite,
]

const usage = `npm run compat -- [options]
npm run compat -- ask         compares responses of Ottla and Apache Kafka
npm run compat -- assignors   compares the assignors with the classes of Apache Kafka
npm run compat -- chart       renders the Helm chart with many values, and validates the results
npm run compat -- cli         runs the commands for topics, groups and users against Apache Kafka
npm run compat -- cluster     tests three nodes with clients while nodes fail
npm run compat -- connect     tests Kafka Connect and MirrorMaker 2 while workers and nodes fail
npm run compat -- controls    injects the same faults from JavaScript, Python and Java
npm run compat -- costs       counts system calls, hand-overs to threads and copied bytes per request
npm run compat -- disk        exchanges data directories between Ottla and Apache Kafka
npm run compat -- docker      tests the container image, Docker Compose and Testcontainers
npm run compat -- doctor      tests ottla doctor with Apache Kafka and with containers
npm run compat -- examples    runs the projects in examples/
npm run compat -- groups      tests all group types: tools, migration, directories, mixed clusters, failures
npm run compat -- image       tests the users and name lookups of the image without Docker, also with an old glibc
npm run compat -- install     installs the package into projects with test runners and TypeScript, on each Node.js
npm run compat -- kubernetes  tests the Helm chart on a real API server and kubelets
npm run compat -- lifecycle   upgrades, grows, repairs and shrinks a cluster under load; also one of Apache Kafka
npm run compat -- backup      interrupts backups, and restores clusters and a Streams application; also from Apache Kafka
npm run compat -- manual      runs the examples of the manual, and 200 test files in parallel
npm run compat -- memory      tests a node with 512 MB of memory, large requests and many offsets
npm run compat -- chains      compares the verdicts on generated certificate chains with Java's
npm run compat -- mirror      mirrors Apache Kafka under load, kills it, promotes, and continues a Streams application
npm run compat -- mistakes    makes the mistakes of operators, and checks that no committed record is lost
npm run compat -- mixed       tests clusters with nodes of Ottla and Apache Kafka
npm run compat -- registry    compares the schema registry with others, and tests it with serializers
npm run compat -- registry-nodes  registers schemas on three nodes while they fail
npm run compat -- console     tests the web console in Chromium
npm run compat -- telemetry   lets a Java client and librdkafka push their metrics
npm run compat -- monitoring  tests the dashboard and the alerts with Prometheus
npm run compat -- object-store  tests the S3 client with SeaweedFS, MinIO and Garage
npm run compat -- operations  runs docs/operate/operations.md on machines with systemd
npm run compat -- platforms   runs the packed tarball on Bun, Deno and other runtimes, and with bundlers
npm run compat -- processors  copies topics with Spark and Flink while they and a node fail
npm run compat -- readme      tests the commands and quick-starts in the README
npm run compat -- security    tests TLS, SASL, ACLs and quotas with clients, tools and clusters
npm run compat -- setups      compares what Ottla and Apache Kafka do with TLS stores, JAAS files and OAuth key sets
npm run compat -- slow        measures how long clients wait beside slow disks, slow lookups and large batches
npm run compat -- spreadsheets  exchanges files with pandas, DuckDB and LibreOffice; --keep FOLDER keeps them
npm run compat -- streams     tests a Kafka Streams application while nodes fail
npm run compat -- tiered      compares tiered storage with that of Apache Kafka
npm run compat -- tiered-cluster  tests a tiered topic with clients while three nodes and an S3 server fail
npm run compat -- tools       tests Kafka's tools for clusters with three nodes of Ottla
npm run compat -- tutorials   follows the README's test and the tutorials in empty folders
npm run compat -- upstream    runs the clients' own test suites and compares the results with Apache Kafka

The first form tests a broker with real clients and Apache Kafka's tools. By default it starts an Ottla.

  --bootstrap HOST:PORT   test a running broker
  --kafka                 test Apache Kafka, to validate the checks themselves
  --override NAME=VALUE   set an option of the started broker (repeatable)
  --only A,B              only run these suites
  --match TEXT            only run checks whose name contains TEXT
  --jobs N                run N suites at a time (default 2)
  --install               only install what the suites need
  --list                  list the suites

Everything is installed into ${cacheDirectory}. Set OTTLA_COMPAT to use another folder.
`

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      bootstrap: { type: 'string' },
      kafka: { type: 'boolean', default: false },
      override: { type: 'string', multiple: true, default: [] },
      only: { type: 'string' },
      match: { type: 'string', default: '' },
      jobs: { type: 'string', default: '2' },
      install: { type: 'boolean', default: false },
      list: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  if (values.list) {
    for (const suite of suites) process.stdout.write(`${suite.name.padEnd(14)}${suite.about}\n`)
    return 0
  }
  const chosen = choose(values.only)
  for (const suite of chosen) await suite.install()
  if (values.install) return 0
  const options = { overrides: values.override }
  const broker = await (values.bootstrap !== undefined
    ? attachToBroker(values.bootstrap)
    : values.kafka
      ? startKafka(options)
      : startOttla(options))
  const interrupt = () => {
    endAllProcesses()
    void broker.stop().finally(() => process.exit(130))
  }
  process.once('SIGINT', interrupt)
  process.once('SIGTERM', interrupt)
  try {
    return await runSuites(broker, chosen, values.match, Number(values.jobs))
  } finally {
    process.off('SIGINT', interrupt)
    process.off('SIGTERM', interrupt)
    await broker.stop()
  }
}

function choose(only: string | undefined): readonly Suite[] {
  if (only === undefined) return suites
  return only.split(',').map(name => {
    const suite = suites.find(one => one.name === name)
    if (suite === undefined)
      throw new Error(`unknown suite ${name}; there are ${suites.map(one => one.name).join(', ')}`)
    return suite
  })
}

async function runSuites(
  broker: StartedBroker,
  chosen: readonly Suite[],
  match: string,
  jobs: number,
): Promise<number> {
  process.stdout.write(`${broker.name} at ${broker.bootstrap}\n`)
  const startedAt = Date.now()
  const run = Math.random().toString(36).slice(2, 8)
  const results: CheckResult[] = []
  const waiting = [...chosen]
  const worker = async () => {
    for (let suite = waiting.shift(); suite !== undefined; suite = waiting.shift()) {
      const { name } = suite
      const report = (result: Omit<CheckResult, 'suite'>) => {
        const whole = { suite: name, ...result }
        results.push(whole)
        print(whole)
      }
      const context = { bootstrap: broker.bootstrap, prefix: `${name}-${run}-`, match, report }
      try {
        await suite.run(context)
      } catch (error) {
        report({ check: 'the suite runs to the end', tookMs: 0, error: String(error) })
      }
    }
  }
  await Promise.all(Array.from({ length: Math.max(1, jobs) }, worker))
  const failed = results.filter(result => result.error !== undefined)
  if (failed.length > 0) {
    process.stdout.write('\nfailed:\n')
    for (const result of failed) process.stdout.write(`  ${result.suite}: ${result.check}\n`)
    if (broker.logFile !== undefined) process.stdout.write(`broker log: ${broker.logFile}\n`)
  }
  const seconds = ((Date.now() - startedAt) / 1000).toFixed(0)
  process.stdout.write(`\n${results.length - failed.length} passed, ${failed.length} failed (${seconds} s)\n`)
  return failed.length > 0 || results.length === 0 ? 1 : 0
}

function print(result: CheckResult): void {
  const mark = result.error === undefined ? 'ok  ' : 'FAIL'
  process.stdout.write(`${mark} ${result.suite}: ${result.check} (${result.tookMs} ms)\n`)
  if (result.error !== undefined) process.stdout.write(`${result.error.replace(/^/gm, '       ')}\n`)
}

type AreaMain = (args: readonly string[]) => Promise<number>

/** Commands with their own options: `npm run compat -- ask ...`. Loading all of them would take seconds. */
const areas: Readonly<Record<string, () => Promise<AreaMain>>> = {
  ask: async () => (await import('./ask/main.js')).askMain,
  assignors: async () => (await import('./assignors/main.js')).assignorsMain,
  cli: async () => (await import('./cli/main.js')).cliMain,
  cluster: async () => (await import('./cluster/main.js')).clusterMain,
  connect: async () => (await import('./connect/main.js')).connectMain,
  console: async () => (await import('./console/main.js')).consoleMain,
  controls: async () => (await import('./controls/main.js')).controlsMain,
  costs: async () => (await import('./costs/main.js')).costsMain,
  disk: async () => (await import('./disk/main.js')).diskMain,
  readme: async () => (await import('./readme/main.js')).readmeMain,
  docker: async () => (await import('./docker/main.js')).dockerMain,
  doctor: async () => (await import('./doctor/main.js')).doctorMain,
  chart: async () => (await import('./chart/main.js')).chartMain,
  'object-store': async () => (await import('./object-store/main.js')).objectStoreMain,
  kubernetes: async () => (await import('./kubernetes/main.js')).kubernetesMain,
  lifecycle: async () => (await import('./lifecycle/main.js')).lifecycleMain,
  backup: async () => (await import('./backup/main.js')).backupMain,
  mirror: async () => (await import('./mirror/main.js')).mirrorMain,
  manual: async () => (await import('./manual/main.js')).manualMain,
  memory: async () => (await import('./memory/main.js')).memoryMain,
  groups: async () => (await import('./groups/main.js')).groupsMain,
  image: async () => (await import('./image/main.js')).imageMain,
  install: async () => (await import('../install/main.js')).installMain,
  chains: async () => (await import('./chains/main.js')).chainsMain,
  mistakes: async () => (await import('./mistakes/main.js')).mistakesMain,
  mixed: async () => (await import('./mixed/main.js')).mixedMain,
  telemetry: async () => (await import('./telemetry/main.js')).telemetryMain,
  monitoring: async () => (await import('./monitoring/main.js')).monitoringMain,
  operations: async () => (await import('./operations/main.js')).operationsMain,
  platforms: async () => (await import('./platforms/main.js')).platformsMain,
  processors: async () => (await import('./processors/main.js')).processorsMain,
  registry: async () => (await import('./registry/main.js')).registryMain,
  'registry-nodes': async () => (await import('./registry-nodes/main.js')).registryNodesMain,
  security: async () => (await import('./security/main.js')).securityMain,
  setups: async () => (await import('./setups/main.js')).setupsMain,
  slow: async () => (await import('./slow/main.js')).slowMain,
  spreadsheets: async () => (await import('./spreadsheets/main.js')).spreadsheetsMain,
  streams: async () => (await import('./streams/main.js')).streamsMain,
  tiered: async () => (await import('./tiered/main.js')).tieredMain,
  'tiered-cluster': async () => (await import('./tiered/cluster/main.js')).tieredClusterMain,
  tools: async () => (await import('./tools/main.js')).toolsMain,
  tutorials: async () => (await import('./tutorials/main.js')).tutorialsMain,
  examples: async () => (await import('./examples/main.js')).examplesMain,
  upstream: async () => (await import('./upstream/main.js')).upstreamMain,
}

try {
  const [area = '', ...rest] = process.argv.slice(2)
  const areaMain = await areas[area]?.()
  process.exitCode = await (areaMain?.(rest) ?? main())
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : error}\n`)
  process.exitCode = 2
}
