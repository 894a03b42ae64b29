import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { check, step } from '../../harness/checks.js'
import { UsageError } from '../../harness/flags.js'
import { runOrThrow } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { oracleScript } from '../broker.js'
import { succeeds, systemPackages } from '../cache.js'
import { installPrograms } from '../mixed/programs.js'
import { SECTIONS } from './sections.js'
import { PRODUCTION, Site } from './site.js'
import { checkUnit, checkWrongOption } from './unit.js'

export const suite = defineSuite({
  about: `Runs docs/operate/operations.md on machines with systemd. It needs root. The sections:

  ${Object.keys(SECTIONS).join('\n  ')}`,
  operands: '[SECTION]...',
  async run(context, { operands: chosen }) {
    const unknown = chosen.find(section => !(section in SECTIONS))
    if (unknown !== undefined) throw new UsageError(`unknown section ${unknown}`)
    const isWhole = chosen.length === 0
    await systemPackages([
      { packages: ['systemd'], present: async () => existsSync('/lib/systemd/systemd') },
      { packages: ['iproute2'], present: () => succeeds('ip', ['-V']) },
    ])
    await installPrograms()
    const jars = (await runOrThrow('bash', [oracleScript, 'classpath'])).stdout.trim()
    const site = await Site.open(context, { '/opt/kafka': dirname(jars) })
    // Each step works with the cluster that the one before it has left.
    const change = (name: string, body: () => Promise<void>) =>
      step(context, name, () => body().then(() => site.expectWell())).catch(async error => {
        console.log(await site.logs())
        throw error
      })
    const wrongOption =
      isWhole && check(context, 'the unit gives a node with a wrong option up', () => checkWrongOption(site))
    try {
      for (const [section, body] of Object.entries(SECTIONS)) {
        if (!isWhole && section !== PRODUCTION && !chosen.includes(section)) continue
        await change(section, () => body(site, (index, machine) => site.runbook.run(section, index, machine)))
        if (isWhole && section === PRODUCTION)
          await change('the unit confines, restarts and stops a node', () => checkUnit(site))
      }
    } finally {
      await wrongOption
    }
    if (isWhole) await check(context, 'all commands of the page have run', async () => site.runbook.expectAllUsed())
  },
})
