/** Columns and filters of the message view. */

import assert from 'node:assert/strict'
import { eventually } from '../../../support/wait.js'
import { createPayments, keyOfPayment } from '../payments.js'
import type { ConsoleSuite } from '../suite.js'
import { ANY, PHONE, type Tab } from '../tab.js'

const PAYMENTS = '/messages?topic=fields-payments'
/** Each field differs from that of `OTHER` only where a careless literal would lose the difference. */
const AWKWARD = String.raw`{"big":18446744073709551615,"low":-9223372036854775808,"exact":0.10000000000000000001,"power":1E+21,
  "quote":"a \"b\" \\ \/ 'c'","emoji":"\ud83d\ude00\u202e\n","in":true,"a,b":null,"grid":[[1],[2,{"x y":"z"}]]}`
const OTHER = String.raw`{"big":18446744073709551614,"low":-9223372036854775807,"exact":0.1,"power":1E+20,
  "quote":"a \"b\" / 'c'","emoji":"\ud83d\ude00","in":false,"a,b":0,"grid":[[{"x y":"Z"}]]}`

const seeKeys = (tab: Tab, keys: readonly string[]) =>
  tab.seeRows(
    'Messages',
    keys.map(key => [ANY, ANY, ANY, key]),
  )
const seePayments = (tab: Tab, numbers: readonly number[]) => seeKeys(tab, numbers.map(keyOfPayment))
const filterOf = (tab: Tab) => tab.page.getByRole('combobox', { name: 'Filter', exact: true })
const paramOf = (tab: Tab, name: string) => new URL(tab.page.url()).searchParams.get(name)
const seeTitles = (tab: Tab, fields: readonly string[]) =>
  eventually(async () => {
    const titles = await tab.page.locator('thead th').allTextContents()
    assert.deepEqual(titles, ['Time', 'Partition', 'Offset', 'Key', ...fields, 'Value', 'Size'])
  }, 30_000)

export async function checks(suite: ConsoleSuite): Promise<void> {
  const pay = await createPayments(suite, 'fields-payments')
  await pay(0, 30)
  await suite.ottla(['topics', 'create', 'fields-awkward'])
  const records = [
    { key: 'other', value: OTHER, headers: { 'trace-id': 'b' } },
    { key: 'it\'s "this"', value: AWKWARD, headers: { 'trace-id': ['a', 'c'] } },
    { key: 'text', value: 'not JSON' },
  ]
  await suite.ottla(['produce', 'fields-awkward', '--json'], records.map(one => JSON.stringify(one)).join('\n'))
  await checkColumns(suite)
  await checkFilters(suite)
  await checkConditions(suite)

  await suite.check('the live tail keeps its filter and its columns', async tab => {
    await tab.open(`${PAYMENTS}&columns=value.status&filter=value.customer.name.contains("Müller")`)
    await tab.click('Live tail')
    await seePayments(tab, [25, 20, 15, 10, 5, 0])
    await pay(30, 2)
    await seePayments(tab, [30, 25, 20, 15, 10, 5, 0])
    assert.equal((await tab.rows('Messages'))[0]![4], 'FAILED')
  })

  await suite.check('a new column keeps the messages of the list, although newer ones have arrived', async tab => {
    await tab.open(`${PAYMENTS}&filter=value.customer.name == "Max Brod"&message=0-0`)
    await seePayments(tab, [28, 23, 18, 13, 8, 3])
    await pay(33, 1)
    await tab.click('Column for value.currency')
    await seeTitles(tab, ['currency'])
    await seePayments(tab, [28, 23, 18, 13, 8, 3])
    await tab.click('Refresh')
    await seePayments(tab, [33, 28, 23, 18, 13, 8, 3])
  })
}

async function checkColumns({ check }: ConsoleSuite): Promise<void> {
  await check('columns are chosen, typed or clicked, and stay in the URL and with their topic', async tab => {
    await tab.open(`${PAYMENTS}&filter=offset==0%26%26partition==0`)
    await seePayments(tab, [0])
    await tab.click('Columns')
    await tab.fill({ 'value.amount': true, 'value.customer.name': true, Field: 'valeu.due' })
    await tab.click('Apply')
    await tab.see('Did you mean value.due')
    await tab.fill({ Field: 'headers["source"]' })
    await tab.submit('Apply')
    await tab.click('Partition 0, offset 0')
    await tab.click('Column for value.customer.id')
    const cells = ['12.50', 'Jürgen Müller', 'checkout', '9007199254740993']
    await tab.seeRows('Messages', [[ANY, '0', '0', keyOfPayment(0), ...cells]])
    await tab.audit('message-columns')
    await tab.click('Column for value.amount')
    const chosen = 'value.customer.name,headers["source"],value.customer.id'
    assert.equal(paramOf(tab, 'columns'), chosen)

    await tab.open('/messages?topic=fields-awkward&message=0-1')
    await seeTitles(tab, [])
    for (const path of ['value["a,b"]', 'value.grid[1][1]']) await tab.click(`Column for ${path}`)
    await tab.page.reload()
    await tab.seeRows('Messages', [
      [ANY, ANY, '2', ANY, '–', '–'],
      [ANY, ANY, '1', ANY, 'null', '{"x y":"z"}'],
      [ANY, ANY, '0', ANY, '0', '–'],
    ])

    await tab.open(`${PAYMENTS}&columns=value.due`)
    await seeTitles(tab, ['due'])
    await tab.open(PAYMENTS)
    await seeTitles(tab, ['customer.name', 'headers["source"]', 'customer.id'])
    assert.equal(paramOf(tab, 'columns'), chosen)
    await tab.click('Columns')
    await tab.audit('columns-dialog')
    await tab.click('Clear')
    await tab.submit('Apply')
    await tab.open(PAYMENTS)
    await seeTitles(tab, [])
  })
}

