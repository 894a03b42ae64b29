/**
 * npm test [-- PATTERN... | --OPTION...]
 * Runs the test files whose path contains one of the patterns, or all of them. Options go to the test runner of Node.js.
 */
import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'

const options = process.argv.slice(2).filter(word => word.startsWith('--'))
const patterns = process.argv
  .slice(2)
  .filter(word => !word.startsWith('--'))
  .map(word => word.replace(/^test\//, '').replace(/(\.test)?\.[jt]s$/, ''))

// The sources name the tests: dist may still have tests that were moved or deleted.
const files = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .map(path => path.replaceAll('\\', '/'))
  .filter(path => path.endsWith('.test.ts') && !path.includes('node_modules/'))
  .filter(path => patterns.length === 0 || patterns.some(pattern => path.includes(pattern)))
  .map(path => `dist/test/${path.replace(/\.ts$/, '.js')}`)
  .sort()

if (files.length === 0) {
  console.error(`No test file has a path with ${patterns.map(pattern => `"${pattern}"`).join(' or ')} in it.`)
  process.exit(1)
}
// By default, Node.js runs one file at a time on two cores.
const concurrency = `--test-concurrency=${Math.max(2, availableParallelism() - 1)}`
const run = spawnSync(process.execPath, ['--test', concurrency, ...options, ...files], { stdio: 'inherit' })
process.exitCode = run.status ?? 1
