/** `--screenshots`: the pictures of docs/use/console.md. */
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { startCluster } from '#src/index.js'
import { runOrThrow } from '../../harness/process.js'
import { clientOf } from '../../support/clients/kafka-client.js'
import { projectDirectory } from '../broker.js'
import { createPayments } from './payments.js'
import { produceToAll } from './produce.js'
import { registryClient } from './registry-client.js'
import type { ConsoleSuite } from './suite.js'
import { LAPTOP, type Tab } from './tab.js'
import { OTTLA } from './target.js'

const CUSTOMERS = ['Felice', 'Milena', 'Max', 'Dora', 'Julie']
const ITEMS = ['ink', 'paper', 'stamps']
const FAILED = `/messages?${new URLSearchParams({
  topic: 'payments',
  filter: 'value.status == "FAILED" && value.amount > 100.00',
  columns: 'value.amount,value.customer.name',
})}`
/** The charts get a point every ten seconds. */
const TRAFFIC_SECONDS = 120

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

async function save(tab: Tab, name: string): Promise<void> {
  await tab.page.waitForLoadState('networkidle')
  await tab.page.screenshot({ path: join(projectDirectory, 'docs', 'images', `console-${name}.png`) })
}

/** Shows a cluster with traffic whose fourth node is new and empty, so that the doctor recommends balancing. */
async function photographCluster({ check, defer }: ConsoleSuite): Promise<void> {
  const layout = { partitions: 8, replicationFactor: 3 }
  const topics = { orders: layout, payments: layout, shipments: layout }
  const kafka = await startCluster({
    brokers: 3,
    console: true,
    topics,
    options: { 'console.cluster.name': 'shop-prod' },
  })
  defer(() => kafka.close())
  const client = await clientOf(kafka.bootstrapServers)
  defer(() => client.close())
  for (let second = 0; second < TRAFFIC_SECONDS; second++) {
    for (const [at, topic] of Object.keys(topics).entries()) {
      const length = Math.round((25 + 8 * Math.sin(second / 12)) / (at + 1))
      await produceToAll(client, topic, Array(length).fill('ink '.repeat(250)))
    }
    if (second % 25 === 0) {
      const consume = [
        'consume',
        'orders',
        '--commit',
        '--group',
        'billing',
        '--key',
        'none',
        '-b',
        kafka.bootstrapServers,
      ]
      await runOrThrow(process.execPath, [OTTLA, ...consume])
    }
    await setTimeout(1000)
  }
  await kafka.addNode()
  const photograph = async (tab: Tab) => {
    await tab.open('/', kafka.consoleUrl!)
    await tab.see('What to do')
    await save(tab, 'health')
    await tab.open('/groups?group=billing')
    await tab.see("highest age of a partition's next unread message")
    await tab.seeStat(/^Lag in time\d/)
    await save(tab, 'group')
    await tab.open('/nodes?node=2')
    await tab.useTheme('dark')
    await tab.see('Mean produce latency')
    await save(tab, 'broker')
    await tab.useTheme('light')
    await tab.open('/nodes', kafka.consoleUrl!)
    await tab.click('Balance')
    await tab.see(/The plan changes/)
    await save(tab, 'balance')
  }
  await check('health, group, broker and balance', photograph, LAPTOP)
}

export async function checks(suite: ConsoleSuite): Promise<void> {
  const { check, ottla, registryUrl } = suite
  await (await createPayments(suite, 'payments'))(0, 2000)
  await ottla(['consume', 'payments', '--commit', '--group', 'billing', '--count', '800'])
  for (const [at, topic] of ['orders', 'shipments', 'invoices', 'returns'].entries()) {
    await ottla(['topics', 'create', topic, '-p', '3'])
    await ottla(['produce', topic, '--json'], orders(Math.round(4000 / (at + 1))))
    await ottla(['consume', topic, '--commit', '--group', 'billing', '--count', '800'])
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
    ['topics', '/topics', '7 d', 'light', {}],
    ['schemas', '/schemas?subject=orders-value&compare=1', 'lines added', 'dark', {}],
  ] as const) {
    const photograph = async (tab: Tab) => {
      await tab.open(path)
      await tab.useTheme(theme)
      await tab.see(text)
      if (name === 'messages') await openFirstMessage(tab)
      await save(tab, name)
    }
    await check(name, photograph, screen)
  }
  await photographCluster(suite)
}
