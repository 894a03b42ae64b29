import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { FOUNDING_TAG } from '#protocol/ottla/founding-tag.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { Client } from '#src/kafka-client/client.js'
import { compareClusters, findOtherCluster, reachOneCluster, readIdentity } from '#src/kafka-client/cluster-identity.js'

const OFFSETS = '__consumer_offsets'

/** A cluster as one user sees it. Without `foundedMs` it is Apache Kafka. */
interface View {
  readonly clusterId?: string
  readonly foundedMs?: number
  /** The ids of the topics, by name. */
  readonly topics?: Readonly<Record<string, string>>
  readonly hidden?: readonly string[]
}

function clientOf({ clusterId = 'id', foundedMs, topics = {}, hidden = [] }: View, port = 1): Client {
  const describe = (name: string) => {
    if (hidden.includes(name)) return { name, topicId: ZERO_UUID, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }
    const errorCode = name in topics ? ErrorCode.NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return { name, topicId: topics[name] ?? ZERO_UUID, errorCode }
  }
  const metadata = async (names: readonly string[] | null) => ({
    clusterId,
    brokers: [{ host: 'model', port }],
    topics: (names ?? Object.keys(topics).filter(name => !hidden.includes(name))).map(describe),
    ...(foundedMs !== undefined && FOUNDING_TAG.write(foundedMs)),
  })
  return { metadata } as unknown as Client
}

const KAFKA = { topics: { orders: 'a', [OFFSETS]: 'o' } }
const OTTLA = { ...KAFKA, foundedMs: 100 }

const CHANGES: [story: string, before: View, after: View, verdict: string][] = [
  ['another id', OTTLA, { ...OTTLA, clusterId: 'other' }, 'other'],
  ['a wiped Ottla whose ACLs hide everything', { foundedMs: 100 }, { foundedMs: 200, hidden: [OFFSETS] }, 'other'],
  ['an Ottla whose topics were all created again', OTTLA, { foundedMs: 100, topics: { orders: 'b' } }, 'same'],
  ['a wiped Kafka', KAFKA, {}, 'other'],
  ['a wiped Kafka that is in use again', KAFKA, { topics: { orders: 'b', [OFFSETS]: 'p' } }, 'other'],
  ['a Kafka whose topics were created again', KAFKA, { topics: { orders: 'b', [OFFSETS]: 'o' } }, 'same'],
  ['a Kafka whose offsets topic was created again', KAFKA, { topics: { orders: 'a', [OFFSETS]: 'p' } }, 'same'],
  ['a Kafka whose ACLs now hide everything', KAFKA, { ...KAFKA, hidden: ['orders', OFFSETS] }, 'unknown'],
  ['a Kafka that gets its first group', {}, KAFKA, 'unknown'],
  ['a Kafka whose nodes were replaced by Ottla', KAFKA, OTTLA, 'same'],
]
for (const [story, before, after, verdict] of CHANGES) {
  test(`the verdict for ${story} is '${verdict}'`, async () => {
    const known = await readIdentity(clientOf(before))
    assert.equal(compareClusters(known, await readIdentity(clientOf(after))), verdict)
    assert.equal((await findOtherCluster(clientOf(after), known)) !== null, verdict === 'other')
  })
}

const WITHOUT_TRAITS = { traits: {}, clusterId: 'id', topicIds: ['a'], existedMs: 150, hadOffsetsTopic: true }
const UPGRADES: [story: string, after: View, verdict: string][] = [
  ['a wiped Ottla', { foundedMs: 200 }, 'other'],
  ['a wiped Kafka', {}, 'other'],
  ['an Ottla whose clock was ahead', { ...OTTLA, foundedMs: 200 }, 'same'],
  ['an Ottla whose topics were created again', { foundedMs: 100, topics: { orders: 'b' } }, 'unknown'],
]
for (const [story, after, verdict] of UPGRADES) {
  test(`with the state of an earlier release, the verdict for ${story} is '${verdict}'`, async () => {
    assert.equal(compareClusters(WITHOUT_TRAITS, await readIdentity(clientOf(after))), verdict)
  })
}

const PAIRS: [story: string, first: View, second: View, isOne: boolean][] = [
  ['a Kafka and an empty Ottla', KAFKA, { foundedMs: 100 }, false],
  ['two listeners of an empty Ottla', { foundedMs: 100 }, { foundedMs: 100 }, true],
  ['two listeners with different ACLs', { ...KAFKA, hidden: [OFFSETS] }, KAFKA, true],
  ['a cluster and a changed copy of its disks', OTTLA, { ...OTTLA, topics: { [OFFSETS]: 'o' } }, false],
]
for (const [story, first, second, isOne] of PAIRS) {
  test(`${story} are ${isOne ? 'one cluster' : 'two clusters'}`, async () => {
    assert.equal(await reachOneCluster(clientOf(first, 1), clientOf(second, 2)), isOne)
    assert.equal(await reachOneCluster(clientOf(second, 2), clientOf(first, 1)), isOne)
  })
}
