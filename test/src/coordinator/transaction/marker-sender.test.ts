import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { WriteTxnMarkersRequest } from '#protocol/messages/write-txn-markers.js'
import { LeaderQueue } from '#src/coordinator/transaction/leader-queue.js'
import type { MarkerOrder } from '#src/coordinator/transaction/marker-order.js'
import { createMarkerSender } from '#src/coordinator/transaction/marker-sender.js'
import type { BrokerClients } from '#src/peers/broker-clients.js'
import { pauseUntil } from '#src/runtime/pause.js'
import { ClusterMetadata } from '../../../support/cluster-metadata.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { SeededRandom } from '../../../support/random.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

/** Brokers that write every marker, unless the test says otherwise. */
class Brokers {
  /** Requests as text: `2: 7 t-0 t-1` is a marker of producer 7 for two partitions that broker 2 leads. */
  readonly requests: string[] = []
  /** Error codes by broker and partition: `2 t-0`. */
  readonly codes = new Map<string, ErrorCode>()
  /** Brokers that do not respond until the test calls `respond`. */
  readonly slow = new Set<number>()
  readonly unreachable = new Set<number>()
  onMarker: (partition: string, marker: WriteTxnMarkersRequest['markers'][number]) => void = () => {}
  /** The partitions that brokers leave out of their responses, with names such as `t-0`. */
  readonly omitted = new Set<string>()
  readonly #waiting: { readonly nodeId: number; readonly respond: () => void }[] = []

  readonly clients = {
    call: (nodeId: number, _api: unknown, _minVersion: number, request: WriteTxnMarkersRequest) =>
      new Promise((resolve, reject) => {
        this.requests.push(`${nodeId}: ${request.markers.map(textOf).join(', ')}`)
        const respond = () => {
          if (this.unreachable.has(nodeId)) reject(new Error(`broker ${nodeId} is not reachable`))
          else resolve(this.#respondTo(nodeId, request))
        }
        if (this.slow.has(nodeId)) this.#waiting.push({ nodeId, respond })
        else respond()
      }),
    close: () => {},
  } as unknown as BrokerClients

  /** Responds to the waiting requests of a broker. */
  respond(nodeId: number): void {
    for (const each of this.#waiting.splice(0)) {
      if (each.nodeId === nodeId) each.respond()
      else this.#waiting.push(each)
    }
  }

  takeRequests(): string[] {
    return this.requests.splice(0)
  }

  /** As in Kafka, in any order and with one result for each producer. */
  #respondTo(nodeId: number, { markers }: WriteTxnMarkersRequest) {
    const producers = new Map<number, { name: string; partitions: object[] }[]>()
    for (const marker of markers) {
      const topics = marker.topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.flatMap(partitionIndex => {
          if (this.omitted.has(`${name}-${partitionIndex}`)) return []
          const errorCode = this.codes.get(`${nodeId} ${name}-${partitionIndex}`) ?? ErrorCode.NONE
          if (errorCode === ErrorCode.NONE) this.onMarker(`${name}-${partitionIndex}`, marker)
          return [{ partitionIndex, errorCode }]
        }),
      }))
      producers.set(marker.producerId, [...topics, ...(producers.get(marker.producerId) ?? [])])
    }
    return { markers: [...producers].reverse().map(([producerId, topics]) => ({ producerId, topics })) }
  }
}

function textOf({ producerId, topics }: WriteTxnMarkersRequest['markers'][number]): string {
  const partitions = topics.flatMap(({ name, partitionIndexes }) => partitionIndexes.map(index => `${name}-${index}`))
  return [producerId, ...partitions].join(' ')
}

function order(producerId: number, partitions: readonly number[], options: Partial<MarkerOrder> = {}): MarkerOrder {
  return {
    transactionalId: `id-${producerId}`,
    producerId,
    producerEpoch: 4,
    isCommit: true,
    coordinatorPartition: 0,
    coordinatorEpoch: 9,
    transactionVersion: 2,
    topics: [{ name: 't', partitions }],
    ...options,
  }
}

