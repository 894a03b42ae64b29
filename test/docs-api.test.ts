/** The references of the library and of the HTTP controls name all that the code has, and nothing else. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import * as library from '#src/index.js'
import type { HttpControls } from '#src/testing/controls/control-types.js'
import { controlRoutes } from '#src/testing/controls/http/routes.js'

const INDEX = 'src/index.ts'

const read = (path: string): string => readFileSync(path, 'utf8')
const captures = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(match => match[1]!)
const sorted = (names: readonly string[]): string[] => [...new Set(names)].sort()
/** The name with which each code span of a cell begins: `produce(topic)` gives "produce". */
const namesIn = (cell = ''): string[] => captures(cell, /`([\w/]+)[^`]*`/g)

/** Returns the table rows of a page: the names in their first two cells, and the first cell of their table's header. */
function readRows(path: string): { header: string; first: string[]; second: string[] }[] {
  return captures(read(path), /((?:^\|.*\n)+)/gm).flatMap(table => {
    const [header, , ...rows] = table
      .trimEnd()
      .split('\n')
      .map(line => line.split('|'))
    return rows.map(cells => ({ header: header![1]!.trim(), first: namesIn(cells[1]), second: namesIn(cells[2]) }))
  })
}

interface Declaration {
  readonly name: string
  readonly members: readonly string[]
}

/** Finds an interface that a file declares or imports, and all that it extends. A type alias gives an empty list. */
function findInterfaces(name: string, file: string): Declaration[] {
  const source = read(file)
  if (name === 'AsyncDisposable' || new RegExp(`^export type ${name}\\b`, 'm').test(source)) return []
  const declared = new RegExp(`^(?:export )?interface ${name}\\b([^{]*)\\{(\\}|.*?^\\})`, 'ms').exec(source)
  if (declared === null) {
    const from = new RegExp(`\\b${name}\\b[^{}]*\\} from '(.*)\\.js'`).exec(source)
    assert.ok(from !== null, `${file} neither declares nor imports ${name}`)
    return findInterfaces(name, join(file, '..', `${from[1]}.ts`))
  }
  const parents = captures(declared[1]!.replace(/<.*?>/g, ''), /\b([A-Z]\w*)/g)
  const members = captures(declared[2]!, /^ {2}(?:readonly )?(\w+)[?:(<]/gm)
  return [{ name, members }, ...parents.flatMap(parent => findInterfaces(parent, file))]
}

const rows = ['docs/reference/api.md', 'docs/reference/check.md'].flatMap(readRows)
const exportedTypes = captures(read(INDEX), /^export (?:type )?\{([^}]*)\}/gm)
  .flatMap(list => captures(list, /\b([A-Z]\w*)/g))
  .filter(name => !(name in library))

/** The members that the page gives a type: in tables with the type in their header, and in tables of types. */
function documentedMembers(type: string): string[] {
  return rows.flatMap(({ header, first, second }) => {
    if (header === 'Type') return first.includes(type) ? second : []
    return namesIn(header).includes(type) ? first : []
  })
}

test('the API reference lists the functions and classes of each entry point', () => {
  const entries = Object.keys(JSON.parse(read('package.json')).exports).filter(entry => !entry.endsWith('.json'))
  const exported = entries.flatMap(entry => {
    // The entry points for test runners cannot be imported without their runner.
    const names =
      entry === '.'
        ? Object.keys(library)
        : captures(read(`src/testing/runners/${entry}.ts`), /^export (?:async )?\w+ (\w+)/gm)
    return names.map(name => `ottla${entry.slice(1)} ${name}`)
  })
  const documented = rows
    .filter(({ header }) => header === 'Export')
    .flatMap(({ first, second }) => second.flatMap(entry => first.map(name => `${entry} ${name}`)))
  assert.deepEqual(sorted(documented), sorted(exported))
})

test('the API reference lists the exported types', () => {
  const documented = rows.flatMap(({ header, first }) => (['Type', 'Alias'].includes(header) ? first : namesIn(header)))
  assert.deepEqual(sorted(documented.filter(name => /^[A-Z]/.test(name))), sorted(exportedTypes))
})

for (const type of exportedTypes) {
  const interfaces = findInterfaces(type, INDEX)
  if (interfaces.length === 0) continue
  test(`the API reference lists the members of ${type}`, () => {
    const declared = sorted(interfaces.flatMap(({ members }) => members))
    assert.notDeepEqual(declared, [])
    assert.deepEqual(sorted(interfaces.flatMap(({ name }) => documentedMembers(name))), declared)
  })
}

test('the reference of the HTTP controls lists their routes', () => {
  const documented = readRows('docs/testing/http-controls.md').filter(({ header }) => header === 'Name')
  assert.deepEqual(
    sorted(documented.flatMap(({ first }) => first.map(name => `/test/${name}`))),
    sorted(controlRoutes({} as HttpControls).map(({ path }) => path)),
  )
})

test('a broker accepts the faults that the guide suggests', async () => {
  await using kafka = await library.startBroker()
  const faults = captures(read('docs/testing/faults.md'), /^\|.*\| `(\{.*\})` \|$/gm)
  assert.notDeepEqual(faults, [])
  for (const fault of faults) kafka.fault(JSON.parse(fault.replaceAll("'", '"').replace(/(\w+):/g, '"$1":')))
})
