import assert from 'node:assert/strict'
import { test } from 'node:test'
import { changesOf, parseCredential } from '#src/cli/container/kafka-tools/config-changes.js'
import { ToolArguments } from '#src/cli/container/kafka-tools/tool.js'

const added = (text: string) => changesOf(new ToolArguments(['--add-config', text], { secrets: ['add-config'] }, {}))

test('a password keeps its commas, equals signs, quotes, spaces and brackets', () => {
  for (const password of ['a,b', 'YQ==', '"a"', 'a b', 'a[b]c', 'a]', 'pä$$']) {
    const changes = added(
      `SCRAM-SHA-256=[iterations=8192,password=${password}], SCRAM-SHA-512 = [password=${password}]`,
    )
    assert.deepEqual(
      changes.map(({ name, value }) => parseCredential(name, value!)),
      [8192, 4096].map(iterations => ({ iterations, password })),
    )
  }
})

test('a value may be empty, and a list may end with a comma', () => {
  assert.deepEqual(added('a=,b=[],'), [
    { name: 'a', value: '' },
    { name: 'b', value: '' },
  ])
})
