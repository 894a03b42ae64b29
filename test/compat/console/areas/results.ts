import assert from 'node:assert/strict'
import type { ConsoleSuite } from '../suite.js'
import type { Tab } from '../tab.js'
import { seeValues } from '../tab.js'

const FILTER = 'value.n % 5 == 0'

/** Headless Chromium has no hidden tabs, so this only tells the page that it is hidden. */
const setHidden = (tab: Tab, value: boolean) =>
  tab.page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true })
    document.dispatchEvent(new Event('visibilitychange'))`)

export async function checks({ check, ottla }: ConsoleSuite): Promise<void> {
  const write = (topic: string, values: readonly string[]) => ottla(['produce', topic], values.join('\n'))
  const remove = (topic: string) => ottla(['topics', 'delete', topic, '-y'])
  const create = async (topic: string, values: readonly string[]) => {
    await ottla(['topics', 'create', topic])
    await write(topic, values)
  }
  const follow = async (tab: Tab, topic: string) => {
    await create(topic, ['old0', 'old1', 'old2'])
    await tab.open(`/messages?topic=${topic}&live=true&message=0-0`)
    await seeValues(tab, ['old2', 'old1', 'old0'])
    await tab.page.getByRole('region', { name: 'Value' }).getByText('old0').waitFor()
  }
  await create(
    'results-many',
    Array.from({ length: 1000 }, (_, n) => `{"n":${n}}`),
  )

  await check('the live tail drops the messages of an emptied topic', async tab => {
    await follow(tab, 'results-emptied')
    await ottla(['topics', 'empty', 'results-emptied', '-y'])
    await tab.see('Waiting for messages')
    await tab.see('no message at offset 0: it was deleted')
    await write('results-emptied', ['new'])
    await seeValues(tab, ['new'])
  })

  await check('the live tail waits for a deleted topic, and follows the new one', async tab => {
    await follow(tab, 'results-deleted')
    await remove('results-deleted')
    await tab.see('does not exist')
    await seeValues(tab, [])
    await tab.audit('live-deleted')
    await create('results-deleted', ['new0'])
    await seeValues(tab, ['new0'])
    await tab.page.getByRole('region', { name: 'Value' }).getByText('new0').waitFor()
  })

  await check('the live tail notices that its topic was replaced while the tab was hidden', async tab => {
    await follow(tab, 'results-hidden')
    await setHidden(tab, true)
    await remove('results-hidden')
    await create('results-hidden', ['new0', 'new1', 'new2', 'new3'])
    await setHidden(tab, false)
    await seeValues(tab, ['new3', 'new2', 'new1', 'new0'])
    await tab.page.getByRole('region', { name: 'Value' }).getByText('new0').waitFor()
  })

  await check('does not download a message that has replaced the one on the page', async tab => {
    await follow(tab, 'results-download')
    await tab.click('Pause')
    await remove('results-download')
    await create('results-download', ['new0'])
    await tab.click('Download value')
    await tab.see('This offset now has another message')
    await tab.click('Refresh')
    await tab.page.getByRole('region', { name: 'Value' }).getByText('new0').waitFor()
  })

  await check('a live tail that an error has ended offers to start again', async tab => {
    await follow(tab, 'results-refused')
    await tab.page.route('**/api/messages/scan*', route => route.fulfill({ status: 403, json: { error: 'Refused.' } }))
    await tab.see('Refused.')
    await tab.page.unrouteAll()
    await write('results-refused', ['new'])
    await tab.click('Live tail')
    await seeValues(tab, ['new', 'old2', 'old1', 'old0'])
  })

  await check('shows the spaces of a header name, and an empty name', async tab => {
    await create('results-headers', [])
    await ottla(['produce', 'results-headers', '--json'], '{"value":"v","headers":{" a ":"1","":"2"}}')
    await tab.open('/messages?topic=results-headers&message=0-0')
    const names = tab.page.getByRole('region', { name: 'Headers' }).getByRole('term')
    await names.first().waitFor()
    assert.deepEqual(await names.allTextContents(), ['\\u0020a\\u0020', 'empty'])
  })

  await check('says that a tombstone reaches only one partition', async tab => {
    await tab.open('/messages?topic=results-many')
    await tab.click('Produce')
    await tab.fill({ Key: 'k', 'Value format': 'null' })
    await tab.see('deletes its key only from the partition that it is sent to')
    await tab.see('--tombstone')
    await tab.audit('produce-tombstone')
  })

  await check('counts the matches of all pages so far', async tab => {
    await tab.open(`/messages?topic=results-many&filter=${encodeURIComponent(FILTER)}`)
    for (const count of [50, 100, 150]) {
      await tab.see(new RegExp(`^${count} matches so far`))
      await tab.click('Older')
    }
    await tab.see('200 matches in 1,000 of 1,000 offsets')
    await tab.click('Newer')
    await tab.see('{"n":495}')
    await tab.see('200 matches in 1,000 of 1,000 offsets')
    await tab.page.reload()
    await tab.see(/^50 matches so far/)
    await tab.audit('matches-so-far')
  })

  await check('Export uses a filter that was typed but not searched for', async tab => {
    await tab.open('/messages?topic=results-many')
    await tab.fill({ Filter: FILTER })
    await tab.click('Export')
    await tab.audit('export-filter')
    await tab.click('Download')
    assert.match(await tab.dialog.getByText(/^Exported/).innerText(), /^Exported 200 messages/)
  })

  await check('Refresh, Live tail and the filter button of a field use what was typed', async tab => {
    await tab.open('/messages?topic=results-many&message=0-7')
    await tab.fill({ Search: ':998' })
    await tab.click('Refresh')
    await seeValues(tab, ['{"n":998}'])
    await tab.fill({ Search: ':997' })
    await tab.click('Live tail')
    await seeValues(tab, ['{"n":997}'])
    await tab.fill({ Search: '', Filter: 'offset < 9' })
    await tab.page.getByRole('region', { name: 'Value' }).getByText('"n"').hover()
    await tab.click('Filter by value.n')
    await seeValues(tab, ['{"n":7}'])
    assert.equal(new URL(tab.page.url()).searchParams.get('filter'), 'offset < 9 && value.n == 7')
  })
}
