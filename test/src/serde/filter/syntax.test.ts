import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RE2JS } from 're2js'
import { compileFilter } from '#src/serde/filter/filter.js'
import { FormatError } from '#src/serde/formats/format.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { codecWith, recordOf, resultOf } from './samples.js'

test('a mistake has its position in the text as it was written, and a hint', async () => {
  const cases: Record<string, RegExp> = {
    ' ': /^the filter is empty/,
    'offset = 1 and status = "a"': /^unknown name 'status' at position 16\. A field is value\.status/,
    'value.status == FAILED': /a text is "FAILED"$/,
    'vlaue.a == 1': /Did you mean value\?/,
    'value.paid == True': /Did you mean true\?/,
    'headers.content-type == "a"': /in brackets/,
    'value.größe > 1': /^unexpected 'ö' at position 9\. .* in brackets/,
    'value.a == “b”': /straight quotes/,
    'value.a > 100,00': /decimal point/,
    'value.a > .5': /with a digit/,
    'timestamp > 2025-01-31': /^a day or time needs quotes at position 13\. Write "2025-01-31"$/,
    'not value.a == 1': /Write !\(condition\)/,
    'value.a is null': /Write == null/,
    'value.a =~ "b"': /matches/,
    'value.a LIKE "b%"': /matches/,
    'value.a == 1 & value.b == 2': /Join conditions/,
    'value.a = 1 or': /^the filter ends too early at position 15$/,
    'value.a == "b': /^unterminated string at position 12$/,
    'value.a.matches("\\d")': /raw text/,
    'value.a.matches("(?=a)")': /at position 17\. Patterns have the syntax of RE2$/,
    [`key.matches("${'a'.repeat(1001)}")`]: /more than 1000 characters/,
    [`key.matches("${'a{1000}'.repeat(6)}")`]: /too many repetitions/,
    [`key.matches("(?i)${'[a-😀]'.repeat(7)}")`]: /ignore the case of too many/,
    'value.a.matches(value.b)': /must be a text in quotes/,
    'value.a.startswith("b")': /Did you mean startsWith\?/,
    'value.a.contains()': /takes one argument/,
    'value.a.exists(true)': /An example/,
    'value.a == "b" || "c"': /^expected a condition, not the text "c" at position 19/,
    'timestamp > timestamp("2025-02-30")': /^expected a time .* at position 13$/,
    'timestamp > now - duration("1 week")': /^expected a duration/,
    [`${'('.repeat(60)}true${')'.repeat(60)}`]: /nested too deeply/,
    [`${'!'.repeat(16_000)}true`]: /nested too deeply/,
    [`1${'+1'.repeat(2000)} > 0`]: /too large/,
    [`key == "${'a'.repeat(20_000)}"`]: /more than 16384 characters/,
  }
  for (const [source, message] of Object.entries(cases)) {
    await assert.rejects(compileFilter(source), { name: 'FormatError', message }, source)
  }
})

test('the longest filters do not overflow the stack', async () => {
  assert.equal(await resultOf(`${'!'.repeat(1990)}(offset > 0)`, {}), true)
  assert.equal(await resultOf(`offset${'+1'.repeat(990)} == 1031`, {}), true)
})

const TOKENS =
  `value key headers timestamp offset now value.a value.list value.text value.map value.none x null true 0 1 -1
  2u 0.5 1e400 "a" "" "1.5" "2025-01-31" "1h" b"a" r"\\d" '''a''' "\\ud800" " ' ( ) [ ] { } , : ? . ! - + * / % == != < >= = and
  or && || in has( size( int( string( timestamp( duration( bytes( type( .size() .hex() .getHours() .contains( .split(
  .matches( .exists(x, .map(x, .filter(x, .all(x, .a [0] ["a"] // ü \\`.split(/\s+/)
const ATOMS = TOKENS.slice(0, TOKENS.indexOf('"\\ud800"'))
const FORMS = `(@)#(@) (@)#(@) (@)#(@) !(@) -(@) [@,@] {"a":@} (@)?(@):(@) (@)[@] (@).a has(@) size(@) int(@) string(@)
  timestamp(@) duration(@) bytes(@) bool(@) (@).hex() (@).getHours() (@).contains(@) (@).split(@) (@).matches("a")
  (@).exists(x,@) (@).map(x,@) (@).filter(x,@)`.split(/\s+/)
const OPERATORS = ['+', '-', '*', '/', '%', '==', '!=', '<', '>=', ' in ', '&&', '||']

function expressionOf(random: SeededRandom, depth: number): string {
  if (depth === 0 || random.below(5) === 0) return random.pick(ATOMS)
  return random
    .pick(FORMS)
    .replace(/[@#]/g, at => (at === '#' ? random.pick(OPERATORS) : expressionOf(random, depth - 1)))
}

test('any text is refused with a FormatError, or gives a result for any record', async () => {
  const random = new SeededRandom(testSeed())
  const value = '{"a":1.50,"list":[1,"a",null,[2]],"text":"2025-01-31","map":{"a":{}},"none":null}'
  const records = [{ key: Buffer.from('ff00', 'hex'), value, headers: [['a', '1']] as const }, {}].map(recordOf)
  const codec = codecWith()
  let compiled = 0
  for (let round = 0; round < 2000; round++) {
    const soup = () =>
      Array.from({ length: 1 + random.below(7) }, () => random.pick(TOKENS)).join(random.pick(['', ' ']))
    const source = round % 3 === 0 ? soup() : expressionOf(random, 3)
    const about = `seed ${random.seed}: ${source}`
    const filter = await compileFilter(source).catch(error =>
      assert.ok(error instanceof FormatError, `${about} ${error}`),
    )
    if (filter === undefined) continue
    compiled++
    for (const record of records) {
      assert.doesNotThrow(() => assert.match(typeof filter.test(record, codec), /boolean|string/), about)
    }
  }
  assert.ok(compiled > 200, `seed ${random.seed}: only ${compiled} filters were valid`)
})

test('a pattern with too many repetitions is refused before it is compiled', async t => {
  const compile = t.mock.method(RE2JS, 'compile')
  await assert.rejects(compileFilter(`key.matches("${'[a-z]{1,1000}'.repeat(70)}")`), /too many repetitions/)
  assert.equal(compile.mock.callCount(), 0)
})
