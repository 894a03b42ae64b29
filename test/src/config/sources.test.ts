import assert from 'node:assert/strict'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { readImageOptions } from '#src/cli/container/image-environment.js'
import { createProgram } from '#src/cli/program.js'
import { parseProperties } from '#src/config/properties.js'
import { fileSource, mergeSources, optionOfVariable } from '#src/config/sources.js'

test('environment variables of the image become options', () => {
  assert.equal(optionOfVariable('KAFKA_NODE_ID'), 'node.id')
  assert.equal(optionOfVariable('KAFKA_LISTENER_NAME_A__B_MAX_CONNECTIONS'), 'listener.name.a_b.max.connections')
  assert.equal(optionOfVariable('KAFKA_A___B'), 'a-b')
  assert.equal(optionOfVariable('KAFKA_HEAP_OPTS'), null)
  assert.equal(optionOfVariable('PATH'), null)
})

test('other environment variables are not options', () => {
  const environment = { KAFKA_NODE_ID: '7', KAFKA_OPTS: '-X', HOME: '/', KAFKA_LOG_DIRS: undefined }
  const read = readImageOptions(environment, [], { read: () => null })
  assert.ok(read.ok)
  const source = read.sources[0]!
  assert.deepEqual([...source.properties], [['node.id', '7']])
  assert.equal(source.originOf('node.id'), 'environment variable KAFKA_NODE_ID')
})

function parseOverrides(...texts: string[]): unknown {
  const { program } = createProgram({ root: pathToFileURL('./') })
  const start = program.commands.find(command => command.name() === 'start')!
  start.parseOptions(texts.flatMap(text => ['--override', text]))
  return start.opts().override
}

test('overrides have the form key=value, and the value may contain =', () => {
  const overrides = parseOverrides('num.partitions=3', 'listeners = A://:1?x=y', 'num.partitions=4')
  assert.deepEqual(overrides, { 'num.partitions': '4', listeners: 'A://:1?x=y' })
})

test('an override without a name or without = is refused', ({ mock }) => {
  const write = mock.method(process.stderr, 'write', () => true)
  mock.method(process, 'exit', (status: number) => assert.fail(`exit status ${status}`))
  for (const text of ['num.partitions', '=3']) {
    assert.throws(() => parseOverrides(text), /exit status 2/)
    assert.equal(
      write.mock.calls.at(-1)!.arguments[0],
      `ottla: --override '${text}': allowed is key=value, for example --override num.partitions=3\n`,
    )
  }
})

test('the origin of an option in a file is its line', () => {
  const file = parseProperties('# comment\nnum.partitions=3\n', 'server.properties')
  assert.ok(file.ok)
  const source = fileSource('server.properties', file)
  assert.equal(source.originOf('num.partitions'), 'server.properties:2')
})

test('later sources win and are reported as the origin', () => {
  const merged = mergeSources([
    {
      properties: new Map([
        ['a', '1'],
        ['b', '2'],
      ]),
      originOf: name => `file:${name}`,
    },
    { properties: new Map([['b', '3']]), originOf: () => '--override' },
  ])
  assert.deepEqual(
    [...merged.properties],
    [
      ['a', '1'],
      ['b', '3'],
    ],
  )
  assert.deepEqual(
    [...merged.origins],
    [
      ['a', 'file:a'],
      ['b', '--override'],
    ],
  )
})
