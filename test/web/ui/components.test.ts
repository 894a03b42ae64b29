import '../fake-browser.js'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { h } from 'preact'
import { App } from '../../../web/frame/app.js'
import { AreaView, areaAt } from '../../../web/frame/areas.js'
import { Dialog, Loaded, Table, useData } from '../../../web/ui/index.js'
import { Toasts } from '../../../web/ui/notice.js'
import { credentials, watchOtherTabs } from '../../../web/ui/session.js'
import { recall, remember } from '../../../web/ui/store.js'
import { fireTimers, takeRequest } from '../fake-browser.js'
import { click, fill, rows, screen, see, show, submit } from '../screen.js'

type Row = readonly [name: string, lag: number | null]

function showTable(pageSize: number, address?: string): Promise<void> {
  const all: Row[] = [
    ['a10', 9],
    ['b', null],
    ['a2', 10],
  ]
  const columns = [
    { title: 'Name', value: (row: Row) => row[0] },
    { title: 'Lag', value: (row: Row) => row[1], isNumeric: true },
  ]
  return show(
    Table<Row>,
    { label: 'Rows', filterLabel: 'Filter', prefix: 'p', rows: all, rowKey: String, columns, pageSize },
    address,
  )
}

test('a table sorts names naturally, numbers from the largest, and unknown values last', async () => {
  await showTable(10)
  await click('Lag')
  assert.deepEqual(rows(), ['a2 10', 'a10 9', 'b –'])
  await click('Lag')
  assert.deepEqual(rows(), ['a10 9', 'a2 10', 'b –'])
  await click('Name')
  assert.deepEqual(rows(), ['a2 10', 'a10 9', 'b –'])
})

test('a table stays within its pages, and a filter returns to the first', async () => {
  await showTable(1, '/?p.page=9')
  await click('Next')
  see('a2 10', '3–3 of 3')
  await click('Previous')
  assert.equal(location.search, '?p.page=2')
  await fill({ Filter: 'A' })
  assert.deepEqual([location.search, rows()], ['?p.filter=A', ['a10 9']])
})

test('data stays after a temporary error, and vanishes when the permission is lost', async () => {
  await show(() => h(Loaded<number>, { of: useData<number>('/api/a', { pollMs: 1 }), children: String }), {})
  await takeRequest().respond(42)
  await fireTimers()
  await takeRequest().disconnect()
  see('This may be out of date', '42')
  await fireTimers()
  await takeRequest().respond({ error: 'No.' }, 403)
  assert.equal(screen.text, 'Not allowed No. Try again')
})

test('a dialog submits once, and reports a failure even after it was closed', async () => {
  const onSubmit = () => fetch('/api/a', { method: 'POST' })
  await show(Dialog, { title: 'Delete', onSubmit, onClose() {} })
  await submit()
  await submit()
  await show(Toasts, {})
  await takeRequest().disconnect()
  assert.throws(takeRequest)
  see('Failed to fetch')
  await fireTimers()
  assert.equal(screen.text, '')
})

test('the page says when the server or the script of a view is missing', async () => {
  await show(App, {})
  await takeRequest().disconnect()
  see('The console is not available')
  await click('Try again')
  await takeRequest().respond({ login: 'token', isLoggedIn: false })
  see('This console needs a token.')
  await show(AreaView, { area: { ...areaAt('/topics/'), load: () => Promise.reject(new Error()) } })
  see('Topics', 'The server is down or was upgraded.')
})

test('a login or logout in another tab applies to this one', () => {
  const events = new EventTarget()
  globalThis.addEventListener = events.addEventListener.bind(events)
  watchOtherTabs()
  for (const key of ['secret', null]) {
    remember('key', key)
    events.dispatchEvent(new Event('storage'))
    assert.equal(credentials.value.key, key)
  }
})

test('a browser may forbid localStorage', t => {
  for (const name of ['getItem', 'setItem']) t.mock.method(localStorage, name, () => assert.fail('forbidden'))
  remember('theme', 'dark')
  assert.equal(recall('theme'), null)
})
