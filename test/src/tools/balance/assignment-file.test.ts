import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assignmentText, parseAssignmentFile } from '#src/tools/balance/assignment-file.js'
import type { WantedReplicas } from '#src/tools/balance/assignments.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

const parse = (text: string | Buffer) => parseAssignmentFile('a.json', Buffer.from(text)).assignments
const fileWith = (...entries: string[]) => `{"version": 1, "partitions": [\n${entries.join(',\n')}\n]}\n`
const ORDERS = '"topic":"orders","partition":0'
const ENTRY = `{${ORDERS},"replicas":[2,1]}`

test('files are read as tools and people write them', () => {
  const expected = [{ topic: 'orders', partition: 0, replicas: [2, 1], directories: [null, null] }]
  const text = fileWith(ENTRY)
  const forms = [
    text,
    `{"partitions":[${ENTRY}]}`,
    `{"partitions":[${ENTRY}],"version":1,"comment":"for the new node"}`,
    fileWith(`{${ORDERS},"replicas":[2,1],"log_dirs":["any","any"]}`),
    fileWith(`{${ORDERS},"replicas":[2,1],"log_dirs":null,"observers":[],"_replicas":[3,1],"size":7}`),
    `\ufeff${text.replaceAll('\n', '\r\n')}`,
  ]
  for (const form of forms) assert.deepEqual(parse(form), expected)
  assert.throws(() => parse(Buffer.from(text, 'utf16le')), /not UTF-8 text at line 1.*save it as UTF-8/)
  const [withPath] = parse(fileWith(`{${ORDERS},"replicas":[2,1],"log_dirs":["any","D:\\\\kafka"]}`))
  assert.deepEqual(withPath!.directories, [null, 'D:\\kafka'])
})

test('a mistake is reported with its place', () => {
  const json = fileWith(ENTRY).replaceAll('\n', '')
  const mistakes: [string, RegExp][] = [
    ['', /^a.json:1:1: invalid JSON: expected a value/],
    [fileWith(ENTRY, ''), /^a.json:4:1: invalid JSON/],
    [`[${ENTRY}]`, /^a.json:1:1: expected an object such as {"partitions"/],
    ['{"version":1}', /partitions: expected a list/],
    ['{"version":2,"partitions":[]}', /^a.json:1:2: version: expected the number 1/],
    ['{"version":1,"topics":[{"topic":"orders"}]}', /use `ottla cluster balance`/],
    [fileWith(ENTRY, ENTRY), /^a.json:3:1: partitions\[1\]: orders-0 appears twice/],
    [fileWith(`{${ORDERS},"replicas":[1,1]}`), /^a.json:2:47: partitions\[0\].replicas\[1\]: node 1 appears twice/],
    [fileWith(`{${ORDERS},"replicas":[]}`), /replicas: expected at least one node/],
    [fileWith(`{${ORDERS},"replicas":["1"]}`), /replicas\[0\]: write the number without quotes/],
    [fileWith(`{${ORDERS},"replicas":[-1]}`), /replicas\[0\]: expected an integer from 0/],
    [fileWith('{"topic":"orders","replicas":[1]}'), /^a.json:2:1: partitions\[0\].partition: expected an integer/],
    [fileWith(`{${ORDERS},"replicas":[1,2],"log_dirs":["any"]}`), /log_dirs: .* for each replica: 2, not 1/],
    [fileWith(`{${ORDERS},"replicas":[1],"logDirs":["/a"]}`), /logDirs: unknown name; did you mean log_dirs\?/],
    [fileWith(`{${ORDERS},"replicas":[1,2],"observers":[2]}`), /observers: only Confluent's tools/],
    [
      `Current partition replica assignment\r\n${json}\r\n\r\nProposed partition reassignment configuration\r\n${json}`,
      /^a.json:4:1: this is the whole output .* below this line, the proposed assignment/,
    ],
    [
      `Current partition replica assignment\n\n${json}\n\nSave this to use as the --reassignment-json-file option`,
      /^a.json:1:1: this is the whole output .* to which you want to return/,
    ],
  ]
  for (const [text, message] of mistakes) assert.throws(() => parse(text), { name: 'TypeError', message })
})

test('random assignments are read back, and damaged ones are valid or refused with a place', () => {
  const random = new SeededRandom(testSeed())
  const seed = `seed ${random.seed}`
  const pieces = ['', '"', ',', '[', ']', '{', '}', ':', '-', '1', '.5', 'e99', 'null', '\\', '\0', '\n', 'é', '[]']
  for (let round = 0; round < 2000; round++) {
    const assignments = Array.from({ length: random.below(4) }, (_, partition): WantedReplicas => {
      const replicas = [...new Set(Array.from({ length: 1 + random.below(4) }, () => random.below(6)))]
      const directories = replicas.map(() => random.pick([null, '/data/ä', 'C:\\logs']))
      return { topic: random.pick(['a', 'a-1', '__proto__']), partition, replicas, directories }
    })
    const text = assignmentText(assignments)
    assert.deepEqual(parse(text), assignments, seed)
    const at = random.below(text.length)
    let damaged: readonly WantedReplicas[] = []
    try {
      damaged = parse(text.slice(0, at) + random.pick(pieces) + text.slice(at + random.below(4)))
    } catch (error) {
      assert.match((error as Error).message, /^a\.json:(\d+:\d+: | it is not UTF-8 text at line \d)/, seed)
    }
    for (const { replicas, directories } of damaged) {
      assert.ok(replicas.length > 0 && replicas.every(id => Number.isInteger(id) && id >= 0), seed)
      assert.deepEqual([new Set(replicas).size, directories.length], [replicas.length, replicas.length], seed)
    }
  }
})
