import type { TestContext } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { Api } from '#protocol/schema.js'
import { type EmbeddedBroker, type StartBrokerOptions, startBroker } from '#src/index.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import { runMirror } from '#src/tools/mirror/mirror.js'
import { promoteMirror } from '#src/tools/mirror/promote.js'
import type { MirrorSettings, MirrorStatus, PromotionJob } from '#src/tools/mirror/types.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { startProducer, type TransactionalProducer } from '../../../support/transactional-producer.js'
import { until } from '../../../support/wait.js'
import { Relay } from './relay.js'

const options = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 }

/** The committed records of a topic, such as '0:key=value'. */
export async function readRecords(kafka: Pick<EmbeddedBroker, 'records'>, topic: string): Promise<string[]> {
  const records = await kafka.records(topic, { timeout: '60s', metadata: true })
  return records.map(({ offset, key, value }) => `${offset}:${key === null ? '' : `${key}=`}${value}`)
}

/** Starts a source and a target. All that it starts ends with the test. */
export async function startPair(context: TestContext, ofSource: StartBrokerOptions, ofTarget: StartBrokerOptions = {}) {
  const source = await startBroker({ options, ...ofSource })
  const target = await startBroker({ options, ...ofTarget })
  const cleanUps: (() => unknown)[] = [() => source.close(), () => target.close()]
  context.after(async () => {
    for (const cleanUp of cleanUps.reverse()) await cleanUp()
  })
  const connect = async (bootstrapServer: string) => {
    const client = await clientOf(bootstrapServer)
    cleanUps.push(() => client.close())
    return client
  }
  /** The mirror gets nothing of these topics, and so cannot take a checkpoint. */
  const blocked = new Set<string>()
  /** The topics of each fetch of the mirror, joined by commas. */
  const fetches = new Set<string>()

  const relay = new Relay()
  /** A test can add to `skippedMs` to move the clock forward, so that the mirror's timeouts expire at once. */
  const clock = { ...REAL_TIME, skippedMs: 0, now: (): number => REAL_TIME.now() + clock.skippedMs }
  const connectSource = async () => relay.attach(await connect(source.bootstrapServers))

  async function start(changes: Partial<MirrorSettings> = {}) {
    const client = await connectSource()
    const toLeader = client.toLeader.bind(client)
    Object.assign(client, {
      async toLeader(led: never, api: Api, request: { topics: { topic?: string; name?: string }[] }) {
        const isBlocked = ({ topic, name }: (typeof request.topics)[number]) => blocked.has(topic ?? name!)
        const topics = api.name === 'MirrorFetch' ? request.topics.filter(one => !isBlocked(one)) : request.topics
        if (api.name === 'MirrorFetch') fetches.add(String(topics.map(one => one.topic)))
        const response = await toLeader(led, api, { ...request, topics } as never)
        if (topics.some(isBlocked)) throw new Failure('blocked', Status.UNREACHABLE, ErrorCode.NETWORK_EXCEPTION)
        return response
      },
    })
    const stopping = new AbortController()
    const settings = {
      selection: { topics: [], exclude: [] },
      copiesGroups: true,
      copiesSchemas: true,
      copiesAcls: false,
    }
    let [status, failure]: [MirrorStatus | null, Error | null] = [null, null]
    const said: string[] = []
    const ended = runMirror({
      name: 'default',
      source: { client, registry: null },
      target: await connect(target.bootstrapServers),
      settings: { source: source.bootstrapServers, replicationFactor: null, ...settings, ...changes },
      bytesPerSecond: Infinity,
      clock,
      signal: stopping.signal,
      say: (_, text) => void said.push(text),
      onStatus: latest => {
        status = latest
      },
    }).catch((error: Error) => (failure = error))
    const stop = () => {
      stopping.abort()
      return ended
    }
    cleanUps.push(stop)
    const reaches = async (isDone: (status: MirrorStatus) => boolean) => {
      const read = () => (failure === null ? status : Promise.reject(failure))
      return (await until(read, one => one !== null && isDone(one), { what: String(isDone), pause: 10 }))!
    }
    /** Waits for a checkpoint that begins after this call. */
    const settled = () => {
      const nowMs = Date.now()
      return reaches(one => one.checkpointMs! > nowMs && one.state === 'following' && one.lagRecords === 0)
    }
    const says = (pattern: RegExp) => {
      const read = () => (failure === null ? said : Promise.reject(failure))
      return until(read, texts => texts.some(text => pattern.test(text)), { what: String(pattern), pause: 10 })
    }
    return { ended, stop, reaches, settled, says }
  }

  /** Starts a mirror, and returns it when it has caught up. */
  async function follow(changes: Partial<MirrorSettings> = {}) {
    const mirror = await start(changes)
    await mirror.settled()
    return mirror
  }

  /** Runs a mirror until it has caught up, and stops it. */
  async function copyOnce(): Promise<void> {
    await (await follow()).stop()
  }

  /** Returns an initialized transactional producer of the source. */
  function transact(): Promise<TransactionalProducer> {
    return startProducer(() => source.brokers, 'p', 2)
  }

  async function promote(changes: Partial<PromotionJob> = {}) {
    return promoteMirror({
      name: 'default',
      target: await connect(target.bootstrapServers),
      openSource: async () => ({ client: await connectSource(), registry: null }),
      waitMs: 60_000,
      acceptsUnfinished: false,
      isDryRun: false,
      clock: REAL_TIME,
      signal: new AbortController().signal,
      say: () => {},
      confirm: async () => {},
      ...changes,
    })
  }
  return { source, target, relay, clock, blocked, fetches, connect, start, follow, copyOnce, transact, promote }
}
