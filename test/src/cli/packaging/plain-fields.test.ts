import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runInThisContext } from 'node:vm'
import { parseSync } from 'rolldown/utils'
import { withoutPrivateNames } from '#src/cli/packaging/plain-fields.js'

const SOURCE = `(class Counter {
  // Positions after “these” characters must still be right, and #count stays in comments and strings.
  #count = 1;
  #unset;
  count = '#count';
  get #double() { return 2 * this.#count }
  #add(other) { this.#count += other?.#count }
  static run() {
    const counter = new Counter()
    counter.#add(counter)
    return { values: [counter.#double, counter.count, counter.#unset, #count in counter, #count in {}], counter }
  }
})`

test('a class computes the same with properties in place of its private members', () => {
  const original = runInThisContext(SOURCE).run()
  const plain = runInThisContext(withoutPrivateNames(SOURCE, parseSync('counter.js', SOURCE).program)).run()
  assert.deepEqual(plain.values, original.values)
  assert.deepEqual({ ...plain.counter }, { $count: 2, count: '#count' })
})
