/** Checks the tables of docs/reference/commands.md. `UPDATE=1 npm test -- docs-commands` rewrites them. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { type Command, Help } from 'commander'
import { dryProgram } from './src/cli/admin/dry-program.js'

const PAGE = 'docs/reference/commands.md'
const TABLE = /(?<=<!-- commands: ([\w -]+) -->\n).*?(?=<!-- \/commands -->)/gs

const subcommands = (parent: Command) => new Help().visibleCommands(parent).filter(one => one.name() !== 'help')
const commands = subcommands(dryProgram().program)

function renderRows(command: Command, prefix = ''): string[] {
  const name = prefix + command.name()
  const parameters = command.registeredArguments.map(argument => {
    const text = argument.name() + (argument.variadic ? '...' : '')
    return argument.required ? `<${text}>` : `[${text}]`
  })
  const purpose = command.description().replace(/\(docs\/(\S+)\)/, '([guide](../$1))')
  const cells = [`\`${[name, ...parameters].join(' ')}\``, purpose]
  const row = `| ${cells.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |\n`
  return [row, ...subcommands(command).flatMap(one => renderRows(one, `${name} `))]
}

test('the reference has each command once, with its arguments', () => {
  const listed: string[] = []
  const expected = readFileSync(PAGE, 'utf8').replace(TABLE, (_, names: string) => {
    listed.push(...names.split(' '))
    const rows = names.split(' ').flatMap(name => renderRows(commands.find(one => one.name() === name)!))
    return `| Command | Purpose |\n|---|---|\n${rows.join('')}`
  })
  if (process.env.UPDATE === '1') writeFileSync(PAGE, expected)
  assert.deepEqual(listed.sort(), commands.map(one => one.name()).sort())
  assert.equal(readFileSync(PAGE, 'utf8'), expected, `${PAGE} is out of date: UPDATE=1 npm test -- docs-commands`)
})

test('the common flags of the reference are those that commands share', () => {
  const [section] = /^## Common flags\n.*?^## /ms.exec(readFileSync(PAGE, 'utf8'))!
  const cluster = commands.find(one => one.name() === 'cluster')!
  const reassign = subcommands(cluster).find(one => one.name() === 'reassign')!
  assert.deepEqual(new Set(section.match(/--[a-z][a-z-]+/g)), new Set(reassign.options.map(({ long }) => long)))
})
