import assert from 'node:assert/strict'
import { check, type SuiteContext } from '../../harness/checks.js'
import { text } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { type AllowedDifference, syncingByDefault } from '../ask/allowed.js'
import { compare, report } from '../ask/compare.js'
import type { Step } from '../ask/step.js'
import { clusterPart } from '../mixed/cluster-part.js'
import { complaintsOf } from '../mixed/complaints.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { placeOf } from '../mixed/options.js'
import { installPrograms } from '../mixed/programs.js'
import { ToolServer } from '../tool-server.js'
import { allowedDifferences } from './allowed.js'
import { dumpedRecords, formattedRecords, historiesOf } from './metadata-records.js'
import { localTieredStorage, storeOf, tieredNode, useStore } from './nodes.js'
import { COPIED_AGAIN } from './script/changes.js'
import { script } from './script/script.js'
import { comparable, filesOfKafka, filesOfOttla, writeForKafka } from './stored-segments.js'

/** The script copies more segments than this, so a comparison of fewer has missed some. */
const SEGMENTS_MIN = 50

export const suite = defineSuite({
  about: `Sends the same requests to Ottla and to Apache Kafka with LocalTieredStorage, and compares the responses,
the metadata records and the uploaded files. Then Kafka takes over Ottla's directory and remote segments.`,
  flags: { keep: text('FOLDER', 'keep data directories, stores and logs in FOLDER') },
  async install() {
    await installPrograms()
    await localTieredStorage()
  },
  async run(parent, { flags }) {
    const programs = await installPrograms()
    const kafka = await tieredNode('kafka', programs, placeOf(flags, 'kafka'))
    parent.defer(() => kafka.remove())
    const ottla = await tieredNode('ottla', programs, placeOf(flags, 'ottla'))
    await clusterPart(parent, 'tiered', ottla, context => checks(context, ottla, kafka))
  },
})

async function checks(context: SuiteContext, ottla: MixedCluster, kafka: MixedCluster): Promise<void> {
  const steps = script()
  const both = [ottla, kafka] as const
  await Promise.all(both.map(cluster => cluster.startAll()))
  await check(context, 'the responses are equal', () => assertSameResponses(steps.first, both, allowedDifferences))
  await Promise.all(both.map(cluster => cluster.node(1).stop()))
  await Promise.all(both.map(cluster => cluster.startAll()))
  await check(context, 'the responses are equal after a restart', () => assertSameResponses(steps.restarted, both))
  await metadataChecks(context, ottla, kafka)
  await check(context, 'the stores have the same segments with the same indexes', async () => {
    const ours = comparable(filesOfOttla(storeOf(ottla, 'ottla')))
    assertSame(ours, comparable(filesOfKafka(storeOf(kafka, 'kafka'))))
  })
  await check(context, 'Ottla has logged no error', async () => assert.deepEqual(complaintsOf(ottla.node(1)), []))
  await check(context, "Kafka serves Ottla's directory and remote segments like its own", async () => {
    await Promise.all(both.map(cluster => cluster.node(1).stop()))
    writeForKafka(filesOfOttla(storeOf(ottla, 'ottla')), storeOf(ottla, 'kafka'))
    await useStore(ottla, 'kafka')
    await Promise.all(both.map(cluster => cluster.node(1).startAs('kafka')))
    await assertSameResponses(steps.final, both)
  })
}

async function metadataChecks(context: SuiteContext, ottla: MixedCluster, kafka: MixedCluster): Promise<void> {
  const tools = new ToolServer()
  await check(context, "dump-log decodes the metadata records, and they equal Kafka's", async () => {
    const ours = historiesOf(await dumpedRecords(tools, ottla.node(1)))
    assertSame(ours, historiesOf(await dumpedRecords(tools, kafka.node(1))))
  })
  await check(context, "the console consumer decodes them with Kafka's formatter", async () => {
    const dumped = await dumpedRecords(tools, ottla.node(1))
    assertSame(historiesOf(await formattedRecords(tools, ottla.node(1), dumped.length)), historiesOf(dumped))
  })
  tools.end()
}

async function assertSameResponses(
  steps: readonly Step[],
  [ottla, kafka]: readonly [MixedCluster, MixedCluster],
  allowed: readonly AllowedDifference[] = [],
): Promise<void> {
  const compared = await compare(steps, ottla.bootstrap, kafka.bootstrap)
  assert.ok(compared !== null, 'the script did not come to its end')
  assert.ok(
    report(compared.same, compared.differences, [...allowed, syncingByDefault]) === 0,
    'see the differences above',
  )
}

/** Shows only the entries that differ. */
function assertSame(actual: Readonly<Record<string, string>>, expected: Readonly<Record<string, string>>): void {
  const names = Object.keys({ ...actual, ...expected }).filter(name => !name.startsWith(COPIED_AGAIN))
  const differing = names.filter(name => actual[name] !== expected[name])
  const only = (all: typeof actual) => Object.fromEntries(differing.map(name => [name, all[name]?.slice(0, 1500)]))
  assert.deepEqual(only(actual), only(expected))
  assert.deepEqual(differing, [])
  assert.ok(Object.keys(actual).length >= SEGMENTS_MIN, `there are only ${Object.keys(actual).length} entries`)
}
