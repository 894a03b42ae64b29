/*
 * node build.mjs [package | modules | tests | all]
 *
 *   package  compiles the source and bundles it into dist/bundle, which is all that `npm start` and users need
 *   modules  compiles the source and the tests, which is all that simulators and most tests need
 *   tests    does both
 *   all      also checks the types of the source, the tests and the console's page
 *
 * A step is skipped if its input files are unchanged. Therefore each npm script can build first, even while another
 * script runs from dist/.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'

const TARGETS = ['package', 'modules', 'tests', 'all']
const SETTINGS = ['build.mjs', 'package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.package.json']
const SOURCE = ['protocol', 'storage', 'src']
const MODULE = /(?<!\.d)\.(c?)tsx?$/

/** Maps the paths of these files, and of the files in these folders, to their size and change time. */
function versionsOf(paths, excluded = []) {
  const versions = new Map()
  const add = path => {
    if (excluded.includes(path) || path.endsWith('/node_modules')) return
    const stats = statSync(path, { throwIfNoEntry: false })
    if (stats?.isDirectory()) for (const name of readdirSync(path)) add(`${path}/${name}`)
    else if (stats !== undefined) versions.set(path, `${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`)
  }
  paths.forEach(add)
  return versions
}

function fingerprint(...paths) {
  return createHash('sha256')
    .update(JSON.stringify([...versionsOf(paths)]))
    .digest('hex')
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

/**
 * Compiles the modules that have changed, with the options of `project`. With `isolatedModules`, a file's output
 * depends only on its own text, so the compiler reads no other file. Its incremental mode would parse them all.
 */
function compile(name, project, versions) {
  const stamp = `dist/.${name}.json`
  const settings = fingerprint(...SETTINGS, project)
  const before = existsSync(stamp) ? JSON.parse(readFileSync(stamp, 'utf8')) : { modules: {} }
  const modules = Object.fromEntries([...versions].filter(([path]) => MODULE.test(path)))
  const outputOf = path => `dist/${path.replace(MODULE, '.$1js')}`
  const isCurrent = path =>
    before.settings === settings && before.modules[path] === modules[path] && existsSync(outputOf(path))
  const changed = Object.keys(modules).filter(path => !isCurrent(path))
  const deleted = Object.keys(before.modules).filter(path => !(path in modules))
  if (changed.length === 0 && deleted.length === 0) return

  // Several scripts may build at once, so none of them may read a file that another has half written.
  const scratch = `dist/.${name}-${process.pid}.json`
  process.once('exit', () => rmSync(scratch, { force: true }))
  const save = modules => {
    writeFileSync(scratch, JSON.stringify({ settings, modules }))
    renameSync(scratch, stamp)
  }
  // A test could still import the output of a source that was moved or deleted, and the page its declarations.
  for (const output of deleted.map(outputOf)) {
    for (const path of [output, output.replace(/\.(c?)js$/, '.d.$1ts')]) rmSync(path, { force: true })
  }
  // If such a source returns, the compiler must not take its declarations for written.
  if (deleted.length > 0) {
    for (const file of readdirSync('dist')) if (file.endsWith('.tsbuildinfo')) rmSync(`dist/${file}`, { force: true })
  }
  // A compiler that fails or is interrupted leaves output of an unknown version.
  save({ ...modules, ...Object.fromEntries(changed.map(path => [path, 'unknown'])) })
  if (changed.length === 0) return

  const alone = { noCheck: true, noResolve: true, lib: ['es5'], types: [], incremental: false, tsBuildInfoFile: null }
  const compilerOptions = { ...alone, noEmit: false, declaration: false, emitDeclarationOnly: false }
  const files = changed.map(path => `../${path}`)
  writeFileSync(scratch, JSON.stringify({ extends: `../${project}`, compilerOptions, files, include: [] }))
  tsc('-p', scratch)
  save(modules)
}

async function bundle() {
  tsc('-p', 'tsconfig.package.json')
  const { build } = await import('rolldown')
  const { default: bundles, describePackages } = await import('./rolldown.config.mjs')
  for (const options of bundles) for (const output of [options.output].flat()) await build({ ...options, output })
  describePackages()
}

const [target = 'all'] = process.argv.slice(2)
if (!TARGETS.includes(target)) throw new Error(`usage: node build.mjs [${TARGETS.join(' | ')}]`)
mkdirSync('dist', { recursive: true })
// Taken before compiling, so that an edit during the build makes the next build bundle again.
const bundled = target === 'modules' ? null : fingerprint(...SETTINGS, ...SOURCE, 'web', 'rolldown.config.mjs')

compile('source', 'tsconfig.json', versionsOf(SOURCE))
// npm only warns about `engines`, and the next steps would fail with a less clear error.
const problem = (await import('./dist/src/cli/node-build.js')).explainOldNode()
if (problem !== null) {
  console.error(problem)
  process.exit(1)
}
if (target !== 'package') {
  compile('tests', 'tsconfig.json', versionsOf(['test'], JSON.parse(readFileSync('tsconfig.json', 'utf8')).exclude))
  compile('page', 'web/tsconfig.json', versionsOf(['web', 'test/web']))
}
// The tests of the page are a project of their own, because only they may use the types of the DOM.
// Each of the compiler's checkers, by default four, resolves the shared types again.
if (target === 'all') for (const project of ['.', 'test/web', 'web']) tsc('-p', project, '--checkers', '2')
if (bundled !== null) {
  await step('bundle', bundled, 'dist/bundle', bundle)
  // Bytecode is used only by the build of Node.js that has compiled it.
  await step('code-cache', fingerprint('dist/.bundle.stamp', process.execPath), 'dist/bundle', () =>
    node(['dist/src/cli/make-code-cache.js', 'dist/bundle'], 'ignore'),
  )
}
