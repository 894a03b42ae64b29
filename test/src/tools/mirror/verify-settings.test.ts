import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { VerifyJob } from '#src/tools/mirror/verify.js'
import { CLOCK_MARGIN_MS } from '#src/tools/transfer/compare/log-comparison.js'
import type { ModelCluster } from '../backup/model-cluster.js'
import { writeSchemas } from './schema-words.js'
import { at, promotedAt, setUp } from './verifying.js'

type Pair = ReturnType<typeof setUp>
type Change = (pair: Pair) => unknown

/** Changes two equal clusters, and returns all findings, one per line, each with its kind. */
async function findingsAfter(change: Change, job: Partial<VerifyJob> = {}): Promise<string> {
  const pair = setUp('delete', 'a b')
  change(pair)
  const { wrong, changed, unchecked } = await pair.compare(job)
  return Object.entries({ wrong, changed, unchecked })
    .flatMap(([kind, texts]) => texts.map(text => `${kind}: ${text}`))
    .join('\n')
}

/** Changes what the metadata says about a topic. */
function showAs(cluster: ModelCluster, name: string, change: object): void {
  const { Metadata } = cluster.handlers
  cluster.handlers.Metadata = request => {
    const response = Metadata!(request) as { topics: { name: string }[] }
    return { ...response, topics: response.topics.map(one => (one.name === name ? { ...one, ...change } : one)) }
  }
}

const HIDDEN = { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }
const WITH_SCHEMAS = { without: ['hidden'] }
const ONLY_T = { selection: { topics: ['t'], exclude: [] } }
const WITHOUT_U = { selection: { topics: [], exclude: ['u'] }, mirroredTopics: ['u'] }

/** Compares two registries, which are written in the notation of schema-words.ts. */
function schemaFindings({ source, target }: { source: string; target: string }, job: Partial<VerifyJob> = {}) {
  const register = (pair: Pair) => {
    writeSchemas(pair.source, source)
    writeSchemas(pair.target, target)
  }
  return findingsAfter(register, { ...WITH_SCHEMAS, ...job })
}

const LACKS_SCHEMA = /^wrong: The target lacks schema 1/
const DIFFERENT_SCHEMA = /^wrong: The target has a different schema 1/

test('clusters without schemas are equal', async () => {
  assert.equal(await findingsAfter(() => {}, WITH_SCHEMAS), '')
})

test('the target may have more schemas, and versions that the source has deleted', async () => {
  assert.equal(await schemaFindings({ source: 'a/1=1:x', target: 'a/1=1:x b/1=2:y' }), '')
  assert.equal(await schemaFindings({ source: 'a/1=1:x-', target: 'a/1=1:x-' }), '')
  assert.equal(await schemaFindings({ source: 'a/1=1:x-', target: 'a/1=1:x' }), '')
})

test('a schema differs if the target has deleted it, has it in another subject, or shares its id', async () => {
  assert.match(await schemaFindings({ source: 'a/1=1:x', target: 'a/1=1:x-' }), DIFFERENT_SCHEMA)
  assert.match(await schemaFindings({ source: 'a/1=1:x', target: 'b/1=1:x' }), DIFFERENT_SCHEMA)
  assert.match(await schemaFindings({ source: 'a/1=1:x', target: 'b/1=1:y a/1=1:x' }), DIFFERENT_SCHEMA)
})

test('a missing schema is wrong, unless schemas are left out', async () => {
  const registries = { source: 'a/1=1:x', target: '' }
  assert.match(await schemaFindings(registries), LACKS_SCHEMA)
  assert.match(await schemaFindings(registries, promotedAt(2)), LACKS_SCHEMA)
  assert.match(await schemaFindings(registries, ONLY_T), LACKS_SCHEMA)
  assert.equal(await schemaFindings(registries, { without: ['hidden', 'schemas'] }), '')
})

test('after some topics were promoted, only a schema that may have been registered later can be missing', async () => {
  const stage = { ...promotedAt(2), ...ONLY_T }
  assert.match(await schemaFindings({ source: 'a/1=1:x', target: '' }, stage), /^changed: The target lacks schema 1/)
  assert.match(await schemaFindings({ source: 'a/1=1:x b/1=2:y', target: 'b/1=2:y' }, stage), LACKS_SCHEMA)
  assert.match(await schemaFindings({ source: 'a/1=1:x', target: 'a/1=2:y' }, stage), DIFFERENT_SCHEMA)
})

const UNREAD_SCHEMAS = /^unchecked: In the source: The schemas cannot be read/

