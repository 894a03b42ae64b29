import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { startBroker } from '#src/index.js'
import { TransactionalProducer } from '../../../support/transactional-producer.js'
import { registryClient } from '../registry-client.js'
import type { ConsoleSuite } from '../suite.js'
import { ANY, MARKUP, seeValues, type Tab } from '../tab.js'

const BIG = '9007199254740993'
const START_MS = Math.floor(Date.now() / 60_000) * 60_000 - 600_000

/** From `first` to `last`, up or down. */
const range = (first: number, last: number) =>
  Array.from({ length: Math.abs(last - first) + 1 }, (_, at) => first + at * Math.sign(last - first))
const order = (id: number) => ({
  key: `order-${id}`,
  value: `{"id":${id},"customer":"${id % 40 === 0 ? 'Grace' : 'Ada'}","account":${BIG},"items":[{"sku":"tea","count":2}],"tags":[]}`,
  partition: id % 3,
  timestamp: START_MS + id * 1000,
  headers: { trace: `t${id}.` },
})
const seeOrders = (tab: Tab, ids: readonly number[]) =>
  tab.seeRows(
    'Messages',
    ids.map(id => [ANY, `${id % 3}`, `${Math.floor(id / 3)}`, `order-${id}`]),
  )

export async function checks({ check, ottla, bootstrap, registryUrl }: ConsoleSuite): Promise<void> {
  const registry = registryClient(registryUrl)
  const create = (topic: string, partitions = 1) => ottla(['topics', 'create', topic, '-p', String(partitions)])
  const write = (topic: string, records: readonly object[]) =>
    ottla(['produce', topic, '--json'], records.map(one => JSON.stringify(one)).join('\n'))
  const read = async (topic: string) =>
    (await ottla(['consume', topic, '--json']))
      .trim()
      .split('\n')
      .map(line => {
        const {
          topic: _topic,
          partition: _partition,
          offset: _offset,
          timestamp: _timestamp,
          ...content
        } = JSON.parse(line)
        return content
      })
  await create('messages-orders', 3)
  await write('messages-orders', range(0, 119).map(order))

  await check('pages in both directions, from a time and from an offset', async tab => {
    await tab.open('/messages?filter=messages-orders')
    await tab.click('messages-orders')
    await seeOrders(tab, range(119, 70))
    await tab.click('Older')
    await seeOrders(tab, range(69, 20))
    await tab.click('Older')
    await tab.page.reload()
    await seeOrders(tab, range(19, 0))
    await tab.audit('messages')
    await tab.click('Newer')
    await seeOrders(tab, range(69, 20))
    await tab.fill({ 'Start from': 'time', 'Local time': new Date(START_MS + 115_000).toISOString().slice(0, 19) })
    await tab.click('Go')
    await seeOrders(tab, range(115, 119))
    await tab.click('Older')
    await seeOrders(tab, range(65, 114))
    await tab.fill({ 'Start from': 'offset', Offset: '38', Partition: '1' })
    await seeOrders(tab, [115, 118])
  })

  await check('finds a message and opens it by keyboard and by its link', async tab => {
    const { keyboard } = tab.page
    await tab.open('/messages?topic=messages-orders&in=headers&search=trace%3Dt7.')
    await seeOrders(tab, [7])
    await tab.fill({ 'Search in': 'value' })
    await tab.see('No message matches')
    await tab.fill({ Search: 'grace' })
    await keyboard.press('Enter')
    await seeOrders(tab, [80, 40, 0])
    const link = tab.page.getByRole('link', { name: 'Partition 1, offset 13' })
    await tab.tabTo(link)
    await keyboard.press('Enter')
    await tab.see(`"account": ${BIG}`)
    await tab.audit('message')
    await keyboard.press('Escape')
    await link.and(tab.page.locator(':focus')).waitFor()
    await tab.page.goBack()
    await tab.click('Permalink')
    await tab.page.reload()
    const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.click('Download value')])
    assert.equal(readFileSync(await download.path(), 'utf8'), order(40).value)
  })

  await check('a search shows its progress, stops and continues', async tab => {
    // The first step ends early, and the second never arrives.
    let steps = 0
    await tab.page.route('**/api/messages/scan*', async route => {
      if (++steps !== 2) await route.continue({ postData: { ...route.request().postDataJSON(), limit: 1 } })
    })
    await tab.open('/messages?topic=messages-orders&search=grace')
    await tab.see(/1 match so far, in \d+ of 120 offsets/)
    await Promise.all([tab.page.waitForEvent('requestfailed'), tab.click('Stop')])
    await tab.click('Continue')
    await seeOrders(tab, [80, 40, 0])
    await tab.see('3 matches in 120 of 120 offsets')
  })

  await check('the live tail pauses, survives a lost connection, and loses nothing', async tab => {
    await create('messages-live', 3)
    await tab.open('/messages?topic=messages-live')
    await tab.see('No messages')
    await tab.click('Live tail')
    await write('messages-live', [order(0)])
    await seeOrders(tab, [0])
    await tab.click('Pause')
    await write('messages-live', range(1, 69).map(order))
    await seeOrders(tab, [0])
    await tab.click('Live tail')
    await seeOrders(tab, range(69, 20))
    await tab.page.context().setOffline(true)
    await tab.see('No connection')
    await write('messages-live', range(70, 74).map(order))
    await tab.page.context().setOffline(false)
    await seeOrders(tab, range(74, 25))
    await tab.click('Older')
    await seeOrders(tab, range(24, 0))
  })

  await check('produces, resends and edits; markup stays text', async tab => {
    await Promise.all([create('messages-in'), create('messages-out')])
    await tab.open('/messages?topic=messages-in')
    await tab.click('Produce')
    for (const number of [1, 2]) {
      await tab.click('Add header')
      await tab.fill({ [`Name of header ${number}`]: MARKUP, [`Value of header ${number}`]: MARKUP + number })
    }
    await tab.fill({ Key: 'ff 00', 'Key format': 'hex', Value: MARKUP, 'Value format': 'json' })
    await tab.click('Send')
    await tab.see('invalid JSON')
    await tab.audit('produce')
    await tab.fill({ 'Value format': 'text' })
    await tab.submit('Send')
    await seeValues(tab, [MARKUP])
    await tab.click('Partition 0, offset 0')
    await tab.see(`${MARKUP}2`)
    await tab.click('Resend')
    await tab.fill({ Topic: 'messages-out' })
    await tab.submit('Send')
    await tab.click('Resend')
    await tab.fill({ 'Edit first': true, 'Value format': 'null' })
    await tab.submit('Send')
    await seeValues(tab, ['tombstone', MARKUP])
    const sent = { keyBase64: '/wA=', value: MARKUP, headers: { [MARKUP]: [`${MARKUP}1`, `${MARKUP}2`] } }
    assert.deepEqual(await read('messages-in'), [sent, { ...sent, value: null }])
    assert.deepEqual(await read('messages-out'), [sent])
  })

  await check('does not resend a message that has replaced the one on the page', async tab => {
    await create('messages-replaced')
    await write('messages-replaced', [{ value: 'shown' }])
    await tab.open('/messages?topic=messages-replaced&message=0-0')
    await tab.click('Resend')
    await ottla(['topics', 'delete', 'messages-replaced', '-y'])
    await create('messages-replaced')
    await write('messages-replaced', [{ value: 'other' }])
    await tab.click('Send')
    await tab.see('Nothing was sent')
  })

  await check('writes and decodes Avro, Protobuf and JSON Schema', async tab => {
    await create('messages-typed')
    await tab.open('/messages?topic=messages-typed')
    const expected: Buffer[] = []
    for (const [schemaType, schema, payload] of [
      ['AVRO', '{"type":"record","name":"N","fields":[{"name":"n","type":"long"}]}', '8280808080808020'],
      ['PROTOBUF', 'syntax = "proto3"; message M {} message N { int64 n = 1; }', '0202088180808080808010'],
      ['JSON', '{"type":"object"}', Buffer.from(`{"n":${BIG}}`).toString('hex')],
    ]) {
      const { id } = await registry(`/subjects/messages-${schemaType}/versions`, { schemaType, schema })
      expected.push(Buffer.from(id.toString(16).padStart(10, '0') + payload, 'hex'))
      await tab.click('Produce')
      await tab.fill({ Value: `{"n":${BIG}}`, 'Value format': 'schema', 'Value subject': `messages-${schemaType}` })
      if (schemaType === 'PROTOBUF') await tab.fill({ 'Value type': 'N' })
      await tab.submit('Send')
    }
    await seeValues(tab, Array(3).fill(new RegExp(`^{"n":"?${BIG}"?}$`)))
    await tab.click('Partition 0, offset 0')
    await tab.click('Resend')
    await tab.fill({ 'Edit first': true, Value: '{"n": 1}' })
    await tab.submit('Send')
    expected.push(Buffer.from([...expected[0]!.subarray(0, 5), 2]))
    const stored = (await read('messages-typed')).map(one =>
      Buffer.from(one.value ?? one.valueBase64, one.value ? 'utf8' : 'base64'),
    )
    assert.deepEqual(stored, expected)
    await tab.click('Options')
    await tab.fill({ 'Value as': 'bytes' })
    await tab.see('82 80 80')
    await tab.fill({ 'Value as': 'auto' })
    await tab.click(`Schema ${expected[0]!.readInt32BE(1)}`)
    await tab.page.getByRole('heading', { name: 'messages-AVRO' }).waitFor()
  })

  await check('hides aborted and open transactions, or marks them', async tab => {
    await create('messages-money')
    const producer = new TransactionalProducer(() => [bootstrap], 'messages-bank', 0)
    await producer.init()
    for (const value of 'ABC') {
      await producer.send('messages-money', 0, [value])
      if (value !== 'C') await producer.end(value === 'A')
    }
    await tab.open('/messages?topic=messages-money')
    await seeValues(tab, ['A'])
    await tab.see('Open transactions hold back 1 offset')
    await tab.click('Options')
    await tab.fill({ 'Aborted and open transactions': true })
    await seeValues(tab, ['pendingC', 'abortedB', 'A'])
    await producer.end(false)
  })

  await check('explains missing topics, refusals and unavailable partitions', async tab => {
    await tab.open('/messages?topic=messages-absent')
    await tab.see('does not exist')
    await using kafka = await startBroker({
      console: true,
      users: { ann: 'secret' },
      acls: [{ user: 'ann', allow: 'read', topic: 'open' }],
      records: { open: ['a'], closed: ['b'] },
    })
    await tab.open('/messages?topic=closed', kafka.consoleUrl!)
    await tab.logIn('ann', 'secret')
    await tab.see('Not allowed')
    await tab.open('/messages?topic=open&live=true')
    await seeValues(tab, ['a'])
    const fault = kafka.fault({ api: 'Fetch', topic: 'open', error: 'KAFKA_STORAGE_ERROR' })
    await kafka.produce('open', 'late')
    await tab.see('The messages of 1 partition are missing')
    fault.remove()
    await seeValues(tab, ['late', 'a'])
    await tab.click('Produce')
    await tab.click('Send')
    await tab.see('Not allowed')
  })
}
