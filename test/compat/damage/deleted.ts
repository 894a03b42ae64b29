/** Records that a user has deleted must not live on among the records that a node has set aside. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { offsetName } from '#storage/file-names.js'
import { setAsideName } from '#storage/set-aside/entry.js'
import { askAddress } from '../../support/cluster-client.js'
import { untilRetentionCheck } from './client.js'
import { type Cluster, HEALTHY, VICTIM } from './cluster.js'
import { SMALL_SEGMENTS, TopicLedger } from './ledger.js'

/**
 * While a follower is down, two topics lose records to DeleteRecords, and a third topic is deleted. From an earlier
 * repair, the follower has set-aside segments of the last two.
 */
export async function deleteWhileAway(cluster: Cluster): Promise<void> {
  const names = ['erased-plain', 'erased-records', 'erased-topic']
  const ledgers = names.map(name => new TopicLedger(cluster, name))
  const folder = join(cluster.site.node(VICTIM).data, setAsideName)
  const entries = () => (existsSync(folder) ? readdirSync(folder) : []).filter(name => name.startsWith('erased-'))
  await cluster.createTopics(names, HEALTHY, SMALL_SEGMENTS)
  await Promise.all(ledgers.map(ledger => ledger.write(1000)))
  for (const ledger of ledgers.slice(1)) {
    const path = join(ledger.folder, `${offsetName(0)}.log`)
    const bytes = readFileSync(path)
    bytes[100]! ^= 1
    writeFileSync(path, bytes, { flag: 'r+' })
  }
  await cluster.site.attempt('cluster scrub')
  await cluster.eventually(() => assert.equal(entries().length, 2))

  await cluster.whileStopped([VICTIM], async () => {
    const { address } = cluster.site.node(HEALTHY)
    const topics = names.slice(0, 2).map(name => ({ name, partitions: [{ partitionIndex: 0, offset: 910 }] }))
    await askAddress(address, DeleteRecords, { topics, timeoutMs: 30_000 })
    await askAddress(address, DeleteTopics, { topicNames: names.slice(2), timeoutMs: 30_000 }, 5)
  })
  await cluster.eventually(() => cluster.assertInSync(names.slice(0, 2)))
  await untilRetentionCheck(cluster)
  await cluster.eventually(() => assert(entries().length === 0, `still set aside: ${entries()}`))
}
