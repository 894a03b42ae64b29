/** The rules of the house that a program can check. Every message names the remedy. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { posix } from 'node:path'
import { test } from 'node:test'
import { visibleNames } from './support/system/visible-names.js'

const LINE_LENGTH_MAX = 120
const FUNCTION_LINES_MAX = 70
const FOLDER_FILES_MAX = 40
/** A subfolder with this many source files needs a README of its own. */
const INTRODUCED_FILES_MIN = 8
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
/** The folders of `src`, lowest first. A folder imports only from folders before it, even types: see src/README.md. */
const FOLDERS = [
  // The node.
  'config',
  'runtime',
  'base',
  'metadata',
  'security',
  'planner',
  'object-store',
  'peers',
  'request',
  'raft',
  'controller',
  'coordinator',
  'replication',
  'copies',
  'tiered',
  'health',
  'repair',
  'share-delivery',
  'telemetry',
  'handlers',
  'server',
  'broker',
  // Around the node.
  'kafka-client',
  'serde/formats',
  'serde',
  'tools/balance',
  'tools/doctor',
  'tools/transfer',
  'tools/backup',
  'tools/restore',
  'tools/mirror',
  'tools/apply',
  'services/metrics',
  'services/http',
  'services/registry',
  'services/trace',
  'services/console',
  'services/node-servers.ts',
  'testing/controls',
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

/** The file that an import names, without its extension. A package keeps its name. */
function resolveImport(source: Source, path: string): string {
  const target = path.startsWith('.') ? posix.join(source.path, '..', path) : path.replace(/^#/, '')
  return target.replace(/\.[jt]sx?$/, '')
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

/** Finds the imports, of any kind, that name a later entry of FOLDERS. */
function findUpwardImports(source: Source): string[] {
  const rank = (path: string) => FOLDERS.indexOf(folderOf(path))
  return importsOf(source)
    .map(path => `${resolveImport(source, path)}.ts`)
    .filter(target => target.startsWith('src/') && rank(target) > rank(source.path))
    .map(target => `${source.path} imports ${target}`)
}

test('the search for upward imports sees types, exports and dynamic imports, also in subfolders', () => {
  const find = (text: string) => findUpwardImports(sourceOf('src/kafka-client/admin/a.ts', text))
  for (const start of ['import { b } from', 'import type { B } from', 'export { b } from', 'await import(']) {
    assert.deepEqual(find(`${start} '../../cli/b.js'`), ['src/kafka-client/admin/a.ts imports src/cli/b.ts'])
    assert.deepEqual(find(`${start} '../../base/b.js'`), [])
  }
})

test('folders of src depend on each other in one direction, types included', () => {
  const sources = layers.filter(({ path }) => path.startsWith('src/'))
  assert.deepEqual(new Set(sources.map(({ path }) => folderOf(path))), new Set(FOLDERS))
  expectNone(
    sources.flatMap(findUpwardImports),
    'Move what both need to the earlier folder, or declare an interface there and pass the object in.',
  )
})

/** The parts of two folders, lowest first, as in their READMEs. The files that are not listed come first. */
const PARTS: Readonly<Record<string, string>> = {
  storage: 'system queue segment checkpoints set-aside journal producers log compaction integrity directory',
  'src/replication':
    'partition hooks produce fetch follower reports directories housekeeping cluster-replication replica-updater ' +
    'replica-manager',
}

for (const [folder, parts] of Object.entries(PARTS))
  test(`the parts of ${folder} depend on each other in one direction, types included`, () => {
    const order = parts.split(' ')
    const rank = (path: string) => order.indexOf(path.slice(folder.length + 1).split(/[/.]/)[0]!)
    const sources = layers.filter(({ path }) => path.startsWith(`${folder}/`))
    assert.deepEqual(new Set(sources.map(({ path }) => rank(path))), new Set([-1, ...order.keys()]))
    const unranked = sources.filter(({ path }) => rank(path) === -1 && posix.dirname(path) !== folder)
    const upward = sources.flatMap(source =>
      importsOf(source)
        .map(path => resolveImport(source, path))
        .filter(target => target.startsWith(`${folder}/`) && rank(target) > rank(source.path))
        .map(target => `${source.path} imports ${target}`),
    )
    expectNone([...unranked.map(({ path }) => path), ...upward], `Keep the order of ${folder}/README.md.`)
  })

/** The lines of `src` that match a pattern. */
function findInSrc(pattern: RegExp): string[] {
  return layers
    .filter(({ path }) => path.startsWith('src/'))
    .flatMap(({ path, lines }) => lines.flatMap((line, index) => (pattern.test(line) ? `${path}:${index + 1}` : [])))
}

test('only the storage layer uses the internal state of a log, and only the repair uses LogRepair', () => {
  const direct = /([lL]og|future)[!?]?(\.state\b|\['state'\])|\bLogState\b/
  const destructured = /\bstate\b[^}]*\}(: \w*Log\b| = [\w.#]*log$)|\blog: \{[^}]*\bstate\b/
  expectNone([direct, destructured].flatMap(findInSrc), 'Use a method of PartitionLog, or of LogRepair.')
  const users = findInSrc(/integrity\/log-repair\.js/).filter(place => !/^src\/(raft\/)?repair\//.test(place))
  expectNone(users, 'Use a method of PartitionLog.')
})

/** Files whose exported classes change their state only through their own methods. */
const ENCAPSULATED = [
  'src/replication/partition/partition.ts',
  'src/testing/check/ledger.ts',
  'storage/log/log.ts',
  'storage/segment/segment.ts',
]

/** Finds the setters of exported classes, and their fields that are neither `readonly` nor private. */
function findWritableMembers(text: string): string[] {
  const classes = codeOf(text).match(/^export class [\s\S]*?^\}/gm) ?? []
  return classes.flatMap(body => body.match(/(?<=^ {2})(set \w+|(static |public )?\w+(?=[?!]?(:| =|$)))/gm) ?? [])
}

test('the classes at the core have no field that others can write', () => {
  const members = ['a = 0', 'b?: B', 'set c(c: C) {}', 'readonly d: D', '#e = 0', 'get f(): F {}', 'g(h = 0): G {}']
  assert.deepEqual(findWritableMembers(`export class A {\n  ${members.join('\n  ')}\n}`), ['a', 'b', 'set c'])
  expectNone(
    ENCAPSULATED.flatMap(path => findWritableMembers(readFileSync(path, 'utf8')).map(name => `${path}: ${name}`)),
    'Make the field private, and change it in a method that names the transition.',
  )
})

/** Cycles of imports, each as the list of its files. Every knot of files has at least one in the result. */
function importCycles(sources: readonly Source[], listImports = valueImportsOf): string[][] {
  const byStem = new Map(sources.map(source => [source.path.replace(/\.tsx?$/, ''), source]))
  const cycles: string[][] = []
  const finished = new Set<Source>()
  const visit = (source: Source, importers: readonly Source[]): void => {
    if (finished.has(source)) return
    if (importers.includes(source)) {
      cycles.push([...importers.slice(importers.indexOf(source)), source].map(({ path }) => path))
      return
    }
    for (const path of listImports(source)) {
      const target = byStem.get(resolveImport(source, path))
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

test('the files of src/broker form no cycle, not even by types or dynamic imports', () => {
  const findCycles = (sources: Source[]) => importCycles(sources, importsOf).map(cycle => cycle.join(' -> '))
  const tied = [sourceOf('a.ts', "import type { B } from './b.js'"), sourceOf('b.ts', "await import('./a.js')")]
  assert.deepEqual(findCycles(tied), ['a.ts -> b.ts -> a.ts'])
  expectNone(
    findCycles(layers.filter(({ path }) => path.startsWith('src/broker/'))),
    'Let the part declare what it needs, instead of importing the type of the whole node.',
  )
})

/** Files whose exports are used although no import names them. */
const ENTRIES = [
  // Entries of the package, and programs that use it.
  /^src\/(cli\/library|testing\/runners\/(jest|vitest))\.ts:/,
  /^test\/install\/projects\//,
  // test/support/all-messages.ts compares all exports of these files with Kafka's bytes.
  /^protocol\/internal\//,
  // test/compat/main.ts loads a suite by the name of its folder.
  /^test\/(compat\/.*|install)\/main\.ts: suite$/,
  // The suite loads these checks by the name of their file.
  /^test\/compat\/console\/[\w/]+\.ts: checks$/,
]

/** The exports that no importing file names. A type also counts as used if its own file uses it, as in a signature. */
function unusedExports(sources: readonly Source[]): string[] {
  const namesByStem = new Map<string, Set<string>[]>()
  for (const source of sources) {
    const names = new Set(source.text.replace(/^\s*(\/\/|\/?\*).*$/gm, '').match(/[\w$]+/g))
    for (const path of importsOf(source).filter(path => /^[.#]/.test(path))) {
      const stem = resolveImport(source, path)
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

/** Finds private tags that are defined with a helper, in a schema, by number for their own codec, or in place. */
function findPrivateTags({ path, text }: Source): string[] {
  const declaration =
    /\bprivate\w*Tag[<(]|\.tagged\(([A-Z]|[\d_]{3})|(TAG|\b[tT]ag)(:| =+) [\d_]{5}|unknownTaggedFields(: | \S*= )\[/g
  return [...codeOf(text).matchAll(declaration)].map(([found]) => `${path}: ${found}`)
}

test('only protocol/ottla declares private tagged fields', () => {
  const calls = ['privateTag<A>(a)', 'privateMessageTag(a)', 'bool.tagged(A)', 'bool.tagged(30_000)']
  for (const text of [...calls, 'A_TAG = 30_000', 'tag === 30000', '{ unknownTaggedFields: [a] }']) {
    assert.equal(findPrivateTags(sourceOf('src/a.ts', text)).length, 1, text)
  }
  const others = layers.filter(({ path }) => !/^protocol\/(ottla\/|codec\.ts)/.test(path))
  expectNone(others.flatMap(findPrivateTags), 'Declare it in protocol/ottla/, with a row in the README there.')
})

test('the page of the console has no code of the server', () => {
  const problems = page.filter(({ text }) => /^import (?!type )[^']*'(#|node:)/m.test(text)).map(({ path }) => path)
  expectNone(problems, 'Import only types.')
})

test('every exception in this file still applies to some file', () => {
  const unused = unusedExports(all)
  const stale = [
    ...WORLD.filter(pattern => !layers.some(({ path }) => pattern.test(path))),
    ...ENTRIES.filter(pattern => !unused.some(problem => pattern.test(problem))),
  ]
  expectNone(stale.map(String), 'Correct the path, or remove the exception.')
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

test('one place starts all threads', () => {
  const loadsWorker = /import (?!type )[^;']*(?<!type )\bWorker\b[^;']*'node:worker_threads'|\bnew [\w.]*\bWorker\(/
  const starters = layers.filter(({ text }) => loadsWorker.test(text)).map(({ path }) => path)
  assert.deepEqual(starters, ['storage/system/node-start-thread.ts'], 'Call startThread, and work without the thread.')
})

/** Calls that return only when a change is durable, or make the later writes of a queued directory wait for that. */
const BLOCKING_SYNC =
  /\.(replaceFile|syncDirectory|freeName|checkpointLogStarts|write(RecoveryPoints|LogStarts|CleanerOffset))\(|\b(environment\.checkpointRecoveryPoints|cleanerOffsets\.\w*(lower|write|removeAll)|directory\.checkpoint)\(/
/** A sync in a log's own folder holds up only that log. */
const OF_ONE_LOG = /holdUpOnly|\.(replaceFile|syncDirectory)\([\w.#]*(pathOf\(|place\.path\))/
/** How many other blocking syncs each file has. */
const BLOCKING_SYNCS: Readonly<Record<string, number>> = {
  // Only at the start and at the shutdown. Two calls of log-directory.ts are callbacks, whose callers are checked.
  'storage/durable-directory.ts': 1,
  'storage/meta-properties.ts': 2,
  'storage/directory/clean-shutdown.ts': 2,
  'storage/directory/finish-replay.ts': 3,
  'storage/directory/log-directory.ts': 4,
  'storage/log/integrity-checkpoint/load-check.ts': 1,
  'src/replication/replica-updater.ts': 1,
  'src/raft/repair/folder-check.ts': 2,
  // Parts of the calls whose callers are checked.
  'storage/checkpoints/checkpoint-file.ts': 2,
  'storage/directory/directory-checkpoints.ts': 2,
  // Jobs, which run on a thread.
  'storage/file-job.ts': 1,
  'storage/log/writing/log-journal.ts': 1,
  'storage/set-aside/write-entry.ts': 3,
  // Only in inline mode, when the journal is created or removed.
  'storage/journal/journal-file.ts': 2,
  // In the folder of the metadata log, which has its own queue.
  'src/metadata/snapshot-file.ts': 1,
  'src/raft/driver.ts': 3,
  'src/raft/history/history-files.ts': 2,
  'src/raft/snapshots/snapshot-receiver.ts': 1,
}

test('no sync holds up all logs of a directory while clients are served', () => {
  const found: Record<string, number> = {}
  for (const { path, text } of layers) {
    if (/^(storage\/(system|queue)|src\/(cli|tools|testing|metadata\/format))\//.test(path)) continue
    const lines = codeOf(text).split('\n')
    const isBlocking = (line: string, index: number): boolean =>
      BLOCKING_SYNC.test(line) && !OF_ONE_LOG.test(line) && !/holdUpOnly.*\{$/.test(lines[index - 1] ?? '')
    const count = lines.filter(isBlocking).length
    if (count > 0) found[path] = count
  }
  const paths = Object.keys({ ...found, ...BLOCKING_SYNCS })
  expectNone(
    paths.filter(path => found[path] !== BLOCKING_SYNCS[path]).map(path => `${path}: ${found[path] ?? 0}`),
    'Use the form that ends in Async, or DirectoryIo.holdUpOnly. Otherwise give the reason in BLOCKING_SYNCS.',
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
  expectNone(problems, 'Take a Clock, src/runtime/node/real-time.ts or src/runtime/pause.ts.')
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

test('suites start their nodes with the one rig', () => {
  // These test a command that the manual gives, or a container's own configuration.
  const allowed = /^test\/compat\/(cluster\/ottla|docker\/|readme\/)/
  const problems = tests
    .filter(({ path }) => /^test\/(compat|chaos|soak)\//.test(path) && !allowed.test(path))
    .filter(({ text }) => /controller\.listener\.names['=]|\.untilServing\(|new Program\(.*'start'/.test(text))
    .map(({ path }) => path)
  expectNone(problems, 'Use TestNode (test/harness/node.ts).')
})

test('no test exports a generated key as a JWK', () => {
  const problems = tests
    .filter(({ text }) => /\.export\(\{ format: 'jwk'/.test(text))
    .map(({ path }) => path)
    .filter(path => path !== 'test/support/fixtures/jwk.ts')
  expectNone(problems, 'That can deadlock Node.js. Use toJwk.')
})

test('no test has a name that `npm test` overlooks', () => {
  const overlooked = all
    .map(({ path }) => path)
    .filter(path => /\.test\./.test(path) && !/^test\/.*\.test\.ts$/.test(path))
  expectNone(overlooked, 'test/<path of the subject>.test.ts')
})

test('every test stands where its subject stands', () => {
  const subjects = new Set([...layers, ...page].map(source => source.path.replace(/\.tsx?$/, '')))
  const free =
    /^test\/(tidy|docs|readme|package|quick-start|crash|chaos|soak|fuzz|mutate|harness|e2e|sim|compat|bench|vectors|releases|support|broker)/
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

/** The files of src/ that may write with node:fs: the helper, the log, the folder store, temporary data, the build. */
const WRITERS =
  /^src\/(cli\/(durable-file|make-code-cache|node\/logger|packaging\/.*)|object-store\/folder\/.*|runtime\/node\/temporary-directory)\.ts$/
const WRITING_CALLS = /\b((writeFile|appendFile|copyFile|cp|rename|mkdir)(Sync)?|createWriteStream)\b/

test('files are written through the helper that syncs them', () => {
  const imported = ({ text }: Source) => text.match(/^import [^']* from 'node:fs(\/promises)?'/gm) ?? []
  const problems = layers
    .filter(({ path }) => path.startsWith('src/') && !WRITERS.test(path))
    .filter(source => imported(source).some(line => WRITING_CALLS.test(line) || !/^import (type )?\{/.test(line)))
    .map(({ path }) => path)
  expectNone(problems, 'Use writeDurableFile in a command, and the Disk port in a node.')
})

/** Lists the folders that contain these sources, directly or in a subfolder. */
function listFolders(sources: readonly Source[]): string[] {
  const parents = (path: string) => [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index))
  return [...new Set(sources.flatMap(({ path }) => parents(path)))]
}

function listFiles(folder: string): string[] {
  return visibleNames(folder).filter(name => statSync(`${folder}/${name}`).isFile())
}

test('folders are small enough to see, except the tables of messages and handlers', () => {
  const problems = listFolders(all)
    .filter(folder => !/^(test\/)?(protocol\/messages|src\/handlers)$/.test(folder))
    .filter(folder => listFiles(folder).length > FOLDER_FILES_MAX)
    .map(folder => `${folder} has ${listFiles(folder).length} files (at most ${FOLDER_FILES_MAX})`)
  expectNone(problems, 'Make subfolders by subject, or merge small files.')
})

const productFolders = listFolders([...layers, ...page])
const introductions = new Map(
  productFolders
    .filter(folder => existsSync(`${folder}/README.md`))
    .map(folder => [folder, readFileSync(`${folder}/README.md`, 'utf8')]),
)

test('every folder has an introduction', () => {
  const problems: string[] = []
  for (const folder of productFolders.filter(folder => !introductions.has(folder))) {
    const isTop = /^(src\/)?[^/]+$/.test(folder)
    const isLarge = listFiles(folder).filter(name => /\.tsx?$/.test(name)).length >= INTRODUCED_FILES_MIN
    const above = [...introductions.keys()].filter(other => folder.startsWith(`${other}/`))
    const nearest = above.sort().at(-1)
    if (isTop || isLarge || nearest === undefined) problems.push(`${folder} has no README.md`)
    else if (!new RegExp(`[\`/]${posix.basename(folder)}/\``).test(introductions.get(nearest)!)) {
      problems.push(`${nearest}/README.md does not name \`${posix.relative(nearest, folder)}/\``)
    }
  }
  expectNone(problems, 'Describe the problem, the terms, and the two or three types to know.')
})

test('the files, folders and types that an introduction names exist', () => {
  const words = new Set(all.flatMap(({ text }) => text.replace(/^\s*(\/\/|\/?\*).*$/gm, '').match(/\b[A-Z]\w+/g) ?? []))
  const paths = [...all.map(({ path }) => `/${path}`), ...listFolders(all).map(folder => `/${folder}/`)]
  const problems: string[] = []
  for (const [folder, text] of introductions) {
    for (const [name] of text.matchAll(/(?<=`)[a-z\d./-]+(\.tsx?|\/)(?=`)/g)) {
      const exists =
        existsSync(`${folder}/${name}`) || existsSync(name) || paths.some(path => path.endsWith(`/${name}`))
      if (!exists) problems.push(`${folder}/README.md: ${name}`)
    }
    for (const [name] of text.matchAll(/(?<=`)[A-Z][a-z]\w*(?=(\.#?\w+)?`)/g)) {
      if (!words.has(name)) problems.push(`${folder}/README.md: ${name}`)
    }
  }
  expectNone(problems, 'Use the current name.')
})
