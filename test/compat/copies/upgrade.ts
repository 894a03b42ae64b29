/** An earlier release begins a mirror and a backup chain under load, and this version continues both. */
import assert from 'node:assert/strict'
import { batchPositions } from '#protocol/records/batch.js'
import { readRecords as recordsOfBatch } from '#protocol/records/reader.js'
import { STAGING_PARTITION } from '#src/config/copy-writer.js'
import { check, type SuiteContext, step } from '../../harness/checks.js'
import { committedOffset } from '../../support/transactional-producer.js'
import { eventually } from '../../support/wait.js'
import { planNodes } from '../backup/drill.js'
import { GROUP, INPUT, INPUT_PARTITIONS, Ledger, OUTPUT, OUTPUT_PARTITIONS } from '../backup/ledger.js'
import { SETTLE_MS } from '../backup/partition-client.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { builtOttla, withoutJava } from '../mixed/programs.js'
import { ottla, readRecords, Site } from './site.js'

const COMPACTED = 'table'
const PARTITIONS = { [INPUT]: INPUT_PARTITIONS, [OUTPUT]: OUTPUT_PARTITIONS, [COMPACTED]: [0] }
const STAGING = ['__ottla_mirror.default', STAGING_PARTITION] as const

export async function upgrade(context: SuiteContext, released: string): Promise<void> {
  const current = builtOttla()
  const plan = planNodes('ottla', 1)
  const options = { ...plan.options, 'log.cleaner.backoff.ms': '200' }
  const site = await Site.start(context, await MixedCluster.make({ ...plan, options }, withoutJava()))
  const ledger = new Ledger([site.source])
  context.defer(() => ledger.close())
  let savedBytes = 0

  await step(context, 'the release mirrors and backs up transactions, a group and a compacted topic', async () => {
    await createTopics(site)
    await ledger.start()
    site.startMirror(released)
    for (let count = 0; count < 2; count++) {
      await untilProgressArrives(site, ledger)
      savedBytes += await site.backUp(released)
    }
  })
  await step(context, 'its mirror is killed with staged batches', () =>
    eventually(async () => {
      await site.killMirror()
      if (await hasStagedBatches(site)) return
      site.startMirror(released)
      await untilProgressArrives(site, ledger)
      assert.fail('nothing was staged')
    }, SETTLE_MS),
  )
  await step(context, 'this version continues the mirror and the chain under load', async () => {
    site.startMirror(current)
    await untilProgressArrives(site, ledger)
    savedBytes += await site.backUp(current)
  })
  await check(context, 'both versions read the status, which has no problem', async () => {
    for (const script of [current, released]) {
      await site.untilMirrored(async () => assert.equal((await site.status(script)).state, 'following'))
      const { problems, partitions } = await site.status(script)
      assert.deepEqual([problems, partitions.length], [[], Object.values(PARTITIONS).flat().length])
      assert.match(await ottla(script, `mirror status -b ${site.target}`), /following/)
    }
  })

  await ledger.stop()
  await check(context, 'the promoted target equals the source', async () => {
    await site.promote(current)
    await expectSame(site, site.target, ledger)
  })
  await check(context, 'the four backups have saved each byte once', async () => {
    assert.equal(savedBytes + (await site.backUp(current)), await countBytes(site))
  })
  for (const [name, script] of Object.entries({ 'this version': current, 'the release': released })) {
    await check(context, `${name} verifies and restores the newest backup, which equals the source`, async () => {
      await ottla(script, `backup verify ${site.backups}`)
      await site.withRestored(script, address => expectSame(site, address, ledger))
    })
  }
}

/**
 * Creates the topics, and waits until compaction has left gaps in the compacted one. Compaction does not change that
 * topic again, because later records stay in the active segment.
 */
async function createTopics(site: Site): Promise<void> {
  for (const topic of [INPUT, OUTPUT]) await site.createTopic(topic, [], PARTITIONS[topic]!.length)
  await site.createTopic(COMPACTED, ['cleanup.policy=compact', 'segment.bytes=1048576', 'min.cleanable.dirty.ratio=0'])
  await site.write(COMPACTED, 0, 1000)
  for (let count = 0; count < 6; count++) await site.write(COMPACTED, 150, 350)
  await eventually(async () => assert.ok((await readRecords(site.source, COMPACTED)).length < 2200), SETTLE_MS)
}

/** Overwrites old keys and waits for new commits in the source. Then waits until these changes reach the target. */
async function untilProgressArrives(site: Site, ledger: Ledger): Promise<void> {
  await site.write(COMPACTED, 0, 10)
  await ledger.untilProgress()
  for (const [partition, offset] of [...ledger.committed].entries()) {
    await site.untilMirrored(async () => {
      assert.ok((await committedOffset(() => [site.target], GROUP, INPUT, partition)) >= offset, 'the group is behind')
    })
  }
  await site.untilSameEnd(COMPACTED)
}

/** Returns whether the mirror has staged batches in its state topic that it has not yet written to their partition. */
async function hasStagedBatches({ targetClient }: Site): Promise<boolean> {
  const end = await targetClient.offset(...STAGING, 'end')
  if (end === (await targetClient.offset(...STAGING, 'start'))) return false
  const bytes = await targetClient.fetch(...STAGING, end - 1)
  const last = [...batchPositions(bytes)].flatMap(at => [...recordsOfBatch(bytes, at)]).at(-1)!
  const { topic, partition, endOffset } = JSON.parse(Buffer.from(last.key!).toString())
  return endOffset > (await targetClient.offset(topic, partition, 'end'))
}

async function expectSame(site: Site, address: string, { committed }: Ledger): Promise<void> {
  for (const topic of Object.keys(PARTITIONS)) await site.expectSameRecords(address, topic)
  for (const [partition, offset] of committed.entries()) {
    assert.equal(await committedOffset(() => [address], GROUP, INPUT, partition), offset)
  }
}

async function countBytes({ sourceClient }: Site): Promise<number> {
  let bytes = 0
  for (const [topic, partitions] of Object.entries(PARTITIONS)) {
    for (const partition of partitions) {
      for await (const batch of sourceClient.batches(topic, partition)) bytes += batch.length
    }
  }
  return bytes
}
