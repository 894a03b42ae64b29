/** Checks the list of docs/reference/commands.md. `UPDATE=1 npm test -- docs-commands` rewrites it. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { type Command, Help } from 'commander'
import { dryProgram, treeOf } from './src/cli/admin/dry-program.js'

const PAGE = 'docs/reference/commands.md'
const LIST = /(?<=<!-- commands -->\n).*?(?=<!-- \/commands -->)/s

const subcommands = (parent: Command) => new Help().visibleCommands(parent).filter(one => one.name() !== 'help')
const { program } = dryProgram()

/** `ottla --help` has the purpose of each command, so the page has only its subcommands and its guide. */
function renderItem(command: Command): string {
  const guide = /\(docs\/(\S+)\)/.exec(command.summary() || command.description())?.[1]
  const name = guide === undefined ? `\`${command.name()}\`` : `[\`${command.name()}\`](../${guide})`
  const names = subcommands(command).map(one => `\`${one.name()}\``)
  return `- ${name}${names.length > 0 ? `: ${names.join(', ')}` : ''}\n`
}

test('the reference lists each command with its subcommands', () => {
  const page = readFileSync(PAGE, 'utf8')
  assert.match(page, LIST)
  const expected = page.replace(LIST, () => subcommands(program).map(renderItem).join(''))
  if (process.env.UPDATE === '1') writeFileSync(PAGE, expected)
  assert.equal(readFileSync(PAGE, 'utf8'), expected, `${PAGE} is out of date: UPDATE=1 npm test -- docs-commands`)
})

test('each flag that the reference names exists', () => {
  const known = new Set(['--help', ...treeOf(program).flatMap(command => command.options.map(option => option.long))])
  const named = readFileSync(PAGE, 'utf8').match(/--[a-z][a-z-]*/g)!
  assert.deepEqual(
    named.filter(flag => !known.has(flag)),
    [],
  )
})
