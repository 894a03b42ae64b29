/** Consumer groups (KIP-848). */
import { ask, inVersions, retryUntil, type Step } from '../step.js'
import { migrationSteps } from './migration.js'
import { randomSteps } from './random.js'
import { ALL, createTopic, group, owning, TOPIC } from './requests.js'

export function consumerGroupSteps(): Step[] {
  return [
    ask('FindCoordinator', 0, { key: 'consumers' }, { ...retryUntil('/errorCode', 0), ignore: ['nodeId'] }),
    ...createTopic(TOPIC, 6),
    ...invalidSteps(),
    ...reconciliationSteps(),
    ...subscriptionSteps(),
    ...staticSteps(),
    ...regexSteps(),
    ...timingSteps(),
    ...largeSteps(),
    ...migrationSteps(),
    ...[1, 2, 3, 4].flatMap(randomSteps),
  ]
}

function invalidSteps(): Step[] {
  const g = group('cg-invalid')
  const joins = [
    ...['', ' \t'].flatMap(blank => [{ groupId: blank }, { instanceId: blank }, { rackId: blank }]),
    { rebalanceTimeoutMs: -1 },
    { topicPartitions: null },
    owning([]),
    { subscribedTopicNames: null },
    { serverAssignor: 'sticky' },
    { serverAssignor: '' },
  ]
  const patterns = ['[', '(', '*a', 'a**', 'a{2000}', '(?=a)', '(a)\\1', 'a\\', '[z-a]', '(?P<n>a)(?P<n>b)', '(?<=a)b']
  return [
    ...g.prepare(),
    ...inVersions(0, 1, version => [
      ...joins.map(more => g.join('a', more, { version })),
      ...[-3, -2, -1, 1].flatMap(epoch => ['', 'a'].map(id => g.beat(id, epoch, {}, { version }))),
      g.beat('', -2, { instanceId: 'i' }, { version }),
      ...[[], [''], [g.groupId, '', g.groupId]].map(groupIds => ask('ConsumerGroupDescribe', version, { groupIds })),
    ]),
    g.join(''),
    // Kafka calls this an internal error of its parser.
    g.join('a', { subscribedTopicRegex: 'a)' }, { ignore: ['errorMessage'] }),
    ...patterns.map(subscribedTopicRegex => g.join('a', { subscribedTopicRegex })),
    g.describe(),
    g.join('', {}, { version: 0, save: { generated: '/memberId' } }),
    g.beat('$generated', 2, {}, { version: 0 }),
    g.beat('$generated', -1, {}, { version: 0 }),
    g.delete(),
  ]
}

function reconciliationSteps(): Step[] {
  const g = group('cg-reconcile')
  const { groupId } = g
  const deleteOffset = ask('OffsetDelete', 0, {
    groupId,
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0 }] }],
  })
  const list = ask('ListGroups', 5, { typesFilter: ['Consumer'], statesFilter: ['reconciling'] })
  return [
    ...g.prepare(),
    ...[g.join('a'), g.beat('a', 2), g.beat('a', 2, owning(ALL)), g.full('a', 2, owning(ALL)), g.join('a')],
    ...[g.beat('a', 1), g.beat('a', 3), g.beat('x', 2), g.beat('x', -1)],
    ...[g.join('b'), list, g.describe(), g.beat('a', 2), g.beat('b', 3), g.beat('a', 2, owning(ALL)), g.describe()],
    ...[g.commit('a', 2, ALL), g.commit('a', 1, [0]), g.commit('b', 2, [5]), g.commit('b', 3, [0])],
    ...[g.beat('a', 2, owning([0, 1, 2])), g.beat('a', 2, owning([0])), g.beat('a', 2, owning(ALL)), g.beat('a', 2)],
    ...[g.beat('b', 3), list, g.classicDescribe(), g.delete(), deleteOffset],
    ...inVersions(0, 1, v =>
      ask('ConsumerGroupDescribe', v, { groupIds: [groupId], includeAuthorizedOperations: true }),
    ),
    ...inVersions(8, 10, v => [
      ...[-1, 1, 2, 3, 4].map(epoch => g.commit('a', epoch, [0], v)),
      ...[g.commit('a', 2, [0, 5], v), g.commit('', -1, [0], v), g.commit('x', 3, [0], v)],
    ]),
    ...[null, '', 'a', 'x'].flatMap(id => [-1, 2, 3].map(epoch => g.fetch(id, epoch))),
    ...[g.beat('b', -1), g.describe(), g.beat('a', 3), g.beat('a', -1), g.describe()],
    ...[g.commit('', -1, [1]), g.commit('a', 4, [1]), g.fetch('a', 4), deleteOffset, g.join('c'), g.beat('c', -1)],
    ...[g.delete(), g.describe()],
  ]
}

