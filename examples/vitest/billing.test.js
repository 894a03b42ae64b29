import { setupBroker } from 'ottla/vitest'
import { beforeEach, expect, test } from 'vitest'
import { startBilling } from './billing.js'

const kafka = setupBroker({ topics: ['orders', 'invoices'] })
const order = { key: 'felice', value: { count: 3, price: 4 } }

beforeEach(async () => {
  await kafka.reset()
  // Vitest calls the returned function after the test, which stops the service.
  return startBilling(kafka.brokers)
})

test('bills an order', async () => {
  await kafka.produce('orders', order)

  const invoices = await kafka.records('invoices', { count: 1, format: 'json' })
  expect(invoices).toEqual([{ key: 'felice', value: { total: 12 } }])
})

test('bills an order once during a leader change', async () => {
  const fault = kafka.fault({ api: 'Produce', topic: 'invoices', error: 'NOT_LEADER_OR_FOLLOWER', times: 1 })

  await kafka.produce('orders', order)
  await kafka.consumed('billing', { timeout: '20s' })

  expect(fault.hits).toBe(1)
  expect(await kafka.records('invoices')).toHaveLength(1)
})
