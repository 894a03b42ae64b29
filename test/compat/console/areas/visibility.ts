/** Nothing that the user needs is cut off, abridged for good, or outside of a small window. */

import assert from 'node:assert/strict'
import type { Locator } from 'playwright-core'
import { startBroker } from '#src/index.js'
import { commitOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { joinIdle } from '../../../support/idle-member.js'
import { TransactionalProducer } from '../../../support/transactional-producer.js'
import { eventually } from '../../../support/wait.js'
import { registryClient } from '../registry-client.js'
import type { ConsoleSuite } from '../suite.js'

const SMALL_LAPTOP = { viewport: { width: 1366, height: 650 } }
const LOW_WINDOW = { viewport: { width: 800, height: 400 } }

const record = (name: string, ...fields: object[]) => ({ type: 'record', name, fields })
const eight = (prefix: string) => Array.from({ length: 8 }, (_, at) => `${prefix}-${at}`)

/** Waits until the top and the bottom of an element are visible and not covered. Nothing is scrolled for that. */
function expectInView(element: Locator): Promise<void> {
  return eventually(async () => {
    const isInView = await element.evaluate(one => {
      const { left, width, top, bottom } = one.getBoundingClientRect()
      return [top + 1, bottom - 1].every(y => one.contains(one.ownerDocument.elementFromPoint(left + width / 2, y)))
    })
    assert.ok(isInView, `${element} is out of view`)
  })
}

export async function checks(suite: ConsoleSuite): Promise<void> {
  await checkDialogs(suite)
  await checkLists(suite)
  if (!suite.isKafka) await checkRunbook(suite)
}

async function checkDialogs({ check, registryUrl }: ConsoleSuite): Promise<void> {
  const registry = registryClient(registryUrl)
  const order = (id: string, ...ofAddress: object[]) =>
    JSON.stringify(
      record('Order', { name: 'id', type: id }, { name: 'address', type: ['null', record('Address', ...ofAddress)] }),
    )

  await check(
    'all reasons of an incompatible schema are in view, each with its field',
    async tab => {
      await registry('/subjects/view-order/versions', { schema: order('long') })
      await tab.open('/schemas?subject=view-order')
      await tab.click('New version')
      await tab.fill({ Schema: order('int', { name: 'zip', type: 'string' }) })
      await tab.click('Register')
      await expectInView(tab.dialog.getByRole('alert'))
      await expectInView(tab.dialog.getByRole('button', { name: 'Register' }))
      assert.match(await tab.dialog.getByRole('alert').innerText(), /field 'id'.*field 'address\.zip'/s)
      await tab.audit('reasons')
    },
    SMALL_LAPTOP,
  )

  await check(
    'the buttons and the error of a dialog are in view in a low window',
    async tab => {
      await tab.open('/access')
      await tab.click('Add user')
      await expectInView(tab.dialog.getByRole('button', { name: 'Save' }))
      await tab.fill({ Name: 'view-user', Password: 'one', 'Password again': 'other' })
      await tab.click('Save')
      await expectInView(tab.dialog.getByRole('alert'))
      await tab.audit('low-window')
    },
    LOW_WINDOW,
  )
}

async function checkLists({ bootstrap, check, client, ottla, registryUrl }: ConsoleSuite): Promise<void> {
  await check('a transaction shows all of its partitions', async tab => {
    await ottla(['topics', 'create', 'view-wide', '-p', '8'])
    const producer = new TransactionalProducer(() => [bootstrap], 'view-wide', 0)
    await producer.init(600_000)
    for (let partition = 0; partition < 8; partition++) await producer.send('view-wide', partition, ['x'])
    await tab.open('/transactions?filter=view-wide-7')
    await tab.see(eight('view-wide').join(', '))
    assert.deepEqual(await tab.findCutTexts('wide-transaction'), [])
    await producer.end(true)
  })

  await check('a group is found by any of its topics, and shows all on request', async tab => {
    const topics = eight('view-read')
    await ottla(['topics', 'create', ...topics])
    await commitOffsets(
      client,
      'view-group',
      topics.map(topic => ({ topic, partition: 0, offset: 0 })),
    )
    await tab.open('/groups?filter=view-read-7')
    await tab.see('and 3 more')
    await tab.audit('abridged')
    await tab.click('and 3 more')
    await tab.see(topics.join(', '))
  })

  await check('a schema shows all that refer to it on request', async tab => {
    const registry = registryClient(registryUrl)
    await registry('/subjects/view-shared/versions', { schema: JSON.stringify(record('Shared')) })
    const references = [{ name: 'Shared', subject: 'view-shared', version: 1 }]
    for (let at = 0; at < 51; at++) {
      const schema = JSON.stringify(record(`User${at}`, { name: 'shared', type: 'Shared' }))
      await registry(`/subjects/view-user-${at}/versions`, { schema, references })
    }
    await tab.open('/schemas?subject=view-shared')
    await tab.click('Show more')
    await tab.page
      .getByRole('link', { name: /^view-user-/ })
      .nth(50)
      .waitFor()
  })
}

async function checkRunbook({ check, defer }: ConsoleSuite): Promise<void> {
  await check('the runbook of a group that a transaction blocks leads to that transaction', async tab => {
    await using kafka = await startBroker({ console: true, topics: ['held', 'other'] })
    const client = await clientOf(kafka.bootstrapServers)
    defer(() => client.close())
    const [blocker, bystander] = ['blocker', 'bystander'].map(
      id => new TransactionalProducer(() => kafka.brokers, id, 0),
    )
    for (const producer of [blocker!, bystander!]) await producer.init(600_000)
    blocker!.recordAgeMs = 600_000
    await blocker!.send('held', 0, ['x'])
    await bystander!.send('other', 0, ['x'])
    await commitOffsets(client, 'held', [{ topic: 'held', partition: 0, offset: 0 }])
    await joinIdle(client, 'classic', 'held', 'held')

    await tab.open('/', kafka.consoleUrl!)
    await tab.click('Open the runbook')
    const advice = await tab.dialog.innerText()
    assert.match(advice, /ottla transactions abort/)
    assert.doesNotMatch(advice, /skip a record/)
    await tab.audit('runbook-transaction')
    await tab.click('Show the transaction')
    await tab.seeRows('Open transactions', [['blocker']])
  })
}
