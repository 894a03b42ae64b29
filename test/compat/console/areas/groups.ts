import assert from 'node:assert/strict'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { findGroup } from '#src/kafka-client/admin/groups.js'
import { GROUP_TYPES, joinIdle } from '../../../support/idle-member.js'
import { TransactionalProducer } from '../../../support/transactional-producer.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'

const topic = 'groups-jobs'

export async function checks({ bootstrap, check, client, ottla }: ConsoleSuite): Promise<void> {
  await ottla(['topics', 'create', topic, '-p', '2'])
  const produceTen = () => ottla(['produce', topic, '-p', '0'], 'x\n'.repeat(10))
  const stored = async (group: string, type?: string) =>
    (await groupOffsets(client, group, type).read()).map(({ offset }) => offset)
  await produceTen()

  await check('each type of group shows its member, and is reset after that has left', async tab => {
    for (const type of GROUP_TYPES) {
      const group = `groups-${type}`
      const leave = await joinIdle(client, type, group, topic)
      await tab.open(`/groups?filter=groups-&type=${type}`)
      await tab.seeRows('Groups', [[group, 'Stable', type, /./, '1']])
      await tab.click(group)
      await tab.click('Members')
      await tab.seeRows('Members', [['ottla', /./, /./, `${topic}-0, ${topic}-1`]])
      if (type === 'classic') await tab.audit('group-members')
      await tab.click('Reset offsets')
      await tab.fill({ 'Reset to': 'offset', Offset: '4' })
      await tab.click('Preview')
      assert.ok(await tab.dialog.getByRole('button', { name: 'Reset 2 offsets' }).isDisabled())
      await leave()
      await tab.submit('Reset 2 offsets')
      assert.deepEqual(await stored(group, type), [4, 0])
    }
    await tab.open(`/groups?topic=${topic}`)
    await tab.seeRows(
      'Groups',
      GROUP_TYPES.map(type => [`groups-${type}`, 'Empty', type, topic, '0', '6']),
    )
    await tab.audit('groups')
  })

  await check('the offset of a group leads to the message at which it waits', async tab => {
    const [group, ledger] = ['waiting', 'groups-ledger']
    await ottla(['topics', 'create', ledger])
    const producer = new TransactionalProducer(() => [bootstrap], ledger, 0)
    await producer.init()
    for (const value of ['first payment', 'second payment']) {
      await producer.send(ledger, 0, [value])
      await producer.end(true)
    }
    const jumpFrom = async (offset: number) => {
      await groupOffsets(client, group).write([{ topic: ledger, partition: 0, offset }])
      await tab.open(`/groups?group=${group}`)
      await tab.click(`${offset}: the next message in ${ledger}-0`)
    }
    await jumpFrom(1)
    await tab.see('Offset 1 has only transaction markers.')
    await tab.page.waitForURL(/message=0-2/)
    await tab.see('second payment')
    await tab.audit('group-next-message')
    await tab.page.goBack()
    await tab.seeRows('Partitions', [[ledger, '0', '–', '1']])
    await jumpFrom(3)
    await tab.see('The group has no unread message')
    await ottla(['topics', 'truncate', ledger, '--before', '2', '--yes'])
    await jumpFrom(0)
    await tab.see('Offsets 0 to 1 have only deleted messages.')
    await tab.audit('group-next-deleted')
    await tab.click('Open offset 2')
    await tab.see('second payment')
    // The Health page would warn of the deleted records in later checks.
    await groupOffsets(client, group).write([{ topic: ledger, partition: 0, offset: 2 }])
  })

  await check('a reset applies its preview, and a group is deleted by keyboard', async tab => {
    const group = `../${MARKUP}`
    await groupOffsets(client, group).write([{ topic, partition: 0, offset: 5 }])
    await tab.open(`/groups?topic=${topic}`)
    await tab.click(group)
    await tab.seeRows('Partitions', [[topic, '0', '–', '5', '10', '5']])
    await tab.audit('group')
    await tab.click('Reset offsets')
    const preview = async (to: string, offset: string, more = {}) => {
      await tab.fill({ 'Reset to': to, Partitions: '0', ...more })
      if (to === 'time') await tab.audit('group-reset')
      await tab.click('Preview')
      await tab.seeRows('New offsets', [[`${topic}-0`, '5', offset]])
      if (to !== 'latest') await tab.click('Back')
    }
    await preview('earliest', '0')
    await preview('shift', '3', { 'Shift by': '-2' })
    await preview('time', '10', { Time: '2200-01-01T00:00' })
    await preview('latest', '10')
    await tab.audit('group-preview')
    await produceTen()
    await tab.submit('Reset 1 offset')
    assert.deepEqual(await stored(group), [10])
    for (const name of ['Delete group', 'Delete']) {
      await tab.tabTo(tab.page.getByRole('button', { name, exact: true }))
      await tab.page.keyboard.press('Enter')
    }
    await tab.see(`Deleted group ${group}.`)
    assert.equal(await findGroup(client, group), null)
  })

  await check('a preview counts the messages of partitions without an offset separately', async tab => {
    await ottla(['topics', 'create', 'groups-partly', '-p', '3'])
    await ottla(['produce', 'groups-partly', '-p', '1'], 'x\n'.repeat(7))
    await groupOffsets(client, 'groups-partly').write([{ topic: 'groups-partly', partition: 0, offset: 0 }])
    await tab.open('/groups?group=groups-partly')
    await tab.click('Reset offsets')
    await tab.click('Preview')
    await tab.see('In 2 partitions without a committed offset, it starts with a lag of 7.')
  })

  await check('shows the lag over time and in time, and partitions without a committed offset', async tab => {
    const [group, orders] = ['groups-behind', 'groups-orders']
    await ottla(['topics', 'create', orders, '-p', '3'])
    const old = JSON.stringify({ value: 'x', timestamp: Date.now() - 3 * 3_600_000 })
    await ottla(['produce', orders, '-p', '0', '--json'], `${old}\n`.repeat(10))
    await ottla(['produce', orders, '-p', '1'], 'x\n'.repeat(1321))
    await groupOffsets(client, group).write([{ topic: orders, partition: 0, offset: 4 }])
    const leave = await joinIdle(client, 'classic', group, orders)
    await tab.open(`/groups?filter=${group}`)
    const lag = /^6plus up to 1,321 in 2 partitions without a committed offset$/
    await tab.seeRows('Groups', [[group, 'Stable', 'classic', orders, '1', lag]])
    await tab.audit('groups-uncommitted')

    await tab.click(group)
    await tab.seeStat(/^Lag6/)
    await tab.seeStat(/^Not in the lag1,321messages in 2 partitions/)
    await tab.seeStat(/^Lag in time3 h/)
    await tab.see('2 assigned partitions have no committed offset')
    await tab.seeRows('Partitions', [
      [orders, '0', 'ottla', '4', '10', '6', '3 h'],
      [orders, '1', 'ottla', '–', '1,321', 'up to 1,321', '–'],
      [orders, '2'],
    ])
    await ottla(['produce', orders, '-p', '0'], 'x\n'.repeat(10))
    await tab.see('Consumer lag 16')
    await tab.page.getByRole('img', { name: 'Lag over time' }).locator('canvas').waitFor()
    await tab.audit('group-lag')
    await leave()
  })

  await check('long names leave room for the lag', async tab => {
    const name = `groups-${'com.example.payments.settlement.'.repeat(3)}`
    await ottla(['topics', 'create', name])
    await ottla(['produce', name], 'x\n'.repeat(5000))
    await groupOffsets(client, name).write([{ topic: name, partition: 0, offset: 0 }])
    for (const path of ['/groups', '/']) {
      await tab.open(path)
      await tab.see(name)
      const overflows = await tab.page
        .locator('.table-scroll')
        .evaluateAll(all => all.filter(one => one.scrollWidth > one.clientWidth).length)
      assert.equal(overflows, 0, `a table of ${path} scrolls sideways`)
    }
  })
}
