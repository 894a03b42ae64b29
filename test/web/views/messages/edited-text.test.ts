import assert from 'node:assert/strict'
import { test } from 'node:test'
import { exactBytes, exactText as exactTextOf } from '#src/services/console/api/messages/stored-form.js'
import { type EditedText, editableText, exactText, withEdit } from '../../../../web/views/messages/edited-text.js'
import { randomFor, type SeededRandom } from '../../../support/random.js'

/** A character in a field, and its stored bytes in Latin-1. */
type Character = readonly [shown: string, bytes: string]

const typed = (text: string): Character => [text, Buffer.from(text).toString('latin1')]
const TYPED = ['a', 'u', '0', 'é', '😀', '😁', '\n', '\ufffd'].map(typed)
const IN_BOTH: readonly Character[] = [...TYPED, typed('\ufeff'), typed('💀'), ['\n', '\r\n'], ['\n', '\r']]
const STORED: Record<'text' | 'json', readonly Character[]> = {
  text: [...IN_BOTH, typed('\0'), typed('\\u00e9'), ['\ufffd', '\xe9'], ['\ufffd', '\xff'], ['\ufffd', '\xf0']],
  json: [
    ...IN_BOTH,
    ...['\\\\', '\\/', '\\u0022', '\\u202e', '12345678901234567890.10'].map(typed),
    ['é', '\\u00e9'],
    ['é', '\\u00E9'],
    ['a', '\\u0061'],
    ['😀', '\\ud83d\\ude00'],
  ],
}

const shownOf = (characters: readonly Character[]) => characters.map(([shown]) => shown).join('')
const bytesOf = (characters: readonly Character[]) => characters.map(([, bytes]) => bytes).join('')
const open = (bytes: string, kind: 'text' | 'json') => editableText(exactTextOf(Buffer.from(bytes, 'latin1')), kind)
/** Passes the text through JSON, as a request does. */
const sent = (text: EditedText) => exactBytes(JSON.parse(JSON.stringify(exactText(text))), 'text').toString('latin1')
/** What the HTML standard makes of the value of a textarea. */
const normalized = (text: string) => text.replace(/\r\n?/g, '\n')

function randomCharacters(random: SeededRandom, kind: 'text' | 'json'): Character[] {
  const all = Array.from({ length: random.below(25) }, () => random.pick(STORED[kind]))
  // A CR before an LF would be one line break, not two.
  return all.filter(([, bytes], at) => bytes !== '\n' || !['\r', '\n'].includes(all[at - 1]?.[1] ?? ''))
}

test('typing, deleting and Undo change no byte outside the edit', t => {
  const random = randomFor(t)
  for (let round = 0; round < 2000; round++) {
    const kind = random.pick(['text', 'json'] as const)
    let characters = randomCharacters(random, kind)
    let field = open(bytesOf(characters), kind)
    assert.equal(field.text, shownOf(characters))

    for (let edits = 0; edits < 6; edits++) {
      assert.equal(normalized(field.text), field.text)
      assert.equal(sent(field), bytesOf(characters))
      const at = random.below(characters.length + 1)
      const added = Array.from({ length: random.below(3) }, () => random.pick(TYPED))
      const next = characters.toSpliced(at, added.length > 0 ? 0 : 1 + random.below(3), ...added)
      const caret = shownOf(next.slice(0, at + added.length)).length
      field = withEdit(field, normalized(shownOf(next)), { caret })
      if (random.below(4) > 0 || shownOf(next) === shownOf(characters)) characters = next
      else field = withEdit(field, shownOf(characters), { isUndoOrRedo: true })
    }
  }
})

test('pasting a copy with several changes changes no byte outside them', t => {
  const random = randomFor(t)
  for (let round = 0; round < 2000; round++) {
    const kind = random.pick(['text', 'json'] as const)
    const parts = Array.from({ length: 4 }, () => randomCharacters(random, kind))
    const joined = (numbers: string) => parts.flatMap(part => [...part, typed(numbers.repeat(1 + random.below(3)))])
    const [before, after] = [joined('X'), joined('Y')]
    assert.equal(sent(withEdit(open(bytesOf(before), kind), normalized(shownOf(after)))), bytesOf(after))
  }
})

test('any bytes survive the way to the field and back', t => {
  const random = randomFor(t)
  for (let round = 0; round < 2000; round++) {
    const bytes = random.bytes(random.below(40)).toString('latin1')
    assert.equal(sent(open(bytes, 'text')), bytes)
  }
})

test('a field of one line shows a symbol for each line break', () => {
  const field = editableText('a\nb\r\n', 'line')
  assert.equal(field.text, 'a↵b↵')
  assert.equal(exactText(withEdit(field, 'a↵c↵')), 'a\nc\r\n')
})

test('a replacement that is too different to compare is marked, until it is undone', () => {
  const field = editableText(`${'a'.repeat(6000)}\r${'b'.repeat(6000)}`, 'text')
  const replaced = withEdit(field, `${'c'.repeat(6000)}\n${'d'.repeat(6000)}`)
  assert.equal(replaced.isRespelled, true)
  assert.ok(!withEdit(replaced, field.text, { isUndoOrRedo: true }).isRespelled)
})
