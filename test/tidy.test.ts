/** The rules of the house that a program can check. Every message names the remedy. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'

const LINE_LENGTH_MAX = 120
const FUNCTION_LINES_MAX = 70
/** A message or an address may be as long as it is: the formatter does not break it either. */
const LONG_TEXT = /https?:|'[^']{80,}'|`[^`]{80,}`/

/** Where the outside world may be touched without a port. */
const WORLD = [
  /^storage\/system\/node-[a-z-]+\.ts$/,
  /^src\/runtime\/node\//,
  /^src\/(kafka-client|tools)\//,
  /^src\/object-store\/(folder|s3)\//,
  /^src\/cli\//,
  /^src\/serde\/(?!formats\/)/,
  /^src\/services\/console\//,
  /^src\/services\/http\/(secure-)?server\.ts$/,
  /^src\/services\/metrics\/process-metrics\.ts$/,
  /^src\/services\/registry\/schema-worker\.ts$/,
  /^src\/testing\/(?!controls\/)/,
  /^src\/main\.ts$/,
  /^test\//,
]
const WORLD_WORDS =
  /\bDate\.(now|UTC|parse)\b|\bnew Date\b|\bperformance\b|\bMath\.random\b|\bset(Timeout|Interval|Immediate)\b|\bprocess\./
const WORLD_MODULES = /^node:(fs|net|tls|http|https|dgram|child_process|worker_threads|timers)(\/|$)/

