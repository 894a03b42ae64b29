import assert from 'node:assert/strict'
import { test } from 'node:test'
import { medianCells } from './page.js'

test('the median of cells follows their numbers, not their text', async () => {
  const rounds = [
    ['9.5 s', '1,046 MiB'],
    ['66.8 s', '990 MiB'],
    ['10.1 s', '1,153 MiB'],
  ]
  assert.deepEqual(await medianCells(3, async () => rounds.pop()!), ['10.1 s', '1,046 MiB'])
})
