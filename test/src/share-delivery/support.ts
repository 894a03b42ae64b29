import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { ShareAcknowledge } from '#protocol/messages/share-acknowledge.js'
import { ShareFetch, type ShareFetchRequest, type ShareFetchResponse } from '#protocol/messages/share-fetch.js'
import { type BatchHeaderOptions, buildBatch } from '#protocol/records/build.js'
import type { ShareKey, StateResult, StateWrite } from '#src/coordinator/share/share-state.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
import { shareAcknowledge } from '#src/handlers/share-acknowledge.js'
import { shareFetch } from '#src/handlers/share-fetch.js'
import { BufferPool } from '#src/runtime/buffer-pool.js'
import type { DeadLetterRange } from '#src/share-delivery/dead-letter/dead-letters.js'
import { ShareLeader } from '#src/share-delivery/share-leader.js'
import { assertNoErrors } from '../../support/assertions/logged-errors.js'
import { nodeConfig } from '../controller/support.js'
import { type BrokerSettingOptions, replicaSetting } from '../handlers/replica-support.js'
import { StoredRecords } from './partition/record-model.js'

export const FETCH: ShareFetchRequest = {
  groupId: 'g',
  memberId: 'a',
  shareSessionEpoch: 0,
  maxWaitMs: 500,
  minBytes: 1,
  maxBytes: 1_000_000,
  maxRecords: 500,
  batchSize: 500,
  shareAcquireMode: 0,
  isRenewAck: false,
  topics: [],
  forgottenTopicsData: [],
}

/** First offset, last offset and types. */
export type Range = readonly [number, number, ...number[]]

export function topicsOf(topicId: string, ranges: readonly Range[] = [], partitionIndex = 0) {
  const acknowledgementBatches = ranges.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
    firstOffset,
    lastOffset,
    acknowledgeTypes,
  }))
  return [{ topicId, partitions: [{ partitionIndex, partitionMaxBytes: 0, acknowledgementBatches }] }]
}

/** The errors, and the acquired ranges with their delivery counts: '0-2x1 5-5x2'. */
export function summaryOf({ errorCode, responses }: ShareFetchResponse): string {
  const partitions = responses.flatMap(topic => topic.partitions)
  const codes = [errorCode, ...partitions.flatMap(each => [each.errorCode, each.acknowledgeErrorCode])]
  const ranges = partitions.flatMap(each => each.acquiredRecords)
  return [
    ...codes.filter(code => code !== 0).map(errorName),
    ...ranges.map(range => `${range.firstOffset}-${range.lastOffset}x${range.deliveryCount}`),
  ].join(' ')
}

/** A share coordinator whose writes the test can hold back and fail. */
class FakeState {
  readonly stored = [new StoredRecords(), new StoredRecords()]
  readonly writes: StateWrite[] = []
  /** Each ends a write. */
  readonly held: (() => void)[] = []
  holdsWrites = false
  stateEpoch = 1
  errorCode: ErrorCode = ErrorCode.NONE

  async read({ partition }: ShareKey) {
    const { startOffset, batches } = this.stored[partition]!
    return {
      errorCode: this.errorCode,
      errorMessage: null,
      stateEpoch: this.stateEpoch,
      startOffset,
      stateBatches: batches,
    }
  }

  async write({ partition }: ShareKey, change: StateWrite): Promise<StateResult> {
    this.writes.push(change)
    if (this.holdsWrites) await new Promise<void>(resolve => this.held.push(resolve))
    if (this.errorCode === ErrorCode.NONE) this.stored[partition]!.write(change.startOffset, change.stateBatches)
    return { errorCode: this.errorCode, errorMessage: null }
  }
}

interface SettingOptions {
  readonly group?: Readonly<Record<string, string>>
  readonly broker?: Readonly<Record<string, string>>
  readonly hasDeadLetters?: boolean
  readonly stateBytesMax?: number
  readonly storage?: Pick<BrokerSettingOptions, 'disk' | 'ioMode' | 'logDirs'>
}

