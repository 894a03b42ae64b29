import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Document, parseDocument, stringify, visit } from 'yaml'
import { parseNodes, YAML_OPTIONS } from '#src/testing/controls/seed/yaml-nodes.js'
import { randomFor, type SeededRandom } from '../../../../support/random.js'

const SCALARS = [null, 1.5, 'tea', 'two\nlines\n', '- a', '#']
const EDITS = ['', ' ', '\n', '\t', '"', '[', ': ', ' # note\n', '\n  # note\n', '&a ', '*a', '!tag ', '\n---\n']

function randomValue(random: SeededRandom, depth: number): unknown {
  if (depth === 0 || random.below(3) === 0) return random.pick(SCALARS)
  const length = random.below(depth === 1 && random.below(10) > 0 ? 3 : 110)
  const items = Array.from({ length }, () => randomValue(random, depth - 1))
  return random.below(4) > 0 ? items : { ...items }
}

function describe(document: Document.Parsed) {
  const nodes: unknown[] = []
  visit(document, {
    Node(_, node, { length: depth }) {
      const text = 'source' in node ? node.source : undefined
      nodes.push({ kind: node.constructor.name, depth, offset: node.range?.[0], anchor: node.anchor, text })
    },
  })
  return { nodes, problems: [...document.errors, ...document.warnings].map(({ code, pos }) => ({ code, pos })) }
}

test('long lists have the nodes and the problems that the library finds in the whole text', context => {
  const random = randomFor(context)
  for (let round = 0; round < 60; round++) {
    const valid = stringify({ records: randomValue(random, 2), other: randomValue(random, 1) })
    const at = random.below(valid.length)
    for (const text of [valid, valid.slice(0, at) + random.pick(EDITS) + valid.slice(at + random.below(2))]) {
      assert.deepEqual(describe(parseNodes(text)), describe(parseDocument(text, YAML_OPTIONS)), text)
    }
  }
})
