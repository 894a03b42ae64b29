import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { reportText } from '#src/cli/doctor/report.js'
import type { DoctorReport } from '#src/tools/doctor/finding.js'
import { listRunbooks } from '#src/tools/doctor/runbooks.js'
import { step } from '../../harness/checks.js'
import { text, toggle } from '../../harness/flags.js'
import { outputOf } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { eventually } from '../../support/wait.js'
import { startBrowser } from '../console/browser.js'
import { Tab } from '../console/tab.js'
import { INCIDENTS, type Incident, type Repair } from './incidents.js'
import { ORDERS, Site, WAIT_MS } from './site.js'

export const suite = defineSuite({
  about: `Causes ordinary incidents in a cluster of three processes. For each, it checks that the doctor names one
cause, runs each command that the doctor advises, and expects a healthy cluster. Full disks need root.`,
  parts: Object.fromEntries(Object.entries(INCIDENTS).map(([name, { cause }]) => [name, `expects ${cause}`])),
  flags: {
    browser: toggle('check the Health page of each incident in Chromium too'),
    save: text('DIR', "save the doctor's output, and with --browser pictures of the page"),
  },
  async run(context, { flags, parts }) {
    if (flags.save !== undefined) mkdirSync(flags.save, { recursive: true })
    const browser = flags.browser ? await startBrowser() : null
    context.defer(() => browser?.close())
    const site = await Site.start(context)
    for (const name of parts) {
      const incident = INCIDENTS[name]!
      assert(site.smallDisk !== null || !incident.needsRoot, `${name} needs root, to mount a tmpfs`)
      await step(context, name, async () => {
        const end = await incident.begin(site)
        const report = await diagnose(site, incident)
        if (flags.save !== undefined) writeFileSync(join(flags.save, `${name}.txt`), `${reportText(report)}\n`)
        if (browser !== null) await checkPage(browser, site, { name, incident, report, pictures: flags.save })
        await followAdvice(site, report, end)
        await site.untilHealthy(incident.usesTls, incident.reminder)
      })
    }
    await step(context, 'no record is lost', async () => {
      assert.equal(new Set((await site.ottla('consume orders')).match(/^order \d+$/gm)).size, ORDERS)
    })
  },
})

/** Waits until the incident has settled, and returns the report of the command. */
async function diagnose(site: Site, incident: Incident): Promise<DoctorReport> {
  const target = incident.usesTls ? `${site.bootstrap('SSL')} --command-config tls.properties` : site.bootstrap()
  const attempt = async () => {
    const report: DoctorReport = JSON.parse((await site.shell(`ottla doctor ${target} --json`)).stdout)
    const { summary, causes, findings } = report
    const seen = {
      causes: causes.map(({ id }) => id),
      findings: incident.findings.filter(id => findings.some(one => one.id === id)),
      hasSummary: incident.summary.test(summary.text),
    }
    const expected = { causes: [incident.cause], findings: incident.findings, hasSummary: true }
    assert.deepEqual(seen, expected, reportText(report))
    assert.ok(findings.every(({ cause }) => cause === incident.cause))
    return report
  }
  return await eventually(attempt, WAIT_MS, 1000)
}

/** Ends the incident, and asserts that this has used each advised command. */
async function followAdvice(site: Site, report: DoctorReport, end: Repair) {
  const left = new Set(report.causes.flatMap(({ steps }) => steps.flatMap(({ commands = [] }) => commands)))
  await end(async (words, flag = '--yes') => {
    const commands = [...left].filter(command => command.startsWith(words))
    assert.notEqual(commands.length, 0, `the doctor does not advise ${words}`)
    let output = ''
    for (const command of commands) {
      const confirmation = /^ottla (consume|certificates) /.test(command) ? '' : ` ${flag}`
      output += outputOf(command, await site.shell(command + confirmation))
      left.delete(command)
    }
    return output
  }, report)
  assert.deepEqual([...left], [], 'these advised commands were not run')
}

interface Seen {
  readonly name: string
  readonly incident: Incident
  readonly report: DoctorReport
  readonly pictures: string | undefined
}

async function checkPage(browser: Browser, site: Site, { name, incident, report, pictures }: Seen): Promise<void> {
  const tab = await Tab.create(browser, site.consoleFor(incident.usesTls), pictures, { ignoreHTTPSErrors: true })
  await eventually(async () => {
    await tab.open('/')
    await tab.see(new RegExp(incident.summary.source.slice(1, -1)))
  }, WAIT_MS)
  await tab.see('Brokers online')
  assert.doesNotMatch(await tab.page.locator('main').innerText(), /`|\.md\b/)
  await tab.audit(name)
  await tab.click('Open the runbook')
  await tab.see(listRunbooks()[report.causes[0]!.runbook!]!.title)
  await tab.audit(`${name}-runbook`)
  assert.deepEqual(await tab.close(), [])
}
