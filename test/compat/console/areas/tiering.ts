import assert from 'node:assert/strict'
import { startBroker } from '#src/index.js'
import { commit } from '../../../src/services/metrics/requests.js'
import {
  breakStore,
  fillSegment,
  fillUntilRemote,
  markAt,
  storeOptions,
  temporaryStore,
} from '../../../support/tiered-topic.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'

export async function checks({ check, ottla, isKafka }: ConsoleSuite): Promise<void> {
  await check('does not offer tiering without an object store', async tab => {
    await ottla(['topics', 'create', 'tiering-refused'])
    const support = tab.page.waitForResponse(/api\/cluster\/tiering/)
    await tab.open('/topics?topic=tiering-refused')
    assert.deepEqual(await (await support).json(), { hasObjectStore: false })
    await tab.see('Delete topic')
    assert.equal(await tab.page.getByRole('button', { name: 'Turn on tiering' }).count(), 0)
    await tab.open('/')
    await tab.see('Tiered storage needs brokers with an object store.')
    await tab.audit('tiering-refused')
  })
  if (isKafka) return

  await check('turns tiering on, and shows both tiers, a failing store and the backups', async tab => {
    const store = temporaryStore()
    const topics = { events: { config: { 'segment.bytes': 1048576 } } }
    await using kafka = await startBroker({ console: true, options: storeOptions(store), topics })
    const address = kafka.bootstrapServers
    await tab.open('/', kafka.consoleUrl!)
    await tab.see('No topic is tiered')
    await tab.see('No recent backup is recorded')
    await tab.open('/topics?topic=events', kafka.consoleUrl!)
    await tab.click('Turn on tiering')
    await tab.fill({ 'Local retention': '1KiB' })
    await tab.submit('Turn on')
    await fillUntilRemote(address, 'events')
    await tab.seeStat(/^In the object store1.1 MiB$/)
    await tab.seeStat(/^Local retention7 dor 1 KiB for each partition$/)
    await tab.seeRows('Partitions', [
      ['0', 'Healthy', 'Broker 1', '1', '1', '0', '12', '12', '18', '586 KiB', '1.1 MiB'],
    ])
    await tab.audit('tiered-topic')
    await tab.open('/topics', kafka.consoleUrl!)
    await tab.seeRows('Topics', [['events', 'Healthy', '1', '1', '18', '586 KiB', '1.1 MiB']])

    const destination = `/saved/${MARKUP}`
    await commit(address, 'ottla-backup.nightly', 'events', [0], markAt(Date.now() - 2 * 86_400_000, { destination }))
    const repair = breakStore(store)
    await fillSegment(address, 'events')
    await tab.open('/', kafka.consoleUrl!)
    await tab.see(/^An upload or deletion has failed/)
    await tab.seeStat(/^Waiting for upload586 KiB/)
    await tab.seeRows('Backups', [['nightly', destination, /^2 d ago\s+Old$/]])
    await tab.see('No lag found')
    await tab.see(/^The backup nightly/)
    await tab.audit('health-tiering')
    repair()
  })
}
