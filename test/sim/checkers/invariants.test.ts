/** Keeps the tables of invariants in the docs true. Comments do not count, neither in the code nor in the simulator. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { entryOf } from '#src/base/lists.js'

const PAGE = 'docs/internals/invariants.md'
const SIMULATOR_ONLY = 'none'

/** A comment, a string, or a single character of other code. */
const TOKEN =
  /\/\*[\s\S]*?\*\/|\/\/.*|'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`|\bassert(?:\.\w+)?\(|./g

interface Row {
  readonly name: string
  /** The files with an assertion, as paths from the root of the project. */
  readonly asserting: readonly string[]
  /** The files of the simulator with a check, as paths from the root of the project. */
  readonly checking: readonly string[]
}

function rows(): Row[] {
  const table = readFileSync(PAGE, 'utf8').split('\n')
  const found = table
    .filter(line => line.startsWith('| **'))
    .map(line => {
      const [, what, asserted, checked] = line.split('|')
      const name = /\*\*(.+?)\.?\*\*/.exec(what!)![1]!.toLowerCase()
      const asserting = pathsIn(asserted!)
      assert.equal(
        asserting.length === 0,
        asserted!.trim() === SIMULATOR_ONLY,
        `${name}: files, or '${SIMULATOR_ONLY}'`,
      )
      return { name, asserting, checking: pathsIn(checked!).map(path => `test/sim/${path}`) }
    })
  assert.ok(found.length >= 10, `the docs have ${found.length} invariants`)
  return found
}

function pathsIn(cell: string): string[] {
  return [...cell.matchAll(/`([^`]+)`/g)].map(match => match[1]!)
}

/** The strings of some code in lower case: all of them, and those among the arguments of assertions. */
function stringsOf(code: string): { all: string[]; asserted: string[] } {
  const strings = { all: [] as string[], asserted: [] as string[] }
  /** The open parentheses since the assertion began; 0 outside of assertions. */
  let depth = 0
  for (const [token] of code.matchAll(TOKEN)) {
    if (token.startsWith('assert') || (token === '(' && depth > 0)) depth++
    else if (token === ')' && depth > 0) depth--
    else if (/^['"`]./.test(token)) {
      const text = token.slice(1, -1).toLowerCase()
      strings.all.push(text)
      if (depth > 0) strings.asserted.push(text)
    }
  }
  return strings
}

const stringsByPath = new Map<string, ReturnType<typeof stringsOf>>()

/** Whether a file has a message of this kind that begins with the name. */
function says(path: string, kind: 'all' | 'asserted', name: string): boolean {
  const read = () => stringsOf(existsSync(path) ? readFileSync(path, 'utf8') : '')
  return entryOf(stringsByPath, path, read)[kind].some(text => text.startsWith(name))
}

test('comments are not taken for messages, and only messages of assertions count as asserted', () => {
  const code = `
    /** assert(a, 'block') */
    // assert(b, 'line')
    assert(f(c), 'real: // not a comment)') // it's 'trailing'
    log('other')
    assert.fail(\`Template\`)`
  assert.deepEqual(stringsOf(code), {
    all: ['real: // not a comment)', 'other', 'template'],
    asserted: ['real: // not a comment)', 'template'],
  })
})

test('the table lists exactly the files that assert each invariant', () => {
  const sources = ['protocol', 'storage', 'src']
    .flatMap(folder => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(path => `${folder}/${path}`))
    .map(path => path.replaceAll('\\', '/'))
    .filter(path => path.endsWith('.ts') && readFileSync(path, 'utf8').includes('node:assert'))
  for (const { name, asserting } of rows()) {
    const found = sources.filter(path => says(path, 'asserted', name))
    assert.deepEqual(asserting.toSorted(), found.sort(), `'${name}' is asserted in [${found.join(', ')}]`)
  }
})

test('the simulator reports each invariant under its name, in the listed files', () => {
  for (const { name, checking } of rows()) {
    assert.ok(checking.length > 0, `the simulator does not check '${name}'`)
    for (const path of checking) assert.ok(says(path, 'all', name), `${path} has no message that begins with '${name}'`)
  }
})
