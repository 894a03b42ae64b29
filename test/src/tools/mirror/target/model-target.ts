/**
 * A target cluster in memory. It accepts mirrored batches, configs and offsets.
 * `ModelCluster` handles other requests.
 */
import { ErrorCode } from '#protocol/errors.js'
import type { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import type { OffsetCommit } from '#protocol/messages/offset-commit.js'
import type { OffsetDelete } from '#protocol/messages/offset-delete.js'
import * as batch from '#protocol/records/batch.js'
import type { Api, RequestOf } from '#protocol/schema.js'
import { COPY_WRITER_OPTION, type CopyWriter, formatCopyWriter } from '#src/config/copy-writer.js'
import { refusal } from '#src/kafka-client/failure.js'
import { MirrorTarget } from '#src/tools/mirror/target/mirror-target.js'
import type { OffsetRow } from '#src/tools/mirror/target/state.js'
import { listBatches } from '../../../../support/copied-batches.js'
import { ModelCluster, type ModelLog } from '../../backup/model-cluster.js'

export const STATE_TOPIC = '__ottla_mirror.m'
export const TOPIC_ROW = { sourceId: 'source', isUnfinished: false, leftOutSinceMs: null, options: {} }

interface Write {
  readonly topicId: string
  readonly partition: number
  readonly afterOffset: number
  readonly startOffset: number
  readonly abortsOpen: boolean
  readonly records: Uint8Array
}

export function offsetRow(group: string, offset: number, rest: Partial<OffsetRow> = {}): OffsetRow {
  const row = { group, type: 'classic', topic: 't', partition: 0, metadata: '', goneSinceMs: null }
  return { ...row, offset, highest: offset, ...rest }
}

export class ModelTarget {
  readonly cluster = new ModelCluster()
  readonly client = this.cluster.client
  readonly clock = { now: () => this.now, wallTime: () => this.now, pause: async () => {} }
  readonly writes: Write[] = []
  /** The group id of each request that has changed committed offsets or group configs. */
  readonly changed: string[] = []
  readonly activeGroups = new Set<string>()
  /** Returns the error code with which the target answers a request about a group. */
  refuses: (api: string, group: string) => number = () => ErrorCode.NONE
  now = 0
  #epoch = 0

  constructor() {
    const { cluster, client } = this
    const send = client.toAny as (api: Api, request: object) => Promise<unknown>
    const own = this.#handlers
    const respond = async (api: Api, request: never) => {
      if (own[api.name] === undefined) return send(api, request)
      await cluster.before(api.name)
      return own[api.name]!(request)
    }
    const toOne = (_: unknown, api: Api, request: never) => respond(api, request)
    const toCoordinator = async (group: string, api: Api, request: never) => {
      const isBusy = api.name === 'OffsetCommit' && this.activeGroups.has(group)
      const errorCode = isBusy ? ErrorCode.UNKNOWN_MEMBER_ID : this.refuses(api.name, group)
      if (errorCode !== ErrorCode.NONE) throw refusal({ errorCode }, `group '${group}'`)
      if (!cluster.groups.has(group)) cluster.groups.set(group, [])
      return respond(api, request)
    }
    Object.assign(client, { toAny: respond, toBroker: toOne, toAddress: toOne, toCoordinator, withTag: () => client })
    this.create(STATE_TOPIC, 2)
  }

  create(name: string, partitions = 1, writer = 'mirror:0:n:m'): ModelLog[] {
    return this.cluster.create(name, partitions, { [COPY_WRITER_OPTION]: writer })
  }

  log(topic: string, partition = 0): ModelLog {
    return this.cluster.topics.get(topic)!.logs[partition]!
  }

  list(topic: string, partition = 0): string {
    return listBatches(Buffer.concat(this.log(topic, partition).batches.map(({ bytes }) => bytes))).join()
  }

  /**
   * Opens the target as a new mirror process would. That process becomes the only allowed writer of the topic that
   * holds the mirror's state.
   */
  open(kind: CopyWriter['kind'] = 'mirror'): Promise<MirrorTarget> {
    const writer = { kind, epoch: ++this.#epoch, nonce: 'n', name: 'm' }
    this.cluster.topics.get(STATE_TOPIC)!.options[COPY_WRITER_OPTION] = formatCopyWriter(writer)
    return MirrorTarget.open(this.client, writer, new AbortController().signal, this.clock)
  }

  get #handlers(): Record<string, (request: never) => unknown> {
    const { groups, topics } = this.cluster
    const without = (group: string, topic: string, partition: number) =>
      groups.get(group)!.filter(one => one.topic !== topic || one.partition !== partition)
    return {
      WriteCopies: ({ copies }: { copies: { writes: Write[] } }) => ({
        copies: { errorCode: 0, results: copies.writes.map(write => this.#write(write)) },
      }),
      IncrementalAlterConfigs: ({ resources }: RequestOf<typeof IncrementalAlterConfigs>) => ({
        responses: resources.map(({ resourceName, configs }) => {
          const options = topics.get(resourceName)?.options
          if (options) for (const { name, value } of configs) options[name] = value!
          else this.changed.push(`${resourceName} ${configs.map(({ name, value }) => `${name}=${value}`)}`)
          return { resourceName, errorCode: this.refuses('IncrementalAlterConfigs', resourceName) }
        }),
      }),
      OffsetCommit: ({ groupId, topics }: RequestOf<typeof OffsetCommit>) => {
        this.changed.push(groupId)
        for (const { name: topic, partitions } of topics) {
          for (const { partitionIndex: partition, committedOffset: offset } of partitions) {
            const one = { topic: topic!, partition, offset: Number(offset), leaderEpoch: -1, metadata: '' }
            groups.set(groupId, [...without(groupId, topic!, partition), one])
          }
        }
      },
      OffsetDelete: ({ groupId, topics }: RequestOf<typeof OffsetDelete>) => {
        for (const { name, partitions } of topics) {
          for (const { partitionIndex } of partitions) groups.set(groupId, without(groupId, name, partitionIndex))
        }
      },
      DescribeGroups: ({ groups: [id] }: { groups: string[] }) => {
        const members = this.activeGroups.has(id!) ? [{ clientHost: '' }] : []
        return { groups: [{ groupState: 'Stable', members }] }
      },
    }
  }

  #write(write: Write) {
    const { topicId, partition, afterOffset, startOffset, records } = write
    const log = [...this.cluster.topics.values()].find(({ id }) => id === topicId)!.logs[partition]!
    this.writes.push(write)
    if (afterOffset > log.end) return { errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, leaderEpoch: 0 }
    for (const at of batch.batchPositions(records)) {
      if (batch.baseOffset(records, at) < log.end) continue
      log.end = batch.lastOffset(records, at) + 1
      log.batches.push({ bytes: Buffer.from(records.subarray(at, at + batch.sizeInBytes(records, at))), end: log.end })
    }
    log.start = Math.max(log.start, Math.min(startOffset, log.end))
    return { errorCode: 0, leaderEpoch: 0, startOffset: log.start, endOffset: log.end, open: [] }
  }
}
