import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { VerifyJob } from '#src/tools/mirror/verify.js'
import { CLOCK_MARGIN_MS } from '#src/tools/transfer/compare/log-comparison.js'
import type { ModelCluster } from '../backup/model-cluster.js'
import { writeSchemas } from './schema-words.js'
import { at, promotedAt, setUp } from './verifying.js'

type Pair = ReturnType<typeof setUp>
type Case = [RegExp, (pair: Pair) => unknown, Partial<VerifyJob>?]

/**
 * For each case, changes one of two equal clusters and checks the findings. In the expected text, '~' marks a harmless
 * difference, and '?' something that could not be checked.
 */
async function expectFindings(cases: readonly Case[], common: Partial<VerifyJob> = {}): Promise<void> {
  for (const [index, [expected, change, job]] of cases.entries()) {
    const pair = setUp('delete', 'a b')
    change(pair)
    const { wrong, changed, unchecked } = await pair.compare({ ...common, ...job })
    const texts = [...wrong, ...changed.map(text => `~ ${text}`), ...unchecked.map(text => `? ${text}`)]
    assert.match(texts.join('\n'), expected, `case ${index}: ${texts}`)
  }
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
const schemas = (ofSource: string, ofTarget: string) => (pair: Pair) => {
  writeSchemas(pair.source, ofSource)
  writeSchemas(pair.target, ofTarget)
}

test('each schema of the source must be in the target, unless a later stage of a move has registered it', async () => {
  const stage = { ...promotedAt(2), selection: { topics: ['t'], exclude: [] } }
  await expectFindings(
    [
      [/^$/, () => {}],
      [/^$/, schemas('a/1=1:x', 'a/1=1:x b/1=2:y')],
      [/^$/, schemas('a/1=1:x-', 'a/1=1:x-')],
      [/^$/, schemas('a/1=1:x-', 'a/1=1:x')],
      [/^$/, schemas('a/1=1:x', ''), { without: ['hidden', 'schemas'] }],
      [/^The target has a different schema 1/, schemas('a/1=1:x', 'a/1=1:x-')],
      [/^The target has a different schema 1/, schemas('a/1=1:x', 'b/1=1:x')],
      [/^The target has a different schema 1/, schemas('a/1=1:x', 'b/1=1:y a/1=1:x')],
      [/^The target lacks schema 1/, schemas('a/1=1:x', '')],
      [/^~ The target lacks schema 1/, schemas('a/1=1:x', ''), stage],
      [/^The target lacks schema 1/, schemas('a/1=1:x', ''), promotedAt(2)],
      [/^The target lacks schema 1/, schemas('a/1=1:x', ''), { selection: stage.selection }],
      [/^The target lacks schema 1/, schemas('a/1=1:x b/1=2:y', 'b/1=2:y'), stage],
      [/^The target has a different schema 1/, schemas('a/1=1:x', 'a/1=2:y'), stage],
    ],
    WITH_SCHEMAS,
  )
})

test('schemas that cannot be read are unchecked, unless they are hidden and the user accepts that', async () => {
  const hide = ({ source }: Pair) => showAs(source, '_schemas', HIDDEN)
  const refuse = (code: number) => (pair: Pair) => {
    schemas('a/1=1:x', 'a/1=1:x')(pair)
    pair.source.errorOf = (api, topic) => (topic === '_schemas' && api === 'Fetch' ? code : 0)
  }
  const unread = /^\? In the source: The schemas cannot be read/
  await expectFindings(
    [
      [/^$/, hide],
      [unread, hide, { without: [] }],
      [unread, refuse(ErrorCode.TOPIC_AUTHORIZATION_FAILED)],
      [unread, ({ source }) => showAs(source, '_schemas', { errorCode: ErrorCode.POLICY_VIOLATION })],
    ],
    WITH_SCHEMAS,
  )
  const { source, verify } = setUp('delete', 'a')
  hide({ source } as Pair)
  const registry = { request: async () => ({ status: 500, body: { message: 'down' } }) }
  assert.match(await verify({ without: [], source: { client: source.client, registry } }), /cannot be read: down/)
})

test('internal topics are left out, and hidden or failing ones are unchecked', async () => {
  const hideGroups = ({ source }: Pair) => {
    const group = { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, groupId: '', groupState: '', members: [] }
    source.handlers.DescribeGroups = () => ({ groups: [{ ...group, protocolType: '', protocolData: '' }] })
  }
  const add = (change: object) => (pair: Pair) => [pair.source.create('u'), showAs(pair.source, 'u', change)]
  const withoutU = { selection: { topics: [], exclude: ['u'] }, mirroredTopics: ['u'] }
  await expectFindings([
    [/^$/, add({ isInternal: true })],
    [
      /^\? .*topic 'u': UNKNOWN_TOPIC_OR_PARTITION\.$/,
      add({ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, partitions: [] }),
    ],
    [/^$/, add({ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, partitions: [] }), withoutU],
    [/^\? .*topic 'u': TOPIC_AUTH[^\n]*$/, ({ source }) => showAs(source, 'u', HIDDEN), { mirroredTopics: ['u'] }],
    [/^$/, ({ source }) => showAs(source, 'u', HIDDEN), withoutU],
    [/^$/, add({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE }), withoutU],
    [/^\? In the source: .* topic 'u': LEADER_NOT[^\n]*$/, add({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE })],
    [/^$/, () => {}, { mirroredTopics: ['deleted in both'] }],
    [/^\? .*Consumer groups may be missing/, hideGroups, { without: ['schemas'] }],
    [/^$/, hideGroups, { without: ['schemas', 'groups'] }],
    [/^$/, hideGroups],
  ])
})

test('offsets that only the target has are wrong, unless it is promoted or the source was not read whole', async () => {
  const surplus = ({ source, target }: Pair) => {
    for (const cluster of [source, target]) cluster.create('u')
    source.groups.set('g', at(1))
    target.groups.set('g', [...at(1), { ...at(0)[0]!, topic: 'u' }])
  }
  const inSource = (offset: number | null, later: number | null) => (pair: Pair) => {
    const set = (value: number | null) =>
      pair.source.groups.set('g', [...at(1), ...(value === null ? [] : [{ ...at(value)[0]!, topic: 'u' }])])
    surplus(pair)
    set(offset)
    pair.target.before = () => set(later)
  }
  await expectFindings([
    [/^Group 'g' has offset 0 in u-0 in the target, and none in the source\.$/, surplus],
    [/^~ Group 'g' has offset 0 in u-0/, surplus, promotedAt(2)],
    [/^~ Group 'g' has offset 0 in u-0/, surplus, { selection: { topics: ['*', 'x*'], exclude: [] } }],
    [/^$/, surplus, { selection: { topics: ['t'], exclude: [] } }],
    [/^$/, inSource(null, 0)],
    [/^$/, inSource(0, null)],
    [/^$/, inSource(0, 0), { selection: { topics: ['t'], exclude: [] } }],
    [/^$/, ({ source }) => source.groups.set('g', [{ ...at(0)[0]!, topic: 'unselected' }])],
  ])
})

test('the target may lack early records only if its retention by time or by size explains that', async () => {
  const { source, original, copy, target, verify } = setUp('delete', 'a b c')
  copy.start = 1
  const bytes = copy.batches[1]!.bytes.length * 2
  const ageMs = source.nowMs - original.timestamp + CLOCK_MARGIN_MS
  for (const [policy, name, value, end, isExplained] of [
    ['delete', 'retention.ms', ageMs, 3, true],
    ['delete', 'retention.ms', ageMs + 1, 3, false],
    ['delete', 'retention.ms', 0, 3, true],
    ['delete', 'retention.ms', -1, 3, false],
    ['delete', 'retention.bytes', 0, 3, true],
    ['delete', 'retention.bytes', -1, 3, false],
    ['delete', 'retention.bytes', bytes, 3, true],
    ['delete', 'retention.bytes', bytes + 1, 3, false],
    ['delete', 'retention.bytes', bytes + 1, 2, true],
    ['compact,delete', 'retention.bytes', bytes + 1, 3, true],
    ['compact', 'retention.bytes', 0, 3, false],
  ] as const) {
    target.topics.get('t')!.options = { 'cleanup.policy': policy, [name]: String(value) }
    const findings = await verify({ ...promotedAt(end), without: ['schemas', 'hidden', 'configs'] })
    assert.equal(/lacks 1 record \(offset 0\)/.test(findings), !isExplained, `${policy} ${name} ${value} ${end}`)
  }
})

test('a group that only the target has, and segments too small for the target, are notes', async () => {
  const segments = (bytes: number) => (pair: Pair) => {
    pair.source.topics.get('t')!.options['segment.bytes'] = String(bytes)
    pair.target.topics.get('t')!.options['segment.bytes'] = String(2 ** 30)
  }
  await expectFindings([
    [/^~ Only the target has group 'g'\.$/, ({ target }) => target.groups.set('g', at(1))],
    [/^~ Topic 't': segment.bytes is 1048575 in the source/, segments(2 ** 20 - 1)],
    [/^Topic 't': segment.bytes is 1048576 in the source/, segments(2 ** 20)],
  ])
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
