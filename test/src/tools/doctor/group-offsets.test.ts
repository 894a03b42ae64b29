/** A committed offset outside its log is found, unless its group is no longer in use. */

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { commitOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { joinIdle } from '../../../support/idle-member.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { commandsFor, numbered } from '../../cli/admin/run.js'
import { diagnose, expectFindings } from '../../cli/doctor/setups.js'

/** Starts a broker whose topic has the offsets 100 to 119, and a group that has committed `offset`. */
async function startWithOffset(context: TestContext, group: string, offset: number) {
  const kafka = await startBrokerFor(context, { topics: ['orders', 'other'] })
  const client = await clientFor(context, kafka.bootstrapServers)
  const commands = commandsFor(kafka)
  await commands.ok('produce orders', { input: numbered(120) })
  await commitOffsets(client, group, [{ topic: 'orders', partition: 0, offset }])
  await commands.ok('topics truncate orders --before 100 --yes')
  return { ...commands, client, address: kafka.bootstrapServers }
}

for (const [offset, id, problem] of [
  [10, 'unread-records-deleted', /^Up to 90 records of orders-0 were deleted before group 'billing' read them/],
  [500, 'offset-beyond-end', /beyond the end of orders-0 \(offset 500, end 120\)/],
] as const) {
  test(`${id} puts data at risk until its command has run`, async context => {
    const { address, ok } = await startWithOffset(context, 'billing', offset)
    const report = await diagnose(address)
    const finding = expectFindings(report, `warning ${id}`)
    assert.match(finding.problem, problem)
    assert.equal(report.summary.isDataAtRisk, true)
    await ok(`${finding.commands![0]!.replace('ottla ', '')} --yes`)
    expectFindings(await diagnose(address))
  })
}

test('groups describe names deleted records, and does not count them as lag', async context => {
  const { run, json } = await startWithOffset(context, 'billing', 10)
  assert.match((await run('groups describe billing')).stderr, /up to 90 records of orders-0 .*were deleted/)
  const [{ lag, partitions }] = await json('groups describe billing')
  assert.deepEqual({ lag, deleted: partitions[0].deleted }, { lag: 20, deleted: 90 })
})

test('a group without members that has missed records may be deleted instead', async context => {
  const { address, ok } = await startWithOffset(context, 'billing', 10)
  const { fix } = expectFindings(await diagnose(address), 'warning unread-records-deleted')
  await ok(`${/`ottla (.*?)`/.exec(fix)![1]} --yes`)
  expectFindings(await diagnose(address))
})

test('a small batch limit of the offsets topic leaves the claim about reads open', async context => {
  const { address, ok } = await startWithOffset(context, 'billing', 110)
  await ok('configs set --topic __consumer_offsets max.message.bytes=300 --yes')
  assert.match((await diagnose(address)).summary.text, /whether clients can read: .* may keep groups from forming/)
})

test("a console consumer's group is no finding", async context => {
  expectFindings(await diagnose((await startWithOffset(context, 'console-consumer-4711', 10)).address))
})

test('a group that lacks only the marker of its last transaction is no finding', async context => {
  expectFindings(await diagnose((await startWithOffset(context, 'billing', 99)).address))
})

test('a group that has moved on to another topic is no finding', async context => {
  const { address, client } = await startWithOffset(context, 'billing', 10)
  await joinIdle(client, 'classic', 'billing', 'other')
  expectFindings(await diagnose(address))
})

test('a group that was abandoned two days ago is no finding', async context => {
  const { address } = await startWithOffset(context, 'billing', 10)
  const report = await diagnose(address, {}, { wallTime: () => Date.now() + 2 * 86_400_000 })
  expectFindings(report, 'error clock')
  assert.match(report.summary.text, /records were deleted that the idle group billing had not read/)
})