test('hidden schemas are unchecked, unless the user accepts hidden topics', async () => {
  const hide: Change = ({ source }) => showAs(source, '_schemas', HIDDEN)
  assert.match(await findingsAfter(hide, { without: [] }), UNREAD_SCHEMAS)
  assert.equal(await findingsAfter(hide, WITH_SCHEMAS), '')
})

test('schemas are unchecked if their topic is visible, but may not be read', async () => {
  const refuse: Change = ({ source, target }) => {
    for (const cluster of [source, target]) writeSchemas(cluster, 'a/1=1:x')
    source.errorOf = (api, topic) => (topic === '_schemas' && api === 'Fetch' ? HIDDEN.errorCode : 0)
  }
  assert.match(await findingsAfter(refuse, WITH_SCHEMAS), UNREAD_SCHEMAS)
})

test('schemas are unchecked if their topic has another error', async () => {
  const fail: Change = ({ source }) => showAs(source, '_schemas', { errorCode: ErrorCode.POLICY_VIOLATION })
  assert.match(await findingsAfter(fail, WITH_SCHEMAS), UNREAD_SCHEMAS)
})

test("the error of the source's registry is reported", async () => {
  const { source, verify } = setUp('delete', 'a')
  showAs(source, '_schemas', HIDDEN)
  const registry = { request: async () => ({ status: 500, body: { message: 'down' } }) }
  assert.match(await verify({ without: [], source: { client: source.client, registry } }), /cannot be read: down/)
})

/** Gives only the source a topic u, with these changes to its metadata. */
function addTopic(change: object): Change {
  return ({ source }) => {
    source.create('u')
    showAs(source, 'u', change)
  }
}

test('an internal topic is left out', async () => {
  assert.equal(await findingsAfter(addTopic({ isInternal: true })), '')
})

test('a listed topic that is unknown is unchecked, unless it is excluded', async () => {
  const unknown = addTopic({ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, partitions: [] })
  assert.match(await findingsAfter(unknown), /^unchecked: .*topic 'u': UNKNOWN_TOPIC_OR_PARTITION\.$/)
  assert.equal(await findingsAfter(unknown, WITHOUT_U), '')
})

test('a topic without a leader is unchecked, unless it is excluded', async () => {
  const leaderless = addTopic({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE })
  assert.match(await findingsAfter(leaderless), /^unchecked: In the source: .* topic 'u': LEADER_NOT[^\n]*$/)
  assert.equal(await findingsAfter(leaderless, WITHOUT_U), '')
})

test('a mirrored topic that is hidden is unchecked, unless it is excluded', async () => {
  const hide: Change = ({ source }) => showAs(source, 'u', HIDDEN)
  assert.match(await findingsAfter(hide, { mirroredTopics: ['u'] }), /^unchecked: .*topic 'u': TOPIC_AUTH[^\n]*$/)
  assert.equal(await findingsAfter(hide, WITHOUT_U), '')
})

test('a mirrored topic may have been deleted in both clusters', async () => {
  assert.equal(await findingsAfter(() => {}, { mirroredTopics: ['deleted in both'] }), '')
})

test('hidden groups are unchecked, unless the user leaves out groups or accepts hidden ones', async () => {
  const hide: Change = ({ source }) => {
    const group = { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, groupId: '', groupState: '', members: [] }
    source.handlers.DescribeGroups = () => ({ groups: [{ ...group, protocolType: '', protocolData: '' }] })
  }
  assert.match(await findingsAfter(hide, { without: ['schemas'] }), /^unchecked: .*Consumer groups may be missing/)
  assert.equal(await findingsAfter(hide, { without: ['schemas', 'groups'] }), '')
  assert.equal(await findingsAfter(hide, { without: ['schemas', 'hidden'] }), '')
})

const IN_T = at(1)
const IN_T_AND_U = [...IN_T, { ...at(0)[0]!, topic: 'u' }]

/** Group g has an offset in topic u in the target. In the source, its offsets change from `first` to `later`. */
function commitInU({ first = IN_T, later = IN_T } = {}): Change {
  return ({ source, target }) => {
    for (const cluster of [source, target]) cluster.create('u')
    target.groups.set('g', IN_T_AND_U)
    source.groups.set('g', first)
    target.before = () => source.groups.set('g', later)
  }
}

test('an offset that only the target has is wrong', async () => {
  const finding = "wrong: Group 'g' has offset 0 in u-0 in the target, and none in the source."
  assert.equal(await findingsAfter(commitInU()), finding)
})

