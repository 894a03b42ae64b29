/**
 * Checks the files that are generated from the table of suites.
 * `UPDATE=1 npm test -- harness/suites` rewrites them.
 */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { expectBetween, expectGenerated } from './generated-text.js'
import { commandOf, stepsOf } from './runner/steps.js'
import { folderOf, PARTS, SUITES } from './suites.js'

const WHOLE = { names: [], isLong: false, seed: 7, hasNewSeeds: false, mayPull: true }
const commandsOf = (plan: Partial<Parameters<typeof stepsOf>[0]>) =>
  stepsOf({ ...WHOLE, ...plan }).map(({ command }) => command)

test('each suite is in the manual, and the nightly workflow runs its part', () => {
  const mains = readdirSync('test', { recursive: true, encoding: 'utf8' })
    .map(path => path.replaceAll('\\', '/'))
    .filter(path => /^(compat|install)\b.*\/main\.ts$/.test(path) && path !== 'compat/main.ts')
  const listed = SUITES.filter(({ script }) => script === undefined)
  assert.deepEqual(listed.map(suite => `${folderOf(suite)}/main.ts`).sort(), mains.sort())
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'))
  for (const { script = 'compat' } of SUITES) assert(script in scripts, `there is no script ${script}`)

  const lists = Object.keys(PARTS).map(part => {
    const items = SUITES.filter(suite => suite.part === part).map(({ name, script, gate, short }) => {
      const mark = gate ? '**' : short ? '' : '*'
      const title = `${mark}\`${name}\`${mark}`
      const typed = script === 'compat' ? `.ci/run --long ${name}` : script && commandOf(script, '')
      const command = typed === undefined ? '' : ` (\`${typed}\`)`
      return title + command
    })
    return `- Part \`${part}\`: ${items.join(', ')}`
  })
  expectBetween('docs/internals/development.md', 'suites', lists.join('\n'))

  // Leave out Kubernetes, whose suite needs cgroup v1, which GitHub's runners lack. Also leave the part 'tests' out of
  // `eachChange`, because a separate job runs it on the oldest and the latest Node.js.
  const nightly = Object.keys(PARTS).filter(part => part !== 'kubernetes')
  const eachChange = nightly.filter(
    part => part !== 'tests' && SUITES.some(one => one.part === part && (one.gate ?? one.short)),
  )
  expectGenerated('.github/workflows/nightly.yml', /(part: \[).*(\])/, nightly.join(', '))
  expectGenerated('.github/workflows/test.yml', /(part: \[).*(\])/, eachChange.join(', '))
})

test('each suite has its own name, and guards files that exist', () => {
  assert.equal(new Set(SUITES.map(({ name }) => name)).size, SUITES.length)
  for (const { name, guards } of SUITES) {
    for (const path of guards) assert(existsSync(path), `${name} guards ${path}, which does not exist`)
  }
})

test('the gate and the long run together have each command once', () => {
  const both = [false, true].flatMap(isLong => commandsOf({ isLong }))
  const all = commandsOf({ names: Object.keys(PARTS), isLong: true })
  assert.deepEqual(both.toSorted(), [...new Set(all)].sort())
})

test("the gate has the README's test command, and each long run has all mutants", () => {
  assert(commandsOf({}).includes('npm test'))
  const always = stepsOf({ ...WHOLE, isLong: true }).flatMap(step => (step.takesTurns ? [] : step.command))
  for (const script of ['sim', 'sim:backup', 'sim:mirror', 'soak']) {
    assert(always.includes(`npm run ${script} -- --mutants`), script)
  }
})

test('names choose parts and suites, and the commands get the seed', () => {
  assert.deepEqual(commandsOf({ names: ['chaos'] }), ['npm run chaos -- --minutes 0.5 --seed 7'])
  assert.equal(commandsOf({ names: ['docker'], isLong: true }).at(-1), 'npm run compat -- docker')
  assert.equal(
    commandsOf({ names: ['docker'], isLong: true, mayPull: false }).at(-1),
    'npm run compat -- docker --no-pull',
  )
  assert.deepEqual(commandsOf({ names: ['tests'] }), ['npm test', 'npm run test:all -- --slow'])
  assert(!stepsOf({ ...WHOLE, names: ['clients'], isLong: true }).some(step => step.takesTurns))
  assert.deepEqual(
    commandsOf({ isLong: true }).filter(command => /\$|undefined/.test(command)),
    [],
  )
})

test('changed files choose the suites that guard them, by whole names of folders', () => {
  assert.deepEqual(commandsOf({ changed: ['deploy/helm/ottla/values.yaml'] }), ['npm run compat -- chart'])
  assert.deepEqual(commandsOf({ changed: ['deploy/helm/ottla/values.yaml'], isLong: true }), [
    'npm run compat -- chart',
    'npm run compat -- chart --long',
    'npm run compat -- kubernetes',
  ])
  assert.deepEqual(commandsOf({ changed: ['test/compat/mirror/main.ts'] }), [
    'npm run lint',
    'npm run compat -- mirror',
    'npm test',
  ])
  assert.deepEqual(commandsOf({ changed: ['LICENSE', 'deploy/helmet'] }), [])
})

test('an unknown name is refused, and so is a suite without a short form', () => {
  assert.throws(() => commandsOf({ names: ['mirrors'] }), /no part or suite mirrors\. The parts are: package /)
  assert.throws(() => commandsOf({ names: ['kubernetes'] }), /kubernetes has no short form/)
  assert.throws(() => commandsOf({ names: ['connect'] }), /connect has no short form: add --long/)
})

test('no command relies on brace expansion, which sh lacks', () => {
  for (const command of [false, true].flatMap(isLong => commandsOf({ isLong })))
    assert.doesNotMatch(command, /\{.*,.*\}/)
})
