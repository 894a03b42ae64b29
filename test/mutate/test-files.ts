/** The test files, what each of them can load, and what earlier runs have learnt about them. */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { homedir } from 'node:os'
import { join, posix } from 'node:path'
import { importsOf } from '../harness/imports.js'
import { hashOf } from './mutants.js'
import { compiledPathOf, type Times } from './sandbox.js'

const CACHE = process.env.OTTLA_MUTATE_CACHE ?? join(homedir(), '.cache', 'ottla-mutate')
const CACHE_MS = 30 * 24 * 60 * 60 * 1000
const NO_TEST_DATA = /\.c?tsx?$|node_modules|^(mutate|compat|bench|install)\/|^slow-tests\.txt$/

/** The result of a passing test run with probes. `probed` is the name of the stored list of all probed mutants. */
export interface Recording extends Times {
  readonly version: string
  readonly probed: string
  readonly infected: readonly string[]
}

/** A run against one mutant. */
export interface Trial {
  readonly version: string
  readonly mutant: string
  readonly killed: boolean
}

export interface TestFile {
  readonly path: string
  /** The compiled files and built-in modules that the test file imports, directly or indirectly. */
  readonly imports: ReadonlySet<string>
  /** A hash of all imported files and of all test data files. */
  readonly version: string
  /**
   * The JSON lines file that caches results for this content of the test file.
   * Several runs can append to it at once.
   */
  readonly cachePath: string
  readonly recordings: Recording[]
  readonly trials: Trial[]
}

const modules = new Map<string, { hash: string; imports: string[] }>()

function readModule(path: string): { hash: string; imports: string[] } {
  if (!modules.has(path)) {
    const text = existsSync(path) ? readFileSync(path, 'utf8') : ''
    modules.set(path, { hash: hashOf(text), imports: importsOf(path, text) })
  }
  return modules.get(path)!
}

function pruneCache(): void {
  mkdirSync(CACHE, { recursive: true })
  for (const name of readdirSync(CACHE).filter(name => /^[0-9a-f]{12}\.(jsonl|ids)$/.test(name))) {
    const file = statSync(join(CACHE, name), { throwIfNoEntry: false })
    if (file !== undefined && file.mtimeMs < Date.now() - CACHE_MS) rmSync(join(CACHE, name), { force: true })
  }
}

export function listTestFiles(): TestFile[] {
  pruneCache()
  const names = readdirSync('test', { recursive: true, encoding: 'utf8' })
  // We cannot tell which data files a test reads, so a change in any of them gives all tests a new version.
  const dataFiles = names.filter(name => !NO_TEST_DATA.test(name) && statSync(`test/${name}`).isFile()).sort()
  const data = hashOf(...dataFiles.map(name => hashOf(name, readFileSync(`test/${name}`, 'latin1'))))
  return names
    .filter(name => name.endsWith('.test.ts') && !name.includes('node_modules/'))
    .sort()
    .map(name => {
      const path = `test/${name}`
      const imports = new Set([compiledPathOf(path)])
      for (const file of imports) for (const next of readModule(file).imports) imports.add(next)
      const version = hashOf(data, ...[...imports].map(file => readModule(file).hash))
      const cachePath = join(CACHE, `${hashOf(path, readModule(compiledPathOf(path)).hash)}.jsonl`)
      const lines = existsSync(cachePath) ? (readFileSync(cachePath, 'utf8').match(/^\{[^{]*\}$/gm) ?? []) : []
      const entries = lines.map(line => JSON.parse(line))
      const recordings = entries.filter(entry => 'probed' in entry)
      return { path, imports, version, cachePath, recordings, trials: entries.filter(entry => 'mutant' in entry) }
    })
}

export function remember(test: TestFile, entry: Recording | Trial): void {
  if ('probed' in entry) test.recordings.push(entry)
  else test.trials.push(entry)
  appendFileSync(test.cachePath, `${JSON.stringify(entry)}\n`)
}

/** Stores a list of ids once for all recordings, and returns its name. */
export function storeProbed(ids: readonly string[]): string {
  const name = `${hashOf(...ids)}.ids`
  writeFileSync(join(CACHE, `${name}.${process.pid}`), ids.join('\n'))
  renameSync(join(CACHE, `${name}.${process.pid}`), join(CACHE, name))
  return name
}

const probedLists = new Map<string, Set<string>>()

export function wasProbed({ probed }: Recording, id: string): boolean {
  if (!probedLists.has(probed)) {
    const path = join(CACHE, probed)
    probedLists.set(probed, new Set(existsSync(path) ? readFileSync(path, 'utf8').split('\n') : []))
  }
  return probedLists.get(probed)!.has(id)
}

/**
 * Returns how far a test is from a source file: 0 for the source's own test, 1 for the tests of its folder, 2 for those
 * of the parent folder, and 3 for all others.
 */
export function distanceOf(testPath: string, source: string): number {
  const folder = posix.dirname(source)
  const above = folder.includes('/') && posix.dirname(folder) !== 'src' ? posix.dirname(folder) : folder
  const prefixes = [source.replace(/ts$/, 'test.ts'), `${folder}/`, `${above}/`, '']
  return prefixes.findIndex(prefix => testPath.startsWith(`test/${prefix}`))
}
