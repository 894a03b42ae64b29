/** Streams groups. Both parts can run alone, and delete their topics and groups. */
import { allow } from '../../../support/acls.js'
import { internal, subtopology } from '../../../support/streams-topologies.js'
import { setAcls } from '../security/acls.js'
import { ask, type Step, untilLed } from '../step.js'
import { descriptionSteps, epochSteps, migrationSteps, optionSteps, randomSteps, staticSteps } from './members.js'
import {
  AT_ONCE,
  configure,
  createTopics,
  deleteTopics,
  describe,
  groupOf,
  resetOptions,
  untilPublished,
} from './requests.js'
import { failedCreationSteps, invalidSteps, statusSteps, topicSteps } from './topologies.js'

const GROUP_ID_NOT_FOUND = 69
const TOPICS = { 's-1': 1, 's-2': 2, 's-3': 3, 's-4': 4, 's-3-log': 3, 's-4-log': 4 }

/** Waits for the coordinators of the groups that the steps use, and cleans up afterwards. */
function withGroups(steps: readonly Step[]): Step[] {
  const named = steps.map(({ request }) => (request as { groupId?: string } | undefined)?.groupId ?? '')
  const groupsNames = [...new Set(named)].filter(id => id !== '')
  const retry = { pointer: '/groups/0/errorCode', until: GROUP_ID_NOT_FOUND }
  return [
    ask('FindCoordinator', 0, { key: 'streams' }, { retry: { pointer: '/errorCode', until: 0 }, ignore: ['nodeId'] }),
    ...[...groupsNames, ' '].map(id => describe([id], {}, { retry })),
    ...steps,
    ask('DeleteGroups', 2, { groupsNames }),
    resetOptions(groupsNames),
  ]
}

export function streamsSteps(): Step[] {
  const topologies = [invalidSteps, topicSteps, failedCreationSteps]
  const members = [epochSteps, optionSteps, staticSteps, migrationSteps, descriptionSteps]
  return withGroups([
    ...createTopics(TOPICS),
    ...[...topologies, ...members].flatMap(part => part()),
    ...[1, 2].flatMap(randomSteps),
    deleteTopics(Object.keys(TOPICS)),
  ])
}

/** Topologies whose internal topics stay missing. Then a user gets the permissions of an application one after the other. */
export function securedStreamsSteps(): Step[] {
  const logs = ['s-app-a', 's-app-b', 's-app-c']
  const stateChangelogTopics = logs.map(name => internal(name))
  const { groupId, join, leave } = groupOf('s-app', [subtopology('0', ['s-input'], { stateChangelogTopics })])
  const alice = { user: 'alice' }
  const acls = [
    allow('alice', 'DESCRIBE', 'GROUP', groupId),
    allow('alice', 'READ', 'GROUP', groupId),
    allow('alice', 'DESCRIBE', 'TOPIC', 's-input'),
    allow('alice', 'DESCRIBE', 'TOPIC', 's-app-*'),
    allow('alice', 'CREATE', 'TOPIC', logs[1]),
    allow('alice', 'CREATE', 'TOPIC', 's-app-*'),
  ]
  const attempt = (count: number) => [
    ...setAcls(acls.slice(0, count)),
    join('a', {}, alice),
    describe([groupId, 's-hidden'], { includeAuthorizedOperations: true, includeTopologyDescription: true }, alice),
    ask('StreamsGroupTopologyDescriptionUpdate', 0, { groupId, memberId: 'a' }, alice),
  ]
  return withGroups([
    ...createTopics({ ...TOPICS, 's-input': 1 }),
    ...setAcls([allow('alice', 'READ', 'GROUP', '*'), allow('alice', 'DESCRIBE', 'TOPIC', '*')]),
    ...statusSteps('alice'),
    ...configure(groupId, AT_ONCE),
    ...[0, 1, 2, 3, 4, 5, 6].flatMap(attempt),
    ...logs.flatMap(name => untilLed(name)),
    ...untilPublished(),
    ...[4, 3].flatMap(attempt),
    ...setAcls([]),
    leave('a'),
    deleteTopics(['s-input', ...logs, ...Object.keys(TOPICS)]),
  ])
}
