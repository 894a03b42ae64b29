/** An activity that changes a log between its writes, while the log's last records may be only in the journal. */
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { AlterReplicaLogDirs } from '#protocol/messages/alter-replica-log-dirs.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { LONG_MAX_TEXT } from '#src/config/option.js'
import { ResourceType } from '#src/metadata/image.js'
import { RefusedError } from '../../chaos/cluster-client.js'
import type { Stage } from './activities.js'
import { TopicLedger } from './ledger.js'
import { SETTLE_MS, type Site } from './site.js'

const INTERVAL_MS = 30

/** Moves one replica to any of its node's directories. */
async function move({ site: { client, nodes }, random }: Stage, { name }: TopicLedger): Promise<void> {
  const { address, directories } = random.pick(nodes)
  const dirs = [{ path: random.pick(directories), topics: [{ name, partitions: [0] }] }]
  await client.until(`a move of ${name}`, SETTLE_MS, async () =>
    (await client.peer(address)).send(AlterReplicaLogDirs, 2, { dirs }),
  )
}

/** Checks the records, and then deletes them. */
async function truncate({ site: { client } }: Stage, ledger: TopicLedger): Promise<void> {
  const { name } = ledger
  await ledger.verify()
  const topics = [{ name, partitions: [{ partitionIndex: 0, offset: Math.max(...ledger.acknowledged.keys()) }] }]
  ledger.forget()
  await client.until(`the truncation of ${name}`, SETTLE_MS, async () => {
    client.forget()
    const response = await (await client.leader(name, 0)).send(DeleteRecords, 2, { topics, timeoutMs: 5000 })
    const { errorCode, lowWatermark } = response.topics[0]!.partitions[0]!
    if (errorCode !== ErrorCode.NONE) throw new RefusedError('DeleteRecords', errorCode)
    ledger.startOffset = lowWatermark
  })
}

/** Writes some records without syncs. A kill must keep them too, but a power failure may take them. */
async function suspendSyncs({ site, losesPageCache }: Stage, ledger: TopicLedger): Promise<void> {
  await setFlushMessages(site, ledger.name, LONG_MAX_TEXT)
  for (let left = 3; left > 0; left--) await ledger.write(100, !losesPageCache)
  await setFlushMessages(site, ledger.name, '1')
}

/** Resolves when all nodes have the value. */
async function setFlushMessages({ client, nodes }: Site, resourceName: string, value: string): Promise<void> {
  const resource = { resourceType: ResourceType.TOPIC, resourceName }
  const name = 'flush.messages'
  await client.until(`${name}=${value}`, SETTLE_MS, async () => {
    const resources = [{ ...resource, configs: [{ name, configOperation: 0, value }] }]
    const { responses } = await client.ask(IncrementalAlterConfigs, 1, { resources, validateOnly: false })
    if (responses[0]!.errorCode !== ErrorCode.NONE) return null
    for (const { address } of nodes) {
      const request = { resources: [{ ...resource, configurationKeys: [name] }] }
      const { results } = await (await client.peer(address)).send(DescribeConfigs, 4, request)
      if (results[0]!.configs[0]?.value !== value) return null
    }
    return true
  })
}

export async function changeLog(stage: Stage) {
  const { site, random, progress, signal } = stage
  const ledger = await TopicLedger.create(site.client, 'changed')
  const counts = new Map([move, truncate, suspendSyncs].map(change => [change, 0]))
  while (!signal.aborted) {
    for (let left = 1 + random.below(8); left > 0; left--) {
      await pause(INTERVAL_MS)
      await ledger.write(100)
      progress()
    }
    const change = random.pick([...counts.keys()])
    await change(stage, ledger)
    counts.set(change, counts.get(change)! + 1)
  }

  return async () => {
    await ledger.verify()
    return `${counts.get(move)} moves, ${counts.get(truncate)} truncations, ${counts.get(suspendSyncs)} times without syncs`
  }
}
