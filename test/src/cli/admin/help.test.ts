/** The examples in --help, and the hints for the flags of other tools. No command runs here. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import type { Command } from 'commander'
import { FLAG_HINTS } from '#src/cli/admin/flag-hints.js'
import { dryProgram, parse, treeOf } from './dry-program.js'

const nameOf = (command: Command): string => (command.parent ? `${nameOf(command.parent)} ` : '') + command.name()

test('each command has examples, and each example parses', () => {
  const { program } = dryProgram()
  const isVisible = (command: Command) => command.parent?.createHelp().visibleCommands(command.parent).includes(command)
  const checked = new Set<string>()
  for (const name of ['ottla', ...treeOf(program).filter(isVisible).map(nameOf)]) {
    const examples = parse(`${name} --help`).output.split('\nExamples:\n')[1]?.trim().split(/\n +/) ?? []
    assert.ok(examples.length > 0, `${name} has no example`)
    for (const example of examples.filter(one => !checked.has(one))) {
      checked.add(example)
      const { status, output, reached } = parse(example)
      assert.ok(status === 0 && example.startsWith(name), `${example}: ${output}`)
      const required = reached?.registeredArguments.filter(argument => argument.required).length
      // The optional argument of `mirror` is an address, which cannot be a misspelled subcommand.
      const words = reached?.args.slice(required).filter(word => reached.name() !== 'mirror' || !/:\d+$/.test(word))
      if (reached?.commands.length) assert.deepEqual(words, [], `${example}: unknown subcommand`)
    }
  }
})

test('the commands that start without the script of the examples have them too', () => {
  const { stdout } = spawnSync(process.execPath, ['dist/bundle/main.cjs', 'start', '--help'], { encoding: 'utf8' })
  assert.match(stdout, /^Examples:\n {2}ottla start$/m)
})

test("the flags of Kafka's tools and of kcat get Ottla's form", () => {
  const { output, status } = parse('ottla consume --topic orders --from-beginning --max-messages=5 -b localhost:9092')
  assert.notEqual(status, 0)
  assert.match(output, /^ottla: unknown option '--topic'\n {2}--topic: .*`ottla consume TOPIC`\n {2}--from-beginning: /)
  assert.match(output, /^ {2}--max-messages: use `--count NUMBER`$/m)
  assert.match(parse('ottla topics --create --topic a').output, /--create: use `ottla topics create TOPIC/)
  assert.match(parse('ottla topics truncate --topic a').output, /required option.*\n {2}--topic: /)
  assert.match(parse('ottla configs --describe --entity-type topics').output, /--entity-type: use `--topic TOPIC`/)
  assert.match(parse('ottla groups reset-offsets a --to-earliest --execute').output, /`--to earliest`.*\n.*`--yes`/)
  assert.match(parse('ottla produce a -K: --broker-list b').output, /-K: use `--key-separator.*\n.*`--bootstrap-server/)
  assert.match(parse('ottla -C -t orders').output, /-C: use `ottla consume TOPIC`/)
  assert.match(parse('ottla consume a --folow').output, /Did you mean --follow/)
})

test('hints name only commands and flags that exist', () => {
  const { program } = dryProgram()
  for (const [family, hints] of Object.entries(FLAG_HINTS)) {
    const commands = treeOf(program.commands.find(command => command.name() === family) ?? program)
    const flags = commands.flatMap(({ options }) => options.map(({ long }) => long))
    for (const form of new Set(
      Object.values(hints)
        .join()
        .match(/`[^`]+`/g),
    )) {
      const text = form.slice(1, -1)
      if (!text.startsWith('ottla ')) assert.ok(flags.includes(text.split(' ')[0]), `${family}: ${text}`)
      else assert.deepEqual([parse(text).output, parse(text).reached?.commands], ['', []], text)
    }
  }
})
