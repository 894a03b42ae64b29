import assert from 'node:assert/strict'
import { Fetch } from '#protocol/messages/fetch.js'
import { Heartbeat } from '#protocol/messages/heartbeat.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { startBroker } from '#src/index.js'
import { Client } from '#src/kafka-client/client.js'
import { askAddress } from '../../../support/cluster-client.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'

const TOPIC = 'timeline-orders'

export async function checks({ check, isKafka, bootstrap, ottla, defer }: ConsoleSuite): Promise<void> {
  if (isKafka) {
    return check('the timeline explains that it needs a node', async tab => {
      await tab.open('/timeline')
      await tab.see('The timeline needs the console of a broker')
      await tab.audit('timeline-absent')
    })
  }

  await check('a connected client is chosen by keyboard, and its names stay text', async tab => {
    const client = new Client(
      { ...(await loadClientSettings({ bootstrapServer: bootstrap, timeout: 60_000 })), clientId: MARKUP },
      () => {},
    )
    defer(() => client.close())
    await client.metadata([])
    await tab.open('/timeline')
    await tab.see(MARKUP)
    await tab.audit('timeline-clients')
    await tab.tabTo(tab.page.getByRole('link', { name: MARKUP }))
    await tab.page.keyboard.press('Enter')
    await tab.see('Waiting for requests')
    await client.toAny(Metadata, { topics: [{ name: MARKUP }], allowAutoTopicCreation: false })
    await tab.seeRows('Requests', [[/\d/, /Metadata/, MARKUP, /TOPIC/]])
  })

  await check('requests appear live with topics, errors and durations, and can be paused and filtered', async tab => {
    await ottla(['topics', 'create', TOPIC, '--partitions', '1'])
    await ottla(['produce', TOPIC], 'confidential\n')
    await tab.open('/timeline')
    await tab.fill({ 'Client id': 'test' })
    await tab.click('Watch')
    await tab.see('Waiting for requests')
    const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.from('confidential') }] })
    const produce = (index: number) =>
      askAddress(
        bootstrap,
        Produce,
        { acks: -1, timeoutMs: 30_000, topicData: [{ name: TOPIC, partitionData: [{ index, records }] }] },
        9,
      )
    await produce(0)
    const topics = [{ topic: TOPIC, partitions: [{ partition: 0, fetchOffset: 2, partitionMaxBytes: 1000 }] }]
    await askAddress(bootstrap, Fetch, { maxWaitMs: 200, minBytes: 1, topics }, 11)
    await produce(7)
    const failed = [/\d/, 'Produce v9', TOPIC, 'UNKNOWN_TOPIC_OR_PARTITION']
    const produced = [/\d/, 'Produce v9', TOPIC, 'OK', '1']
    await tab.seeRows('Requests', [failed, [/\d/, 'Fetch v11', TOPIC, 'OK', '0', /B/, /\d{3} ms/], produced])
    await tab.audit('timeline')
    assert.doesNotMatch(await tab.page.content(), /confidential/)

    await tab.fill({ Show: 'No heartbeats or empty fetches' })
    await tab.click('Pause')
    await askAddress(bootstrap, Heartbeat, { groupId: 'billing', generationId: 1, memberId: 'nobody' })
    await tab.page.waitForResponse(async response => (await response.text()).includes('Heartbeat'))
    await tab.seeRows('Requests', [failed, produced])
    await tab.click('Resume')
    await tab.see('group billing')
    await tab.fill({ Show: 'Only errors' })
    await tab.page.reload()
    await tab.seeRows('Requests', [[/\d/, /Heartbeat/, 'group billing'], failed])
  })

  await check('a user without the permission is told which one is missing', async tab => {
    const kafka = await startBroker({
      console: true,
      users: { bob: 'b' },
      acls: [{ user: 'bob', allow: 'describe', cluster: true }],
    })
    defer(() => kafka.close())
    await tab.open('/timeline?client=app', kafka.consoleUrl!)
    await tab.logIn('bob', 'b')
    await tab.see('Watching clients needs the permission Alter on the cluster.')
  })
}
