/** A source and a target in memory, on virtual time. Tests can delay, change or fail each request. */
import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { buildEndTransactionMarker, readControlMarker } from '#protocol/records/control.js'
import { isFiller, stampForeignProducer } from '#protocol/records/foreign-producers.js'
import { readRecords } from '#protocol/records/reader.js'
import type { Api } from '#protocol/schema.js'
import { COPY_WRITER_OPTION, formatCopyWriter } from '#src/config/copy-writer.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { runMirror } from '#src/tools/mirror/mirror.js'
import { Pumps } from '#src/tools/mirror/pumps.js'
import { MirrorSession } from '#src/tools/mirror/session.js'
import { MirrorTarget } from '#src/tools/mirror/target/mirror-target.js'
import { TopicFollower } from '#src/tools/mirror/topic-follower.js'
import type { MirrorJob, MirrorSettings, MirrorStatus, PromotionJob } from '#src/tools/mirror/types.js'
import type { JobClock } from '#src/tools/transfer/clock.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { ModelCluster, ModelLog } from '../backup/model-cluster.js'
import { write } from './verifying.js'

export const STATE_TOPIC = '__ottla_mirror.m'
export const COMPACTED = { 'cleanup.policy': 'compact' }

// biome-ignore lint/suspicious/noExplicitAny: the requests and responses of all APIs
type Message = any
/** Intercepts a request. The hook can call `send` to forward the request to the cluster. */
type Hook = (send: () => Promise<Message>, request: Message) => unknown

export const failure = (code: number) => new Failure(`error ${code}`, Status.FAILED, code)
export const outage = () => new Failure('no answer', Status.UNREACHABLE)
export const fails = (error: Error) => () => Promise.reject(error)
/** Returns a hook that forwards the request, and lets `edit` change the response. */
export const edits =
  (edit: (response: Message, request: Message) => unknown): Hook =>
  async (send, request) => {
    const response = await send()
    await edit(response, request)
    return response
  }

function modelClock() {
  const clock = new VirtualClock()
  return Object.assign(clock, {
    pause(ms: number, signal?: AbortSignal): Promise<void> {
      return new Promise(resolve => {
        const end = () => {
          timer.cancel()
          signal?.removeEventListener('abort', end)
          resolve()
        }
        const timer = clock.at(clock.now() + ms, end)
        if (signal?.aborted) end()
        else signal?.addEventListener('abort', end)
      })
    },

    /** Lets time pass in steps until `work` has ended. */
    async run<T>(work: Promise<T>, stepMs = 50): Promise<T> {
      let isDone = false
      void work.catch(() => {}).then(() => (isDone = true))
      await clock.settle()
      for (let steps = 0; !isDone; steps++) {
        if (steps === 400) throw new Error('the work does not end')
        await clock.advance(stepMs)
      }
      return work
    },
  })
}

export type Model = ReturnType<typeof withHelpers>

function withHelpers(cluster: ModelCluster) {
  const calls: string[] = []
  const logOf = (topic: string, partition = 0) => cluster.topics.get(topic)!.logs[partition]!
  return Object.assign(cluster, {
    on: {} as Record<string, Hook | undefined>,
    calls,
    brokerCount: 2,
    log: logOf,

    /** Appends one batch per word to a partition. `write` in verifying.ts explains the notation. */
    write(topic: string, words: string, partition = 0): void {
      write(logOf(topic, partition), words)
    },

    /** Returns the values, markers and gaps of a partition. */
    read(topic: string, partition = 0): string {
      const words: string[] = Array(logOf(topic, partition).end).fill('_')
      for (const { bytes } of logOf(topic, partition).batches) {
        const marker = isFiller(bytes, 0) ? 'FILLER' : readControlMarker(bytes, 0)?.type
        for (const { offset, value } of readRecords(bytes, 0))
          words[offset] = marker ?? String(value && Buffer.from(value))
      }
      return words.join(' ')
    },

    count(api: string): number {
      return calls.filter(name => name === api).length
    },

    setWriter(topic: string, writer: string): void {
      cluster.topics.get(topic)!.options[COPY_WRITER_OPTION] = writer
    },

    writerOf(topic: string): string {
      return cluster.topics.get(topic)!.options[COPY_WRITER_OPTION] ?? ''
    },
  })
}