function subscriptionSteps(): Step[] {
  const g = group('cg-subscription')
  const later = 'later-consumed'
  const timeoutMs = 10_000
  const none = { topicPartitions: [] }
  return [
    ...g.prepare(),
    ...[g.join('a', { subscribedTopicNames: [] }), g.describe()],
    g.beat('a', 1, { subscribedTopicNames: [later, 'z', 'no such topic', later, ''] }),
    ...[g.beat('a', 2, { rackId: 'r', rebalanceTimeoutMs: 50_000 }, { client: 'other' }), g.describe()],
    ...[g.beat('a', 2, { serverAssignor: 'uniform' }), g.beat('a', 2, { serverAssignor: 'range' })],
    ...createTopic(later, 2),
    g.beat('a', 3, {}, retryUntil('/memberEpoch', 4)),
    ask('CreatePartitions', 3, { topics: [{ name: later, count: 40, assignments: null }], timeoutMs }),
    g.beat('a', 4, {}, retryUntil('/memberEpoch', 5)),
    ...[g.join('b', { subscribedTopicNames: [later] }), g.beat('a', 5), g.describe()],
    ...[g.beat('a', 5, none), g.beat('b', 6), g.describe()],
    ask('DeleteTopics', 5, { topicNames: [later], timeoutMs }),
    ...[g.beat('a', 6, none, retryUntil('/memberEpoch', 7)), g.describe()],
    ...[g.classicLeave({ memberId: 'a' }, { memberId: 'b' }, { memberId: 'a' }), g.describe(), g.delete()],
  ]
}

function staticSteps(): Step[] {
  const g = group('cg-static')
  const i = { instanceId: 'i' }
  return [
    ...g.prepare(),
    ...[g.join('a', i), g.join('b', i), g.join('a', i), g.beat('a', 2)],
    ...[2, -1, -2].flatMap(epoch => [g.beat('b', epoch, i), g.beat('a', epoch, { instanceId: 'j' })]),
    ...[g.beat('a', -2, i), g.describe(), g.beat('a', 2, i), g.commit('a', 2, [0]), g.beat('a', -2, i)],
    ...[g.join('b', i), g.describe(), g.commit('b', 0, [0]), g.beat('a', 2, i)],
    ...[g.join('c'), g.beat('b', 2, i), g.beat('b', -2, i), g.beat('c', 3), g.join('b', i), g.describe()],
    ...[g.beat('b', -2, i), g.join('d', { ...i, subscribedTopicNames: [] }), g.describe()],
    g.classicLeave({ memberId: 'x', groupInstanceId: 'i' }, { groupInstanceId: 'j' }, { groupInstanceId: 'i' }),
    ...[g.beat('c', -1), g.describe(), g.delete()],
  ]
}

function regexSteps(): Step[] {
  const g = group('cg-regex')
  const regex = { subscribedTopicNames: null, subscribedTopicRegex: '(?i)CONS[[:alpha:]]+D|consum' }
  return [
    ...g.prepare(),
    ...[g.join('a', regex), g.describe(retryUntil('/groups/0/groupEpoch', 2)), g.beat('a', 1)],
    ...[g.join('b', regex), g.beat('a', 2, { subscribedTopicRegex: '(' }), g.describe()],
    ...[g.beat('a', 2, { subscribedTopicRegex: '' }), g.beat('a', 2, owning([])), g.beat('b', 3), g.describe()],
    ...[g.beat('b', -1), g.describe(), g.beat('a', -1), g.delete()],
  ]
}

function timingSteps(): Step[] {
  const g = group('cg-timing')
  return [
    ...g.configure('consumer.heartbeat.interval.ms', '7000'),
    ...g.prepare(),
    ...[g.join('a', { rebalanceTimeoutMs: 100 }), g.join('b'), g.beat('a', 2)],
    ...[g.describe(retryUntil('/groups/0/groupEpoch', 4)), g.beat('a', 2), g.beat('b', 3)],
    ...g.configure('consumer.assignment.interval.ms', '15000'),
    // Kafka describes a new value before its coordinator uses it.
    ...g.configure('consumer.heartbeat.interval.ms', '8000'),
    g.beat('b', 4, {}, retryUntil('/heartbeatIntervalMs', 8000)),
    ...[g.join('c'), g.describe(), g.beat('b', 4, { subscribedTopicNames: [] }), g.beat('b', 4, owning([]))],
    ...[g.describe(), g.beat('b', -1), g.beat('c', -1), g.join('d'), g.beat('d', -1), g.delete()],
  ]
}

/** The targets and the order of the members, while Kafka's hash tables grow. */
function largeSteps(): Step[] {
  const g = group('cg-large')
  const members = Array.from({ length: 26 }, (_, index) => ({ memberId: `${index * 7919}-member` }))
  const joins = members.flatMap(({ memberId }) => [
    g.join(memberId, { rackId: memberId, subscribedTopicNames: ['widely-consumed'] }),
    g.describe(),
  ])
  return [...createTopic('widely-consumed', 30), ...g.prepare(), ...joins, g.classicLeave(...members), g.delete()]
}