/** Topic `t` with its partitions 0, 1 and 2 on brokers 1, 2 and 3. */
function begin() {
  const clock = new VirtualClock()
  const metadata = new ClusterMetadata()
  for (const id of [1, 2, 3]) metadata.register(id)
  metadata.createTopic('t', [1, 2, 3])
  const brokers = new Brokers()
  const logger = keepingLogger()
  const image = { reads: 0 }
  const readImage = () => {
    image.reads++
    return metadata.image
  }
  const sender = createMarkerSender({ clients: brokers.clients, image: readImage, clock, logger })
  metadata.subscribers.push(sender)
  const send = (producerId: number, partitions: readonly number[], options: Partial<MarkerOrder> = {}) => {
    const outcome: { isWritten: boolean | null } = { isWritten: null }
    void sender.send(order(producerId, partitions, options)).then(isWritten => (outcome.isWritten = isWritten))
    return outcome
  }
  return { clock, metadata, image, brokers, logger, sender, send }
}

test('each leader gets one request with its partitions', async () => {
  const { clock, metadata, brokers, send } = begin()
  metadata.createTopic('u', [2])
  const topics = [
    { name: 't', partitions: [0, 1, 2] },
    { name: 'u', partitions: [0] },
  ]
  const outcome = send(7, [], { topics })
  await clock.settle()
  assert.deepEqual(brokers.takeRequests(), ['1: 7 t-0', '2: 7 t-1 u-0', '3: 7 t-2'])
  assert.deepEqual([outcome.isWritten, clock.timerCount], [true, 0])
})

test('the request contains the decision and the epochs', async () => {
  const { clock, brokers, send } = begin()
  const markers: object[] = []
  brokers.onMarker = (_, marker) => markers.push(marker)
  send(7, [1], { isCommit: false, transactionVersion: 1 })
  await clock.settle()
  const topics = [{ name: 't', partitionIndexes: [1] }]
  const epochs = { producerEpoch: 4, coordinatorEpoch: 9, transactionVersion: 1 }
  assert.deepEqual(markers, [{ producerId: 7, transactionResult: false, topics, ...epochs }])
})

test('orders of the same moment are sent together, without waiting for the event loop', async () => {
  const { brokers, send } = begin()
  const outcomes = [1, 2, 3].map(producerId => send(producerId, [1]))
  // A few promises later, in the same turn.
  for (let i = 0; i < 10; i++) await Promise.resolve()
  assert.deepEqual(brokers.requests, ['2: 1 t-1, 2 t-1, 3 t-1'])
  assert.ok(outcomes.every(({ isWritten }) => isWritten))
})

test('many orders of the same moment cause one pass over the queues', async t => {
  const { clock, brokers, send } = begin()
  brokers.slow.add(2)
  const passes = t.mock.method(LeaderQueue.prototype, 'takeRequest')
  for (const producerId of [1, 2, 3]) send(producerId, [1])
  await clock.settle()
  assert.equal(passes.mock.callCount(), 1)
})

test('orders that arrive during a request form the next one, and other brokers do not wait', async () => {
  const { clock, brokers, send } = begin()
  brokers.slow.add(2)
  send(1, [1])
  await clock.settle()
  const later = [send(2, [1]), send(3, [1, 2])]
  await clock.settle()
  assert.deepEqual(brokers.takeRequests(), ['2: 1 t-1', '3: 3 t-2'])
  brokers.respond(2)
  await clock.settle()
  assert.deepEqual(brokers.takeRequests(), ['2: 2 t-1, 3 t-1'])
  assert.deepEqual(later, [{ isWritten: null }, { isWritten: null }])
  brokers.respond(2)
  await clock.settle()
  assert.deepEqual(later, [{ isWritten: true }, { isWritten: true }])
})

test('only refused partitions are sent again, after growing pauses', async () => {
  const { clock, metadata, brokers, send } = begin()
  metadata.createTopic('u', [2, 2])
  brokers.codes.set('2 u-1', ErrorCode.NOT_ENOUGH_REPLICAS)
  const outcome = send(7, [], { topics: [{ name: 'u', partitions: [0, 1] }] })
  await clock.settle()
  assert.deepEqual(brokers.takeRequests(), ['2: 7 u-0 u-1'])
  const sentAt: number[] = []
  for (let ms = 10; ms <= 4000; ms += 10) {
    await clock.advance(10)
    for (const request of brokers.takeRequests()) {
      assert.equal(request, '2: 7 u-1')
      sentAt.push(ms)
    }
  }
  assert.deepEqual(sentAt, [10, 30, 70, 150, 310, 630, 1270, 2270, 3270])
  brokers.codes.clear()
  await clock.advance(1000)
  assert.deepEqual([outcome.isWritten, clock.timerCount], [true, 0])
})

