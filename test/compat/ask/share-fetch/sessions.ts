import { AcknowledgeType } from '#src/share-delivery/partition/acknowledge.js'
import { metadataOf } from '../requests.js'
import { ask, type Step } from '../step.js'
import { Member, Queue, range, WAIT } from './queue.js'

const { ACCEPT, RENEW } = AcknowledgeType
const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAABAA'

/** Sessions, and requests that are refused. */
export function sessionSteps(version: number): Step[] {
  const queue = new Queue(`sessions-${version}`)
  const [a, b] = [new Member(queue, 'a', version), new Member(queue, 'b', version)]
  const both = (more: object) => [a.fetch(more), a.acknowledge([], more)]
  const forget = (partition: number, topicId = queue.topicId) => ({
    forgottenTopicsData: [{ topicId, partitions: [partition] }],
  })
  const malformed = [
    [range(1, 0, ACCEPT)],
    [range(-2, 0, ACCEPT)],
    [range(0, 0)],
    [range(0, 2, ACCEPT, ACCEPT)],
    [range(0, 0, -1)],
    [range(0, 0, 5)],
    [range(0, 0, RENEW)],
    [range(2, 2, ACCEPT), range(0, 0, ACCEPT)],
    [range(0, 1, ACCEPT), range(1, 2, ACCEPT)],
    [range(0, 3, ACCEPT)],
    [range(3, 3, ACCEPT)],
  ]
  return [
    ...queue.create({}, 0, 2),
    ...[{ groupId: null }, { memberId: null }, { memberId: '' }, { memberId: 'm'.repeat(37) }].flatMap(more =>
      both({ shareSessionEpoch: 0, ...more }),
    ),
    ...[-2, -1, 1, 0, 2, -2].flatMap(shareSessionEpoch => both({ shareSessionEpoch })),
    a.acknowledge([range(0, 0, ACCEPT)]),
    a.open({ topics: queue.topics([range(0, 0, ACCEPT)]) }),
    a.open(),
    a.acknowledge([range(0, 0, ACCEPT)]),
    a.fetch({ maxWaitMs: 20 }),
    a.fetch({ topics: queue.topics([], 1), ...forget(0), ...WAIT, minBytes: 0 }),
    a.fetch({ topics: queue.topics(), ...WAIT, minBytes: 0 }),
    ...[[2, queue.topicId] as const, [-1, queue.topicId] as const, [0, UNKNOWN_ID] as const].flatMap(place => [
      ...both({ topics: queue.topics([], place[0], place[1]) }),
      ...both({ topics: queue.topics([range(0, 0, ACCEPT)], place[0], place[1]) }),
      a.fetch(),
      a.fetch(forget(place[0], place[1])),
    ]),
    ...queue.produce([3]),
    ...queue.produce([2], 1),
    ...[{ maxRecords: 0 }, { maxRecords: -1 }, { maxBytes: 0 }].map(more => a.fetch(more)),
    a.fetch({ maxBytes: -1, ...WAIT }),
    a.fetch(WAIT),
    ...malformed.flatMap(batches => both({ topics: queue.topics(batches) })),
    a.acknowledge([]),
    a.acknowledge([], { topics: [...queue.topics(), ...queue.topics([range(0, 1, ACCEPT)], 1)] }),
    // A new session keeps the locks; closing a session or its connection releases them.
    a.open(),
    b.open(),
    a.fetch({ shareSessionEpoch: -1, topics: queue.topics([range(0, 0, ACCEPT)]) }),
    a.fetch(),
    b.fetch(WAIT),
    a.open(),
    b.acknowledge([range(1, 1, ACCEPT)], { shareSessionEpoch: -1 }),
    a.fetch(WAIT),
    b.open(),
    { close: a.on },
    b.fetch(WAIT),
    a.fetch(),
    ...queue.stored(),
    ...(version >= 2 ? [b.fetch({ shareAcquireMode: 2 }), b.fetch()] : []),
    a.open(
      { groupId: 'queue-without-state', maxWaitMs: 100 },
      { retry: { pointer: '/responses/0/partitions/0/partitionIndex', until: 0 } },
    ),
    ask('DeleteTopics', 5, { timeoutMs: 10_000, topicNames: [queue.name] }),
    metadataOf(queue.name, { retry: { pointer: '/topics/0/errorCode', until: 3 } }),
    b.fetch(),
    b.acknowledge([range(2, 2, ACCEPT)]),
  ]
}