/** A leader of the topic 't' with two partitions. At the end, checks that closed connections leave no memory behind. */
export async function shareSetting(t: TestContext, options: SettingOptions = {}) {
  const services = { shareLeader: () => leader }
  const { broker, clock, logger, dial } = await replicaSetting({
    ...options.storage,
    handlers: [
      { ...shareFetch, handleRaw: (_, raw) => shareFetch.handleRaw(services, raw) },
      {
        api: shareAcknowledge.api,
        handle: (_, request, context) => shareAcknowledge.handle(services, request, context),
      },
    ],
  })
  const setLevel = (featureLevel: number) =>
    broker.metadata.replay({ type: 'FeatureLevelRecord', version: 0, value: { name: 'share.version', featureLevel } })
  setLevel(1)
  for (const [name, value] of Object.entries({ 'share.auto.offset.reset': 'earliest', ...options.group })) {
    broker.metadata.replay({
      type: 'ConfigRecord',
      version: 0,
      value: { resourceType: 32, resourceName: 'g', name, value },
    })
  }
  broker.registerPeer(2)
  const topicId = broker.createTopic('t', 2, { replicas: [1, 2], isr: [1] })
  const state = new FakeState()
  const letters: { range: DeadLetterRange; end: (isWritten: boolean) => void }[] = []
  const dropped: DeadLetterRange[] = []
  const stateBudget = new StateBudget(options.stateBytesMax ?? Infinity)
  const config = nodeConfig(options.broker)
  const leader: ShareLeader = new ShareLeader({
    replicas: broker.replicas,
    state,
    deadLetters: {
      isEnabled: () => options.hasDeadLetters === true,
      write: (_, range) => new Promise(end => letters.push({ range, end })),
      drop: (_key, _topic, range) => void dropped.push(range),
    },
    config: () => config,
    image: () => broker.metadata,
    clock,
    dataClock: clock,
    logger,
    pool: new BufferPool(),
    budget: broker.budget,
    stateBudget,
  })
  const disconnects: (() => Promise<void>)[] = []
  t.after(async () => {
    state.holdsWrites = false
    for (const disconnect of disconnects) await disconnect()
    assert.deepEqual([stateBudget.bytes, broker.budget.used, broker.replicas.parking.size], [0, 0, 0])
    assertNoErrors(logger.lines)
  })

  const partition = (index = 0) => broker.replicas.partitionOf('t', index)
  const batch = (length: number, header: BatchHeaderOptions = {}, valueBytes = 1) => {
    const record = { timestamp: clock.wallTime(), key: null, value: Buffer.alloc(valueBytes, length) }
    return buildBatch({ ...header, records: Array.from({ length }, () => record) })
  }
  /** Appends batches with so many records. */
  const produce = async (sizes: readonly number[], index = 0) => {
    for (const size of sizes) partition(index).appender.appendFromCoordinator(batch(size), clock.wallTime())
    await clock.settle()
  }
  /** Appends batches with their own offsets, as a follower would. */
  const copy = (...batches: Buffer[]) => {
    for (const bytes of batches)
      partition().log.append(bytes, 0, bytes.length, { origin: 'replication', leaderEpoch: 0, nowMs: 0 })
    partition().advanceHighWatermark()
  }

  const member = (memberId: string) => {
    const client = dial()
    const self = {
      client,
      epoch: 0,
      async send(more: Partial<ShareFetchRequest> = {}) {
        client.send(ShareFetch, 2, {
          ...FETCH,
          memberId,
          shareSessionEpoch: self.epoch++,
          topics: topicsOf(topicId),
          ...more,
        })
        await clock.settle()
      },
      receive: () => client.receive(ShareFetch, 2),
      /** Lets 500 ms pass. */
      async fetch(more: Partial<ShareFetchRequest> = {}) {
        await self.send(more)
        await clock.advance(FETCH.maxWaitMs)
        return summaryOf(self.receive())
      },
      async sendAcknowledge(...ranges: Range[]) {
        const topics = topicsOf(topicId, ranges)
        client.send(ShareAcknowledge, 2, {
          groupId: 'g',
          memberId,
          shareSessionEpoch: self.epoch++,
          isRenewAck: true,
          topics,
        })
        await clock.settle()
      },
      acknowledged() {
        const { errorCode, responses } = client.receive(ShareAcknowledge, 2)
        return errorName(errorCode || responses[0]!.partitions[0]!.errorCode)
      },
      async acknowledge(...ranges: Range[]) {
        await self.sendAcknowledge(...ranges)
        return self.acknowledged()
      },
      async disconnect() {
        client.transport.close(null)
        await clock.settle()
      },
    }
    disconnects.push(self.disconnect)
    return self
  }
  const lead = async (id: number) => {
    broker.changePartition('t', 0, { leader: id, isr: [id] })
    await clock.settle()
  }
  const parts = { broker, clock, logger, leader, state, stateBudget, letters, dropped, topicId }
  return { ...parts, a: member('a'), b: member('b'), member, partition, batch, produce, copy, lead, setLevel }
}