test('a partition that is refused for long does not delay others of the same leader', async () => {
  const { clock, metadata, brokers, send } = begin()
  metadata.createTopic('u', [2])
  brokers.codes.set('2 u-0', ErrorCode.NOT_ENOUGH_REPLICAS)
  send(7, [], { topics: [{ name: 'u', partitions: [0] }] })
  await clock.advance(5000)
  brokers.takeRequests()
  const outcome = send(8, [1])
  await clock.settle()
  assert.deepEqual([brokers.takeRequests(), outcome.isWritten], [['2: 8 t-1'], true])
})

for (const code of ['UNKNOWN_TOPIC_OR_PARTITION', 'REQUEST_TIMED_OUT', 'CLUSTER_AUTHORIZATION_FAILED'] as const) {
  test(`${code} is retried`, async () => {
    const { clock, brokers, send } = begin()
    brokers.codes.set('2 t-1', ErrorCode[code])
    const outcome = send(7, [1])
    await clock.advance(100)
    assert.equal(outcome.isWritten, null)
    brokers.codes.clear()
    await clock.advance(100)
    assert.equal(outcome.isWritten, true)
  })
}

test('each partition is judged by its own result, and one without a result is sent again', async () => {
  const { clock, metadata, brokers, send } = begin()
  for (const name of ['u', 'v', 'w']) metadata.createTopic(name, [2, 2])
  brokers.codes.set('2 v-0', ErrorCode.NOT_ENOUGH_REPLICAS)
  brokers.omitted.add('w-1')
  const outcome = send(7, [], { topics: ['u', 'v', 'w'].map(name => ({ name, partitions: [0, 1] })) })
  await clock.advance(10)
  assert.deepEqual([brokers.requests.slice(1), outcome.isWritten], [['2: 7 v-0 w-1'], null])
})

test('the results of a topic may be spread over several entries of the response', async () => {
  const { clock, metadata, brokers, send } = begin()
  metadata.createTopic('u', [2, 2])
  const outcomes = [0, 1].map(partition => send(7, [], { topics: [{ name: 'u', partitions: [partition] }] }))
  await clock.settle()
  assert.deepEqual(brokers.requests, ['2: 7 u-0, 7 u-1'])
  assert.deepEqual(outcomes, [{ isWritten: true }, { isWritten: true }])
})

test('a refusal is logged once for each topic, and the eighth in a row is a warning', async () => {
  const { clock, metadata, brokers, logger, send } = begin()
  metadata.createTopic('u', [2, 2, 2])
  for (const partition of [1, 2]) brokers.codes.set(`2 u-${partition}`, ErrorCode.NOT_ENOUGH_REPLICAS)
  send(6, [0])
  send(7, [], { topics: [{ name: 'u', partitions: [0, 1, 2] }] })
  await clock.advance(1270)
  const fields = { brokerId: 2, partition: 'u-1', error: 'NOT_ENOUGH_REPLICAS' }
  assert.deepEqual(
    logger.lines.map(line => [line.level, line.fields]),
    [...Array(7).fill(['debug', fields]), ['warn', { ...fields, transactions: 1 }]],
  )
  const warnings = () => logger.lines.filter(({ level }) => level === 'warn').length
  await clock.advance(59_999)
  assert.equal(warnings(), 1)
  await clock.advance(1)
  assert.equal(warnings(), 2)
})

test('a broker that does not respond gets growing pauses, which are short again after a response', async () => {
  const { clock, brokers, send } = begin()
  for (const producerId of [7, 8]) {
    brokers.unreachable.add(2)
    send(producerId, [1])
    const sentAt: number[] = []
    for (let ms = 0; ms <= 70; ms += 10) {
      await clock.advance(ms === 0 ? 0 : 10)
      if (brokers.takeRequests().length > 0) sentAt.push(ms)
    }
    assert.deepEqual(sentAt, [0, 10, 30, 70])
    brokers.unreachable.clear()
    await clock.advance(80)
  }
})

