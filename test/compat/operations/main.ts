/** npm run compat -- operations [SECTION]...: runs docs/operate/operations.md on machines with systemd. It needs root. */
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { check } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { oracleScript } from '../broker.js'
import { succeeds, systemPackages } from '../cache.js'
import { installPrograms } from '../mixed/programs.js'
import { PrintedResults } from '../printed-results.js'
import { SECTIONS } from './sections.js'
import { PRODUCTION, Site } from './site.js'
import { checkUnit, checkWrongOption } from './unit.js'

export async function operationsMain(chosen: readonly string[]): Promise<number> {
  const unknown = chosen.find(section => !(section in SECTIONS))
  if (unknown !== undefined)
    throw new Error(`unknown section ${unknown}; there are: ${Object.keys(SECTIONS).join(', ')}`)
  const isWhole = chosen.length === 0
  await systemPackages([
    { packages: ['systemd'], present: async () => existsSync('/lib/systemd/systemd') },
    { packages: ['iproute2'], present: () => succeeds('ip', ['-V']) },
  ])
  await installPrograms()
  const jars = (await runOrThrow('bash', [oracleScript, 'classpath'], { env: { KAFKA: 'core' } })).stdout.trim()
  const site = await Site.open({ '/opt/kafka': dirname(jars) })
  const results = new PrintedResults()
  const context = { bootstrap: '', prefix: '', match: '', report: results.report }
  let isBroken = false
  // Each step works with the cluster that the one before it has left.
  const step = async (name: string, body: () => Promise<void>) => {
    if (isBroken) return
    await check(context, name, async () => {
      isBroken = true
      await body()
      await site.expectWell()
      isBroken = false
    })
    if (isBroken) process.stdout.write(await site.logs())
  }
  try {
    const wrongOption =
      isWhole && check(context, 'the unit gives a node with a wrong option up', () => checkWrongOption(site))
    for (const [section, body] of Object.entries(SECTIONS)) {
      if (!isWhole && section !== PRODUCTION && !chosen.includes(section)) continue
      await step(section, () => body(site, (index, machine) => site.runbook.run(section, index, machine)))
      if (isWhole && section === PRODUCTION)
        await step('the unit confines, restarts and stops a node', () => checkUnit(site))
    }
    await wrongOption
    if (isWhole && !isBroken)
      await check(context, 'all commands of the page have run', async () => site.runbook.expectAllUsed())
  } finally {
    await site.close()
  }
  return results.end()
}
