/** Members: epochs, tasks, static membership, commits and the change of the group type. */
import { SeededRandom } from '../../../support/random.js'
import { internal, joining, node, owning, subtopology } from '../../../support/streams-topologies.js'
import { ask, type Step } from '../step.js'
import { AT_ONCE, configure, describe, groupOf } from './requests.js'

const STATEFUL = [subtopology('0', ['s-4', 's-2'], { stateChangelogTopics: [internal('s-4-log')] })]

function commit(groupId: string, memberId: string, epoch: number | string, partition = 0, version = 9, name = 's-4') {
  const topics = [{ name, partitions: [{ partitionIndex: partition, committedOffset: 7 }] }]
  return ask('OffsetCommit', version, { groupId, memberId, generationIdOrMemberEpoch: epoch, topics })
}

function fetchOffsets(groupId: string, memberId: string | null, memberEpoch: number): Step {
  const topics = [{ name: 's-4', partitionIndexes: [0, 3] }]
  return ask('OffsetFetch', 9, { groups: [{ groupId, memberId, memberEpoch, topics }] })
}

export function epochSteps(): Step[] {
  const { groupId, join, next, send, leave, described } = groupOf('s-epochs', STATEFUL)
  const topics = ['s-4', 's-3', 's-4-log'].map(name => ({ name, partitions: [{ partitionIndex: 0 }] }))
  const deletions = [ask('OffsetDelete', 0, { groupId, topics }), ask('DeleteGroups', 2, { groupsNames: [groupId] })]
  const commits = [1, 2, 3, 4].flatMap(epoch => [0, 3].map(partition => commit(groupId, 'a', epoch, partition)))
  return [
    ...configure(groupId, AT_ONCE),
    ...[join('a', {}, { version: 0 }), described, next('a', owning(0, 1, 2, 3)), join('b'), described],
    ...[next('a'), next('a', owning(0, 1, 2, 3)), next('b'), described, ...commits],
    ...[next('a', owning()), next('b'), described, ...commits],
    ...[1, 2, 4].flatMap(memberEpoch =>
      [{}, owning(), owning(0), owning(3)].map(owned => send('a', { memberEpoch, ...owned })),
    ),
    send('a', { ...owning(), memberEpoch: 2, standbyTasks: [{ subtopologyId: '0', partitions: [] }] }),
    ...[send('a', owning(4)), send('a', owning(-1)), send('nobody', { memberEpoch: 3 }), leave('nobody')],
    send('a', { ...owning(), warmupTasks: [{ subtopologyId: 'other', partitions: [] }] }),
    ...[commit(groupId, 'a', 3, 0, 8), commit(groupId, '', -1), commit(groupId, 'nobody', 3)],
    ...[2, 3].map(epoch => commit(groupId, 'a', epoch, 0, 9, 's-3')),
    ...[null, 'a', 'nobody'].flatMap(member => [-1, 2, 3].map(epoch => fetchOffsets(groupId, member, epoch))),
    describe([groupId, groupId], { includeAuthorizedOperations: true }, { version: 0 }),
    ...deletions,
    ...[next('b', { shutdownApplication: true }), leave('b'), next('a', { shutdownApplication: true }), leave('a')],
    ...[described, join('c'), join('d'), leave('d', { shutdownApplication: true }), next('c'), leave('c')],
    ...[commit(groupId, '', -1), ...deletions, described],
  ]
}

export function optionSteps(): Step[] {
  const { groupId, join, next, leave, described } = groupOf('s-options', STATEFUL)
  const clientTags = ['zone', 'b', 'q'].map(key => ({ key, value: 'x' }))
  return [
    ...configure(groupId, { ...AT_ONCE, 'heartbeat.interval.ms': 6000, 'task.offset.interval.ms': 20_000 }),
    ...[join('a', joining(STATEFUL, 5)), join('old', joining([], 4)), next('old')],
    ...[join('new', joining(STATEFUL, 6)), join('other', joining([], 5))],
    ...configure(groupId, { 'rack.aware.assignment.tags': 'zone,cluster', 'acceptable.recovery.lag': 5 }),
    ...[next('a'), next('a', {}, { version: 0 }), next('a', { clientTags }), described],
    next('a', { clientTags: clientTags.toReversed() }),
    ...configure(groupId, { 'assignment.interval.ms': 15_000 }),
    ...[join('b', joining(STATEFUL, 5)), described, leave('a'), leave('b'), leave('old')],
    ...configure(groupId, { 'initial.rebalance.delay.ms': 600_000 }),
    ...[join('c', joining(STATEFUL, 5)), next('c'), described, leave('c')],
  ]
}

