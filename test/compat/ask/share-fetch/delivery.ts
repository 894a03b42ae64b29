import { AcknowledgeType } from '#src/share-delivery/partition/acknowledge.js'
import { ask, type Step } from '../step.js'
import { COMMITTED, end, listOffsets, produce, start, untilState } from '../transactions/producer.js'
import { Member, Queue, range, WAIT } from './queue.js'

const { GAP, ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType
const RENEWAL = { isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 }
const HOUR_MS = 3_600_000

function scene(name: string, make: (queue: Queue, a: Member, b: Member) => Step[]): Step[] {
  const queue = new Queue(name)
  const [a, b] = [new Member(queue, 'a'), new Member(queue, 'b')]
  return [...make(queue, a, b), { close: a.on }, { close: b.on }]
}

export function deliverySteps(): Step[] {
  return [
    ...scene('sizes', (queue, a) => [
      ...queue.create({}, 1),
      ...queue.produce([3, 3, 3, 3, 3, 3, 3, 3]),
      a.open({ maxBytes: 1 }),
      a.fetch({ maxBytes: 200, ...WAIT }),
      a.fetch({ maxRecords: 7, batchSize: 4, ...WAIT }),
      a.fetch({ minBytes: 100_000, maxWaitMs: 500 }),
      a.fetch(WAIT, { nowait: true }),
      ...queue.produce([1]),
      { receive: a.on, ignore: ['topicId'] },
      a.fetch({ topics: queue.topics([range(0, 24, ACCEPT)]) }),
      a.acknowledge([range(0, 24, REJECT)]),
      ...queue.stored(),
    ]),
    ...scene('timeouts', (queue, a, b) => [
      ...queue.create({ 'share.record.lock.duration.ms': '1000' }),
      ...queue.produce([2]),
      a.open(),
      b.open({ minBytes: 1 }),
    ]),
    ...['true', 'false'].flatMap(isEnabled =>
      scene(`renew-${isEnabled}`, (queue, a, b) => [
        ...queue.create({ 'share.renew.acknowledge.enable': isEnabled }),
        ...queue.produce([3]),
        a.open(),
        b.open(),
        ...queue.produce([1]),
        ...['maxWaitMs', 'minBytes', 'maxBytes', 'maxRecords'].map(field =>
          a.fetch({ ...RENEWAL, shareSessionEpoch: 1, [field]: 1 }),
        ),
        a.fetch({ ...RENEWAL, topics: queue.topics([range(0, 2, RENEW)]) }),
        b.acknowledge([range(0, 2, RENEW)], { isRenewAck: true }),
        a.acknowledge([range(0, 2, ACCEPT, RENEW, RELEASE)], { isRenewAck: true }),
        b.fetch(WAIT),
        ...queue.stored(),
      ]),
    ),
    ...['earliest', 'latest', 'by_duration:PT2H'].flatMap((reset, index) =>
      scene(`reset-${index}`, (queue, a) => [
        ...queue.create({ 'share.auto.offset.reset': reset }, -1),
        ...queue.produce([2], 0, 3 * HOUR_MS),
        ...queue.produce([2], 0, HOUR_MS),
        a.open(),
        ...queue.produce([1]),
        a.fetch(WAIT),
        a.acknowledge([range(4, 4, ACCEPT)]),
        ...queue.stored(),
      ]),
    ),
    ...scene('deleted-records', (queue, a, b) => [
      ...queue.create(),
      ...queue.produce([3, 3, 3]),
      a.open({ maxRecords: 3 }),
      a.acknowledge([range(0, 0, RELEASE)]),
      ask('DeleteRecords', 2, { timeoutMs: 10_000, topics: [{ name: queue.name, partitions: [{ offset: 6 }] }] }),
      b.openUntil(6),
      a.acknowledge([range(1, 2, ACCEPT)]),
      b.acknowledge([range(6, 8, ACCEPT)]),
      ...queue.stored(),
    ]),
    ...scene('fenced', (queue, a) => [
      ...queue.create(),
      ...queue.produce([3, 3]),
      a.open(),
      queue.initialize(2, 4),
      a.acknowledge([range(0, 2, ACCEPT)]),
      a.acknowledge([range(0, 2, ACCEPT)]),
      a.fetch(WAIT),
      ...queue.stored(),
    ]),
    ...scene('loaded', (queue, a) => [
      ...queue.create(),
      ...queue.produce([4, 4, 4, 4]),
      storedBatches(queue, [
        [2, 2, 2, 1],
        [5, 6, 0, 2],
        [7, 9, 4, 1],
        [13, 13, 0, 1],
      ]),
      a.open({ maxRecords: 3 }),
      a.fetch(WAIT),
      a.acknowledge([range(0, 1, ACCEPT), range(3, 6, ACCEPT)]),
      a.acknowledge([range(10, 15, RELEASE)]),
      ...queue.stored(),
    ]),
    ...['read_committed', 'read_uncommitted'].flatMap(level =>
      scene(level, (queue, a) => transactions(queue, a, level)),
    ),
  ]
}

function storedBatches({ name, topicId }: Queue, batches: readonly (readonly number[])[]): Step {
  const stateBatches = batches.map(([firstOffset, lastOffset, deliveryState, deliveryCount]) => ({
    firstOffset,
    lastOffset,
    deliveryState,
    deliveryCount,
  }))
  const partitions = [{ partition: 0, stateEpoch: 1, leaderEpoch: 0, startOffset: 0, stateBatches }]
  return ask('WriteShareGroupState', 0, { groupId: name, topics: [{ topicId, partitions }] })
}

/** A plain record, then an aborted, a committed and an open transaction. */
function transactions(queue: Queue, member: Member, level: string): Step[] {
  const id = `${queue.name}-producer`
  const send = (epoch: number) => produce(12, id, epoch, 0, ['a', 'b'], { topic: queue.name })
  const retry = { pointer: '/coordinators/0/errorCode', until: 0 }
  return [
    ...queue.create({ 'share.isolation.level': level }),
    ...queue.produce([1]),
    ask('FindCoordinator', 6, { keyType: 1, coordinatorKeys: [id] }, { retry }),
    start(id),
    send(0),
    end(5, id, 0, 'abort'),
    untilState(id, 'CompleteAbort'),
    send(1),
    end(5, id, 1, 'commit'),
    untilState(id, 'CompleteCommit'),
    send(2),
    listOffsets(5, queue.name, COMMITTED, -1),
    // The bytes contain producer ids and times.
    member.open({}, { ignore: ['records'] }),
    member.acknowledge([range(1, 2, ACCEPT)]),
    member.acknowledge([range(3, 6, GAP, ACCEPT, ACCEPT, GAP)]),
    ...queue.stored(),
    end(5, id, 2, 'commit'),
  ]
}
