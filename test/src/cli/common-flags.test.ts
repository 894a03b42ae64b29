/** Keeps the flags of all commands alike. A command that must differ is listed here, with the reason. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import type { Command, Option } from 'commander'
import { startBroker } from '#src/index.js'
import { freePort } from '../../harness/ports.js'
import { dryProgram, treeOf } from './admin/dry-program.js'

const CONNECTION = ['--bootstrap-server', '--command-config', '--msk-iam', '--profile', '--timeout', '--json']
const MAY_LACK: Readonly<Record<string, readonly string[]>> = {
  // The console is a server, and has no result to print.
  console: ['--json'],
  // A registry has a URL, and needs no broker.
  schemas: ['--bootstrap-server'],
  // This command saves the flags, and does not connect. Its parent has --json.
  'profiles add': ['--profile', '--timeout', '--json'],
}
/** These flags have the name of another command's flag, but not its meaning. */
const OTHER_MEANING = ['restore --config', 'recover-quorum --follow']
/** `format` has the short flags of kafka-storage. */
const KAFKA_SPELLING = 'format'

const nameOf = (command: Command): string =>
  (command.parent?.parent ? `${nameOf(command.parent)} ` : '') + command.name()
const commands = treeOf(dryProgram().program).slice(1)
const flagsOf = (command: Command) => command.options.map(({ long }) => long!)
const options = commands.flatMap(command => command.options.map(option => ({ name: nameOf(command), option })))

test('a command with one connection flag has all of them', () => {
  const connecting = commands.filter(command => CONNECTION.slice(0, 4).some(flag => flagsOf(command).includes(flag)))
  const lacking = connecting
    .map(command => [nameOf(command), CONNECTION.filter(flag => !flagsOf(command).includes(flag))] as const)
    .filter(([, flags]) => flags.length > 0)
  assert.deepEqual(Object.fromEntries(lacking), MAY_LACK)
})

test('a command with an address argument takes -b too', () => {
  const addressed = commands.filter(command => command.registeredArguments.some(one => one.name() === 'address'))
  assert.deepEqual(addressed.map(nameOf), ['health', 'console', 'doctor'])
  for (const command of addressed) assert.ok(flagsOf(command).includes('--bootstrap-server'), nameOf(command))
})

test('a flag has the same short form in all commands', () => {
  const compared = options.filter(
    ({ name, option }) => name !== KAFKA_SPELLING && !OTHER_MEANING.includes(`${name} ${option.long}`),
  )
  const shortOf = ({ long }: Option) =>
    compared.find(({ option }) => option.long === long && option.short)?.option.short
  const differing = compared.filter(({ option }) => option.short !== shortOf(option))
  assert.deepEqual(
    differing.map(({ name, option }) => `${name} ${option.long}`),
    [],
  )
})

test('a command with --dry-run takes --yes', () => {
  const lacking = commands.filter(one => flagsOf(one).includes('--dry-run') && !flagsOf(one).includes('--yes'))
  assert.deepEqual(lacking.map(nameOf), [])
})

test('each --timeout is a duration', () => {
  const timeouts = options.filter(({ option }) => option.long === '--timeout')
  assert.deepEqual(new Set(timeouts.map(({ option }) => option.flags)), new Set(['--timeout <duration>']))
  for (const { name, option } of timeouts.filter(({ option }) => option.parseArg !== undefined)) {
    assert.equal(option.parseArg!<unknown>('1m30s', undefined), 90_000, name)
  }
})

test('the same connection flags work for each kind of command', async () => {
  await using kafka = await startBroker({ keepAlive: true })
  const ottla = (line: string) => promisify(execFile)(process.execPath, ['dist/bundle/main.cjs', ...line.split(' ')])
  const flags = `-b ${kafka.bootstrapServers} --timeout 20s --json`
  assert.equal(JSON.parse((await ottla(`doctor ${flags}`)).stdout).ok, true)
  assert.deepEqual(JSON.parse((await ottla(`health ${flags}`)).stdout), {
    ok: true,
    nodes: [{ address: kafka.bootstrapServers, problem: null }],
  })
  assert.match((await ottla(`cluster ${flags} describe`)).stdout, new RegExp(`"id":"${kafka.clusterId}"`))

  const absent = `127.0.0.1:${await freePort()}`
  const stderr = new RegExp(`cannot connect to ${absent}`)
  await assert.rejects(ottla(`health -b ${kafka.bootstrapServers},${absent}`), { code: 1, stderr })
  await assert.rejects(ottla(`console -b ${absent} --timeout 200ms --listen 0`), { code: 3, stderr })
})
