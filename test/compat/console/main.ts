import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { check, part } from '../../harness/checks.js'
import { MATCH, text, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { compatDirectory } from '../broker.js'
import { startBrowser } from './browser.js'
import type { ConsoleSuite } from './suite.js'
import { Tab } from './tab.js'
import { startTarget } from './target.js'

const AREAS = readdirSync(join(compatDirectory, 'console', 'areas')).flatMap(name => /^.*(?=\.ts$)/.exec(name) ?? [])

export const suite = defineSuite({
  about: 'Tests the web console in Chromium, which it takes from PATH or from the variable CHROMIUM.',
  parts: Object.fromEntries(AREAS.map(area => [area, `the checks in areas/${area}.ts`])),
  flags: {
    match: MATCH,
    kafka: toggle('test `ottla console` with Apache Kafka'),
    pictures: text('DIR', 'save each audited view in both themes and on a phone'),
    screenshots: toggle('write the pictures of docs/use/console.md instead of testing'),
    measure: toggle('print sizes and times instead of testing'),
  },
  async run(parent, { flags, parts }) {
    const instead = (['measure', 'screenshots'] as const).filter(name => flags[name])
    const browser = await startBrowser()
    parent.defer(() => browser.close())
    const target = await startTarget(flags.kafka, parent.defer, flags.screenshots ? 'shop-prod' : '')
    for (const area of instead.length > 0 ? instead : parts) {
      // The area is in the name of each check, so that --match sees it.
      await part(parent, '', async context => {
        const inTab: ConsoleSuite['check'] = (name, body, device) =>
          check(context, `${area}: ${name}`, async () =>
            runIn(await Tab.create(browser, target.consoleUrl, flags.pictures, device), body),
          )
        const { checks } = await import(instead.length > 0 ? `./${area}.js` : `./areas/${area}.js`)
        await checks({ ...target, defer: context.defer, check: inTab } satisfies ConsoleSuite)
      })
    }
  },
})

/** A failure includes what the page shows. */
async function runIn(tab: Tab, body: (tab: Tab) => Promise<void>): Promise<void> {
  try {
    await body(tab)
  } catch (error) {
    const text = await tab.page
      .locator('main')
      .innerText({ timeout: 2000 })
      .catch(() => '')
    const shown = `${tab.page.url()} shows: ${text.replace(/\s+/g, ' ').slice(0, 1500)}`
    throw new Error([(error as Error).stack, shown, ...(await tab.close())].join('\n'))
  }
  assert.deepEqual(await tab.close(), [])
}
