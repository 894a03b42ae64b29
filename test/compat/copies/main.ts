import { part, type SuiteContext } from '../../harness/checks.js'
import { text } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { installCommit } from '../lifecycle/earlier-version.js'
import { builtOttla } from '../mixed/programs.js'
import { kcatSuite } from '../suites/kcat.js'
import { paddedCopies, slowDisk, stalledDisk } from './slow-disk.js'
import { slowStore } from './slow-store.js'
import { upgrade } from './upgrade.js'

/** A release with a known bug: it mistakes an empty fetch response for a gap that compaction has left. */
const RELEASE = '0.10.0'

/** Runs one part of the suite. `copier` is the `ottla` program that mirrors, backs up and restores. */
type Run = (context: SuiteContext, copier: string) => Promise<void>

const PARTS: Readonly<Record<string, { about: string; run: Run }>> = {
  'slow-store': { about: "the first reads from Kafka's tiered storage take 0.8 s", run: slowStore },
  stall: { about: "Ottla's disk hangs for 7 s when a mirror begins", run: stalledDisk },
  'slow-disk': {
    about: "Ottla's disk reads 1 MB/s during two backups and a mirror, which is restarted",
    run: (context, copier) => slowDisk(context, copier, 'ottla'),
  },
  'slow-kafka': { about: 'the same with Apache Kafka', run: (context, copier) => slowDisk(context, copier, 'kafka') },
  padded: {
    about: `a backup chain in which ${RELEASE} has skipped records is repaired, and such a mirror is reported`,
    run: async context => paddedCopies(context, await installCommit(RELEASE)),
  },
  upgrade: {
    about: `a mirror and a backup chain of ${RELEASE} are continued under load`,
    run: async context => upgrade(context, await installCommit(RELEASE)),
  },
}

export const suite = defineSuite({
  about: 'Mirrors and backs up slow sources, and continues the copies of an earlier release. Slow disks need root.',
  parts: PARTS,
  flags: { copier: text('COMMIT', 'copy the slow sources with this release or commit') },
  install: kcatSuite.install,
  async run(parent, { flags, parts }) {
    const copier = flags.copier === undefined ? builtOttla() : await installCommit(flags.copier)
    for (const name of parts) await part(parent, name, context => PARTS[name]!.run(context, copier))
  },
})
