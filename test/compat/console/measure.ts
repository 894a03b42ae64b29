/** `--measure`: prints sizes and times. Each run has a new tab with an empty cache. */
import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { untilLed } from '#src/kafka-client/admin/topics.js'
import { formatCells } from '../../bench/cells.js'
import { describeRounds, publish } from '../../bench/page.js'
import { median } from '../../bench/works.js'
import type { ConsoleSuite } from './suite.js'
import type { Tab } from './tab.js'
import { OTTLA } from './target.js'

const RUNS = 7
const TOPICS = 10_000
const TOPICS_AT_ONCE = 500
const MESSAGES = 1_000_000

const FIRST_PAINT = `new Promise(resolve => new PerformanceObserver(list => {
  for (const entry of list.getEntriesByName('first-contentful-paint')) resolve(entry.startTime)
}).observe({ type: 'paint', buffered: true }))`

/** The time since the navigation of the first frame in which a table has the text. */
function shownAt({ page }: Tab, text: string): Promise<number> {
  return page.evaluate(`new Promise(function look(resolve, reject) {
    if (document.querySelector('tbody')?.textContent.includes('${text}')) resolve(performance.now())
    else if (performance.now() > 60000) reject(new Error('not shown: ${text}'))
    else requestAnimationFrame(() => look(resolve, reject))
  })`)
}

export async function checks({ check, client, ottla }: ConsoleSuite): Promise<void> {
  const folder = join(OTTLA, '..', 'console')
  const files = readdirSync(folder).filter(name => name.endsWith('.br'))
  const bytes = files.reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)
  const rows: string[][] = []
  const measure = async (name: string, path: string, timeOf: (tab: Tab) => Promise<number>) => {
    const times: number[] = []
    for (let run = 0; run < RUNS; run++) {
      await check(name, async tab => {
        await tab.open(path)
        times.push(await timeOf(tab))
      })
    }
    assert.equal(times.length, RUNS, `${name}: a run has failed`)
    rows.push([name, `${median(times).toFixed(0)} ms`, `${Math.max(...times).toFixed(0)} ms`])
  }
  await measure('first paint', '/', tab => tab.page.evaluate(FIRST_PAINT))

  await ottla(['topics', 'create', 'volume'])
  await ottla(
    ['produce', 'volume'],
    Array.from({ length: MESSAGES }, (_, id) => `{"id":"m${id}.","note":"${'x'.repeat(72)}"}`).join('\n'),
  )
  await measure('newest messages', '/messages?topic=volume', tab => shownAt(tab, `m${MESSAGES - 1}.`))
  await measure('messages at an offset', '/messages?topic=volume&from=offset&at=500000', tab =>
    shownAt(tab, 'm500000.'),
  )
  await measure('search through all messages', '/messages?topic=volume&search=m0.', tab => shownAt(tab, 'm0.'))

  for (let first = TOPICS; first < 2 * TOPICS; first += TOPICS_AT_ONCE) {
    const shape = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
    const topics = Array.from({ length: TOPICS_AT_ONCE }, (_, at) => ({ name: `t${first + at}`, ...shape }))
    await client.toController('topics', CreateTopics, { topics }, response => response.topics)
    assert.equal(await untilLed(client, topics.at(-1)!.name, 1), null)
  }
  await measure('list of topics', '/topics', tab => shownAt(tab, 't10000'))
  await measure('filter of topics', '/topics', async tab => {
    const since = await shownAt(tab, 't10000')
    await tab.fill({ 'Filter topics': '19876' })
    return (await shownAt(tab, 't19876')) - since
  })
  const method = `${describeRounds(RUNS)}; all views together are ${Math.round(bytes / 1000)} kB compressed`
  publish(null, formatCells(['Work', 'Time', 'Slowest'], rows), method)
}
