import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { describeAcls } from '#src/handlers/describe-acls.js'
import { AclOperation, AclResourceType, PatternType, PermissionType } from '#src/metadata/acl/acl-codes.js'
import { ResourceType } from '#src/metadata/image.js'
import { MetadataPublisher } from '#src/metadata/publisher.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { servedApis } from '#src/request/api-table.js'
import { ownRequestContext } from '#src/request/request-context.js'
import { RequestRunner } from '#src/request/request-runner.js'
import { clusterOperations, DENIALS, NOT_ASKED, operationBits } from '#src/security/acl/authorizer.js'
import { configDenial } from '#src/security/acl/config-resources.js'
import { createAuthorizer } from '#src/security/acl/standard-authorizer.js'
import { userPrincipal } from '#src/security/principal.js'
import { anonymousSession, OWN_SESSION } from '#src/security/session.js'
import { ALL_ACLS, allow, type Creation, deny, LOOPBACK_HOSTS, RANDOM_NAMES, randomAcl } from '../../../support/acls.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { nodeConfig, TestClock } from '../../controller/support.js'

const EVERYONE = { 'allow.everyone.if.no.acl.found': 'true' }
const sessionOf = (user: string, address = '127.0.0.1') => ({
  ...anonymousSession(address),
  principal: userPrincipal(user),
})

const recordOf = (acl: Creation, id: number): MetadataRecord => ({
  type: 'AccessControlEntryRecord',
  version: 0,
  value: { ...acl, id: String(id), patternType: acl.resourcePatternType },
})

function begin(options: Readonly<Record<string, string>> = {}) {
  const config = nodeConfig({
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'super.users': ' User:admin ;;User:CN=a,O=b',
    ...options,
  })
  const publisher = new MetadataPublisher(assert.ifError)
  const ports = { clock: new TestClock(), logger: keepingLogger() }
  const authorizer = createAuthorizer(config, publisher, ports)!
  let offset = -1
  return {
    ...ports,
    publisher,
    authorizer,
    of: (user: string, address?: string) => authorizer.permissionsOf(sessionOf(user, address), 'Test'),
    /** Replaces the ACLs, as a snapshot does. */
    load: (...acls: Creation[]) => {
      publisher.onSnapshot({ id: { endOffset: ++offset + 1, epoch: 1 }, batches: [acls.map(recordOf)] } as never)
      return publisher.waitFor(offset)
    },
    commit: (record: MetadataRecord) => {
      publisher.onCommitted({ records: [record], lastOffset: ++offset, epoch: 1 } as never)
      return publisher.waitFor(offset)
    },
  }
}

test('options that would not protect as intended are rejected', () => {
  assert.throws(
    () => begin({ 'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer' }),
    /use org.*StandardAuthorizer/,
  )
  assert.throws(() => begin({ 'super.users': 'User:a;admin' }), /write User:admin/)
  assert.throws(() => begin({ 'allow.everyone.if.no.acl.found': 'yes' }), /true or false/)
  const without = { 'authorizer.class.name': '', 'super.users': 'admin' }
  assert.throws(() => begin(without), /has no authorizer/)
  assert.equal(begin({ ...without, 'allow.acls.without.authorizer': 'true' }).authorizer, null)
})

test('a dynamic value of super.users is ignored with a log line', () => {
  const { config, ignored } = nodeConfig().withDynamic(new Map([['super.users', 'User:alice']]), new Map())
  assert.equal(config.get('super.users'), '')
  assert.match(ignored.join(), /super\.users/)
})

test('until the ACLs are loaded, only super users and the node itself are allowed', async () => {
  const { authorizer, of, load } = begin(EVERYONE)
  const notLoaded = { code: ErrorCode.UNKNOWN_SERVER_ERROR }
  assert.throws(() => of('alice').allows('READ', 'TOPIC', 't'), notLoaded)
  assert.throws(() => of('alice').operations('CLUSTER'), notLoaded)
  assert.throws(() => of('alice').allowsSome('WRITE', 'TOPIC'), notLoaded)
  const privileged = [of('admin'), of('CN=a,O=b'), authorizer.permissionsOf(OWN_SESSION, 'Test')]
  assert(privileged.every(each => each.allows('ALTER', 'CLUSTER')))
  await load(deny('*', 'ALL', 'CLUSTER'))
  assert(privileged.every(each => each.allows('ALTER', 'CLUSTER')))
  assert(!authorizer.permissionsOf({ ...OWN_SESSION }, 'Test').allows('ALTER', 'CLUSTER'))
  assert(of('alice').allows('READ', 'TOPIC', 't'))
})

