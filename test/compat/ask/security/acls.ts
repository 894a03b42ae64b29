/** CreateAcls, DescribeAcls and DeleteAcls, and the decisions that follow from random ACLs. */
import { ANY, MATCH, PatternType } from '#src/metadata/acl/acl-codes.js'
import { ALL_ACLS, allow, type Creation, deny, filterOf, RANDOM_NAMES, randomAcl } from '../../../support/acls.js'
import { SeededRandom } from '../../../support/random.js'
import { ask, inVersions, markers, type Step } from '../step.js'

/** Unlike `ask`, these steps compare hosts. */
const aclStep = (api: string, version: number, request: object, more: Step = {}): Step => ({
  api,
  version,
  request,
  sort: ['resources', 'acls', 'matchingAcls'],
  ...more,
})
const create = (creations: readonly Creation[], more: Step = {}) => aclStep('CreateAcls', 3, { creations }, more)
const describe = (filter: object, more: Step = {}) => aclStep('DescribeAcls', 3, { ...ALL_ACLS, ...filter }, more)
const remove = (...filters: object[]) =>
  aclStep('DeleteAcls', 3, { filters: filters.map(filter => ({ ...ALL_ACLS, ...filter })) })

/** Waits until broker and controller have all changes of ACLs. Kafka responds before they do. */
export function untilApplied(): Step[] {
  const marker = allow('marker', 'DESCRIBE', 'DELEGATION_TOKEN', `marker-${markers.acl++}`)
  const retry = { pointer: '/resources/0/resourceName', until: marker.resourceName }
  return [create([marker]), ...[false, true].map(controller => describe(filterOf(marker), { retry, controller }))]
}

/** Replaces all ACLs. */
export function setAcls(creations: readonly Creation[]): Step[] {
  return [remove({}), create(creations), ...untilApplied()]
}

/** For brokers without an authorizer. */
export function disabledAclSteps(): Step[] {
  return [describe({}), create([allow('alice', 'READ', 'TOPIC', 't')]), remove({}, {})]
}

const HOSTS = [
  ...['', 'example.org', '::1', '10.0.0.0/8', '10.1.2.3/8', '010.0.0.0/08', '0.0.0.0/0', '2001:db8::/32', '::/0'],
  ...['::1/128', '[::1]/64', '::1.2.3.4/100', '1:2:3:4:5:6:7:8/+1', '/', '10.0.0.0/', '10.0.0/8', '10.0.0.0/33'],
  ...['10.0.0.256/8', '10.0.0.0/100', '10.0.0.0/-1', '10.0.0.0/8/8', ' 10.0.0.0/8', '::/129', '::/-1', '::/x', '::/'],
  ...['1::2::3/8', '1:2:3/8', '12345::/8', '::ffff:10.0.0.0/104', '1:2:3:4:5:6:7:8:9/8'],
]

function creationSteps(): Step[] {
  const acl = allow('alice', 'READ', 'TOPIC', 'orders')
  const codes = ['resourceType', 'resourcePatternType', 'operation', 'permissionType']
  const changes = [
    ...codes.flatMap(field => [ANY, 99, -1].map(code => ({ [field]: code }))),
    { resourcePatternType: MATCH },
    { resourceName: '' },
    { resourceType: 4 },
    { resourceName: '*', resourcePatternType: PatternType.PREFIXED },
    ...['', 'alice', ':', 'Group:staff', 'User:CN=ä,O=b:c'].map(principal => ({ principal })),
    ...HOSTS.map(host => ({ host })),
  ]
  return [
    ...setAcls([]),
    ...inVersions(1, 3, v =>
      aclStep('CreateAcls', v, { creations: [acl, acl, allow('bob', 'CREATE_TOKENS', 'USER', `User:${v}`)] }),
    ),
    ...changes.map(change => create([{ ...acl, ...change }, acl])),
    create([deny('bob', 'ALL', 'CLUSTER')], { controller: true }),
    create([{ ...acl, operation: 0 }], { about: 'the ACL code 0' }),
    ...untilApplied(),
    ...inVersions(1, 3, v => aclStep('DescribeAcls', v, ALL_ACLS)),
    describe({ hostFilter: '10.0.0.0/8', principalFilter: 'User:alice', resourceNameFilter: 'orders' }),
    ...['resourceTypeFilter', 'patternTypeFilter', 'operation', 'permissionType'].flatMap(field => [
      describe({ [field]: 99 }),
      remove({ [field]: 99 }),
    ]),
    remove(),
    ...inVersions(1, 3, v => aclStep('DeleteAcls', v, { filters: [filterOf(acl), filterOf(acl)] })),
  ]
}

function randomFilter(random: SeededRandom, acls: readonly Creation[]): object {
  const kept = Object.entries(filterOf(random.pick(acls))).filter(() => random.below(2) === 0)
  const match = { patternTypeFilter: MATCH, resourceNameFilter: random.pick([...RANDOM_NAMES, '*', null]) }
  return { ...Object.fromEntries(kept), ...(random.below(3) === 0 ? match : {}) }
}

function decisionSteps(user: string): Step[] {
  const topics = [...RANDOM_NAMES, 'abcd', 'c', '*'].map(name => ({ name }))
  const operations = { includeTopicAuthorizedOperations: true, includeClusterAuthorizedOperations: true }
  return [
    ask('Metadata', 10, { topics, allowAutoTopicCreation: false, ...operations }, { user, sort: ['topics'] }),
    ask('DescribeGroups', 5, { groups: RANDOM_NAMES, includeAuthorizedOperations: true }, { user }),
    ask('InitProducerId', 4, { transactionalId: null }, { user, ignore: ['producerId'] }),
  ]
}

function randomSteps(seed: number): Step[] {
  const random = new SeededRandom(seed)
  const acls = Array.from({ length: 3 + random.below(40) }, () => randomAcl(random))
  const decisions = ['alice', 'bob'].flatMap(decisionSteps)
  return [
    ...setAcls(acls),
    ...decisions,
    ...[1, 2, 3].map(() => describe(randomFilter(random, acls))),
    remove(randomFilter(random, acls), randomFilter(random, acls)),
    ...untilApplied(),
    ...decisions,
  ].map(step => ({ ...step, about: `seed ${seed}` }))
}

/** Waits until the coordinators are loaded and the broker has producer ids. */
export function untilCoordinated(): Step[] {
  const retry = { pointer: '/errorCode', until: 0 }
  return [
    ...[0, 1].map(keyType => ask('FindCoordinator', 3, { key: 'any', keyType }, { retry })),
    ask('OffsetFetch', 7, { groupId: 'any' }, { retry }),
    ask('InitProducerId', 4, { transactionalId: null }, { retry, ignore: ['producerId'] }),
  ]
}

export function aclSteps(): Step[] {
  const seeds = Array.from({ length: 20 }, (_, i) => i + 1)
  return [...untilCoordinated(), ...creationSteps(), ...seeds.flatMap(randomSteps), ...setAcls([])]
}
