import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseIni } from '#src/object-store/s3/aws-profile.js'
import { escapeXml, parseXml, textAt, type XmlElement } from '#src/object-store/s3/xml.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

const PIECES = [
  'a',
  ' ',
  '<',
  '>',
  '&',
  '"',
  "'",
  '&amp;',
  '&#1;',
  ']]>',
  '<!--',
  'é',
  '😀',
  '\n',
  '/',
  '=',
  '[',
  ']',
  '#',
]

function randomText(random: SeededRandom): string {
  return Array.from({ length: random.below(8) }, () => random.pick(PIECES)).join('')
}

function randomElement(random: SeededRandom, depth: number): XmlElement {
  const children = Array.from({ length: random.below(depth) }, () => randomElement(random, depth - 1))
  return { name: random.pick(['Key', 'a.b-c']), children, text: randomText(random) }
}

function written({ name, children, text }: XmlElement): string {
  return `<${name}>${children.map(written).join('')}${escapeXml(text)}</${name}>`
}

test('declarations, comments, attributes, namespaces, entities and CDATA are understood', () => {
  const text =
    '<?xml version="1.0"?>\n<!-- <x> --><s:A xmlns:s="http://x/"><E/><F a="b" /><B>&lt;&#xe9;&#0233;&#x110000;<![CDATA[&lt;]]></B></s:A>'
  assert.equal(textAt(parseXml(text), 'B'), '<éé&#x110000;&lt;')
  for (const broken of ['', 'text', '<a></b>', '</a>', '<a/><a/>', '<!DOCTYPE a><a/>'])
    assert.equal(parseXml(broken), null)
})

test('a random document is read as it was written, and never if its end is missing', () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 500; round++) {
    const element = randomElement(random, 4)
    const text = written(element)
    assert.deepEqual(parseXml(text), element, `seed ${random.seed}`)
    const cut = random.below(text.length)
    assert.equal(parseXml(text.slice(0, cut)), null, `seed ${random.seed}`)
    const damaged = text.slice(0, cut) + randomText(random) + text.slice(cut)
    for (const parse of [parseXml, parseIni]) assert.doesNotThrow(() => parse(damaged), `seed ${random.seed}`)
  }
})
