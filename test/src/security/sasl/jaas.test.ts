import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseJaasEntry, parseJaasFile } from '#src/security/sasl/jaas.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { damaged, mapOf } from './support.js'

const FILE = `// users\r\nKafkaServer {\r\n a.B required /* ; */ user_a="hunter2"\r\n path="\${home}\${/}x";\r\n c.D optional; };\r\nOther { };`
const properties = mapOf({ home: '/home' })

test('an entry has words, quoted strings, escapes and comments', () => {
  const text = String.raw`a.B$C REQUIRED a=b-1 "user_x@y" = 'it"s' /* c */ d="\"\\\n\101;//" e="" ü=ä; // end`
  assert.deepEqual(parseJaasEntry(text, 'option'), {
    module: 'a.B$C',
    options: mapOf({ a: 'b-1', 'user_x@y': 'it"s', d: '"\\\nA;//', e: '', ü: 'ä' }),
  })
})

test('a file has sections, and its values may name system properties', () => {
  assert.deepEqual(parseJaasFile(FILE, 'file', properties).get('KafkaServer'), [
    { module: 'a.B', options: mapOf({ user_a: 'hunter2', path: '/home/x' }) },
    { module: 'c.D', options: mapOf({}) },
  ])
  assert.throws(() => parseJaasFile(FILE, 'file', new Map()), /line 4, column 7: .*system property/)
  assert.throws(() => parseJaasFile('A {}; A {};', 'file', properties), /each section only once/)
})

test('an error says where and what is expected', () => {
  for (const [text, message] of [
    ['', /column 1: expected the class/],
    ['a.B needed;', /column 5: expected one of required/],
    ['a.B required a="b"', /column 19: expected an option or ';'/],
    ['a.B required a;', /expected '='/],
    ['a.B required a=;', /expected a value/],
    ['a.B required a="b;', /closing quote/],
    ['a.B required; c.D required;', /takes one login module/],
  ] as const) {
    assert.throws(() => parseJaasEntry(text, 'option'), message)
  }
})

test('damaged text gives a clear error that does not quote it', () => {
  const random = new SeededRandom(testSeed())
  let errors = 0
  for (let round = 0; round < 5000; round++) {
    try {
      parseJaasFile(damaged(random, Buffer.from(FILE)).toString(), 'file', properties)
    } catch (error) {
      errors++
      assert.match(String(error), /^SaslConfigError: file: invalid JAAS(?!.*hunter)/, `seed ${random.seed}`)
    }
  }
  assert.ok(errors > 1000)
})
