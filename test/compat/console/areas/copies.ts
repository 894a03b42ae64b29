import assert from 'node:assert/strict'
import { startBroker } from '#src/index.js'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { stageStandby } from '../../../support/standby.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'

export async function checks({ check, isKafka }: ConsoleSuite): Promise<void> {
  if (isKafka) return
  await check('dialogs warn before they change a mirrored topic or its committed offsets', async tab => {
    await using kafka = await startBroker({ console: true, topics: ['orders'] })
    using standby = await stageStandby(kafka.bootstrapServers)
    const offsets = ['mirrored', 'orders'].map(topic => ({ topic, partition: 0, offset: 0 }))
    await groupOffsets(standby.client, 'billing').write(offsets)
    await tab.open('/topics?topic=mirrored', kafka.consoleUrl!)
    await tab.click('Delete topic')
    await tab.see('This may be the last copy')

    const warning = /^Mirrored from another cluster: mirrored$/
    await tab.open('/groups?group=billing')
    await tab.click('Delete group')
    await tab.see(warning)
    await tab.submit('Cancel')
    await tab.click('Reset offsets')
    await tab.see(warning)
    await tab.click('Preview')
    await tab.see('Preview of the reset')
    await tab.see(warning)
  })

  await check('shows mirrors, and topics that are mirrored or half restored', async tab => {
    await using kafka = await startBroker({ console: true, topics: ['orders'] })
    using standby = await stageStandby(kafka.bootstrapServers)
    const open = (path: string) => tab.open(path, kafka.consoleUrl!)
    await standby.beginRestore('half')
    await standby.report(Date.now() + 3_600_000, { source: MARKUP, lagRecords: 7 })
    await open('/')
    await tab.seeRows('Mirrors', [['east', MARKUP, 'Following', '1', '7']])
    await standby.report(Date.now() - 2 * 86_400_000, { problems: 1 })
    await tab.seeRows('Mirrors', [['east', 'east:9092', /^Not running\s+1 problem$/, '1', /^\D$/, '2 d']])
    await tab.see(/^The mirror east does not run/)
    await tab.audit('health-mirrors')

    await open('/topics')
    await tab.seeRows('Topics', [[/^half\s+Half restored$/], [/^mirrored\s+Mirrored$/], ['orders']])
    assert.equal(await tab.page.getByText('Some data is missing').count(), 0)
    await tab.audit('topics-copies')
    await open('/topics?topic=mirrored')
    await tab.see('This topic is mirrored')
    await open('/topics?topic=half')
    await tab.see('This topic is half restored')
    await tab.audit('topic-half-restored')
    await open('/messages?topic=half')
    await tab.see(/The restore is unfinished/)
  })
}
