import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join, relative } from 'node:path'
import { describeEnd, run } from '../../../harness/process.js'
import { atEnd } from '../../../support/system/at-end.js'
import { compatDirectory, oracleScript } from '../../broker.js'
import { requireJava } from '../../cache.js'
import { saslOptions, unsignedTokensOption } from '../../jaas.js'
import { AUTHORIZER } from '../../node-group.js'
import type { Outcome } from '../record.js'
import { redirects } from '../redirects.js'
import type { InstalledSuite, UpstreamContext, UpstreamSuite } from '../suite.js'

const runMsMax = 1_800_000
/** This file needs OAUTHBEARER_ENABLED, which turns off the other mechanisms in all tests. */
const oauthFile = 'src/broker/__tests__/reauthenticate.spec.js'

/**
 * kafkajs's own tests. The npm package does not contain them, so `--suite-dir kafkajs=FOLDER` names a checkout with
 * installed development dependencies.
 */
export const kafkajsTests: UpstreamSuite = {
  name: 'kafkajs',
  about: "kafkajs's __tests__: every request by itself, then producer, consumer and admin (--suite-dir kafkajs=FOLDER)",
  jobs: 3,
  // The options of the brokers that kafkajs uses for its tests.
  broker: {
    nodeIds: [0, 1, 2],
    access: {
      listeners: { PLAINTEXT: 'PLAINTEXT', TLS: 'SSL', SASL: 'SASL_SSL' },
      scram: [256, 512].map(bits => `SCRAM-SHA-${bits}=[name=testscram,password="testtestscram=${bits}"]`),
    },
    overrides: [
      'num.partitions=2',
      'default.replication.factor=2',
      'group.initial.rebalance.delay.ms=0',
      ...saslOptions('SASL', {
        PLAIN: { user_test: 'testtest', user_bob: 'bobbob', user_alice: 'alicealice' },
        'SCRAM-SHA-256': {},
        'SCRAM-SHA-512': {},
        OAUTHBEARER: {},
      }),
      unsignedTokensOption('SASL'),
      'listener.name.sasl.oauthbearer.connections.max.reauth.ms=15000',
      AUTHORIZER,
      'allow.everyone.if.no.acl.found=true',
      // A test adds an ACL for the cluster, which would lock out the nodes and all other tests.
      'super.users=User:ANONYMOUS;User:test',
    ],
  },
  unitOf: name => name.slice(0, name.indexOf(': ')),
  isLong: () => false,
  install,
}

async function install(directory: string | undefined): Promise<InstalledSuite | string> {
  if (directory === undefined) return 'its npm package has no tests: --suite-dir kafkajs=FOLDER names a checkout'
  const jest = join(directory, 'node_modules', '.bin', 'jest')
  if (!existsSync(jest)) return `${jest} is not there: install the development dependencies of the checkout`
  await requireJava()
  const { version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as { version: string }
  const units = readdirSync(join(directory, 'src'), { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.spec.js'))
    .map(file => `src/${file}`)
    .sort()
  const runAll = async (context: UpstreamContext) => {
    for (const isOauth of [false, true]) {
      const files = context.units.filter(unit => (unit === oauthFile) === isOauth)
      if (files.length > 0) await runTests(directory, { ...context, units: files }, isOauth)
    }
  }
  return { version, units, run: runAll }
}

async function runTests(directory: string, context: UpstreamContext, isOauth: boolean): Promise<void> {
  const at = (listener: string) => context.nodes?.bootstrap(listener) ?? context.bootstrap
  const ports = {
    ...redirects([9092, 9095, 9098], context.bootstrap),
    ...redirects([9093, 9096, 9099], at('TLS')),
    ...redirects([9094, 9097, 9100], at('SASL')),
  }
  const scratch = mkdtempSync(join(tmpdir(), 'ottla-kafkajs-'))
  const results = join(scratch, 'results.json')
  using _scratch = atEnd(() => rmSync(scratch, { recursive: true, force: true }))
  writeDocker(scratch, context.bootstrap)
  const args = ['--ci', '--no-watchman', '--forceExit', '--reporters', 'default', '--json', '--outputFile', results]
  args.push('--maxWorkers', String(context.jobs))
  args.push('--setupFiles', join(compatDirectory, 'upstream', 'ports.cjs'))
  const names = context.leftOut.map(name => name.slice(name.indexOf(': ') + 2))
  if (names.length > 0) args.push('--testNamePattern', `^(?!(?:${names.map(RegExp.escape).join('|')})$)`)
  const finished = await run(join('node_modules', '.bin', 'jest'), [...args, '--runTestsByPath', ...context.units], {
    cwd: directory,
    env: {
      COMPAT_PORTS: JSON.stringify(ports),
      OAUTHBEARER_ENABLED: isOauth ? '1' : '0',
      KAFKA_VERSION: '4.4',
      NODE_ENV: 'test',
      KAFKAJS_DEBUG_PROTOCOL_BUFFERS: '1',
      KAFKAJS_NO_PARTITIONER_WARNING: '1',
      PATH: `${scratch}${delimiter}${process.env.PATH ?? ''}`,
    },
    timeoutMs: runMsMax,
  })
  if (!existsSync(results)) throw new Error(describeEnd(finished))
  reportResults(directory, readFileSync(results, 'utf8'), context)
}

/** One test runs a command in the container of its broker to add partitions. This script replaces `docker`. */
function writeDocker(scratch: string, bootstrap: string): void {
  const lines = [
    '#!/bin/bash',
    'if [ "$1" = ps ]; then echo broker; exit; fi',
    // biome-ignore lint/suspicious/noTemplateCurlyInString: of the shell.
    'command="${@: -1}"',
    `exec bash '${oracleScript}' tool topics --bootstrap-server ${bootstrap} --alter \${command##*--alter}`,
    '',
  ]
  writeFileSync(join(scratch, 'docker'), lines.join('\n'))
  chmodSync(join(scratch, 'docker'), 0o755)
}

interface JestResults {
  readonly testResults: readonly {
    readonly name: string
    readonly message: string
    readonly assertionResults: readonly {
      readonly fullName: string
      readonly status: 'passed' | 'failed' | 'pending' | 'todo' | 'disabled'
      readonly duration?: number | null
      readonly failureMessages?: readonly string[]
    }[]
  }[]
}

/** Tests with the same name in a file count as one, which passes if all of them pass. */
function reportResults(directory: string, json: string, context: UpstreamContext): void {
  const leftOut = new Set(context.leftOut)
  for (const file of (JSON.parse(json) as JestResults).testResults) {
    const path = relative(directory, file.name)
    const byName = new Map<string, { outcome: Outcome; tookMs: number; output: string }>()
    for (const test of file.assertionResults) {
      const name = `${path}: ${test.fullName}`
      if (leftOut.has(name)) continue
      const outcome = test.status === 'passed' ? 'pass' : test.status === 'failed' ? 'fail' : 'skip'
      const before = byName.get(name)
      if (before !== undefined && before.outcome !== 'pass') continue
      const tookMs = Math.round(test.duration ?? 0)
      byName.set(name, { outcome, tookMs, output: (test.failureMessages ?? []).join('\n') })
    }
    if (byName.size === 0 && file.message !== '')
      context.report({ name: `${path}: can be loaded`, outcome: 'fail', tookMs: 0, output: file.message })
    for (const [name, { outcome, tookMs, output }] of byName)
      context.report(outcome === 'pass' ? { name, outcome, tookMs } : { name, outcome, tookMs, output })
  }
}
