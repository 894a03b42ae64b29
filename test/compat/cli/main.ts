import assert from 'node:assert/strict'
import { check, part, type SuiteContext } from '../../harness/checks.js'
import { toggle } from '../../harness/flags.js'
import { propertiesOf } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { defineSuite } from '../../harness/suite.js'
import { examples, prepareExamples, stable } from '../../src/cli/admin/manual.js'
import { CASES } from '../../src/cli/admin/transactions/cases.js'
import { UNVERIFIED } from '../../support/hanging-transaction.js'
import { eventually } from '../../support/wait.js'
import { singleKafka } from '../disk/single-kafka.js'
import { installPrograms } from '../mixed/programs.js'
import { checkApply } from './apply.js'
import { checkJavaClients } from './java-clients.js'
import { checkShells } from './shells.js'
import { checkElectionOnKafka } from './unclean-election.js'

export const suite = defineSuite({
  about: 'Runs the commands of docs/use/cli.md against Apache Kafka, and their completion in real shells.',
  flags: {
    short: toggle('leave out the unclean election, which needs another cluster of Kafka, and apply fewer random files'),
  },
  install: installPrograms,
  async run(context, { flags }) {
    await part(context, '', checkOnOneNode)
    await part(context, '', inner => checkApply(inner, flags.short ? 3 : 40))
    if (!flags.short) await checkElectionOnKafka(context)
  },
})

async function checkOnOneNode(parent: SuiteContext): Promise<void> {
  const node = await singleKafka(parent)
  const context = { ...parent, bootstrap: node.address }
  const place = prepareExamples(node.port, node.port + 1, await freePort())
  context.defer(place.remove)
  node.configure({ ...propertiesOf(place.options), ...UNVERIFIED })
  await node.start()
  for (const { command, output } of examples) {
    const compare = async () => assert.equal(stable(await place.shell(command)), stable(output))
    // Kafka confirms a change before its brokers have it.
    await check(context, command, () => (/ (list|describe|quorum)\b/.test(command) ? eventually(compare) : compare()))
  }
  for (const [name, body] of Object.entries(CASES)) await check(context, name, () => body(context.bootstrap))
  await checkJavaClients(context)
  await checkShells(context, place)
}
