import assert from 'node:assert/strict'
import { test } from 'node:test'
import { childrenOf, escapeXml, parseXml, textAt } from '#src/object-store/s3/xml.js'

const listing = (keys: readonly string[]): string =>
  `<?xml version="1.0"?>\n<L xmlns="x">${keys.map(key => `\n <C><Key>${key}</Key></C>`).join('')}</L>`
const keysIn = (text: string): string[] => childrenOf(parseXml(text), 'C').map(entry => textAt(entry, 'Key'))

test('keys stay exact in listings of none, one and 1,000', () => {
  const keys = ['007', '1e3', 'true', ' a ', ' ', `<&>"'`, '&amp;', '&#x1F600;', ']]>', 'é😀']
  for (const some of [[], ['one'], Array.from({ length: 100 }, () => keys).flat()]) {
    assert.deepEqual(keysIn(listing(some.map(escapeXml))), some)
  }
  const written = ['&lt;&#xe9;&#0233;&#1;', '&#x1F600;&#128512;', '<![CDATA[&lt;&#x1F600;]]>']
  assert.deepEqual(keysIn(listing(written)), ['<éé\u0001', '😀😀', '&lt;&#x1F600;'])
  assert.deepEqual(keysIn(`\ufeff${listing(['a'])}`), ['a'])
  assert.equal(textAt(parseXml('<C><Key a="b">k</Key></C>'), 'Key'), 'k')
})

test('a document that is cut or damaged is not read', () => {
  const text = listing(['a&amp;b', '<![CDATA[c]]>'])
  for (let end = 0; end < text.length; end++) assert.equal(parseXml(text.slice(0, end)), null, text.slice(0, end))
  for (const broken of ['text', '<a></b>', '</a>', '<a>&#x110000;</a>']) assert.equal(parseXml(broken), null, broken)
})
