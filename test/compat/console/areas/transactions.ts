import assert from 'node:assert/strict'
import { configResource } from '#src/kafka-client/admin/configs.js'
import { hangTransaction, UNVERIFIED } from '../../../support/hanging-transaction.js'
import { TransactionalProducer } from '../../../support/transactional-producer.js'
import { eventually } from '../../../support/wait.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'

export async function checks({ bootstrap, check, client, ottla }: ConsoleSuite): Promise<void> {
  await check('lists an open transaction until it ends', async tab => {
    await ottla(['topics', 'create', 'transactions-open'])
    const id = `transactions-${MARKUP}`
    const producer = new TransactionalProducer(() => [bootstrap], id, 0)
    await producer.init(600_000)
    await producer.send('transactions-open', 0, ['x'])
    await tab.open('/transactions?filter=transactions-')
    const producerId = String(producer.identity.producerId)
    await tab.seeRows('Open transactions', [
      [id, 'Ongoing', /s$/, '10 min', 'transactions-open-0', producerId, 'Broker 1'],
    ])
    await tab.see(/^No transaction hangs in the \d+ partitions checked/)
    await tab.audit('transactions')
    await producer.end(true)
    await tab.seeRows('Open transactions', [])
  })

  await check('finds a hanging transaction, with the command that aborts it', async tab => {
    const topic = 'transactions-stuck'
    await ottla(['topics', 'create', topic])
    const [name, value] = Object.entries(UNVERIFIED)[0]!
    const cluster = configResource(client, 'cluster', '')
    await cluster.change([{ name, value }], false)
    await eventually(async () => assert.ok((await cluster.read()).some(one => one.name === name)))
    await hangTransaction(bootstrap, 'transactions-late', topic)
    await cluster.change([{ name, value: null }], false)

    await tab.open('/transactions')
    await tab.seeRows('Hanging transactions', [[`${topic}-0`, '2', 'transactions-late']])
    await tab.audit('transactions-hanging')
    const command = await tab.page.locator('code', { hasText: 'ottla transactions abort' }).innerText()
    await ottla([...command.split(' ').slice(1), '--yes'])
    await tab.page.reload()
    await tab.see(/^No transaction hangs/)
  })
}
