import { part, type SuiteContext } from '../../harness/checks.js'
import { defineSuite } from '../../harness/suite.js'
import { kcatSuite } from '../suites/kcat.js'
import { slowDisk, stalledDisk } from './slow-disk.js'
import { slowStore } from './slow-store.js'

type Run = (context: SuiteContext) => Promise<void>

const PARTS: Readonly<Record<string, { about: string; run: Run }>> = {
  'slow-store': { about: "the first reads from Kafka's tiered storage take 0.8 s", run: slowStore },
  stall: { about: "Ottla's disk hangs for 7 s when a mirror begins", run: stalledDisk },
  'slow-disk': {
    about: "Ottla's disk reads 1 MB/s during two backups and a mirror, which is restarted",
    run: context => slowDisk(context, 'ottla'),
  },
  'slow-kafka': { about: 'the same with Apache Kafka', run: context => slowDisk(context, 'kafka') },
}

export const suite = defineSuite({
  about: 'Mirrors and backs up slow sources. Slow disks need root.',
  parts: PARTS,
  install: kcatSuite.install,
  async run(parent, { parts }) {
    for (const name of parts) await part(parent, name, PARTS[name]!.run)
  },
})