test('requests on a listener that does not start early wait for the ACLs, or until their client is gone', async () => {
  const { authorizer, publisher, logger, load } = begin()
  const served = servedApis([describeAcls], 'controller', false)[describeAcls.api.key]!
  const closers: (() => void)[] = []
  const onClose = (close: () => void) => {
    closers.push(close)
    return () => {}
  }
  const run = async (listener: string) => {
    const context = { ...ownRequestContext(listener, 'controller', 3), session: sessionOf('alice'), onClose }
    const response = await new RequestRunner(logger).run(
      served,
      { authorizer, metadata: publisher },
      ALL_ACLS,
      context,
      { errors: 0 },
    )
    return (response as { errorCode: number }).errorCode
  }
  const [early, gone, patient] = ['CONTROLLER', 'LATE', 'LATE'].map(run)
  closers[0]!()
  assert.deepEqual([await early, await gone, publisher.waiterCount], [-1, ErrorCode.BROKER_NOT_AVAILABLE, 1])
  await load(allow('alice', 'DESCRIBE', 'CLUSTER'))
  assert.equal(await patient, ErrorCode.NONE)
})

test('a request that is refused because the ACLs are not loaded causes a warning', () => {
  const { of, logger } = begin()
  assert.throws(() => of('alice').allows('CLUSTER_ACTION', 'CLUSTER'))
  assert.deepEqual(
    logger.lines.map(({ level, fields }) => [level, fields]),
    [['warn', { principal: 'User:alice', client: '127.0.0.1', api: 'Test' }]],
  )
})

test('the node itself never waits for the ACLs, and nobody waits once they are loaded', async () => {
  const { authorizer, load } = begin({ 'early.start.listeners': '' })
  assert.equal(authorizer.beginWait(OWN_SESSION, 'CONTROLLER'), null)
  assert.notEqual(authorizer.beginWait(sessionOf('admin'), 'CONTROLLER'), null)
  await load()
  assert.equal(authorizer.beginWait(sessionOf('alice'), 'CONTROLLER'), null)
})

test('the node itself is allowed everything without a line in the log', () => {
  const { authorizer, logger } = begin()
  assert(authorizer.permissionsOf(OWN_SESSION, 'Test').allows('ALTER', 'CLUSTER'))
  assert.deepEqual(logger.lines, [])
})

test('the operations on the cluster are told only on request, and only with DESCRIBE on the cluster', async () => {
  const { of, load } = begin()
  await load(allow('a', 'ALTER', 'CLUSTER'), allow('b', 'CREATE', 'CLUSTER'))
  assert.equal(clusterOperations(of('a'), false), NOT_ASKED)
  assert.equal(clusterOperations(of('a'), true), operationBits('ALTER', 'DESCRIBE'))
  assert.equal(clusterOperations(of('b'), true), 0)
})

test('the configs of topics and groups have their own ACLs, and all others have those of the cluster', async () => {
  const { of, load } = begin()
  await load(
    allow('topic', 'DESCRIBE_CONFIGS', 'TOPIC', '1'),
    allow('group', 'DESCRIBE_CONFIGS', 'GROUP', '1'),
    allow('cluster', 'DESCRIBE_CONFIGS', 'CLUSTER'),
  )
  const denialsOf = (user: string, operation: 'DESCRIBE_CONFIGS' | 'ALTER_CONFIGS' = 'DESCRIBE_CONFIGS') =>
    [ResourceType.TOPIC, ResourceType.GROUP, ResourceType.BROKER].map(resourceType =>
      configDenial(of(user), operation, { resourceType, resourceName: '1' }),
    )
  const { TOPIC, GROUP, CLUSTER } = DENIALS
  assert.deepEqual(denialsOf('topic'), [null, GROUP, CLUSTER])
  assert.deepEqual(denialsOf('group'), [TOPIC, null, CLUSTER])
  assert.deepEqual(denialsOf('cluster'), [TOPIC, GROUP, null])
  for (const user of ['topic', 'cluster']) assert.deepEqual(denialsOf(user, 'ALTER_CONFIGS'), [TOPIC, GROUP, CLUSTER])
})

test('requiring an operation throws the error of the resource type, unless it is allowed', async () => {
  const { of, load } = begin()
  await load(allow('a', 'READ', 'GROUP', 'g'))
  of('a').require('READ', 'GROUP', 'g')
  assert.throws(() => of('a').require('READ', 'GROUP', 'h'), { code: ErrorCode.GROUP_AUTHORIZATION_FAILED })
})

test('the address of a session is matched with the ACLs once, until they change', async t => {
  const { of, load, publisher } = begin()
  const { mock } = t.mock.method(publisher.image.acls.index, 'subjectsOf')
  const alice = of('alice')
  for (const host of ['127.0.0.0/8', '127.0.0.0/16']) {
    await load(allow('alice', 'READ', 'TOPIC', '*', host))
    for (const name of ['a', 'b', 'c']) assert(alice.allows('READ', 'TOPIC', name))
  }
  assert.equal(mock.callCount(), 2)
})

test('allowing implies describing, but denying does not', async () => {
  const { of, load } = begin()
  await load(
    allow('a', 'READ', 'TOPIC', 't'),
    deny('a', 'READ', 'TOPIC', 't'),
    allow('a', 'ALTER_CONFIGS', 'TOPIC', 't'),
  )
  assert.equal(of('a').operations('TOPIC', 't'), operationBits('DESCRIBE', 'ALTER_CONFIGS', 'DESCRIBE_CONFIGS'))
})

