import { cpSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describeEnd, run, runOrThrow } from '../../harness/process.js'
import { compatDirectory } from '../broker.js'
import { goCommand, installed } from '../cache.js'
import { saslOptions, scramUser, unsignedTokensOption } from '../jaas.js'
import type { Access } from '../node-group.js'
import { readRecord, reasonLeftOut } from './record.js'
import type { CaseResult, InstalledSuite, UpstreamContext, UpstreamSuite } from './suite.js'

const moduleName = 'github.com/twmb/franz-go'
/** The program whose go.mod contains the version of franz-go. */
const client = join(compatDirectory, 'clients', 'franz-go')

/** The default number of records in the tests, enough for members to join and leave while others read. */
const records = 500_000
const runMsMax = 1_200_000
/** The reason in the record for tests that use no broker. */
const needsNoBroker = 'needs no broker'

/**
 * This test needs its own process. It shares four slots with TestGroupETL, and each skipped subtest keeps a slot, so
 * together they would wait forever.
 */
const runsApart = 'TestTxnEtl'
/** This test runs after the others, because it has a time limit that Kafka misses beside them. */
const shareLoad = 'TestShareGroupETL'

const access: Access = {
  listeners: { PLAINTEXT: 'PLAINTEXT', SASL: 'SASL_PLAINTEXT' },
  scram: scramUser('tester', 'secret'),
}
const overrides = [
  'group.initial.rebalance.delay.ms=0',
  'share.coordinator.state.topic.num.partitions=5',
  // As in the client's own CI: TestShareGroupETL releases some records more than five times.
  'group.share.delivery.count.limit=10',
  ...saslOptions('SASL', { 'SCRAM-SHA-256': {}, OAUTHBEARER: { unsecuredLoginStringClaim_sub: 'tester' } }),
  unsignedTokensOption('SASL'),
]
const oneReplica = ['share.coordinator.state.topic.replication.factor=1', 'share.coordinator.state.topic.min.isr=1']

/** The tests of franz-go's client, `pkg/kgo`, from the Go module. */
export const franzGoTests: UpstreamSuite = {
  name: 'franz-go',
  about: 'pkg/kgo of franz-go: produce, consume, groups that change while they are read',
  jobs: 1,
  broker: { nodeIds: [1], hasRacks: false, access, overrides: [...overrides, ...oneReplica] },
  unitOf,
  isLong: unit => unit === shareLoad,
  install: () => install(1, () => true),
}

/** The same tests with three replicas on three brokers, without those that use no broker. */
export const franzGoNodesTests: UpstreamSuite = {
  name: 'franz-go-nodes',
  about: 'the same on three brokers, with replication factor 3',
  jobs: 1,
  broker: { nodeIds: [1, 2, 3], access, overrides: [...overrides, 'min.insync.replicas=2'] },
  unitOf,
  isLong: unit => unit === shareLoad,
  install: () => {
    const record = readRecord(franzGoTests.name)
    return install(3, unit => reasonLeftOut(record, unit) !== needsNoBroker)
  },
}

function unitOf(name: string): string {
  return name.split('/')[0] ?? name
}

async function install(replicas: number, isWanted: (unit: string) => boolean): Promise<InstalledSuite> {
  const version = versionOfModule()
  const { go, env } = await goCommand()
  const directory = await installed('franz-go-tests', { version }, async partial => {
    const download = await runOrThrow(go, ['mod', 'download', '-json', `${moduleName}@${version}`], {
      cwd: client,
      env,
      timeoutMs: 600_000,
    })
    const { Dir: source } = JSON.parse(download.stdout) as { Dir: string }
    cpSync(source, join(partial, 'module'), { recursive: true })
    // The module cache is read-only, but the test program is written next to the sources.
    await runOrThrow('chmod', ['-R', 'u+w', join(partial, 'module')])
    const cwd = join(partial, 'module', 'pkg', 'kgo')
    await runOrThrow(go, ['test', '-c', '-o', join(partial, 'kgo.test'), '.'], { cwd, env, timeoutMs: 900_000 })
  })
  const program = join(directory, 'kgo.test')
  if (!existsSync(program)) throw new Error(`${program} does not exist: remove ${directory}`)
  const list = await runOrThrow(program, ['-test.list', '^Test'], { cwd: join(directory, 'module', 'pkg', 'kgo') })
  const units = list.stdout.split('\n').filter(line => line.startsWith('Test') && isWanted(line))
  const runEnv = { ...env, KGO_TEST_RF: String(replicas) }
  const runAll = async (context: UpstreamContext) => {
    const runThose = async (isChosen: (unit: string) => boolean) => {
      const chosen = context.units.filter(isChosen)
      if (chosen.length > 0) await runTests(go, runEnv, directory, { ...context, units: chosen })
    }
    await Promise.all([
      runThose(unit => unit === runsApart),
      runThose(unit => unit !== runsApart && unit !== shareLoad),
    ])
    await runThose(unit => unit === shareLoad)
  }
  return { version, units, run: runAll }
}