/** Returns a `ModelCluster` that can also be the target of a mirror. */
function modelOn(clock: JobClock): Model {
  const model = withHelpers(new ModelCluster())
  const own = handlersOf(model)
  const plain = model.client.toAny.bind(model.client)
  const answer = async (api: Api, request: Message) => {
    // Advance the virtual clock. The mirror repeats this request while it waits for transactions to end, and would
    // otherwise never reach its deadline.
    if (api.name === 'ListTransactions') await clock.pause(10)
    if (!api.name.startsWith('MirrorFetch')) return own[api.name]?.(request) ?? plain(api, request)
    const response: Message = await plain({ ...api, name: 'Fetch' }, request)
    const parts = response.responses.flatMap((one: Message) => one.partitions)
    if (parts.every((one: Message) => !one.errorCode && !one.records?.length)) await clock.pause(request.maxWaitMs)
    return response
  }
  const send = async (api: Api, request: Message) => {
    const name = api.name.replace('ByName', '')
    model.calls.push(name)
    const hook = model.on[name] ?? model.on.all
    return hook === undefined ? answer(api, request) : hook(() => answer(api, request), request)
  }
  const to = (_: unknown, api: Api, request: Message) => send(api, request)
  const routes = { toAny: send, toBroker: to, toAddress: to, toCoordinator: to, toController: to }
  Object.assign(model.client, routes, { withTag: () => model.client })

  return model
}

function handlersOf(model: Model): Record<string, (request: Message) => object> {
  return {
    DescribeCluster: () => ({ errorCode: 0, brokers: Array(model.brokerCount).fill({}) }),
    CreateTopics: ({ topics: [{ name, numPartitions, configs }] }) => {
      if (model.topics.has(name)) return { topics: [{ errorCode: ErrorCode.TOPIC_ALREADY_EXISTS }] }
      model.create(name, numPartitions, Object.fromEntries(configs.map((one: Message) => [one.name, one.value])))
      return { topics: [{ errorCode: 0, topicId: model.topics.get(name)!.id }] }
    },
    CreatePartitions: ({ topics: [{ name, count }] }) => {
      for (const { logs } = model.topics.get(name)!; logs.length < count;) logs.push(new ModelLog())
      return {}
    },
    IncrementalAlterConfigs: ({ resources }) => {
      for (const { resourceName, configs } of resources) {
        const { options } = model.topics.get(resourceName)!
        for (const { name, value } of configs) {
          if (value) options[name] = value
          else delete options[name]
        }
      }
      return { responses: [{ errorCode: 0 }] }
    },
    OffsetFetch: request => {
      const asked = request.groups ?? [request]
      const groups = asked.map(({ groupId }: Message) => ({
        groupId,
        errorCode: 0,
        topics: (model.groups.get(groupId) ?? []).map(({ topic, partition, offset, metadata }) => ({
          name: topic,
          partitions: [{ partitionIndex: partition, committedOffset: offset, metadata, errorCode: 0 }],
        })),
      }))
      return { ...groups[0], groups }
    },
    OffsetCommit: ({ groupId, topics: [{ name: topic, partitions }] }) => {
      const offsets = partitions.map((one: Message) => {
        return { topic, partition: one.partitionIndex, offset: one.committedOffset, metadata: one.committedMetadata }
      })
      return model.groups.set(groupId, offsets)
    },
    DescribeGroups: () => ({ groups: [{ errorCode: 0, groupState: 'Dead', members: [] }] }),
    DeleteGroups: ({ groupsNames: [name] }) => ({ isDeleted: model.groups.delete(name) }),
    WriteCopies: ({ copies: { writer, writes } }) => ({
      copies: { errorCode: 0, results: writes.map((one: Message) => writeCopy(model, writer, one)) },
    }),
  }
}

