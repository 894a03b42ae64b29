/** `--screenshots`: the pictures of docs/console.md. */
import { join } from 'node:path'
import { projectDirectory } from '../broker.js'
import { registryClient } from './registry-client.js'
import type { ConsoleSuite } from './suite.js'

const CUSTOMERS = ['Felice', 'Milena', 'Max', 'Dora', 'Julie']
const ITEMS = ['ink', 'paper', 'stamps']

function orders(count: number): string {
  const order = (at: number) => ({
    key: `order-${1000 + at}`,
    value: JSON.stringify({ customer: CUSTOMERS[at % 5], item: ITEMS[at % 3], cents: 250 + ((at * 370) % 4000) }),
    headers: { source: 'shop' },
    timestamp: Date.now() - (count - at) * 1700,
  })
  return Array.from({ length: count }, (_, at) => JSON.stringify(order(at))).join('\n')
}

export async function checks({ check, ottla, registryUrl }: ConsoleSuite): Promise<void> {
  for (const [at, topic] of ['orders', 'payments', 'shipments', 'invoices', 'returns'].entries()) {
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
  for (const [name, path, text, theme] of [
    ['messages', '/messages?topic=orders&search=milena&message=0-1382', 'Permalink', 'light'],
    ['topics', '/topics', 'shipments', 'light'],
    ['schemas', '/schemas?subject=orders-value&compare=1', 'lines added', 'dark'],
  ] as const) {
    await check(name, async tab => {
      await tab.open(path)
      await tab.useTheme(theme)
      await tab.see(text)
      await tab.page.waitForLoadState('networkidle')
      await tab.page.screenshot({ path: join(projectDirectory, 'docs', 'images', `console-${name}.png`) })
    })
  }
}
