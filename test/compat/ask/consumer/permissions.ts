import { allow } from '../../../support/acls.js'
import { setAcls, untilCoordinated } from '../security/acls.js'
import { ask, retryUntil, type Step } from '../step.js'
import { createTopic, group } from './requests.js'

/** For the secured brokers: subscriptions and descriptions reveal only topics that the client may describe. */
export function consumerPermissionSteps(): Step[] {
  const g = group('cg-acl')
  const alice = { user: 'alice' }
  const topicNames = ['cg-open', 'cg-secret']
  const describe = ask(
    'ConsumerGroupDescribe',
    1,
    { groupIds: [g.groupId, 'other'], includeAuthorizedOperations: true },
    alice,
  )
  return [
    ...untilCoordinated(),
    ...topicNames.flatMap(name => createTopic(name, 1)),
    ...g.prepare(),
    ...setAcls([allow('alice', 'READ', 'GROUP', g.groupId), allow('alice', 'DESCRIBE', 'TOPIC', 'cg-open')]),
    g.join('', { groupId: 'other' }, alice),
    g.join('a', { subscribedTopicNames: topicNames }, alice),
    g.join('a', { subscribedTopicNames: [], subscribedTopicRegex: 'cg-.*' }, alice),
    ...[g.describe(retryUntil('/groups/0/groupEpoch', 2)), g.beat('a', 1, {}, alice), describe],
    ...[g.join('b', { subscribedTopicNames: ['cg-secret'] }), describe],
    ...[g.beat('a', -1), g.beat('b', -1), g.delete()],
    ask('DeleteTopics', 5, { topicNames, timeoutMs: 10_000 }, { sort: ['responses'] }),
    ...setAcls([]),
  ]
}
