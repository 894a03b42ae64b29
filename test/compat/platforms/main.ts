import { part } from '../../harness/checks.js'
import { number, texts, toggle } from '../../harness/flags.js'
import { requireMatches } from '../../harness/selection.js'
import { defineSuite } from '../../harness/suite.js'
import { runChecks } from '../packed/checks.js'
import { bun } from './bun.js'
import { bundlers } from './bundlers.js'
import { decoders } from './decoders.js'
import { deno } from './deno.js'
import { fuse } from './fuse.js'
import { node, type Runtime, scenarioProject } from './runtime.js'
import { windows } from './windows.js'

const RUNTIMES: Readonly<Record<string, Runtime>> = { node, bun, deno, windows, bundlers, decoders, fuse }

export const suite = defineSuite({
  about: 'Installs the packed tarball into a project, and runs the same scenarios on each runtime.',
  parts: RUNTIMES,
  flags: {
    match: texts('TEXT', 'only run checks whose name contains TEXT'),
    jobs: number('run this many checks at a time', 2),
    keep: toggle('keep a project, to run a scenario by hand'),
  },
  async run(parent, { flags, parts }) {
    if (flags.keep) console.log(`project: ${(await scenarioProject({ ...parent, defer: () => {} })).folder}`)
    const ran: { name: string }[] = []
    for (const runtime of parts) {
      await part(parent, '', async context => {
        const checks = Object.entries(await RUNTIMES[runtime]!.checks(context))
        const named = Object.fromEntries(checks.map(([name, body]) => [`${runtime}: ${name}`, body]))
        ran.push(...(await runChecks(context, named, flags.jobs, flags.match)))
      })
    }
    requireMatches(ran, flags.match)
  },
})