async function checkFilters({ check }: ConsoleSuite): Promise<void> {
  await check('a filter is written by keyboard with the offered names, and works with a search', async tab => {
    const { keyboard } = tab.page
    await tab.open(PAYMENTS)
    await tab.see('30 messages')
    await tab.tabTo(filterOf(tab))
    await keyboard.type('amo')
    await tab.page.getByRole('option', { name: 'value.amount' }).waitFor()
    for (const key of ['ArrowDown', 'Enter']) await keyboard.press(key)
    await keyboard.type(' > 300.00 && value.stat')
    await tab.audit('filter-offers')
    for (const key of ['ArrowDown', 'Enter']) await keyboard.press(key)
    await keyboard.type(' == "FAILED"\n')
    await seePayments(tab, [18, 9])
    assert.equal(paramOf(tab, 'filter'), 'value.amount > 300.00 && value.status == "FAILED"')
    await tab.fill({ Search: 'felice' })
    await keyboard.press('Enter')
    await tab.page.reload()
    await seePayments(tab, [9])
    await tab.fill({ Filter: '' })
    await seePayments(tab, [29, 24, 19, 14, 9, 4])
  })

  await check('a wrong filter is explained at its input, and a wrong field in a notice', async tab => {
    await tab.open(`${PAYMENTS}&filter=value.amount >`)
    await tab.see('the filter ends too early')
    const described = await filterOf(tab).getAttribute('aria-describedby')
    assert.match((await tab.page.locator(`[id="${described}"]`).textContent())!, /^the filter ends too early/)
    await tab.audit('filter-problem')
    // No message was shown so far, and yet the fields are known.
    await tab.fill({ Filter: 'value.cur' })
    await tab.page.getByRole('option', { name: 'value.currency' }).click()
    assert.equal(await filterOf(tab).inputValue(), 'value.currency')
    await tab.fill({ Filter: 'value.amuont > 1' })
    await tab.click('Search')
    await tab.see('The filter left out 30 messages')
    await tab.see('did you mean "amount"')
    assert.equal(await filterOf(tab).getAttribute('aria-invalid'), 'false')
  })

  await check('the server accepts each example of the help', async tab => {
    await tab.open(PAYMENTS)
    await tab.click('Help with filters')
    await tab.audit('filter-help')
    const examples = await tab.dialog.getByRole('term').allTextContents()
    assert.ok(examples.length > 5)
    await tab.submit('Close')
    for (const example of examples) {
      await tab.fill({ Filter: example })
      const [response] = await Promise.all([
        tab.page.waitForResponse(one => one.request().postData()?.includes(JSON.stringify(example)) === true),
        tab.click('Search'),
      ])
      assert.equal(response.status(), 200, example)
    }
  })
}

async function checkConditions({ check }: ConsoleSuite): Promise<void> {
  await check('a field of an open message narrows the filter', async tab => {
    await tab.open(`${PAYMENTS}&message=0-0&filter=value.isRetry || value.status == "FAILED"`)
    await tab.click('Filter by value.customer.id')
    await seePayments(tab, [20, 15, 0])
    for (const _ of [1, 2]) await tab.click('Filter by value.amount')
    await seePayments(tab, [0])
    assert.equal(
      await filterOf(tab).inputValue(),
      '(value.isRetry || value.status == "FAILED") && value.customer.id == 9007199254740993 && value.amount == 12.50',
    )
    for (const path of ['key', 'value.createdAt', 'value.due']) await tab.click(`Filter by ${path}`)
    await tab.page.setViewportSize(PHONE)
    await tab.click('Filter by headers.source')
    await tab.see('1 match in 30 of 30 offsets')
  })

  await check('each kind of value finds exactly its message', async tab => {
    const fields = ['big', 'low', 'exact', 'power', 'quote', 'emoji', 'grid[1][1]["x y"]'].map(name => `value.${name}`)
    await tab.open('/messages?topic=fields-awkward&message=0-1')
    for (const path of [...fields, 'value["in"]', 'value["a,b"]', 'key', 'headers["trace-id"]']) {
      await seeKeys(tab, ['text', 'it\'s "this"', 'other'])
      await tab.page
        .getByRole('button', { name: `Filter by ${path}`, exact: true })
        .last()
        .click()
      await seeKeys(tab, ['it\'s "this"'])
      await tab.page.goBack()
    }
  })
}
