import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { check } from '../../harness/checks.js'
import { logDirectory } from '../../harness/folders.js'
import { compatDirectory } from '../broker.js'
import { PrintedResults } from '../printed-results.js'
import { startBrowser } from './browser.js'
import type { ConsoleSuite } from './suite.js'
import { Tab } from './tab.js'
import { type Defer, startTarget } from './target.js'

const FLAGS = {
  only: { type: 'string' },
  match: { type: 'string', default: '' },
  kafka: { type: 'boolean', default: false },
  pictures: { type: 'string' },
  screenshots: { type: 'boolean', default: false },
  measure: { type: 'boolean', default: false },
  write: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const

const usageOf = (areas: readonly string[]) => `npm run compat -- console [options]

Tests the web console in Chromium, which it takes from PATH or from the variable CHROMIUM.

  --only A,B       only run these areas: ${areas.join(', ')}
  --match TEXT     only run checks whose name contains TEXT
  --kafka          test \`ottla console\` with Apache Kafka
  --pictures DIR   save each audited view in both themes and on a phone
  --screenshots    write the pictures of docs/use/console.md instead of testing
  --measure        print sizes and times instead of testing
  --write          with --measure, put them into docs/internals/performance.md
`

export async function consoleMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: FLAGS })
  const areas = readdirSync(join(compatDirectory, 'console', 'areas')).flatMap(name => /^.*(?=\.ts$)/.exec(name) ?? [])
  if (values.help) {
    process.stdout.write(usageOf(areas))
    return 0
  }
  const chosen = values.only?.split(',') ?? areas
  const unknown = chosen.find(area => !areas.includes(area))
  if (unknown !== undefined) throw new Error(`unknown area ${unknown}; there are ${areas.join(', ')}`)
  const instead = (['measure', 'screenshots'] as const).filter(name => values[name])
  const results = new PrintedResults()
  const cleanUps: (() => unknown)[] = []
  const defer: Defer = cleanUp => void cleanUps.push(cleanUp)
  const cleanUpTo = async (length: number) => {
    while (cleanUps.length > length) await cleanUps.pop()!()
  }
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => cleanUpTo(0).finally(() => process.exit(130)))
  try {
    const browser = await startBrowser()
    defer(() => browser.close())
    const target = await startTarget(values.kafka, defer)
    const context = { bootstrap: target.bootstrap, prefix: '', match: values.match, report: results.report }
    const shared = cleanUps.length
    for (const area of instead.length > 0 ? instead : chosen) {
      const inTab: ConsoleSuite['check'] = (name, body, device) =>
        check(context, `${area}: ${name}`, async () =>
          runIn(await Tab.create(browser, target.consoleUrl, values.pictures, device), body),
        )
      try {
        const { checks } = await import(instead.length > 0 ? `./${area}.js` : `./areas/${area}.js`)
        await checks({ ...target, defer, check: inTab } satisfies ConsoleSuite)
      } catch (error) {
        results.report({ check: `${area}: runs to the end`, tookMs: 0, error: (error as Error).stack ?? String(error) })
      }
      await cleanUpTo(shared)
    }
  } finally {
    await cleanUpTo(0)
  }
  return results.end(logDirectory)
}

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
