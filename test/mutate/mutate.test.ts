import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { folderWith } from '../support/system/scratch-folder.js'
import { compileMutant, compileProbes, findMutants } from './mutants.js'
import { parseDiff, parseEquivalents, shuffle } from './selection.js'

const SOURCE = `export async function take(list: number[], max: number, save: () => Promise<void>) {
  if (max > 0 && (list.length) < max + 1) list.push(0)
  await save()
  return list.length
}`

const load = (code: string) => import(`data:text/javascript,${encodeURIComponent(code)}`)
const listChanges = (text: string) => findMutants('src/a.ts', text).map(({ line, change }) => `${line} ${change}`)

test('conditions, operands, bounds, calls and awaits are mutated', () => {
  assert.deepEqual(listChanges(SOURCE), [
    '2 negate `max > 0 && (list.length) < max + 1`',
    '2 always `max > 0 && (list.length) < max + 1`',
    '2 never `max > 0 && (list.length) < max + 1`',
    '2 remove the operand `max > 0` of &&',
    '2 remove the operand `(list.length) < max + 1` of &&',
    '2 use >= in `max > 0`',
    '2 use <= in `(list.length) < max + 1`',
    '2 drop + 1 in `max + 1`',
    '2 drop the call `list.push(0)`',
    '3 drop the call `await save()`',
    '3 drop the await of `save()`',
  ])
})

test('logging, assertions and messages are not mutated, but other checks are', () => {
  const text = `import { expectOrder } from './invariants.js'
    if (a < b) this.#logger.warn({ late: a > b }, 'late')
    assert(a < b)
    expectOrder(a < b)
    expectOwner(a)
    throw new ApiError(a > 1 ? 'many' : 'one')`
  assert.deepEqual(listChanges(text), ['5 drop the call `expectOwner(a)`'])
})

test('probes keep the result, and report each mutant that would change it', async t => {
  const mutants = findMutants('src/a.ts', SOURCE)
  const reportPath = join(folderWith(t, {}), 'infected')
  const probed = await load(compileProbes('src/a.ts', SOURCE, mutants, reportPath))
  assert.equal(await probed.take([], 0, async () => {}), 0)
  const report = readFileSync(reportPath, 'utf8')
  const infected: number[] = []
  const killed: number[] = []
  for (const [index, mutant] of mutants.entries()) {
    const { take } = await load(compileMutant(SOURCE, mutant))
    if (report.includes(mutant.id)) infected.push(index)
    if ((await take([], 0, async () => {})) !== 0) killed.push(index)
  }
  assert.deepEqual(killed, [0, 1, 3, 5])
  assert.deepEqual(infected, [...killed, 9, 10])
})

test('a sample depends on the seed, but not on other code', () => {
  const sample = (text: string, seed: number) =>
    shuffle(findMutants('src/a.ts', text), seed).flatMap(({ id, key }) => (key.includes('| take |') ? [id] : []))
  assert.deepEqual(sample(`function other() {\n  list.push(0)\n}\n${SOURCE}`, 1), sample(SOURCE, 1))
  assert.notDeepEqual(sample(SOURCE, 2), sample(SOURCE, 1))
  // Identical statements need different ids, so that a note that marks one as equivalent does not cover the other.
  const mutants = [...findMutants('src/a.ts', 'f()'), ...findMutants('src/a.ts', 'f()\nf()')]
  assert.equal(new Set(mutants.map(({ id }) => id)).size, 3)
})

test('a diff gives the lines that are new', () => {
  const diff = '--- src/a.ts\n+++ src/a.ts\n@@ -1 +1 @@\n-a\n+b\n@@ -5,2 +4,0 @@\n@@ -9,0 +8,3 @@ f() {\n'
  assert.equal(JSON.stringify([...parseDiff(diff)]), '[["src/a.ts",[[1,1],[8,10]]]]')
})

test('an equivalent mutant needs a reason', () => {
  assert.deepEqual(parseEquivalents('a.txt', '# Comment\na | f | x\n  Why.\n\nb | g | y\n  Why.'), [
    'a | f | x',
    'b | g | y',
  ])
  assert.throws(() => parseEquivalents('a.txt', 'a | f | x\nb | g | y\n  Why.'), /reason below "a \| f \| x"/)
})

test('a run tells kills from survivors, and does not count a test that always fails', t => {
  const source = 'export const sign = n => (n < 0 ? -1 : 1)'
  const start = "import { sign } from '../../src/a.js'\n"
  const cwd = folderWith(t, {
    'package.json': '{ "type": "module" }',
    'src/a.ts': source,
    'test/src/a.test.ts': '',
    'test/src/broken.test.ts': '',
    'test/mutate/equivalent/a.txt': 'src/a.ts | - | never `n < 0`\n  Why.\nsrc/a.ts | - | gone\n  Why.',
    'dist/src/a.js': source,
    'dist/test/src/a.test.js': `${start}import fs from 'node:fs'
      if (sign(+fs.readFileSync('test/sample.txt')) !== 1) throw new Error()`,
    'dist/test/src/broken.test.js': `${start}throw sign(0)`,
    'dist/test/support/buffer-guard.cjs': '',
    'test/sample.txt': '1',
    'dist/cache/0123456789ab.ids': '',
  })
  utimesSync(join(cwd, 'dist/cache/0123456789ab.ids'), 0, 0)
  const env = { ...process.env, OTTLA_MUTATE_CACHE: join(cwd, 'dist/cache') }
  const args = [resolve('dist/test/mutate/main.js'), 'src', '--jobs', '1']
  const run = () => spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' })
  const { status, stdout } = run()
  assert.match(stdout, /^SURVIVED src\/a.ts:1 use <= in `n < 0` \(no test file infects it\)$/m)
  assert.match(stdout, /^STALE .*gone$/m)
  assert.match(stdout, /fails without a mutant: test\/src\/broken.test.ts/)
  assert.match(stdout, /^src: judged 4 of 4 mutants, 2 killed, 1 survived, 1 equivalent: 66.7 % killed$/m)
  assert.equal(status, 1)
  assert.equal(readFileSync(join(cwd, 'dist/src/a.js'), 'utf8'), source)
  assert(!existsSync(join(cwd, 'dist/cache/0123456789ab.ids')))

  writeFileSync(join(cwd, 'test/sample.txt'), '0')
  assert.match(run().stdout, /3 killed, 0 survived/)
})
