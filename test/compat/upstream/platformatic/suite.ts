import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { startBroker } from '#src/index.js'
import { inParallel } from '../../../harness/checks.js'
import { describeEnd, run } from '../../../harness/process.js'
import { atEnd } from '../../../support/system/at-end.js'
import { compatDirectory } from '../../broker.js'
import { saslOptions, unsignedTokensOption } from '../../jaas.js'
import { AUTHORIZER } from '../../node-group.js'
import { redirects } from '../redirects.js'
import type { CaseResult, InstalledSuite, UpstreamContext, UpstreamSuite } from '../suite.js'

const FILE_MS_MAX = 1_200_000
const TEST_MS_MAX = 120_000
/** The ports in the client's docker-compose.yml. Its tests expect brokers to advertise them. */
const PORTS = { FIXED: [9011, 9012, 9013], SASL: [9002, 9022, 9023] }
/** The tests expect another cluster at the first port, and create SCRAM users through the second one. */
const OTHER_PORTS = [9001, 19002]
const REGISTRY_PORT = 8004
/** This file runs after the others, because it briefly gives all clients a quota of 1,000 bytes per second. */
const RUNS_ALONE = 'test/clients/admin/admin.test.ts'

/** The tests of @platformatic/kafka. Like those of kafkajs, they need a checkout. */
export const platformaticTests: UpstreamSuite = {
  name: 'platformatic',
  about: 'the tests of @platformatic/kafka (--suite-dir platformatic=FOLDER)',
  jobs: 4,
  broker: {
    nodeIds: [1, 2, 3],
    hasRacks: false,
    access: { listeners: { PLAINTEXT: 'PLAINTEXT', FIXED: 'PLAINTEXT', SASL: 'SASL_PLAINTEXT' }, advertised: PORTS },
    // The options in the client's docker-compose.yml.
    overrides: [
      'group.initial.rebalance.delay.ms=0',
      'group.consumer.heartbeat.interval.ms=200',
      'group.consumer.min.heartbeat.interval.ms=100',
      'transaction.partition.verification.enable=false',
      ...saslOptions('SASL', {
        PLAIN: { user_admin: 'admin' },
        'SCRAM-SHA-256': {},
        'SCRAM-SHA-512': {},
        OAUTHBEARER: {},
      }),
      unsignedTokensOption('SASL'),
      'connections.max.reauth.ms=5000',
      AUTHORIZER,
      'super.users=User:ANONYMOUS;User:admin',
    ],
  },
  unitOf: name => name.split(': ')[0]!,
  isLong: () => false,
  install,
}

async function install(directory: string | undefined): Promise<InstalledSuite | string> {
  if (directory === undefined) return 'its npm package has no tests: --suite-dir platformatic=FOLDER names a checkout'
  if (!existsSync(join(directory, 'node_modules'))) return `install the development dependencies in ${directory}`
  const node = process.execPath
  const { version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as { version: string }
  const units = readdirSync(join(directory, 'test'), { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.test.ts'))
    .map(file => `test/${file}`)
    .sort()
  const runFiles = async (context: UpstreamContext) => {
    // COMPAT_REGISTRY: host:port of Confluent's registry on this machine, to record the outcomes with Apache Kafka.
    const own = process.env.COMPAT_REGISTRY === undefined ? await startBroker({ registry: true }) : undefined
    const registry = process.env.COMPAT_REGISTRY ?? new URL(own!.registryUrl!).host
    const runOne = (file: string) => runFile(node, directory, file, registry, context)
    await using _own = atEnd(() => own?.close())
    const together = context.units.filter(file => file !== RUNS_ALONE)
    await inParallel(together, context.jobs, runOne)
    if (context.units.includes(RUNS_ALONE)) await runOne(RUNS_ALONE)
  }
  return { version, units, run: runFiles }
}

async function runFile(
  node: string,
  directory: string,
  file: string,
  registry: string,
  context: UpstreamContext,
): Promise<void> {
  const here = join(compatDirectory, 'upstream')
  const at = (listener: string) => context.nodes?.bootstrap(listener) ?? context.bootstrap
  const ports = {
    ...redirects(PORTS.FIXED, at('FIXED')),
    ...redirects(PORTS.SASL, at('SASL')),
    ...redirects([REGISTRY_PORT], registry),
    ...redirects(OTHER_PORTS, at('FIXED')),
  }
  const skipped = context.leftOut.filter(name => name.startsWith(`${file}: `)).map(name => name.slice(file.length + 2))
  const args = [
    ...['--require', join(here, 'ports.cjs'), '--test', '--test-force-exit', `--test-timeout=${TEST_MS_MAX}`],
    ...['--require', join(here, 'platformatic', 'without-kerberos.cjs')],
    `--test-reporter=${join(here, 'platformatic', 'reporter.mjs')}`,
    ...skipped.map(name => `--test-skip-pattern=^${RegExp.escape(name)}$`),
  ]
  // Tests with the same name count as one, which passes if all of them pass.
  const failed = new Set<string>()
  const onLine = (line: string) => {
    if (!line.startsWith('{')) return
    const result = JSON.parse(line) as CaseResult
    if (!failed.has(result.name)) context.report({ ...result, name: `${file}: ${result.name}` })
    if (result.outcome === 'fail') failed.add(result.name)
  }
  // The version of Confluent's image that corresponds to Kafka 4.4.
  const env = { COMPAT_PORTS: JSON.stringify(ports), KAFKA_VERSION: '8.4.0' }
  const finished = await run(node, [...args, file], { cwd: directory, env, onLine, timeoutMs: FILE_MS_MAX })
  // Status 1 means that a test failed.
  if (finished.timedOut || (finished.code !== 0 && failed.size === 0))
    throw new Error(`${file} ${describeEnd(finished)}`)
}