export function versionOfModule(): string {
  const version = /franz-go (v\S+)/.exec(readFileSync(join(client, 'go.mod'), 'utf8'))?.[1]
  if (version === undefined) throw new Error(`clients/franz-go/go.mod does not contain ${moduleName}`)
  return version
}

async function runTests(
  go: string,
  env: Readonly<Record<string, string>>,
  directory: string,
  context: UpstreamContext,
): Promise<void> {
  const args = ['tool', 'test2json', '-t', join(directory, 'kgo.test'), '-test.v=test2json', '-test.count=1']
  args.push(`-test.timeout=${runMsMax / 1000 - 60}s`, `-test.run=${patternOf(context.units)}`)
  if (context.leftOut.length > 0) args.push(`-test.skip=${patternOf(context.leftOut)}`)
  const sasl = context.nodes?.bootstrap('SASL')
  const reader = readEvents(context.report)
  const finished = await run(go, args, {
    cwd: join(directory, 'module', 'pkg', 'kgo'),
    env: {
      ...env,
      KGO_SEEDS: context.bootstrap.replaceAll('localhost', '127.0.0.1'),
      ...(sasl && { KGO_TEST_SCRAM: 'tester:secret', KGO_TEST_SCRAM_SEEDS: sasl, KGO_TEST_OAUTH_SEEDS: sasl }),
      KGO_TEST_RECORDS: process.env.KGO_TEST_RECORDS ?? String(records),
      KGO_LOG_LEVEL: 'none',
    },
    timeoutMs: runMsMax,
    onLine: reader.line,
  })
  const unfinished = reader.unfinished()
  for (const name of unfinished) {
    const output = `${reader.outputOf(name)}\n${describeEnd({ ...finished, stdout: '' })}`
    context.report({ name, outcome: 'fail', tookMs: 0, output })
  }
  // Status 1 means that a test failed.
  if (finished.code !== 0 && finished.code !== 1) throw new Error(describeEnd({ ...finished, stdout: '' }))
}

/**
 * Returns a pattern for Go's test runner that selects exactly these tests and subtests. The runner matches each level
 * between slashes.
 */
function patternOf(names: readonly string[]): string {
  const quoted = names.map(name => name.split('/').map(part => `^${part.replace(/[^\w ]/g, '\\$&')}$`))
  return quoted.map(parts => parts.join('/')).join('|')
}

interface TestEvent {
  readonly Action: string
  readonly Test?: string
  readonly Elapsed?: number
  readonly Output?: string
}

/** How many of the last lines of a failed test are kept. */
const outputLinesMax = 40

/** Turns the events of `go tool test2json` into results. */
function readEvents(report: (result: CaseResult) => void) {
  const outputs = new Map<string, string[]>()
  const running = new Set<string>()
  const outputOf = (name: string) => (outputs.get(name) ?? []).join('')
  const line = (text: string) => {
    if (!text.startsWith('{')) return
    const event = JSON.parse(text) as TestEvent
    const name = event.Test
    if (name === undefined) return
    if (event.Action === 'run') running.add(name)
    if (event.Action === 'output') {
      const lines = outputs.get(name) ?? []
      lines.push(event.Output ?? '')
      if (lines.length > outputLinesMax) lines.shift()
      outputs.set(name, lines)
    }
    if (event.Action !== 'pass' && event.Action !== 'fail' && event.Action !== 'skip') return
    running.delete(name)
    const result = { name, outcome: event.Action, tookMs: Math.round((event.Elapsed ?? 0) * 1000) } as const
    report(event.Action === 'pass' ? result : { ...result, output: outputOf(name) })
    outputs.delete(name)
  }
  return { line, outputOf, unfinished: () => [...running] }
}
