/** The program behind `npm test`. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'
import { needsBundle } from './harness/imports.js'
import { runOnChanges } from './harness/watch.js'
import { compiledPath, scriptsOf } from './support/shared-processes.js'
import { GUARDING_BUFFERS } from './support/spawned-broker.js'

const USAGE = `npm test [-- PATTERN... | --OPTION...]

Runs the test files whose path contains one of the patterns. Without a pattern, it runs the quick tests: those that
test/slow-tests.txt does not list. --all adds the slow tests. --simulated runs only the slow tests that never
wait for real time, and --slow only the other slow ones. Other options go to the test runner of Node.js.
Tests with random input get the same seed in each run, so that the result depends only on the code. With
--new-seeds, each of them chooses a new one. --watch runs the tests again whenever a file changes.`

const NEW_SEEDS = '--new-seeds'
const OWN_OPTIONS = [NEW_SEEDS, '--all', '--slow', '--simulated']
const SLOW_LIST = 'test/slow-tests.txt'
const REPEATED_MAX = 10
const REPEATED_LENGTH_MAX = 2000
/**
 * Tests keep all cores busy, and run most code only briefly. So V8 should collect garbage less often and without helper
 * threads. By default, each 64 MiB of new buffers start a full collection, and so can a pause in a test.
 * A compiler thread can also deadlock a process that is ending: https://github.com/nodejs/node/issues/54918
 */
const V8_FLAGS = [
  '--min-semi-space-size=16',
  '--initial-old-space-size=512',
  '--external-memory-accounted-in-global-limit',
  '--no-memory-reducer',
  '--no-flush-bytecode',
  '--single-threaded-gc',
  '--no-concurrent-recompilation',
]

// No test may depend on the authorities that this machine trusts, and reading them delays each new process.
const { NODE_EXTRA_CA_CERTS: _, ...inherited } = process.env
// No test may reach the clusters of the user who runs it. The folder does not exist.
for (const name of ['PROFILE', 'BOOTSTRAP_SERVER', 'COMMAND_CONFIG', 'REGISTRY']) delete inherited[`OTTLA_${name}`]
inherited.OTTLA_CONFIG_DIR = resolve('dist', 'no-profiles')
const env = process.argv.includes(NEW_SEEDS) ? inherited : { DEFAULT_SEED: '1', ...inherited }
const options = process.argv.slice(2).filter(word => word.startsWith('--') && !OWN_OPTIONS.includes(word))
const patterns = process.argv
  .slice(2)
  .filter(word => !word.startsWith('--'))
  .map(word => word.replace(`${process.cwd()}/`, ''))
  .map(word => word.replace(/^(\.\/)?test\//, '').replace(/(\.test)?\.[jt]s$/, ''))

// The sources name the tests: dist may still have tests that were moved or deleted.
const allFiles = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .map(path => path.replaceAll('\\', '/'))
  .filter(path => path.endsWith('.test.ts') && !path.includes('node_modules/'))
  .sort()

function chooseFiles(): string[] {
  if (patterns.length > 0) return allFiles.filter(path => patterns.some(pattern => path.includes(pattern)))
  const kinds = new Map<string, string>()
  for (const [line, sign, prefix] of readFileSync(SLOW_LIST, 'utf8').matchAll(/^([!~]?)test\/(\S+)/gm)) {
    const listed = allFiles.filter(path => path.startsWith(prefix!))
    if (listed.length === 0) throw new Error(`${SLOW_LIST} lists a test that does not exist: ${line}`)
    for (const path of listed) kinds.set(path, sign === '!' ? 'quick' : sign === '~' ? 'simulated' : 'slow')
  }
  const chosen = ['slow', 'simulated'].filter(kind => process.argv.includes(`--${kind}`))
  if (chosen.length === 0 && process.argv.includes('--all')) return allFiles
  if (chosen.length === 0) chosen.push('quick')
  return allFiles.filter(path => chosen.includes(kinds.get(path) ?? 'quick'))
}

if (options.includes('--help')) {
  console.log(USAGE)
  process.exit(0)
}
const files = chooseFiles()
const unused = patterns.find(pattern => !files.some(path => path.includes(pattern)))
// Refuse a flag without `=VALUE`, because it would take the next test file as its value. If no file were left, Node.js
// would run every script that it finds.
const lacksValue = options.find(word => /^--test-(?!only|force-exit|update-snapshots)[\w-]+$/.test(word))
if (lacksValue !== undefined || unused !== undefined) {
  console.error(lacksValue ? `Write ${lacksValue}=VALUE.` : `No test file has a path with "${unused}" in it.`)
  process.exit(1)
}
if (options.includes('--watch')) {
  if (process.env.UPDATE) {
    console.error('UPDATE=1 writes files, so it cannot be combined with --watch.')
    process.exit(1)
  }
  const build = ['build.mjs', process.argv.includes('--all') ? 'tests' : 'modules']
  await runOnChanges('.', [build, process.argv.slice(1).filter(word => word !== '--watch')])
}
// `npm run test:all` has built the bundle already. In `.ci/run` it must not build, because other suites are running.
if (!process.argv.includes('--all') && (patterns.length === 0 || needsBundle(files.map(compiledPath)))) {
  const { status } = spawnSync(process.execPath, ['build.mjs', 'package'], { stdio: 'inherit' })
  if (status !== 0) process.exit(status ?? 1)
}
// By default, Node.js runs one file at a time on two cores.
const cores = Math.max(2, availableParallelism() - 1)
// Each process loads and optimizes the broker again. Slow files differ too much for one group per core.
const isQuick = !['--all', '--slow', '--simulated'].some(option => process.argv.includes(option))
const scripts = patterns.length === 0 ? scriptsOf(files, isQuick ? cores : 2 * cores) : files.map(compiledPath)
const flags = [...V8_FLAGS, ...GUARDING_BUFFERS, '--test', `--test-concurrency=${cores}`]
const run = spawn(process.execPath, [...flags, ...options, ...scripts], {
  stdio: ['inherit', process.stdout.isTTY ? 'inherit' : 'pipe', 'inherit'],
  env,
})
process.on('SIGTERM', () => run.kill())
let output = ''
run.stdout?.setEncoding('utf8').on('data', text => {
  output += text
  process.stdout.write(text)
})
const [status] = await once(run, 'close')
process.exitCode = /^# pass 0$/m.test(output) ? 1 : (status ?? 1)
// TAP has a failure only where it happened, and some systems keep only the end of a long log.
const failures = output.match(/^ *not ok [\s\S]*?^ *\.\.\.$/gm) ?? []
for (const failure of failures.slice(0, REPEATED_MAX)) console.error(failure.slice(0, REPEATED_LENGTH_MAX))
