import '../fake-browser.js'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { h } from 'preact'
import { StaleNotice, useData } from '../../../web/ui/data.js'
import { fireTimers, takeRequest } from '../fake-browser.js'
import { screen, see, show } from '../screen.js'

function Lag() {
  return h('div', null, h(StaleNotice, null), useData<number>('/api/lag', { pollMs: 2000 }).data)
}

test('a page warns while a refresh is overdue, until the server responds or the view is left', async () => {
  const stall = async () => {
    assert.deepEqual([await fireTimers(), await fireTimers()], [[2000], [10_000]])
    see('This page may be out of date')
  }
  await show(Lag, {})
  assert.deepEqual(await fireTimers(), [])
  await takeRequest().respond(1)
  await stall()
  await takeRequest().respond(2)
  assert.equal(screen.text, '2')
  await stall()
  await show(StaleNotice, {})
  assert.equal(screen.text, '')
})
