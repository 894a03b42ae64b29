import assert from 'node:assert/strict'
import { test } from 'node:test'
import { script } from './script.js'

test('a script is the same whichever scripts were made before it, so that its recording fits', () => {
  const make = (name: 'plain' | 'secured') => JSON.stringify(script(name, [name], true))
  const [secured, plain] = [make('secured'), make('plain')]
  assert.ok(make('secured') === secured, 'secured')
  assert.ok(make('plain') === plain, 'plain')
})
