/** Follows the active-active guide with its properties file: two clusters both write the topic `orders`. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import type { Program } from '../../harness/program.js'
import { readCommitted, TransactionalProducer } from '../../support/transactional-producer.js'
import { eventually } from '../../support/wait.js'
import { projectDirectory } from '../broker.js'
import { checkSequences, kcatLoad } from '../cluster/load.js'
import { kafkaClasspath, startJava } from '../java.js'
import { kcat, MixedCluster } from '../mixed/mixed-cluster.js'
import { installPrograms } from '../mixed/programs.js'
import { createTopics, withoutNode } from '../three-nodes.js'
import { type Flow, GO_ON_MS, goOn, groupChecks, PARTITIONS, sequenceOf } from './flows.js'
import { commitOffsets, committedOffsets } from './offsets.js'

const GUIDE = join(projectDirectory, 'docs', 'operate', 'standby.md')
const TOPIC = 'orders'
const REGIONS = ['east', 'west'] as const

type Region = (typeof REGIONS)[number]

export async function activeActiveChecks(context: SuiteContext, east: MixedCluster): Promise<void> {
  const west = await MixedCluster.make(east.plan, await installPrograms())
  context.defer(() => west.remove())
  const clusters = { east, west }
  const flow = (from: Region, to: Region): Flow => {
    const [source, target] = [clusters[from].allAddresses, clusters[to].allAddresses]
    return { name: `${from} to ${to}`, source, target, topic: TOPIC, copy: `${from}.${TOPIC}` }
  }
  const flows = [flow('east', 'west'), flow('west', 'east')] as const
  const makers = new Map<Region, Program>()
  context.defer(() => Promise.all([...makers.values()].map(maker => maker.stop('SIGKILL'))))
  const start = async (region: Region) => makers.set(region, await startMaker(region, clusters))
  await west.startAll()
  for (const cluster of [east, west]) await createTopics(cluster, [TOPIC], PARTITIONS)
  const loads = flows.map(({ source }) => kcatLoad(source, TOPIC))
  await check(context, 'two active clusters copy the same topic to each other', async () => {
    for (const region of REGIONS) await start(region)
    await goOn(flows)
  })
  await check(context, 'a node is killed on each side, and both directions continue', () =>
    withoutNode(east, 1, () => withoutNode(west, 2, () => goOn(flows))),
  )
  await check(context, 'the west fails with its MirrorMaker, the east goes on, and the west returns', async () => {
    await Promise.all([makers.get('west')!.ended(0), ...west.nodes.map(node => node.kill())])
    await goOn([{ ...flows[0], target: east.allAddresses, copy: TOPIC }])
    await west.startAll()
    await start('west')
    await goOn(flows)
  })
  for (const [at, one] of flows.entries()) {
    await check(context, `${one.name}: each record is copied exactly once and in order`, async () => {
      const remark = await loads[at]!.stop()
      await eventually(async () => checkSequences(await sequenceOf(one), loads[at]!.written()), GO_ON_MS)
      return remark
    })
  }
  await check(context, 'the pattern of the guide reads both regions, and no record has come back', async () => {
    for (const [at, { target, copy }] of flows.entries()) {
      assert.deepEqual(await countByTopic(target), {
        [copy]: loads[at]!.written(),
        [TOPIC]: loads[1 - at]!.written(),
      })
    }
  })
  await check(context, 'offsets in a copy are not translated back', () => expectOneWayOffsets(flows[1], flows[0]))
  await groupChecks(context, flows[1])
  await check(context, 'aborted records are not copied', () => expectOnlyCommitted(flows[0]))
}

async function startMaker(region: Region, { east, west }: Record<Region, MixedCluster>): Promise<Program> {
  const properties = /```properties\n(.*?)```/s
    .exec(readFileSync(GUIDE, 'utf8'))![1]!
    .replace('east-1:9092', east.allAddresses)
    .replace('west-1:9092', west.allAddresses)
    .replace(':8080', `:${await freePort()}`)
  // Scanning all classes for connectors takes half a minute.
  const quick = ['', 'east.', 'west.'].map(prefix => `${prefix}plugin.discovery=service_load\n`)
  const file = join(west.folder, `${region}.properties`)
  writeFileSync(file, properties + quick.join(''))
  const args = ['org.apache.kafka.connect.mirror.MirrorMaker', file, '--clusters', region]
  return startJava(`mirror-maker-${region}`, await kafkaClasspath(), args)
}

/** Counts the records that a new group gets with the pattern of the guide. */
async function countByTopic(bootstrap: string): Promise<Record<string, number>> {
  const pattern = /the pattern `(.*?)`/.exec(readFileSync(GUIDE, 'utf8'))![1]!
  const flags = ['-e', '-q', '-o', 'beginning', '-X', 'enable.auto.commit=false', '-f', '%t\n']
  const lines = await kcat(['-b', bootstrap, ...flags, '-G', 'everything', pattern])
  const counts: Record<string, number> = {}
  for (const topic of lines.trim().split('\n')) counts[topic] = (counts[topic] ?? 0) + 1
  return counts
}

/** A group has read both topics in the source of `there`. Only its offsets in the original reach the other side. */
async function expectOneWayOffsets(there: Flow, back: Flow): Promise<void> {
  for (const topic of [back.copy, there.topic]) {
    const queries = Array.from({ length: PARTITIONS }, (_, partition) => `${topic}:${partition}:-1`)
    const ends = await Promise.all(queries.map(query => kcat(['-b', there.source, '-Q', '-t', query])))
    await commitOffsets(
      there.source,
      'both',
      topic,
      ends.map(line => Number(line.split(' ').at(-1))),
    )
  }
  const highest = async (topic: string) =>
    Math.max(...(await committedOffsets(there.target, 'both', topic, PARTITIONS)))
  await eventually(async () => assert.ok((await highest(there.copy)) > 0), GO_ON_MS)
  assert.equal(await highest(back.topic), -1)
}

async function expectOnlyCommitted({ source, target, topic, copy }: Flow): Promise<void> {
  const producer = new TransactionalProducer(() => source.split(','), 'till', 2)
  await producer.init()
  for (const value of ['aborted', 'committed']) {
    await producer.send(topic, 0, [value])
    await producer.end(value === 'committed')
  }
  await eventually(async () => {
    const values = await readCommitted(() => target.split(','), copy, 0)
    assert.deepEqual(
      values.filter(value => !value.startsWith('load')),
      ['committed'],
    )
  }, GO_ON_MS)
}