const LAYERS = ['protocol', 'storage', 'src'] as const
type Layer = (typeof LAYERS)[number]
/** What a layer may import of the others. */
const MAY_IMPORT: Record<Layer, readonly RegExp[]> = {
  protocol: [],
  storage: [/^#protocol\/records\//],
  src: [/^#protocol\//, /^#storage\//],
}
/**
 * The folders of `src`, lowest first: a folder imports values only from those before it. Types may come from anywhere.
 * See docs/internals/architecture.md.
 */
const FOLDERS = [
  'config',
  'runtime',
  'base',
  'metadata',
  'security',
  'coordinator',
  'planner',
  'controller',
  'peers',
  'raft',
  'request',
  'object-store',
  'replication',
  'share-delivery',
  'telemetry',
  'handlers',
  'server',
  'broker',
  'kafka-client',
  'services/metrics',
  'services/http',
  'serde/formats',
  'services/registry',
  'serde',
  'tools/balance',
  'tools/backup',
  'tools/doctor',
  'services/trace',
  'testing/controls',
  'services/console',
  'services/node-servers.ts',
  'testing',
  'index.ts',
  'testing/runners',
  'cli',
  'main.ts',
]

/** The entry of FOLDERS to which a file of `src` belongs. */
function folderOf(path: string): string {
  const around = FOLDERS.filter(folder => `${path}/`.startsWith(`src/${folder}/`))
  return around.sort().at(-1) ?? path.split('/')[1]!
}

interface Source {
  readonly path: string
  readonly text: string
  readonly lines: readonly string[]
}

function sourcesOf(folder: string): Source[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile() && /\.tsx?$/.test(entry.name))
    .map(entry => `${entry.parentPath}/${entry.name}`)
    .filter(path => !path.includes('node_modules'))
    .map(path => sourceOf(path, readFileSync(path, 'utf8')))
}

function sourceOf(path: string, text: string): Source {
  return { path, text, lines: text.split('\n') }
}

const layers = LAYERS.flatMap(sourcesOf)
const tests = sourcesOf('test')
const page = sourcesOf('web')
const all = [...layers, ...page, ...tests]

function importsOf(source: Source): string[] {
  return [...source.text.matchAll(/(?:from|import)\s*\(?\s*'([^']+)'/g)].map(match => match[1]!)
}

/** Relative paths from which a file imports or exports more than types. */
function valueImportsOf(source: Source): string[] {
  return [...source.text.matchAll(/^(?:import|export) (?!type )([^'"=]*?)from '(\.[^']+)'/gm)]
    .filter(([, names]) => !/^\{(\s*type \w+( as \w+)?,?)+\s*\}\s*$/.test(names!))
    .map(match => match[2]!)
}

/** Code without comments and without what strings say, so that words in prose do not count. */
function codeOf(text: string): string {
  const blank = (found: string) => found.replace(/[^\n]/g, ' ')
  return text
    .replace(/\/\*[\s\S]*?\*\//g, blank)
    .replace(/'(?:[^'\\\n]|\\.)*'/g, blank)
    .replace(/`(?:[^`\\]|\\.)*`/g, template =>
      // What is put into a template is code.
      template.replace(/(\$\{[^{}]*\})|[^\n]/g, (found, code) => code ?? blank(found)),
    )
    .replace(/\/\/.*$/gm, '')
}

function expectNone(problems: readonly string[], remedy: string): void {
  assert.equal(problems.length, 0, `${remedy}\n  ${problems.slice(0, 40).join('\n  ')}`)
}

test('layers import only what lies below them, and say so in the path', () => {
  const problems: string[] = []
  for (const source of layers) {
    const layer = source.path.split('/')[0] as Layer
    for (const path of importsOf(source)) {
      if (path.startsWith('#') && !MAY_IMPORT[layer].some(allowed => allowed.test(path))) {
        problems.push(`${source.path} imports ${path}`)
      }
      if (path.startsWith('../')) {
        const depth = source.path.split('/').length - 2
        const climbs = path.split('/').filter(part => part === '..').length
        if (climbs > depth) problems.push(`${source.path} leaves its layer by ${path}`)
      }
    }
  }
  expectNone(
    problems,
    'protocol <- storage (records only) <- src. Cross layers with #protocol/, #storage/, #src/, inside one be relative.',
  )
})

test('folders of src depend on each other in one direction, except for types', () => {
  const problems: string[] = []
  for (const source of layers.filter(candidate => candidate.path.startsWith('src/'))) {
    const folder = folderOf(source.path)
    if (!FOLDERS.includes(folder)) problems.push(`${source.path}: add ${folder} to FOLDERS`)
    for (const path of valueImportsOf(source)) {
      const target = new URL(path, `file:///${source.path}`).pathname.slice(1).replace(/\.js$/, '.ts')
      const targetFolder = folderOf(target)
      if (FOLDERS.indexOf(targetFolder) > FOLDERS.indexOf(folder)) problems.push(`${source.path} imports ${target}`)
    }
  }
  expectNone(problems, 'Pass it to the constructor instead; src/broker connects the parts. Or import only its type.')
})

/** Cycles of value imports, each as the list of its files. Every knot of files has at least one in the result. */
function importCycles(sources: readonly Source[]): string[][] {
  const byStem = new Map(sources.map(source => [source.path.replace(/\.tsx?$/, ''), source]))
  const cycles: string[][] = []
  const finished = new Set<Source>()
  const visit = (source: Source, importers: readonly Source[]): void => {
    if (finished.has(source)) return
    if (importers.includes(source)) {
      cycles.push([...importers.slice(importers.indexOf(source)), source].map(({ path }) => path))
      return
    }
    for (const path of valueImportsOf(source)) {
      const target = byStem.get(new URL(path, `file:///${source.path}`).pathname.slice(1).replace(/\.[jt]sx?$/, ''))
      if (target !== undefined) visit(target, [...importers, source])
    }
    finished.add(source)
  }
  for (const source of sources) visit(source, [])
  return cycles
}

test('the search for cycles follows imports and exports of values, but not of types', () => {
  const cyclesWith = (text: string) =>
    importCycles([sourceOf('web/a.tsx', "import { b } from './x/b.js'"), sourceOf('web/x/b.ts', text)])
  for (const start of ['import { type A, a }', 'import * as a', 'export { a }', 'import {\n  a,\n}']) {
    assert.deepEqual(cyclesWith(`${start} from '../a.js'`), [['web/a.tsx', 'web/x/b.ts', 'web/a.tsx']])
  }
  for (const start of ['import type { A }', 'import { type A }'])
    assert.deepEqual(cyclesWith(`${start} from '../a.js'`), [])
})

test('no file imports values from itself through other files', () => {
  expectNone(
    importCycles([...layers, ...page]).map(cycle => cycle.join(' -> ')),
    'Move what both need to a file of its own, pass it as an argument, or import only its type.',
  )
})

/** Files whose exports are used although no import names them. */
const ENTRIES = [
  // Entries of the package, and programs that use it.
  /^src\/(cli\/library|testing\/runners\/(jest|vitest))\.ts:/,
  /^test\/install\/projects\//,
  // test/support/all-messages.ts compares all exports of these files with Kafka's bytes.
  /^protocol\/internal\//,
  // The suite loads these checks by the name of their file.
  /^test\/compat\/console\/[\w/]+\.ts: checks$/,
]

/** The exports that no importing file names. A type also counts as used if its own file uses it, as in a signature. */
function unusedExports(sources: readonly Source[]): string[] {
  const namesByStem = new Map<string, Set<string>[]>()
  for (const source of sources) {
    const names = new Set(source.text.replace(/^\s*(\/\/|\/?\*).*$/gm, '').match(/[\w$]+/g))
    for (const path of importsOf(source).filter(path => /^[.#]/.test(path))) {
      const target = path.startsWith('#') ? path.slice(1) : new URL(path, `file:///${source.path}`).pathname.slice(1)
      const stem = target.replace(/\.js$/, '')
      if (!namesByStem.has(stem)) namesByStem.set(stem, [])
      namesByStem.get(stem)!.push(names)
    }
  }
  const declaration = /^export (?:async )?(function\*?|const|let|class|interface|type) ([\w$]+)/gm
  return sources.flatMap(({ path, text }) =>
    [...text.matchAll(declaration)]
      .filter(([, , name]) => !namesByStem.get(path.replace(/\.tsx?$/, ''))?.some(names => names.has(name!)))
      .filter(([, kind, name]) => !/interface|type/.test(kind!) || text.split(new RegExp(`\\b${name}\\b`)).length === 2)
      .map(([, , name]) => `${path}: ${name}`),
  )
}

test('the search for unused exports finds values that stay in their file, and types that nothing names', () => {
  const library = ['const used', 'const own = used', 'function f(a: Part)', 'type Part', 'type Dead']
  const sources = [
    sourceOf('src/a.ts', library.map(line => `export ${line}`).join('\n')),
    sourceOf('test/b.ts', "import { f, used } from '#src/a.js'\n// own"),
    sourceOf('src/c.ts', 'const own = 1'),
  ]
  assert.deepEqual(unusedExports(sources), ['src/a.ts: own', 'src/a.ts: Dead'])
})

test('every export is used', () => {
  const unused = unusedExports(all).filter(problem => !ENTRIES.some(entry => entry.test(problem)))
  expectNone(unused, 'Remove the word export, or the whole declaration.')
})

test('clients build Fetch, ListOffsets and Produce requests in one place', () => {
  const allowed = [
    'src/kafka-client/leader-requests.ts',
    // The metrics are part of the start of a node, which must not load the client.
    'src/services/metrics/high-watermarks.ts',
  ]
  const problems = layers
    .filter(({ path }) => path.startsWith('src/') && FOLDERS.indexOf(folderOf(path)) >= FOLDERS.indexOf('kafka-client'))
    .filter(({ text }) => /^import (?!type )[^']*'#protocol\/messages\/(fetch|list-offsets|produce)\.js'/m.test(text))
    .map(({ path }) => path)
    .filter(path => !allowed.includes(path))
  expectNone(problems, 'Use src/kafka-client/leader-requests.ts.')
})

test('the client knows nothing of its users, not even their types', () => {
  const users = FOLDERS.slice(FOLDERS.indexOf('kafka-client') + 1)
  const problems = layers
    .filter(({ path }) => path.startsWith('src/kafka-client/'))
    .filter(source => importsOf(source).some(path => users.some(folder => path.startsWith(`../${folder}/`))))
    .map(({ path }) => path)
  expectNone(problems, 'Declare what the client needs in src/kafka-client, and let its users pass that in.')
})

test('the page of the console has no code of the server', () => {
  const problems = page.filter(({ text }) => /^import (?!type )[^']*'(#|node:)/m.test(text)).map(({ path }) => path)
  expectNone(problems, 'Import only types.')
})

test('the world is touched only through ports', () => {
  const problems: string[] = []
  for (const source of layers) {
    if (WORLD.some(allowed => allowed.test(source.path))) continue
    for (const path of importsOf(source)) if (WORLD_MODULES.test(path)) problems.push(`${source.path} imports ${path}`)
    codeOf(source.text)
      .split('\n')
      .forEach((line, index) => {
        const found = WORLD_WORDS.exec(line)
        if (found !== null) problems.push(`${source.path}:${index + 1}: ${found[0]}`)
      })
  }
  expectNone(
    problems,
    'Take Clock, Random, Network, Disk or Logger as an argument (src/runtime/ports.ts, storage/disk.ts).',
  )
})

test('embedded brokers use no timers and clocks that test libraries replace', () => {
  const embedded = /^(storage|src\/(?!cli\/|main\.ts|runtime\/node\/(real-time|unfakeable-timers)\.ts))/
  const fakeable = /\b(set|clear)(Timeout|Interval|Immediate)\b|\bDate\b|\bperformance\b|\bqueueMicrotask\b|\bhrtime\b/
  const problems = layers
    .filter(({ path }) => embedded.test(path))
    .flatMap(({ path, text }) =>
      codeOf(text)
        .split('\n')
        .flatMap((line, index) => (fakeable.test(line) ? [`${path}:${index + 1}`] : [])),
    )
  expectNone(problems, 'Take a Clock, src/runtime/node/real-time.ts or src/runtime/microtask.ts.')
})

test('lines and functions are small enough to see', () => {
  const problems: string[] = []
  for (const source of layers) {
    source.lines.forEach((line, index) => {
      if (line.length > LINE_LENGTH_MAX && !LONG_TEXT.test(line)) {
        problems.push(`${source.path}:${index + 1} has ${line.length} columns (at most ${LINE_LENGTH_MAX})`)
      }
    })
    problems.push(...longFunctions(source))
  }
  expectNone(problems, 'Make it smaller.')
})

/** Functions and methods by their first line and the closing brace of the same indentation. */
function longFunctions(source: Source): string[] {
  const problems: string[] = []
  source.lines.forEach((line, index) => {
    const start =
      /^( *)(export )?(async )?(function\*? \w+|(static |async |get |set |\*)*#?\w+(<[^>]*>)?\([^)]*\)?.*\{$)/.exec(
        line,
      )
    if (start === null || /^ *(if|for|while|switch|return|export const|test|await)\b/.test(line)) return
    const indent = start[1]!
    const length = source.lines.slice(index + 1).indexOf(`${indent}}`)
    if (length > FUNCTION_LINES_MAX) {
      problems.push(`${source.path}:${index + 1} is a function of ${length} lines (at most ${FUNCTION_LINES_MAX})`)
    }
  })
  return problems
}

test('plain TypeScript: no enum, namespace, decorator, inheritance, default export, overload', () => {
  const problems: string[] = []
  for (const source of all) {
    const code = codeOf(source.text)
    const rules: readonly (readonly [RegExp, string])[] = [
      [/^\s*(export )?(const )?enum\b/m, 'enum: use a const object and a union'],
      [/^\s*(export )?namespace\s/m, 'namespace: use a module'],
      [/^export default\b/m, 'default export: export by name'],
      [/\bclass \w+(<[^>]*>)? extends (?!Error\b)/, 'inheritance: compose'],
      [/^\s*@\w+\(/m, 'decorator: call a function'],
    ]
    for (const [pattern, remedy] of rules) if (pattern.test(code)) problems.push(`${source.path}: ${remedy}`)
  }
  expectNone(problems, 'See the conventions in docs/internals/architecture.md.')
})

test('nothing is registered by being imported', () => {
  const problems = layers.filter(source => /^import '[^']+'/m.test(source.text)).map(source => source.path)
  expectNone(problems, 'Import by name, and hand in what is used.')
})

test('no test sleeps', () => {
  const problems = tests
    .filter(source => source.path.endsWith('.test.ts') && !source.path.startsWith('test/compat/'))
    .filter(source => /\bsetTimeout\(\s*resolve|timers\/promises|\bsleep\(/.test(codeOf(source.text)))
    .map(source => source.path)
  expectNone(problems, 'Wait for the event itself, or use virtual time (test/support).')
})

test('every test stands where its subject stands', () => {
  const subjects = new Set(layers.map(source => source.path.replace(/\.ts$/, '')))
  const free =
    /^test\/(tidy|docs|readme|package|quick-start|crash|chaos|fuzz|e2e|sim|compat|bench|vectors|releases|support|broker)/
  const problems = tests
    .map(source => source.path)
    .filter(path => path.endsWith('.test.ts') && !free.test(path))
    .filter(path => {
      const subject = path.replace(/^test\//, '').replace(/\.test\.ts$/, '')
      return !subjects.has(subject) && ![...subjects].some(known => known.startsWith(`${subject}/`))
    })
    .filter(path => {
      const folder = path.replace(/^test\//, '').replace(/\/[^/]+$/, '')
      return ![...subjects].some(known => known.startsWith(`${folder}/`))
    })
  expectNone(problems, 'test/<path of the subject>.test.ts')
})