test('a marker that the former leader refuses goes to the new leader without a pause', async () => {
  const { clock, metadata, brokers, send } = begin()
  brokers.slow.add(2)
  brokers.codes.set('2 t-1', ErrorCode.NOT_LEADER_OR_FOLLOWER)
  const outcome = send(7, [1])
  await clock.settle()
  metadata.elect('t', 1, 3)
  brokers.respond(2)
  await clock.settle()
  assert.deepEqual([brokers.requests, outcome.isWritten], [['2: 7 t-1', '3: 7 t-1'], true])
})

test('waiting markers are not searched when the metadata changes without moving their leader', async () => {
  const { clock, metadata, brokers, sender, send, image } = begin()
  brokers.unreachable.add(2)
  send(7, [1])
  await clock.settle()
  image.reads = 0
  metadata.createTopic('u', [2])
  metadata.elect('t', 1, 2)
  metadata.elect('t', 0, 3)
  sender.forget(0)
  metadata.elect('t', 1, 3)
  assert.equal(image.reads, 0)
})

test('a late answer about a forgotten order is ignored', async () => {
  const { clock, brokers, logger, sender, send } = begin()
  brokers.slow.add(2)
  brokers.codes.set('2 t-1', ErrorCode.NOT_ENOUGH_REPLICAS)
  send(7, [1])
  await clock.settle()
  sender.forget(0)
  brokers.respond(2)
  await clock.settle()
  assert.deepEqual([logger.lines, clock.timerCount], [[], 0])
})

test('a forgotten order is not queued again when its leader changes or its request fails', async t => {
  const { clock, metadata, brokers, sender, send } = begin()
  brokers.slow.add(2)
  brokers.unreachable.add(2)
  send(1, [1])
  await clock.settle()
  send(2, [1])
  brokers.slow.add(1)
  send(3, [0], { coordinatorPartition: 6 })
  sender.forget(0)
  const queued = t.mock.method(LeaderQueue.prototype, 'add')
  metadata.elect('t', 1, 3)
  brokers.respond(2)
  await clock.settle()
  assert.equal(queued.mock.callCount(), 0)
})

test('a request that fails after close leaves no timer and no line in the log', async () => {
  const { clock, brokers, logger, sender, send } = begin()
  brokers.slow.add(2)
  brokers.unreachable.add(2)
  send(7, [1])
  await clock.settle()
  sender.close()
  brokers.respond(2)
  await clock.settle()
  assert.deepEqual([logger.lines, clock.timerCount], [[], 0])
})

test('close cancels the pauses before retries', async () => {
  const { clock, brokers, sender, send } = begin()
  brokers.unreachable.add(2)
  send(7, [1])
  await clock.settle()
  assert.equal(clock.timerCount, 1)
  sender.close()
  assert.equal(clock.timerCount, 0)
})

test('a partition without support for transactions needs no marker', async () => {
  const { clock, brokers, send } = begin()
  brokers.codes.set('2 t-1', ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT)
  const outcome = send(7, [0, 1])
  await clock.settle()
  assert.deepEqual([outcome.isWritten, brokers.requests.length], [true, 2])
})

test('a new leader gets the markers as soon as it is known', async () => {
  const { clock, metadata, brokers, send } = begin()
  brokers.codes.set('2 t-1', ErrorCode.NOT_LEADER_OR_FOLLOWER)
  const outcome = send(7, [0, 1])
  await clock.advance(1000)
  brokers.takeRequests()
  metadata.elect('t', 1, 3)
  await clock.settle()
  assert.deepEqual([brokers.takeRequests(), outcome.isWritten], [['3: 7 t-1'], true])
})

test('markers for a broker that does not respond move with the leadership, also those that wait behind them', async () => {
  const { clock, metadata, brokers, send } = begin()
  brokers.slow.add(2)
  const outcomes = [send(1, [1])]
  await clock.settle()
  outcomes.push(send(2, [1]))
  await clock.settle()
  metadata.elect('t', 1, 3)
  await clock.settle()
  assert.deepEqual(brokers.takeRequests(), ['2: 1 t-1', '3: 2 t-1'])
  brokers.unreachable.add(2)
  brokers.respond(2)
  await clock.settle()
  assert.deepEqual(brokers.takeRequests(), ['3: 1 t-1'])
  assert.deepEqual(outcomes, [{ isWritten: true }, { isWritten: true }])
})

