/**
 * Checks the files that are generated from the table of suites.
 * `UPDATE=1 npm test -- harness/suites` rewrites them.
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { expectBetween, expectGenerated } from './generated-text.js'
import { commandOf, stepsOf } from './runner/steps.js'
import { PARTS, SUITES } from './suites.js'

const WHOLE = { names: [], isLong: false, seed: 7, mayPull: true }
const commandsOf = (plan: Partial<Parameters<typeof stepsOf>[0]>) =>
  stepsOf({ ...WHOLE, ...plan }).map(({ command }) => command)

test('each suite is in the manual and in .ci/run --long, and the nightly workflow runs its part', () => {
  const mains = readdirSync('test', { recursive: true, encoding: 'utf8' })
    .map(path => path.replaceAll('\\', '/'))
    .filter(path => /^(compat|install)\b.*\/main\.ts$/.test(path) && path !== 'compat/main.ts')
  const listed = SUITES.filter(({ script }) => script === undefined)
  assert.deepEqual(listed.map(({ name, folder }) => `${folder ?? `compat/${name}`}/main.ts`).sort(), mains.sort())
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'))
  for (const { script = 'compat' } of SUITES) assert(script in scripts, `there is no script ${script}`)

  const lists = Object.keys(PARTS).map(part => {
    const items = SUITES.filter(suite => suite.part === part).map(({ name, question, script, short }) => {
      const title = short === undefined ? `*\`${name}\`*` : `\`${name}\``
      const command = script === undefined ? '' : ` (\`${commandOf(script, '')}\`)`
      return `  - ${title}${command}: ${question}`
    })
    return [`- **${part}**`, ...items].join('\n')
  })
  expectBetween('docs/internals/development.md', 'suites', lists.join('\n'))

  // Leave out Kubernetes, whose suite needs cgroup v1, which GitHub's runners lack. Also leave the part 'tests' out of
  // `eachChange`, because a separate job runs it on the oldest and the latest Node.js.
  const nightly = Object.keys(PARTS).filter(part => part !== 'kubernetes')
  const eachChange = nightly.filter(part => part !== 'tests' && SUITES.some(one => one.part === part && one.short))
  expectGenerated('.github/workflows/nightly.yml', /(part: \[).*(\])/, nightly.join(', '))
  expectGenerated('.github/workflows/test.yml', /(part: \[).*(\])/, eachChange.join(', '))
})

test('a suite has a budget exactly if it has a short form, and its name is not that of another one', () => {
  for (const { name, short, budget } of SUITES) assert.equal(short === undefined, budget === undefined, name)
  assert.equal(new Set(SUITES.map(({ name }) => name)).size, SUITES.length)
})

test("each run has the README's test command and mutants of each simulator", () => {
  for (const isLong of [false, true]) {
    const commands = commandsOf({ isLong })
    assert(commands.some(command => /^npm test\b/.test(command)))
    for (const script of ['sim', 'sim:backup', 'sim:mirror']) {
      assert(commands.some(command => command.startsWith(`npm run ${script} -- --mutants`)))
    }
  }
})

test('names choose parts and suites, and the commands get the seed', () => {
  assert.deepEqual(commandsOf({ names: ['chaos'] }), ['npm run chaos -- --minutes 0.5 --seed 7'])
  assert.deepEqual(commandsOf({ names: ['docker'], isLong: true }), ['npm run compat -- docker'])
  assert.deepEqual(commandsOf({ names: ['docker'], isLong: true, mayPull: false }), [
    'npm run compat -- docker --no-pull',
  ])
  assert.deepEqual(commandsOf({ names: ['tests'] }), ['npm test', 'npm run test:all -- --slow'])
  assert.deepEqual(
    commandsOf({ isLong: true }).filter(command => /\$|undefined/.test(command)),
    [],
  )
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