function writeCopy(
  model: ModelCluster,
  writer: string,
  { topicId, partition, afterOffset, startOffset, abortsOpen, records }: Message,
) {
  const topic = [...model.topics.values()].find(({ id }) => id === topicId)
  if (topic === undefined) return { errorCode: ErrorCode.UNKNOWN_TOPIC_ID, leaderEpoch: 0 }
  if (topic.options[COPY_WRITER_OPTION] !== writer) return { errorCode: ErrorCode.PRODUCER_FENCED, leaderEpoch: 0 }
  const log = topic.logs[partition]!
  if (afterOffset > log.end) return { errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, leaderEpoch: 0 }
  for (const at of batch.batchPositions(records)) {
    const bytes = Buffer.from(records.subarray(at, at + batch.sizeInBytes(records, at)))
    if (batch.baseOffset(bytes, 0) < log.end) continue
    log.end = batch.baseOffset(bytes, 0)
    stampForeignProducer(bytes, 0)
    log.append(bytes)
  }
  const marker = { type: 'ABORT', producerEpoch: 0, coordinatorEpoch: 0, timestamp: 1 } as const
  for (const producerId of abortsOpen ? log.open.keys() : [])
    log.append(buildEndTransactionMarker({ ...marker, producerId }))
  log.start = Math.max(log.start, Math.min(startOffset, log.end))
  const open = [...log.open].map(([producerId, firstOffset]) => ({ producerId, producerEpoch: 0, firstOffset }))
  return { errorCode: 0, leaderEpoch: 0, startOffset: log.start, endOffset: log.end, open }
}

/** A source and a target cluster in memory. The source has topic 't', whose records are passed to the constructor. */
export class Models {
  readonly clock = modelClock()
  readonly source = modelOn(this.clock)
  readonly target = Object.assign(modelOn(this.clock), { clusterId: 'target' })
  readonly said: string[] = []
  readonly job: { -readonly [Key in keyof MirrorJob]: MirrorJob[Key] }
  status: MirrorStatus | null = null
  #epoch = 0

  constructor(words = 'a', options: Record<string, string> = {}, changes: Partial<MirrorSettings> = {}) {
    this.source.create('t', 1, { ...options })
    this.source.write('t', words)
    const copies = { copiesGroups: true, copiesSchemas: false, copiesAcls: false }
    const selection = { topics: [], exclude: [] }
    this.job = {
      ...{ name: 'm', source: { client: this.source.client, registry: null }, target: this.target.client },
      settings: { source: 's:1', selection, replicationFactor: null, ...copies, ...changes },
      ...{ bytesPerSecond: Infinity, clock: this.clock, signal: new AbortController().signal },
      say: (kind, text) => void this.said.push(`${kind}: ${text}`),
      onStatus: status => void (this.status = status),
    }
  }

  /** Opens the mirror's stored state in the target, as a starting mirror does, but starts no background tasks. */
  async open(syncAcls = async () => {}) {
    const { job, clock } = this
    const writer = { kind: 'mirror', epoch: ++this.#epoch, nonce: 'n', name: 'm' } as const
    if (!this.target.topics.has(STATE_TOPIC)) this.target.create(STATE_TOPIC, 2)
    this.target.setWriter(STATE_TOPIC, formatCopyWriter(writer))
    const stored = await MirrorTarget.open(job.target, writer, job.signal, clock)
    const session = new MirrorSession(job, stored, new AbortController())
    const origin = { clusterId: 'model', traits: {}, settings: job.settings, startedMs: 0, readsRegistry: false }
    await stored.update(() => ({ origin }))
    const topics = new TopicFollower(session, syncAcls)
    await topics.resume()
    const pumps = new Pumps(session, topics)
    /** Syncs the topics once, and starts the loops that copy their records. */
    const pump = async () => {
      await topics.sync()
      session.repeat('pumps', 100, async () => pumps.startLoops())
      await clock.advance(10)
    }
    const logOf = (topic = 't', partition = 0) => session.topics.get(topic)![partition]!
    const { source, target } = this
    return { source, target, clock, session, stored, state: stored.state, topics, pumps, pump, logOf }
  }

  /** Runs a complete mirror for `ms`. Once the mirror has ended, `ended` is its error message or 'stopped'. */
  async start(ms = 300) {
    const stopping = new AbortController()
    const stop = () => {
      stopping.abort()
      return this.clock.run(running)
    }
    const mirror = { ended: null as string | null, stop }
    const running = runMirror({ ...this.job, signal: stopping.signal }).then(
      () => (mirror.ended = 'stopped'),
      (error: Error) => (mirror.ended = error.message),
    )
    await this.clock.advance(ms)
    return mirror
  }

  promotion(changes: Partial<PromotionJob> = {}): PromotionJob {
    const { name, target, clock, signal, say, source } = this.job
    const choices = { waitMs: null, acceptsUnfinished: false, isDryRun: false, confirm: async () => {} }
    return { name, target, clock, signal, say, openSource: async () => source, ...choices, ...changes }
  }
}
