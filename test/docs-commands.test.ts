/** Checks the tables of docs/reference/commands.md. `UPDATE=1 npm test -- docs-commands` rewrites them. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { type Command, Help } from 'commander'
import { dryProgram } from './src/cli/admin/dry-program.js'

const PAGE = 'docs/reference/commands.md'
const TABLE = /(?<=<!-- commands: ([\w -]+) -->\n).*?(?=<!-- \/commands -->)/gs
/** Sets of flags that the page explains once, and that its tables call by name. */
const FLAG_SETS = {
  connection: ['--bootstrap-server', '--command-config', '--msk-iam', '--profile', '--timeout', '--json'],
  confirmation: ['--dry-run', '--yes'],
  moves: ['--throttle', '--parallel', '--save-plan'],
}

const subcommands = (parent: Command) => new Help().visibleCommands(parent).filter(one => one.name() !== 'help')
const commands = subcommands(dryProgram().program)

function renderFlags(command: Command): string {
  const options = command.options.filter(option => !option.hidden)
  const sets = Object.entries(FLAG_SETS).filter(([, set]) => set.every(flag => options.some(one => one.long === flag)))
  const own = options.filter(option => !sets.some(([, set]) => set.includes(option.long!)))
  return [...own.map(({ flags }) => `\`${flags.replace(', ', '/')}\``), ...sets.map(([name]) => `*${name}*`)].join(', ')
}

function renderRows(command: Command, prefix = ''): string[] {
  const name = prefix + command.name()
  const parameters = command.registeredArguments.map(argument => {
    const text = argument.name() + (argument.variadic ? '...' : '')
    return argument.required ? `<${text}>` : `[${text}]`
  })
  const purpose = command.description().replace(/\(docs\/(\S+)\)/, '([guide](../$1))')
  const cells = [`\`${[name, ...parameters].join(' ')}\``, purpose, renderFlags(command)]
  const row = `| ${cells.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |\n`
  return [row, ...subcommands(command).flatMap(one => renderRows(one, `${name} `))]
}

test('the reference has each command once, with its arguments and flags', () => {
  const listed: string[] = []
  const expected = readFileSync(PAGE, 'utf8').replace(TABLE, (_, names: string) => {
    listed.push(...names.split(' '))
    const rows = names.split(' ').flatMap(name => renderRows(commands.find(one => one.name() === name)!))
    return `| Command | Purpose | Flags |\n|---|---|---|\n${rows.join('')}`
  })
  if (process.env.UPDATE === '1') writeFileSync(PAGE, expected)
  assert.deepEqual(listed.sort(), commands.map(one => one.name()).sort())
  assert.equal(readFileSync(PAGE, 'utf8'), expected, `${PAGE} is out of date: UPDATE=1 npm test -- docs-commands`)
  for (const flag of Object.values(FLAG_SETS).flat()) assert.ok(expected.includes(`\`${flag}\``), flag)
})
