import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, type ErrorName } from '#protocol/errors.js'
import type { Api } from '#protocol/schema.js'
import { AclOperation } from '#src/metadata/acl/acl-codes.js'
import { findHiddenGroups, findHiddenTopics } from '#src/tools/transfer/source/hidden.js'
import { ModelCluster } from '../../backup/model-cluster.js'

const DENIED = 'CLUSTER_AUTHORIZATION_FAILED'

/**
 * Fakes a source with the topics a, b and _schemas. `acls` is its response to DescribeAcls. It denies access to the
 * resources whose names match `hidden`.
 */
function sourceWith(acls: ErrorName | Error, hidden: RegExp, mayDelete = false) {
  const all = ['a', 'b', '_schemas'].map(name => ({ name }))
  const topicAuthorizedOperations = 1 << (mayDelete ? AclOperation.DELETE : AclOperation.DESCRIBE)
  const toAny = async ({ name }: Api, request: { topics: typeof all | null }) => {
    if (name === 'DescribeAcls')
      return { errorCode: acls instanceof Error ? assert.fail(acls) : ErrorCode[acls], resources: [] }
    const topics = (request.topics ?? all.filter(({ name }) => !hidden.test(name))).map(({ name }) => {
      const errorCode = hidden.test(name) ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : 0
      return { name, errorCode, topicAuthorizedOperations }
    })
    const groups = [{ errorCode: hidden.test('group') ? ErrorCode.GROUP_AUTHORIZATION_FAILED : 0 }]
    return { brokers: [{ nodeId: 1 }], topics, groups }
  }
  const toBroker = async () => ({ errorCode: 0, results: [{ topics: all }] })
  return Object.assign(new ModelCluster().client, { toAny, toBroker })
}

test('hidden topics are named if the disks tell them, and otherwise probed for by pattern', async () => {
  const cases: [Parameters<typeof sourceWith>, string[], boolean, RegExp][] = [
    [['NONE', /./], ['a'], true, /^Topic 'a' is missing[^|]*\|Topic '_schemas' is missing[^|]*$/],
    [['NONE', /./], ['a'], false, /^Topic 'a' is missing[^|]*$/],
    [[DENIED, /./], [], false, /^[^|]*all that match '\*'\.$/],
    [[DENIED, /^[ab]/], ['a', 'b*', 'c*'], true, /^[^|]*all that match 'b\*'\.$/],
    [[DENIED, /^_/], ['a'], true, /^Schemas may be missing[^|]*$/],
    [[DENIED, /^$/], [], true, /^$/],
    [[DENIED, /^$/, true], [], true, /^Topics that have an ACL may be missing/],
    [[DENIED, /^$/, true], ['a'], true, /^$/],
    [['SECURITY_DISABLED', /^$/, true], [], true, /^$/],
  ]
  for (const [source, topics, needsSchemas, expected] of cases) {
    const problems = await findHiddenTopics(sourceWith(...source), { topics, exclude: [] }, needsSchemas)
    assert.match(problems.map(({ text }) => text).join('|'), expected)
  }
})

test('groups may be hidden only from a user who may not describe the cluster', async () => {
  const cases: [Parameters<typeof sourceWith>, RegExp][] = [
    [['NONE', /./], /^$/],
    [[DENIED, /./], /may not describe all groups/],
    [[DENIED, /^$/], /^$/],
    [[DENIED, /^$/, true], /groups that have an ACL may be missing/],
    [['SECURITY_DISABLED', /^$/, true], /^$/],
  ]
  for (const [source, expected] of cases) {
    assert.match((await findHiddenGroups(sourceWith(...source))).map(({ text }) => text).join(), expected)
  }
  await assert.rejects(findHiddenGroups(sourceWith('REQUEST_TIMED_OUT', /./)), /REQUEST_TIMED_OUT/)
  await assert.rejects(findHiddenGroups(sourceWith(new TypeError('a bug'), /./)), /a bug/)
})