test('partitions without a leader wait for one', async () => {
  const { clock, metadata, brokers, send } = begin()
  metadata.elect('t', 1, -1)
  const outcome = send(7, [1])
  await clock.advance(60_000)
  assert.deepEqual([brokers.takeRequests(), clock.timerCount], [[], 0])
  metadata.elect('t', 1, 1)
  await clock.settle()
  assert.deepEqual([brokers.takeRequests(), outcome.isWritten], [['1: 7 t-1'], true])
})

test('an unreachable broker is tried again for ever, with one warning a minute', async () => {
  const { clock, brokers, logger, send } = begin()
  brokers.unreachable.add(2)
  const outcomes = Array.from({ length: 100 }, (_, producerId) => send(producerId, [1]))
  await clock.advance(599_000)
  // The pause is one second.
  assert.ok(brokers.requests.length > 595 && brokers.requests.length < 610, `${brokers.requests.length} requests`)
  const warnings = logger.lines.filter(({ level }) => level !== 'debug')
  assert.equal(warnings.length, 10)
  assert.deepEqual(warnings[0]!.fields, { brokerId: 2, error: 'broker 2 is not reachable', transactions: 100 })
  brokers.unreachable.clear()
  await clock.advance(1000)
  assert.ok(outcomes.every(({ isWritten }) => isWritten))
})

test('a broker that registers again gets the markers at once', async () => {
  const { clock, metadata, brokers, send } = begin()
  brokers.unreachable.add(2)
  const outcome = send(7, [1])
  await clock.advance(10_000)
  brokers.unreachable.clear()
  metadata.register(2)
  await clock.settle()
  assert.equal(outcome.isWritten, true)
})

