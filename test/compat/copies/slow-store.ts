import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext, step } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS } from '../backup/partition-client.js'
import { compatDirectory, kafkaJars } from '../broker.js'
import { compileJava } from '../java.js'
import { installPrograms } from '../mixed/programs.js'
import { localTieredStorage, tieredNode } from '../tiered/nodes.js'
import { Site } from './site.js'

/**
 * The tiered topic sorts first in a fetch,
 * so its remote read leaves no room in the response for the compacted topic.
 */
const [TIERED, COMPACTED] = ['archive', 'table']
const SLOW_READS = 12

/**
 * Tests copying from a Kafka with slow tiered storage. By default, Kafka abandons a remote read after 500 ms, and then
 * responds with neither records nor an error.
 */
export async function slowStore(context: SuiteContext): Promise<void> {
  const fixtures = join(await localTieredStorage(), '*')
  const file = join(compatDirectory, 'copies', 'SlowStore.java')
  const classes = (await compileJava('SlowStore', [file], `${fixtures}:${await kafkaJars()}`)).split(':').at(-1)
  const source = await tieredNode('kafka', await installPrograms(), {})
  const node = source.node(1)
  node.configure({
    'remote.log.storage.manager.class.name': 'SlowStore',
    'remote.log.storage.manager.class.path': `${classes}:${fixtures}`,
    'rsm.config.slow.reads': String(SLOW_READS),
    'remote.fetch.max.wait.ms': undefined,
  })
  const site = await Site.start(context, source)

  await step(context, 'Kafka has a compacted topic, and a topic that begins in tiered storage', async () => {
    await site.createTopic(TIERED, ['remote.storage.enable=true', 'segment.bytes=1048576', 'local.retention.bytes=1'])
    await site.createTopic(COMPACTED, ['cleanup.policy=compact'])
    await site.write(TIERED, 0, 10_000)
    await site.write(COMPACTED, 0, 10_000)
    const segments = () => readdirSync(join(node.data, `${TIERED}-0`)).filter(name => name.endsWith('.log'))
    await eventually(async () => assert.ok(segments().length <= 2, 'the segments are still local'), SETTLE_MS)
  })
  await step(context, 'the mirror gets past the slow remote reads, and is promoted', async () => {
    site.startMirror()
    for (const topic of [TIERED, COMPACTED]) await site.untilSameEnd(topic)
    assert.equal(readFileSync(node.logFile, 'utf8').match(/slow remote read/g)?.length, SLOW_READS)
    await site.promote()
  })
  await check(context, 'the target has every key', () => site.expectSameRecords(site.target, COMPACTED))
  await check(context, 'the target has every tiered record', () => site.expectSameRecords(site.target, TIERED))
}