test('an offset that only the target has is a note after a promotion, or with a selection of topics', async () => {
  const note = /^changed: Group 'g' has offset 0 in u-0/
  assert.match(await findingsAfter(commitInU(), promotedAt(2)), note)
  assert.match(await findingsAfter(commitInU(), { selection: { topics: ['*', 'x*'], exclude: [] } }), note)
})

test('an offset may appear or vanish in the source during the comparison', async () => {
  assert.equal(await findingsAfter(commitInU({ later: IN_T_AND_U })), '')
  assert.equal(await findingsAfter(commitInU({ first: IN_T_AND_U })), '')
})

test('offsets in topics that are not mirrored are left out', async () => {
  assert.equal(await findingsAfter(commitInU(), ONLY_T), '')
  assert.equal(await findingsAfter(commitInU({ first: IN_T_AND_U, later: IN_T_AND_U }), ONLY_T), '')
  assert.equal(await findingsAfter(({ source }) => source.groups.set('g', [{ ...at(0)[0]!, topic: 'unselected' }])), '')
})

/** Sets up a promoted target that has deleted the first of three records. */
function setUpDeletion() {
  const { source, original, copy, target, verify } = setUp('delete', 'a b c')
  copy.start = 1
  const isExplainedBy = async (configs: Record<string, string | number>, { promotedEnd = 3 } = {}) => {
    const entries = Object.entries({ 'cleanup.policy': 'delete', ...configs })
    target.topics.get('t')!.options = Object.fromEntries(entries.map(([name, value]) => [name, String(value)]))
    const findings = await verify({ ...promotedAt(promotedEnd), without: ['schemas', 'hidden', 'configs'] })
    return !findings.includes('lacks 1 record (offset 0)')
  }
  const ageMs = source.nowMs - original.timestamp + CLOCK_MARGIN_MS
  return { isExplainedBy, ageMs, logBytes: copy.batches[1]!.bytes.length * 2 }
}

test('retention.ms explains a deleted record that is old enough', async () => {
  const { isExplainedBy, ageMs } = setUpDeletion()
  assert(await isExplainedBy({ 'retention.ms': ageMs }))
  assert(await isExplainedBy({ 'retention.ms': 0 }))
  assert(!(await isExplainedBy({ 'retention.ms': ageMs + 1 })))
  assert(!(await isExplainedBy({ 'retention.ms': -1 })))
})

test('retention.bytes explains a deleted record if the log is large enough', async () => {
  const { isExplainedBy, logBytes } = setUpDeletion()
  assert(await isExplainedBy({ 'retention.bytes': logBytes }))
  assert(await isExplainedBy({ 'retention.bytes': 0 }))
  assert(!(await isExplainedBy({ 'retention.bytes': logBytes + 1 })))
  assert(!(await isExplainedBy({ 'retention.bytes': -1 })))
})

test('a log may have reached retention.bytes if it has later records, or was compacted', async () => {
  const { isExplainedBy, logBytes } = setUpDeletion()
  assert(await isExplainedBy({ 'retention.bytes': logBytes + 1 }, { promotedEnd: 2 }))
  assert(await isExplainedBy({ 'retention.bytes': logBytes + 1, 'cleanup.policy': 'compact,delete' }))
})

test('retention explains nothing in a topic that is only compacted', async () => {
  assert(!(await setUpDeletion().isExplainedBy({ 'retention.bytes': 0, 'cleanup.policy': 'compact' })))
})

test('a group that only the target has is a note', async () => {
  const findings = await findingsAfter(({ target }) => target.groups.set('g', at(1)))
  assert.equal(findings, "changed: Only the target has group 'g'.")
})

test('a different segment.bytes is only a note if the size is too small for the target', async () => {
  const findingsWith = (bytes: number) =>
    findingsAfter(({ source, target }) => {
      source.topics.get('t')!.options['segment.bytes'] = String(bytes)
      target.topics.get('t')!.options['segment.bytes'] = String(2 ** 30)
    })
  assert.match(await findingsWith(2 ** 20 - 1), /^changed: Topic 't': segment.bytes is 1048575 in the source/)
  assert.match(await findingsWith(2 ** 20), /^wrong: Topic 't': segment.bytes is 1048576 in the source/)
})

test('a topic whose error ends soon is compared', async () => {
  const { source, verify } = setUp('delete', 'a b')
  const state = { errorCode: ErrorCode.LEADER_NOT_AVAILABLE as number }
  showAs(source, 't', state)
  let requests = 0
  source.before = () => {
    if (++requests === 3) state.errorCode = ErrorCode.NONE
  }
  assert.equal(await verify(), '')
})
