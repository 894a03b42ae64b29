import '../../fake-browser.js'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Content } from '#src/services/console/api/messages/types.js'
import { ContentView } from '../../../../web/views/messages/content-view.js'
import { ExportButton } from '../../../../web/views/messages/export.js'
import { View } from '../../../../web/views/messages/index.js'
import { ProduceDialog } from '../../../../web/views/messages/produce.js'
import { MessageTable } from '../../../../web/views/messages/rows.js'
import { offsetText } from '../../../../web/views/messages/times.js'
import { fireTimers, takeRequest } from '../../fake-browser.js'
import { click, control, fill, screen, see, show, submit } from '../../screen.js'

const EMPTY = {
  topicId: 'id',
  starts: [0],
  messages: [],
  from: [0],
  to: [0],
  behind: 0,
  scanned: 0,
  ahead: 0,
  heldBack: 0,
  unavailable: [],
}
const json = (text: string, isCut = false): Content => ({ format: 'json', text, size: text.length, isCut })

async function open(query: string): Promise<Record<string, unknown>> {
  await show(View, {}, `/messages?${query}`)
  const request = takeRequest()
  await request.respond({ ...EMPTY, paths: ['value.id', 'value["a,b"]'] })
  return request.body
}

test('columns are remembered for each topic, also with a comma in a name', async () => {
  await open('topic=orders')
  await click('Columns')
  await fill({ 'value["a,b"]': true, Field: 'id' })
  await submit()
  await takeRequest().respond(EMPTY)
  assert.equal((await open('topic=order')).columns, undefined)
  assert.deepEqual((await open('topic=orders')).columns, ['value["a,b"]', 'value.id'])
  assert.match(location.search, /&columns=/)
})

test('the filter completes names by keyboard, but not inside a string', async () => {
  await open('topic=t')
  const complete = async (text: string, ...keys: string[]) => {
    await fill({ Filter: text })
    for (const key of [...keys, 'Enter']) await control('Filter').fire('keydown', { key })
    return control('Filter').value
  }
  assert.equal(await complete('true && val', 'ArrowDown'), 'true && value.id')
  assert.equal(await complete('val', 'ArrowUp', 'ArrowUp'), 'value["a,b"]')
  assert.equal(await complete('val', 'ArrowDown', 'Escape'), 'val')
  assert.equal(await complete('key == "val', 'ArrowDown'), 'key == "val')
})

test('a preview shows a match that is far into the value', async () => {
  const filler = 'İ'.repeat(350)
  const values = [
    json(`{"a":"${filler}A+b"}`),
    json(`[${'1,'.repeat(175)}"A+b"]`),
    { ...json(`${filler}A+b`), format: 'text' } as const,
  ]
  const rows = values.map((value, offset) => ({
    partition: 0,
    offset,
    timestamp: -1,
    key: null,
    value,
    headerCount: 0,
  }))
  await show(MessageTable, { rows, selection: { search: 'a+B', scope: 'all' } })
  assert.deepEqual(
    screen.all('mark').map(mark => mark.text),
    ['A+b', 'A+b', 'A+b'],
  )
})

test('a long value is shown in parts, and a number that may be cut gets no filter button', async () => {
  const columns = { paths: [], set() {}, toggle() {} }
  await show(ContentView, { part: 'value', content: json(`{"a":"${'x'.repeat(60_000)}","b":1,"c":23`, true), columns })
  assert.doesNotMatch(screen.text, /"b"/)
  await click('Show more')
  see('"c": 23', 'Only the beginning can be shown.')
  control('Filter by value.b')
  assert.throws(() => control('Filter by value.c'))
})

test('a time zone west of Greenwich may be off by half an hour', t => {
  t.mock.method(Date.prototype, 'getTimezoneOffset', () => 210)
  assert.deepEqual([offsetText(0, 'local'), offsetText(0, 'utc')], ['-03:30', 'UTC'])
})

async function startExport(format: string): Promise<unknown> {
  await show(ExportButton, { topic: 't', request: { columns: ['key', 'value.id'] } })
  await click('Export')
  await fill({ 'File format': format })
  await submit()
  const request = takeRequest()
  await request.respond({ ticket: 'x' })
  await fireTimers()
  return request.body
}

test('an export that was stopped is not called complete, and lists what it missed', async () => {
  assert.deepEqual(await startExport('columns'), {
    format: 'csv',
    columns: ['partition', 'offset', 'timestamp', 'key', 'value.id'],
  })
  await click('Stop export')
  takeRequest('DELETE /api/messages/exports?ticket=x')
  const counts = { written: 1, bytes: 9, scanned: 8, total: 9, deleted: 2, heldBack: 3 }
  await takeRequest().respond({
    ...counts,
    state: 'failed',
    error: 'Cancelled.',
    undecided: { count: 4, reason: 'Why' },
  })
  see('Read 8 of 9', 'is not complete Cancelled.', '2 offsets had been deleted', 'hides 3 offsets', '4 messages: Why')
  assert.deepEqual(await fireTimers(), [])
})

test('an export says when its progress is unknown', async () => {
  assert.deepEqual(await startExport('csv'), { format: 'csv' })
  await takeRequest().disconnect()
  see('The progress is not known.')
})

test('a message can be sent although the formats of its topic are unknown', async () => {
  await show(ProduceDialog, { topic: 't', onSent() {}, onClose() {} })
  await takeRequest().respond({ error: 'No.' }, 403)
  see('It is not known whether this topic has a schema')
  await click('Add header')
  await click('Add header')
  await fill({ Value: 'v', 'Name of header 2': 'kept', 'Format of header 2': 'null' })
  await click('Remove header 1')
  await submit()
  assert.deepEqual(takeRequest().body, {
    key: null,
    value: { format: 'text', text: 'v' },
    headers: [{ name: 'kept', value: null }],
  })
})
