import { ZERO_UUID } from '#protocol/schema.js'
import { SeededRandom } from '../../support/random.js'
import { ask, type Step, untilLed } from './step.js'

const TOPIC = 'share-state'
const TOPIC_ID = '$shareStateTopic'
const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAABw'
const GROUP = 'stored'
const APIS = {
  initialize: 'InitializeShareGroupState',
  read: 'ReadShareGroupState',
  write: 'WriteShareGroupState',
  summary: 'ReadShareGroupStateSummary',
  delete: 'DeleteShareGroupState',
}
type Action = keyof typeof APIS

/** Kafka needs time to create and load the partition of a key. */
export const UNTIL_STATE_LOADED: Step = { retry: { pointer: '/results/0/partitions/0/errorCode', until: 0 } }

function state(action: Action, fields: object = {}, more: Step = {}): Step {
  const topics = [{ topicId: TOPIC_ID, partitions: [{ partition: 0, ...fields }] }]
  return ask(APIS[action], action === 'write' || action === 'summary' ? 1 : 0, { groupId: GROUP, topics }, more)
}

export function findShareCoordinator(): Step {
  const retry = { pointer: '/coordinators/0/errorCode', until: 0 }
  return ask('FindCoordinator', 6, { keyType: 2, coordinatorKeys: [`g:${UNKNOWN_ID}:0`] }, { retry })
}

/** Waits for INVALID_REQUEST, which only a loaded shard returns. */
function untilLoaded(topicId: string, partition: number): Step {
  const request = { groupId: GROUP, topics: [{ topicId, partitions: [{ partition }] }] }
  return ask(APIS.read, 0, request, { retry: { pointer: '/results/0/partitions/0/errorCode', until: 42 } })
}

function keySteps(): Step[] {
  const keys = ['', 'g', 'g:ID', ':ID:0', ' :ID:0', 'a:b:ID:0', '::ID:0', 'g:x:0', 'g:ID==:0', 'g:ID=:0', 'g:IDA:0']
  const numbers = ['-1', '+1', '01', '0:', '', ' 0', '1.0', '2147483647', '2147483648'].map(text => `g:ID:${text}`)
  return [...keys, ...numbers].map(key =>
    ask('FindCoordinator', 6, { keyType: 2, coordinatorKeys: [key.replace('ID', UNKNOWN_ID)] }),
  )
}

function invalidSteps(action: Action): Step[] {
  const topic = (topicId: string, ...numbers: number[]) => ({
    topicId,
    partitions: numbers.map(partition => ({ partition })),
  })
  const request = (groupId: string, ...topics: object[]) => ask(APIS[action], 0, { groupId, topics })
  return [
    request('', topic(TOPIC_ID, 1)),
    request(GROUP),
    request(GROUP, topic(TOPIC_ID, 1), topic(UNKNOWN_ID)),
    request(GROUP, topic(TOPIC_ID, 9, 1, -1, 1)),
    request(GROUP, topic(UNKNOWN_ID, 0), topic(ZERO_UUID, 0), topic(UNKNOWN_ID, 1)),
  ]
}

function epochSteps(): Step[] {
  return [
    state('read'),
    state('write'),
    state('delete'),
    state('initialize', { stateEpoch: -1, startOffset: -1 }),
    state('initialize', { stateEpoch: 2, startOffset: -1 }),
    state('initialize', { stateEpoch: 2, startOffset: -1 }),
    state('initialize', { stateEpoch: 1, startOffset: 0 }),
    ...[-1, 0, 3, 2].map(leaderEpoch => state('read', { leaderEpoch })),
    ...[-1, 2, 4, 3].flatMap(leaderEpoch =>
      [-1, 1, 3, 2].map(stateEpoch => state('write', { leaderEpoch, stateEpoch, startOffset: 5 })),
    ),
    state('initialize', { stateEpoch: 2, startOffset: 3 }),
    state('write', { leaderEpoch: 3, stateEpoch: 2, startOffset: 3, deliveryCompleteCount: 1 }),
    state('initialize', { stateEpoch: 2, startOffset: 3 }),
    ...[2, 3].map(leaderEpoch => state('read', { leaderEpoch })),
    state('delete'),
    state('initialize', { stateEpoch: 0, startOffset: 0 }),
  ].flatMap(step => [step, state('summary')])
}

function mergeSteps(): Step[] {
  const random = new SeededRandom(932)
  return Array.from({ length: 40 }, (_, round) => {
    const stateBatches = Array.from({ length: random.below(6) }, () => {
      const firstOffset = 2 * round + random.below(30)
      const lastOffset = firstOffset + random.below(8)
      return { firstOffset, lastOffset, deliveryState: random.pick([0, 2, 3, 4]), deliveryCount: random.below(3) }
    })
    const startOffset = random.pick([-1, round, 10 * Math.ceil(round / 5)])
    const write = state('write', { startOffset, deliveryCompleteCount: random.below(9) - 1, stateBatches })
    return [write, state('read'), state('summary')]
  }).flat()
}

/** The APIs of the share coordinator. */
export function shareStateSteps(): Step[] {
  const topics = [{ name: TOPIC, numPartitions: 2, replicationFactor: 1 }]
  return [
    ask('CreateTopics', 7, { timeoutMs: 10_000, topics }, { save: { shareStateTopic: '/topics/0/topicId' } }),
    ...untilLed(TOPIC, 2),
    findShareCoordinator(),
    ...keySteps(),
    state('summary', {}, UNTIL_STATE_LOADED),
    ...[1, 9, -1].map(partition => untilLoaded(TOPIC_ID, partition)),
    ...[0, 1].map(partition => untilLoaded(UNKNOWN_ID, partition)),
    untilLoaded(ZERO_UUID, 0),
    ...epochSteps(),
    ...mergeSteps(),
    ...(Object.keys(APIS) as Action[]).flatMap(invalidSteps),
    ask('DeleteTopics', 5, { timeoutMs: 10_000, topicNames: [TOPIC] }),
    state('read', {}, { about: 'a deleted topic', retry: { pointer: '/results/0/partitions/0/errorCode', until: 42 } }),
    state('summary'),
  ]
}
