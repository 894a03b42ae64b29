/** `--screenshots`: the pictures of docs/use/console.md. */
import { join } from 'node:path'
import { projectDirectory } from '../broker.js'
import { createPayments } from './payments.js'
import { registryClient } from './registry-client.js'
import type { ConsoleSuite } from './suite.js'
import { LAPTOP, type Tab, TOUCH_PHONE } from './tab.js'

const CUSTOMERS = ['Felice', 'Milena', 'Max', 'Dora', 'Julie']
const ITEMS = ['ink', 'paper', 'stamps']
const FAILED = `/messages?${new URLSearchParams({
  topic: 'payments',
  filter: 'value.status == "FAILED" && value.amount > 100.00',
  columns: 'value.amount,value.customer.name',
})}`
const PAYMENTS = '/messages?topic=payments&columns=value.status,value.amount,value.customer.name'

function orders(count: number): string {
  const order = (at: number) => ({
    key: `order-${1000 + at}`,
    value: JSON.stringify({ customer: CUSTOMERS[at % 5], item: ITEMS[at % 3], cents: 250 + ((at * 370) % 4000) }),
    headers: { source: 'shop' },
    timestamp: Date.now() - (count - at) * 1700,
  })
  return Array.from({ length: count }, (_, at) => JSON.stringify(order(at))).join('\n')
}

async function openFirstMessage(tab: Tab): Promise<void> {
  await tab.page.locator('tbody tr').first().click()
  await tab.page.getByRole('button', { name: 'Filter by value.amount' }).hover()
}

export async function checks(suite: ConsoleSuite): Promise<void> {
  const { check, ottla, registryUrl } = suite
  await (await createPayments(suite, 'payments'))(0, 2000)
  await ottla(['consume', 'payments', '--group', 'billing', '--count', '800'])
  for (const [at, topic] of ['orders', 'shipments', 'invoices', 'returns'].entries()) {
    await ottla(['topics', 'create', topic, '-p', '3'])
    await ottla(['produce', topic, '--json'], orders(Math.round(4000 / (at + 1))))
    await ottla(['consume', topic, '--group', 'billing', '--count', '800'])
  }
  const texts = ['customer', 'item'].map(name => ({ name, type: 'string' }))
  const later = [
    { name: 'cents', type: 'long' },
    { name: 'currency', type: 'string', default: 'EUR' },
  ]
  for (const fields of [[{ name: 'cents', type: 'int' }], later]) {
    const schema = JSON.stringify({ type: 'record', name: 'Order', fields: [...texts, ...fields] })
    await registryClient(registryUrl)('/subjects/orders-value/versions', { schema })
  }
  for (const [name, path, text, theme, screen] of [
    ['messages', FAILED, '50 matches', 'light', LAPTOP],
    ['messages-dark', PAYMENTS, 'Müller', 'dark', LAPTOP],
    ['messages-phone', FAILED, '50 matches', 'light', TOUCH_PHONE],
    ['topics', '/topics', 'shipments', 'light', {}],
    ['schemas', '/schemas?subject=orders-value&compare=1', 'lines added', 'dark', {}],
  ] as const) {
    const photograph = async (tab: Tab) => {
      await tab.open(path)
      await tab.useTheme(theme)
      await tab.see(text)
      if (name === 'messages') await openFirstMessage(tab)
      await tab.page.waitForLoadState('networkidle')
      await tab.page.screenshot({ path: join(projectDirectory, 'docs', 'images', `console-${name}.png`) })
    }
    await check(name, photograph, screen)
  }
}
