/** How the message view looks: its room, times, colours, decodings and invisible characters. */

import assert from 'node:assert/strict'
import type { Locator } from 'playwright-core'
import { eventually } from '../../../support/wait.js'
import { createPayments } from '../payments.js'
import type { ConsoleSuite } from '../suite.js'
import { ANY, LAPTOP, type Tab, TOUCH_PHONE } from '../tab.js'

const PAYMENTS = '/messages?topic=display-payments'
const OVERRIDE = '\u202e'

const rowOf = (tab: Tab) => tab.page.locator('tbody tr').first()

async function boxOf(element: Locator) {
  await element.waitFor()
  return (await element.boundingBox())!
}

export async function checks(suite: ConsoleSuite): Promise<void> {
  const { check, ottla } = suite
  const create = async (topic: string, records: readonly object[]) => {
    await ottla(['topics', 'create', topic, '-c', 'retention.ms=-1'])
    await ottla(['produce', topic, '--json'], records.map(one => JSON.stringify(one)).join('\n'))
  }
  await (await createPayments(suite, 'display-payments'))(0, 120)
  await checkRoom(suite)

  const times = ['2025-03-30T00:30:00Z', '2025-03-30T01:30:00Z']
  await create(
    'display-times',
    times.map(time => ({ value: time, timestamp: Date.parse(time) })),
  )
  await check('times name their zone, and the start is entered in the same zone', checkTimes, {
    timezoneId: 'Europe/Berlin',
  })

  await check('keys and values can be read in each format', async tab => {
    await create('display-formats', [{ keyBase64: 'P/gAAAAAAAA=', value: '123e4567-e89b-12d3-a456-426614174000' }])
    await tab.open('/messages?topic=display-formats&message=0-0')
    await tab.click('Options')
    for (const [format, name, text] of [
      ['long', 'Long', '4609434218613702656'],
      ['double', 'Double', '1.5'],
      ['base64', 'Base64', 'P/gAAAAAAAA='],
    ] as const) {
      await tab.fill({ 'Key as': format })
      await tab.seeRows('Messages', [[ANY, ANY, ANY, text]])
      await tab.page.getByRole('region', { name: 'Key' }).getByText(name).waitFor()
    }
    await tab.fill({ 'Key as': 'integer', 'Value as': 'uuid' })
    await tab.see('The format integer has 4 bytes, not 8')
    await tab.page.getByRole('region', { name: 'Value' }).getByText('UUID').waitFor()
    await tab.audit('message-options')
  })

  await check('names, texts, numbers and words have their own colours in both themes', async tab => {
    await tab.open(`${PAYMENTS}&message=0-0`)
    await tab.see('Permalink')
    for (const theme of ['light', 'dark'] as const) {
      await tab.useTheme(theme)
      for (const place of [rowOf(tab), tab.page.getByRole('region', { name: 'Value' })]) {
        const tokens = [/^"currency"$/, /^"EUR"$/, /^\d+\.\d\d$/, /^(true|false)$/]
        const colorOf = (token: RegExp) =>
          place.getByText(token).evaluate(one => one.ownerDocument.defaultView.getComputedStyle(one).color)
        assert.equal(new Set(await Promise.all(tokens.map(colorOf))).size, tokens.length)
      }
    }
  })

  await create('display-hidden', [
    { key: `k${OVERRIDE}y`, value: `v${OVERRIDE}\u200b\u001b`, headers: { [`h${OVERRIDE}`]: `w${OVERRIDE}` } },
    { key: 'line\nbreak', value: `{"n${OVERRIDE}":"M\\u00fcller${OVERRIDE}"}` },
  ])
  await checkInvisible(suite)
}

