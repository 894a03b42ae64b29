/*
 * node build.mjs [package | tests | all]
 *
 *   package  compiles the source and bundles it into dist/bundle, which is all that `npm start` and users need
 *   tests    also compiles the tests
 *   all      also checks the types of the source, the tests and the console's page
 *
 * A step is skipped if its input files are unchanged. Therefore each npm script can build first, even while another
 * script runs from dist/.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'

const SETTINGS = ['build.mjs', 'package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.package.json']

/** Hashes the names, sizes and change times of files, and of the files in folders. */
function fingerprint(...paths) {
  const hash = createHash('sha256')
  const add = path => {
    const stats = statSync(path, { throwIfNoEntry: false })
    if (stats?.isDirectory()) for (const name of readdirSync(path)) add(join(path, name))
    else hash.update(`${path} ${stats?.size} ${stats?.mtimeMs}\n`)
  }
  paths.forEach(add)
  return hash.digest('hex')
}

/** Calls `make`, unless `output` exists and was made from the same `input`. */
async function step(name, input, output, make) {
  const stamp = `dist/.${name}.stamp`
  if (existsSync(output) && existsSync(stamp) && readFileSync(stamp, 'utf8') === input) return
  rmSync(stamp, { force: true })
  await make()
  writeFileSync(stamp, input)
}

/** Runs a script, and exits if it fails. Its output goes to stderr, because `npm pack --json` owns stdout. */
function node(args, stdout = 2) {
  const { status } = spawnSync(process.execPath, args, { stdio: ['ignore', stdout, 2] })
  if (status !== 0) process.exit(status ?? 1)
}

function tsc(...args) {
  node([join(createRequire(import.meta.url).resolve('typescript/package.json'), '../bin/tsc'), ...args])
}

/** The compiler keeps the output of a source that was moved or deleted, and a test could still import it. */
function removeOrphans() {
  for (const folder of ['protocol', 'storage', 'src'].filter(folder => existsSync(`dist/${folder}`))) {
    for (const name of readdirSync(`dist/${folder}`, { recursive: true })) {
      const source = join(folder, name.replace(/js$/, 'ts'))
      if (name.endsWith('.js') && !existsSync(source)) rmSync(join('dist', folder, name))
    }
  }
}

const [target = 'all'] = process.argv.slice(2)
if (!['package', 'tests', 'all'].includes(target)) throw new Error('usage: node build.mjs [package | tests | all]')
mkdirSync('dist', { recursive: true })
const source = fingerprint(...SETTINGS, 'protocol', 'storage', 'src')

if (target !== 'package') {
  const input = source + fingerprint('test', 'web')
  // The tests of the page are a project of their own, because only they may use the types of the DOM.
  const projects = ['.', 'test/web']
  if (target === 'all') for (const project of [...projects, 'web']) tsc('-p', project)
  await step('tests', input, 'dist/test', () => {
    removeOrphans()
    if (target === 'tests') for (const project of projects) tsc('-p', project, '--noCheck')
  })
}
await step('bundle', source + fingerprint('web', 'rolldown.config.mjs'), 'dist/bundle', async () => {
  if (target === 'package') tsc('-p', 'tsconfig.package.json', '--noCheck')
  const { build } = await import('rolldown')
  const { default: bundles, describePackages } = await import('./rolldown.config.mjs')
  for (const options of bundles) for (const output of [options.output].flat()) await build({ ...options, output })
  describePackages()
})
// Bytecode is used only by the build of Node.js that has compiled it.
await step('code-cache', fingerprint('dist/.bundle.stamp', process.execPath), 'dist/bundle', () =>
  node(['dist/src/cli/make-code-cache.js', 'dist/bundle'], 'ignore'),
)