test('WRITE on some topic needs an ACL that no denial covers', async () => {
  const { of, load } = begin()
  const cases = [
    ['ab', 'b', true],
    ['ab', 'ab', false],
    ['ab*', 'ab', true],
    ['ab*', 'a*', false],
    ['a*', 'ab*', true],
    ['*', 'h*', true],
    ['a', '*', false],
  ] as const
  for (const [allowed, denied, expected] of cases) {
    await load(allow('a', 'WRITE', 'TOPIC', allowed), deny('*', 'ALL', 'TOPIC', denied))
    assert.equal(of('a').allowsSome('WRITE', 'TOPIC'), expected, `${allowed} except ${denied}`)
  }
})

test('denying the prefix * does not deny all topics', async () => {
  const { of, load } = begin()
  await load(allow('a', 'WRITE', 'TOPIC', '*'), deny('a', 'WRITE', 'TOPIC', 'h*'), deny('a', 'WRITE', 'TOPIC', '**'))
  assert(of('a').allowsSome('WRITE', 'TOPIC'))
})

test('a super user may write to some topic as a super user, even if an ACL allows it too', async () => {
  const { of, load, logger } = begin()
  await load(allow('admin', 'WRITE', 'TOPIC', 't'))
  assert(of('admin').allowsSome('WRITE', 'TOPIC'))
  assert.equal((logger.lines[0]!.fields as { rule: string }).rule, 'SuperUser')
})

test('a host applies to its own address family', async () => {
  const { of, load } = begin()
  const addresses = ['10.0.0.1', '::ffff:10.0.0.1', '::1', 'fe80::1%eth0', '']
  const cases = {
    '*': [0, 1, 2, 3, 4],
    '10.0.0.1': [0, 1],
    '0.0.0.0/0': [0, 1],
    '::/0': [2, 3],
    '0:0:0:0:0:0:0:1': [2],
    'fe80::/10': [3],
    '32/': [],
  }
  for (const [host, expected] of Object.entries(cases)) {
    await load(allow('a', 'READ', 'GROUP', 'g', host))
    assert.deepEqual(
      [...addresses.keys()].filter(i => of('a', addresses[i]).allows('READ', 'GROUP', 'g')),
      expected,
      host,
    )
  }
})

/** Whether alice may write to a topic, decided by looking at every ACL. */
function expectedWrite(acls: readonly Creation[], name: string): boolean {
  const ofTopic = acls.filter(
    ({ resourceType, resourceName, resourcePatternType }) =>
      resourceType === AclResourceType.TOPIC &&
      (resourcePatternType === PatternType.PREFIXED
        ? name.startsWith(resourceName)
        : [name, '*'].includes(resourceName)),
  )
  const own = ofTopic.filter(
    ({ principal, host, operation }) =>
      principal !== 'User:bob' &&
      LOOPBACK_HOSTS.includes(host) &&
      (operation === AclOperation.WRITE || operation === AclOperation.ALL),
  )
  return ofTopic.length === 0 || (own.length > 0 && own.every(acl => acl.permissionType === PermissionType.ALLOW))
}

test('index and cache agree with a search of all ACLs, while random ones come and go', async () => {
  const random = new SeededRandom(testSeed())
  const { authorizer, commit } = begin(EVERYONE)
  const check = authorizer.repeatedCheck('Test', 'WRITE', 'TOPIC')
  const session = sessionOf('alice')
  const acls = new Map<number, Creation>()
  for (let step = 0; step < 3000; step++) {
    const id = random.below(30)
    if (random.below(4) > 0 && acls.delete(id)) {
      await commit({ type: 'RemoveAccessControlEntryRecord', version: 0, value: { id: String(id) } })
    } else await commit(recordOf(acls.set(id, randomAcl(random)).get(id)!, id))
    for (const name of [...RANDOM_NAMES, ...RANDOM_NAMES.toReversed()]) {
      assert.equal(
        check.allows(session, name),
        expectedWrite([...acls.values()], name),
        `seed ${random.seed}, step ${step}`,
      )
    }
  }
})

test('the log has the reason of each decision, and a bounded rate', async () => {
  const { of, load, logger, clock } = begin()
  await load(deny('*', 'ALL', 'TOPIC', 'pay*', '127.0.0.0/8'))
  for (let i = 0; i < 500; i++) of('admin').allows('READ', 'TOPIC', 'payments')
  for (let i = 0; i < 130; i++) of('alice').allows('READ', 'TOPIC', 'payments')
  of('alice').allowsQuietly('READ', 'TOPIC', 'payments')
  assert.deepEqual(
    ['debug', 'info', 'trace'].map(level => logger.lines.filter(line => line.level === level).length),
    [100, 100, 1],
  )
  await clock.advance(1000)
  of('alice').allows('READ', 'TOPIC', 'payments')
  assert.deepEqual(logger.lines.at(-1), {
    level: 'info',
    message: 'operation denied',
    fields: {
      principal: 'User:alice',
      client: '127.0.0.1',
      api: 'Test',
      operation: 'READ',
      resourceType: 'TOPIC',
      resourceName: 'payments',
      rule: 'DENY ALL on PREFIXED:pay for User:* from 127.0.0.0/8',
      linesLeftOut: 30,
    },
  })
})