async function checkRoom({ check }: ConsoleSuite): Promise<void> {
  for (const [name, screen, share] of [
    ['laptop', LAPTOP, 0.2],
    ['phone', TOUCH_PHONE, 0.35],
  ] as const) {
    const body = async (tab: Tab) => {
      await tab.open(`${PAYMENTS}&filter=value.amount > 1&search=eur&columns=value.amount,value.status`)
      const { y } = await boxOf(rowOf(tab))
      assert.ok(y <= share * screen.viewport.height, `the first message begins at ${y} px`)
      await tab.page.locator('tbody tr').last().scrollIntoViewIfNeeded()
      const older = await boxOf(tab.page.getByRole('button', { name: 'Older' }))
      assert.ok(older.y >= 0, 'the buttons for paging stay in view')
      assert.ok(await tab.page.getByLabel('Key as').isHidden())
      await tab.open(`${PAYMENTS}&from=oldest&partition=1&in=key&keyAs=long&valueAs=schema&uncommitted=true`)
      for (const label of [
        'Start from',
        'Partition',
        'Search in',
        'Key as',
        'Value as',
        'Aborted and open transactions',
      ]) {
        await tab.page.getByLabel(label, { exact: true }).waitFor()
      }
    }
    await check(`a ${name} gives its room to the messages, and shows the settings in effect`, body, screen)
  }

  await check('time and value stay readable beside an open message, and its neighbours open by keyboard', async tab => {
    await tab.open(`${PAYMENTS}&columns=value.amount,value.status`)
    await rowOf(tab).click()
    const { x: edge } = await boxOf(tab.page.getByRole('region', { name: 'Message', exact: true }))
    const [time, value] = [await boxOf(rowOf(tab).locator('time')), await boxOf(rowOf(tab).locator('.message-value'))]
    assert.ok(time.x + time.width < edge && Math.min(value.width, edge - value.x) > 400)
    await tab.tabTo(tab.page.getByRole('button', { name: 'Next message' }))
    for (const key of ['Enter', 'Enter']) await tab.page.keyboard.press(key)
    await tab.page.locator('tbody tr:nth-child(3)[aria-current]').waitFor()
    await tab.page.keyboard.press('Escape')
    await tab.page.locator('tbody tr:nth-child(3) a:focus').waitFor()
  })

  await check('the row of an open message stays in view, and so does each new column', async tab => {
    await tab.open(PAYMENTS)
    const row = tab.page.locator('tbody tr').nth(16)
    await row.click()
    for (const path of ['value.customer.id', 'value.createdAt']) await tab.click(`Column for ${path}`)
    await eventually(async () => {
      const list = await boxOf(tab.page.locator('.message-rows'))
      const cell = await boxOf(row.getByText(/^20.*Z$/))
      assert.ok(cell.x + cell.width <= list.x + list.width && cell.y + cell.height <= list.y + list.height)
    }, 30_000)
  })
}

/** Daylight saving time begins between the two messages. */
async function checkTimes(tab: Tab): Promise<void> {
  await tab.open('/messages?topic=display-times')
  await tab.seeRows('Messages', [['2025-03-30 03:30:00.000 +02:00'], ['2025-03-30 01:30:00.000 +01:00']])
  await tab.fill({ 'Start from': 'time', 'Local time': '2025-03-30T03:00' })
  await tab.click('Go')
  await tab.seeRows('Messages', [['2025-03-30 03:30:00.000 +02:00']])
  await tab.click('Options')
  await tab.fill({ 'Time zone': 'utc' })
  await tab.page.reload()
  assert.equal(await tab.page.getByLabel('Time in UTC').inputValue(), '2025-03-30T01:00')
  await tab.fill({ 'Time in UTC': '2025-03-30T00:31' })
  await tab.click('Go')
  await tab.click('Partition 0, offset 1')
  await tab.seeRows('Messages', [['2025-03-30 01:30:00.000 UTC']])
  await tab.page.getByRole('region', { name: 'Message', exact: true }).getByText('01:30:00.000 UTC').waitFor()
}

async function checkInvisible({ check, ottla }: ConsoleSuite): Promise<void> {
  const seeEscaped = async (tab: Tab, text: string) => {
    await tab.see(text)
    assert.ok(!(await tab.page.evaluate<string>('document.title + document.body.textContent')).includes(OVERRIDE))
  }

  await check('invisible characters are escaped, while a copy and a resend keep them', async tab => {
    await tab.page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    await tab.open('/messages?topic=display-hidden&message=0-1')
    await tab.click('Column for value["n\\u202e"]')
    await tab.seeRows('Messages', [
      [ANY, ANY, ANY, 'line\\nbreak', 'Müller\\u202e', '{"n\\u202e":"Müller\\u202e"}'],
      [ANY, ANY, ANY, 'k\\u202ey', '–', 'v\\u202e\\u200b\\u001b'],
    ])
    await tab.click('Next message')
    await seeEscaped(tab, 'h\\u202e')
    await tab.click('Copy key')
    await tab.see('Copied')
    assert.equal(await tab.page.evaluate('navigator.clipboard.readText()'), `k${OVERRIDE}y`)
    await tab.click('Resend')
    await tab.fill({ 'Edit first': true })
    await tab.dialog.getByLabel('Key', { exact: true }).pressSequentially('!')
    await tab.submit('Send')
    const sent = JSON.parse((await ottla(['consume', 'display-hidden', '--json'])).trim().split('\n').at(-1)!)
    assert.deepEqual([sent.key.replace('!', ''), sent.value], [`k${OVERRIDE}y`, `v${OVERRIDE}\u200b\u001b`])
  })

  await check('the other views escape names and errors, and their links still work', async tab => {
    await ottla(['consume', 'display-hidden', '--commit', '--group', `display-${OVERRIDE}puorg`, '--count', '1'])
    await tab.open('/groups?filter=display-')
    await tab.click('display-\\u202epuorg')
    await seeEscaped(tab, 'display-hidden')
    assert.match(await tab.page.title(), /^display-\\u202epuorg · /)
    await tab.open(`/schemas?subject=display-${OVERRIDE}`)
    await tab.page.getByRole('alert').waitFor()
    await seeEscaped(tab, 'display-\\u202e')
  })
}