export function staticSteps(): Step[] {
  const { groupId, join, next, send, leave, described } = groupOf('s-static', STATEFUL)
  const one = { instanceId: 'one', processId: 'p' }
  return [
    ...configure(groupId, AT_ONCE),
    ...[join('a', one), join('b', one), send('a', { ...joining(STATEFUL), ...one })],
    ...[2, -1, -2].flatMap(memberEpoch => ['one', 'two'].map(instanceId => send('b', { memberEpoch, instanceId }))),
    ...[send('a', { ...one, memberEpoch: -2 }), described, send('a', one), commit(groupId, 'a', 2)],
    ...[join('b', { ...one, userEndpoint: { host: 'b', port: 1 } }), described, commit(groupId, 'b', 1)],
    ...[next('b', { ...one, rebalanceTimeoutMs: 200_000 }), next('b', { ...one, rackId: 'r' })],
    ...[send('b', { ...one, memberEpoch: -2 }), join('b', { ...one, processId: 'q' }), described, leave('b', one)],
  ]
}

export function migrationSteps(): Step[] {
  const { groupId, join, send, leave, described } = groupOf('s-migrating', STATEFUL)
  const protocols = [{ name: 'stream', metadata: { hex: '00' } }]
  const classic = { groupId, sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 1000, protocolType: 'other', protocols }
  const joinClassic = ask('JoinGroup', 3, classic, { save: { classic: '/memberId' } })
  return [
    ...configure(groupId, AT_ONCE),
    ...[commit(groupId, '', -1), described, send('a', { memberEpoch: 1 }), leave('a')],
    ...[join('a', { userEndpoint: { host: 'a', port: 1 } }), fetchOffsets(groupId, 'a', 2), joinClassic],
    ask('DescribeGroups', 6, { groups: [groupId] }),
    ask('Heartbeat', 4, { groupId, memberId: 'a', generationId: 2 }),
    ask('LeaveGroup', 4, { groupId, members: [{ memberId: 'a' }] }),
    ...[leave('a'), joinClassic, described, join('a')],
    ask('LeaveGroup', 2, { groupId, memberId: '$classic' }),
    ...[join('a'), fetchOffsets(groupId, null, -1), leave('a')],
  ]
}

export function descriptionSteps(): Step[] {
  const { groupId, leave, ...group } = groupOf('s-described', STATEFUL)
  const join = (memberId: string) => group.join(memberId, {}, { ignore: [] })
  const subtopologies = [{ subtopologyId: '0', nodes: [node('in', 1), node('count', 2), node('out', 3)] }]
  const topologyDescription = { subtopologies, globalStores: [{ source: node('in', 1), processor: node('put', 2) }] }
  const update = (change: object) =>
    ask('StreamsGroupTopologyDescriptionUpdate', 0, { groupId, memberId: 'a', topologyDescription, ...change })
  const shown = describe([groupId], { includeTopologyDescription: true })
  return [
    ...configure(groupId, AT_ONCE),
    ...[update({}), shown, join('a'), shown, join('a')],
    ...[{ groupId: '' }, { memberId: ' ' }, { memberId: 'b' }, { topologyEpoch: 1 }].map(update),
    update({ topologyDescription: { subtopologies: [{ nodes: [node('odd', 4)] }] } }),
    update({ topologyDescription: { globalStores: [{ source: node('in', 1), processor: node('out', 3) }] } }),
    ...[update({}), shown, describe([groupId]), join('b'), update({ topologyDescription: {} }), shown],
    ...[
      leave('a'),
      leave('b'),
      shown,
      ask('DeleteGroups', 2, { groupsNames: [groupId] }),
      join('a'),
      shown,
      leave('a'),
    ],
  ]
}

/** Members of three processes come and go, and confirm revocations late. */
export function randomSteps(seed: number): Step[] {
  const random = new SeededRandom(seed)
  const topology = [...STATEFUL, subtopology('10', ['s-3'], { stateChangelogTopics: [internal('s-3-log')] })]
  const group = groupOf(`s-random-${seed}`, [...topology, subtopology('2', ['s-1'])])
  const steps = configure(group.groupId, { ...AT_ONCE, 'num.standby.replicas': 1 + (seed % 2) })
  const present = new Set<string>()
  for (let step = 0; step < 120; step++) {
    const index = random.below(5)
    const id = `member-${index}`
    const own = { instanceId: index < 2 ? `instance-${index}` : null, endpointInformationEpoch: random.pick([0, 1]) }
    const userEndpoint = index % 2 === 0 ? { host: id, port: 80 } : null
    const join = group.join(id, { ...own, userEndpoint, processId: `process-${index % 3}` })
    const offsets = [3, 1].map(partition => ({ subtopologyId: '0', partition, offset: random.below(100) }))
    const choice = random.below(16)
    if (!present.has(id)) {
      steps.push(join)
      present.add(id)
    } else if (choice < 2) {
      steps.push(group.leave(id, own))
      present.delete(id)
    } else if (choice === 2) steps.push(...(index < 2 ? [group.send(id, { ...own, memberEpoch: -2 })] : []), join)
    else if (choice === 3) steps.push(group.described)
    else if (choice === 4) steps.push(commit(group.groupId, id, random.below(2 + (step >> 2)), random.below(4)))
    else if (choice === 5)
      steps.push(group.next(id, { ...own, [random.pick(['taskOffsets', 'taskEndOffsets'])]: offsets }))
    else steps.push(group.next(id, { ...own, ...random.pick([{}, owning(), owning(0, 3)]) }))
  }
  return [...steps, ...[...present].map(id => group.leave(id))]
}