test('partitions of deleted topics need no marker', async () => {
  const { clock, metadata, brokers, send } = begin()
  metadata.createTopic('u', [2, -1])
  metadata.createTopic('refused', [3])
  brokers.codes.set('3 refused-0', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  const unknown = send(1, [], { topics: [{ name: 'unknown', partitions: [0, 1] }] })
  const others = ['u', 'refused'].map((name, index) => send(2 + index, [], { topics: [{ name, partitions: [0] }] }))
  const withoutLeader = send(5, [], { topics: [{ name: 'u', partitions: [1] }] })
  await clock.settle()
  assert.deepEqual(
    [unknown, ...others, withoutLeader].map(({ isWritten }) => isWritten),
    [true, true, null, null],
  )
  metadata.deleteTopic('u')
  metadata.deleteTopic('refused')
  await clock.settle()
  assert.deepEqual([others[1]!.isWritten, withoutLeader.isWritten], [true, true])
})

for (const code of ['INVALID_PRODUCER_EPOCH', 'TRANSACTION_COORDINATOR_FENCED'] as const) {
  test(`${code} ends the order, and its other partitions are not tried again`, async () => {
    const { clock, brokers, logger, send } = begin()
    brokers.codes.set('1 t-0', ErrorCode[code])
    brokers.codes.set('2 t-1', ErrorCode.REQUEST_TIMED_OUT)
    const [fenced, other] = [send(7, [0, 1]), send(8, [2])]
    await clock.advance(1000)
    assert.deepEqual([fenced.isWritten, other.isWritten], [false, true])
    assert.deepEqual(brokers.requests, ['1: 7 t-0', '2: 7 t-1', '3: 8 t-2'])
    const lines = logger.lines.filter(({ level }) => level === 'info')
    assert.deepEqual(
      lines.map(({ fields }) => (fields as { transactionalId: string }).transactionalId),
      ['id-7'],
    )
  })
}

test('the orders of a forgotten coordinator partition end, the others continue', async () => {
  const { clock, brokers, sender, send } = begin()
  brokers.slow.add(2)
  const first = send(1, [1], { coordinatorPartition: 5 })
  await clock.settle()
  const waiting = send(2, [1], { coordinatorPartition: 5 })
  const other = send(3, [1], { coordinatorPartition: 6 })
  sender.forget(5)
  await clock.settle()
  assert.deepEqual([first, waiting, other], [{ isWritten: false }, { isWritten: false }, { isWritten: null }])
  brokers.respond(2)
  await clock.settle()
  brokers.respond(2)
  await clock.settle()
  assert.deepEqual([brokers.requests, other.isWritten], [['2: 1 t-1', '2: 3 t-1'], true])
})

test('orders that were forgotten take no memory while a broker is away', async () => {
  const { clock, brokers, sender, send } = begin()
  brokers.slow.add(2)
  send(1, [1], { coordinatorPartition: 6 })
  await clock.settle()
  for (let round = 0; round < 200; round++) {
    for (let producerId = 100; producerId < 200; producerId++) send(producerId, [1])
    sender.forget(0)
  }
  const last = send(2, [1])
  brokers.respond(2)
  await clock.settle()
  assert.equal(brokers.requests[1], '2: 2 t-1')
  brokers.respond(2)
  await clock.settle()
  assert.equal(last.isWritten, true)
})

test('after close, all orders end and nothing is sent', async () => {
  const { clock, brokers, sender, send } = begin()
  brokers.unreachable.add(2)
  const waiting = send(1, [1])
  await clock.settle()
  sender.close()
  const later = send(2, [0])
  await clock.advance(10_000)
  assert.deepEqual([waiting.isWritten, later.isWritten], [false, false])
  assert.deepEqual([brokers.requests.length, clock.timerCount], [1, 0])
})

test('a transaction with many partitions takes several requests', async () => {
  const { clock, metadata, brokers, send } = begin()
  metadata.createTopic('wide', Array(2500).fill(2))
  const partitions = Array.from({ length: 2500 }, (_, index) => index)
  const outcome = send(7, [], { topics: [{ name: 'wide', partitions }] })
  send(8, [1])
  await clock.settle()
  const sizes = brokers.requests.map(request => request.match(/-/g)!.length)
  assert.deepEqual([sizes, outcome.isWritten], [[1000, 1000, 501], true])
})

test('every partition gets the markers of a producer in order, whatever fails', async () => {
  const seed = Number(process.env.SEED ?? 1)
  const random = new SeededRandom(seed)
  const { clock, metadata, brokers, logger, sender } = begin()
  const codes = [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NOT_ENOUGH_REPLICAS]
  const written = new Map<string, number>()
  brokers.onMarker = (partition, { producerId, producerEpoch }) => {
    const key = `${producerId} ${partition}`
    assert.ok(producerEpoch >= (written.get(key) ?? 0), `seed ${seed}: an old marker of producer ${key}`)
    written.set(key, producerEpoch)
  }
  let isOver = false
  let producers = 30
  const produce = async (producerId: number): Promise<void> => {
    for (let producerEpoch = 1; !isOver; producerEpoch++) {
      const partitions = [0, 1, 2].filter(() => random.below(3) > 0)
      assert.equal(await sender.send(order(producerId, partitions, { producerEpoch })), true)
      for (const index of partitions) assert.equal(written.get(`${producerId} t-${index}`), producerEpoch)
      await pauseUntil(clock, clock.now() + random.below(100))
    }
    producers--
  }
  for (let producerId = 1; producerId <= 30; producerId++) void produce(producerId)
  for (let step = 0; step < 300; step++) {
    const nodeId = 1 + random.below(3)
    const partition = random.below(3)
    const set = [brokers.slow, brokers.unreachable][random.below(2)]!
    if (random.below(2) === 0) set.add(nodeId)
    else set.delete(nodeId)
    brokers.codes.clear()
    if (random.below(2) === 0) brokers.codes.set(`${nodeId} t-${partition}`, codes[random.below(codes.length)]!)
    if (random.below(4) === 0) metadata.elect('t', partition, random.below(4) || -1)
    brokers.respond(1 + random.below(3))
    await clock.advance(random.below(50))
  }
  isOver = true
  brokers.slow.clear()
  brokers.unreachable.clear()
  brokers.codes.clear()
  for (const partition of [0, 1, 2]) metadata.elect('t', partition, 1 + partition)
  for (const nodeId of [1, 2, 3]) brokers.respond(nodeId)
  await clock.advance(2000)
  assert.equal(producers, 0, `seed ${seed}`)
  assert.ok(logger.lines.length > 50, `seed ${seed}: few failures`)
  assert.ok(written.size > 80, `seed ${seed}: few markers`)
})
