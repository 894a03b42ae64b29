/** Share groups read a filled topic and accept every record. Each pass has its own group. */

import assert from 'node:assert/strict'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ShareAcknowledge } from '#protocol/messages/share-acknowledge.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { type NamedTopic, times } from '../../compat/assignors/cases.js'
import type { Running } from '../brokers.js'
import { awaitMembers, closeAll, isStable, Member, startEvenly } from './member.js'
import { check, connect, connectToCoordinator, createTopic, TIMEOUT_MS, whenReady } from './requests.js'
import type { Prepared } from './turns.js'

const CONSUMERS = 10
/** Batches of about 16 KiB, the default of the Java producer. */
const FILL = { batches: 2000, recordsPerBatch: 145 }
const RECORDS_PER_PARTITION = FILL.batches * FILL.recordsPerBatch
/** The defaults of the Java consumer. */
const LIMITS = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 << 20, maxRecords: 500, batchSize: 500 }
const WARM_PASSES_MAX = 10
const GROUP_RESOURCE = 32
const SHARE_KEY = 2
const ACCEPT = [1]
const FINAL_EPOCH = -1

/** Measures thousands of acknowledged records per CPU second. */
export async function prepareShare(broker: Running, rounds: number, warmSeconds: number): Promise<Prepared> {
  const topic = await createTopic(broker, 'share', CONSUMERS, FILL)
  const groups = await Promise.all(times(WARM_PASSES_MAX + rounds, index => newGroup(broker, `share-${index}`, topic)))
  const measure = async () => {
    const members = groups.pop()!
    const before = broker.cpuSeconds()
    await Promise.all(members.map(member => acceptAll(broker, member)))
    const cpuSeconds = broker.cpuSeconds() - before
    await closeAll(members)
    return (CONSUMERS * RECORDS_PER_PARTITION) / 1000 / cpuSeconds
  }
  return {
    async warmUp() {
      const end = performance.now() + 1000 * warmSeconds
      while (groups.length > rounds && performance.now() < end) await measure()
      await closeAll(groups.splice(rounds).flat())
    },
    measure,
    close: () => closeAll(groups.flat()),
  }
}

async function newGroup(broker: Running, groupId: string, topic: NamedTopic): Promise<Member[]> {
  const peers = await connectToCoordinator(broker, groupId, CONSUMERS)
  const admin = peers[0]!
  await whenReady('FindCoordinator', async () => {
    const request = { keyType: SHARE_KEY, coordinatorKeys: [`${groupId}:${topic.id}:0`] }
    return (await admin.send(FindCoordinator, 6, request)).coordinators[0]!
  })
  const configs = [{ name: 'share.auto.offset.reset', configOperation: 0, value: 'earliest' }]
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName: groupId, configs }]
  const { responses } = await admin.send(IncrementalAlterConfigs, 1, { resources, validateOnly: false })
  check('IncrementalAlterConfigs', responses[0]!)
  const members = peers.map(peer => new Member(peer, { type: 'share', groupId, topic }))
  startEvenly(members, 0)
  await awaitMembers('stable share group', () => isStable(members))
  return members
}

/** Each fetch acknowledges the records of the one before. Checks that each record arrives once. */
async function acceptAll(broker: Running, { memberId, subscription, partitions }: Member): Promise<void> {
  const { groupId, topic } = subscription
  const peer = await connect(broker)
  const deadline = performance.now() + TIMEOUT_MS
  let firstOffset = 0
  let nextOffset = 0
  const acknowledge = (shareSessionEpoch: number) => {
    const acknowledgementBatches =
      nextOffset === firstOffset ? [] : [{ firstOffset, lastOffset: nextOffset - 1, acknowledgeTypes: ACCEPT }]
    firstOffset = nextOffset
    const topics = [{ topicId: topic.id, partitions: [{ partitionIndex: partitions[0]!, acknowledgementBatches }] }]
    return { groupId, memberId, shareSessionEpoch, topics }
  }
  for (let epoch = 0; nextOffset < RECORDS_PER_PARTITION; epoch++) {
    assert.ok(performance.now() < deadline, `the share consumer is still at offset ${nextOffset}`)
    const response = await peer.send(ShareFetch, 2, { ...acknowledge(epoch), ...LIMITS, forgottenTopicsData: [] })
    for (const partition of check('ShareFetch', response).responses[0]?.partitions ?? []) {
      check('acknowledgement', { errorCode: partition.acknowledgeErrorCode })
      for (const acquired of check('ShareFetch', partition).acquiredRecords) {
        assert.equal(acquired.firstOffset, nextOffset)
        nextOffset = acquired.lastOffset + 1
      }
    }
  }
  const { responses } = check('ShareAcknowledge', await peer.send(ShareAcknowledge, 2, acknowledge(FINAL_EPOCH)))
  check('ShareAcknowledge', responses[0]!.partitions[0]!)
  peer.close()
}
