import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { DescribeShareGroupOffsets } from '#protocol/messages/describe-share-group-offsets.js'
import { ShareAcknowledge } from '#protocol/messages/share-acknowledge.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { askAddress } from '../../support/cluster-client.js'
import { atEnd } from '../../support/system/at-end.js'
import { eventually } from '../../support/wait.js'
import { connect } from '../disk/content.js'
import { kcat, type MixedCluster } from '../mixed/mixed-cluster.js'
import { atCoordinator, createTopic, shareFromEarliest, succeeded, WAIT_MS } from './requests.js'

/** The name of the topic and of the group. */
export const BACKLOG = 'backlog'
/** Their keys differ only in the last digit, so each of the three partitions of the state topic gets one. */
const PARTITIONS = [0, 1, 2]
const [ACCEPT, RELEASE, REJECT] = [1, 2, 3]
/** For each record of a round: how its first, second and third delivery is acknowledged. */
const FATES = [[ACCEPT], [RELEASE, RELEASE, ACCEPT], [ACCEPT], [RELEASE, REJECT], [REJECT], [RELEASE, ACCEPT], [ACCEPT]]
const CLOSE_SESSION = -1

interface Delivery {
  readonly offset: number
  readonly count: number
}

const fateOf = ({ offset, count }: Delivery) => FATES[offset % FATES.length]![count - 1]!

/**
 * A share group whose exact state is known. Each round leaves released records between accepted and rejected ones. The
 * next round must get exactly the released ones, with the next delivery count.
 */
export class ShareBacklog {
  readonly #cluster: MixedCluster
  readonly #topicId: Awaited<ReturnType<typeof createTopic>>
  /** The next deliveries of each partition. */
  #due: Delivery[] = []
  #endOffset = 0

  static async create(cluster: MixedCluster): Promise<ShareBacklog> {
    const backlog = new ShareBacklog(cluster, await createTopic(cluster, BACKLOG, PARTITIONS.length))
    await shareFromEarliest(cluster, BACKLOG)
    await backlog.#setStartOffsets(BACKLOG, 0)
    return backlog
  }

  private constructor(cluster: MixedCluster, topicId: Awaited<ReturnType<typeof createTopic>>) {
    this.#cluster = cluster
    this.#topicId = topicId
  }

  /** Writes more records, and compares the deliveries and the lag with the model. */
  async round(): Promise<void> {
    const added = FATES.map(() => ({ offset: this.#endOffset++, count: 1 }))
    const expected = [...this.#due, ...added]
    this.#due = expected
      .filter(one => fateOf(one) === RELEASE)
      .map(({ offset, count }) => ({ offset, count: count + 1 }))
    const lines = added.map(({ offset }) => `${offset}\n`).join('')
    await Promise.all(
      PARTITIONS.map(async partition => {
        const target = ['-b', this.#cluster.bootstrap, '-t', BACKLOG, '-p', String(partition)]
        await kcat(['-P', ...target, '-X', 'enable.idempotence=true'], lines)
        await this.#consume(partition, expected)
      }),
    )
    await this.#untilLag(BACKLOG, this.#due.length)
  }

  /** Lets the group coordinator initialize, summarize and delete the state of another group. */
  async administer(): Promise<void> {
    const group = `${BACKLOG}-${this.#endOffset}`
    await this.#setStartOffsets(group, 2)
    await this.#untilLag(group, this.#endOffset - 2)
    await atCoordinator(this.#cluster, group, address => askAddress(address, DeleteGroups, { groupsNames: [group] }))
    await this.#untilLag(group, -1)
  }

  async #setStartOffsets(groupId: string, startOffset: number): Promise<void> {
    const topics = [
      { topicName: BACKLOG, partitions: PARTITIONS.map(partitionIndex => ({ partitionIndex, startOffset })) },
    ]
    await atCoordinator(this.#cluster, groupId, address =>
      askAddress(address, AlterShareGroupOffsets, { groupId, topics }),
    )
  }

  async #untilLag(groupId: string, expected: number): Promise<void> {
    await atCoordinator(this.#cluster, groupId, async address => {
      const groups = [{ groupId, topics: [{ topicName: BACKLOG, partitions: PARTITIONS }] }]
      const response = await askAddress(address, DescribeShareGroupOffsets, { groups })
      const lags = response.groups[0]?.topics[0]?.partitions.map(({ lag }) => lag)
      assert.deepEqual(
        lags,
        PARTITIONS.map(() => expected),
        `expected lag ${expected}: ${JSON.stringify(response)}`,
      )
      return response
    })
  }

  async #consume(partitionIndex: number, expected: readonly Delivery[]): Promise<void> {
    const { leader } = (await this.#cluster.partitions(BACKLOG))[partitionIndex]!
    const { address, name } = this.#cluster.node(leader)
    // The session ends with its connection.
    const peer = await connect(Number(address.split(':')[1]))
    const member = { groupId: BACKLOG, memberId: randomBytes(16).toString('base64url') }
    const topicsWith = (acknowledged: readonly Delivery[]) => {
      const acknowledgementBatches = acknowledged.map(one => ({
        firstOffset: one.offset,
        lastOffset: one.offset,
        acknowledgeTypes: [fateOf(one)],
      }))
      return [{ topicId: this.#topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }]
    }
    const limits = { maxWaitMs: 500, minBytes: 1, maxBytes: 1 << 20, maxRecords: 500, batchSize: 500 }
    const delivered: Delivery[] = []
    let epoch = 0
    using _peer = atEnd(() => peer.close())
    await eventually(async () => {
      const request = {
        ...member,
        ...limits,
        shareSessionEpoch: epoch++,
        topics: topicsWith([]),
        forgottenTopicsData: [],
      }
      const { responses } = succeeded(await peer.send(ShareFetch, 1, request))
      for (const { firstOffset, lastOffset, deliveryCount: count } of responses[0]?.partitions[0]?.acquiredRecords ??
        [])
        for (let offset = firstOffset; offset <= lastOffset; offset++) delivered.push({ offset, count })
      assert.equal(delivered.at(-1)?.offset, this.#endOffset - 1, `${name} does not deliver the last record`)
    }, WAIT_MS)
    assert.deepEqual(delivered, expected)
    succeeded(
      await peer.send(ShareAcknowledge, 1, {
        ...member,
        shareSessionEpoch: CLOSE_SESSION,
        topics: topicsWith(delivered),
      }),
    )
  }
}
