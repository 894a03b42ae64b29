/** The property of `ottla apply --prune`: where it ends does not depend on what an earlier file had. */
import assert from 'node:assert/strict'
import { parse, stringify } from 'yaml'
import type { SeededRandom } from '../../../support/random.js'
import { writeInto } from '../../../support/system/scratch-folder.js'
import { commandsFor } from '../../cli/admin/run.js'

const OWNS = {
  topics: ['own*', '!own-kept'],
  schemas: 'own*',
  users: 'own*',
  groups: 'own*',
  config: ['log.cleaner.*'],
  acls: [{ user: 'own*' }, { topic: 'own*' }],
  quotas: [{ user: 'own*' }, { client: 'own*' }, { ip: '10.*' }],
}
const NOTHING = { owns: OWNS, topics: {}, schemas: {}, users: {}, groups: {}, config: {}, acls: [], quotas: [] }
/** What other teams and programs have. Some of it is under the file's prefix. */
const UNCLAIMED = {
  config: { 'log.segment.bytes': '512MiB' },
  topics: { other: { partitions: 2, config: { 'retention.ms': '2d' } }, 'own-kept': 1, 'own-app-store-changelog': 1 },
  schemas: { 'other-value': '"int"', 'own-app-store-changelog-value': '"long"' },
  groups: { other: { config: { 'share.auto.offset.reset': 'earliest' } } },
  users: { other: 'secret' },
  acls: [
    { user: 'other', allow: 'read', topic: '*' },
    { user: 'other', allow: 'read', topic: 'ow*', group: 'own' },
  ],
  quotas: [
    { user: '<default>', consumer_byte_rate: '1GiB' },
    { user: 'other', client: 'other', request_percentage: 50 },
  ],
}
/** The values of each config, as an export writes them. */
const TOPIC_CONFIGS = {
  'retention.ms': ['7d', '90min', -1, 1234],
  'retention.bytes': ['1GiB', 1000001],
  'cleanup.policy': ['compact', 'delete', 'compact,delete'],
  'min.cleanable.dirty.ratio': ['0.25', '0.5'],
  'unclean.leader.election.enable': [true, false],
  'max.compaction.lag.ms': ['9223372036854775807', '30d'],
  'min.insync.replicas': [1],
}
const GROUP_CONFIGS = {
  'share.auto.offset.reset': ['earliest', 'latest'],
  'consumer.session.timeout.ms': ['50s', '1min'],
}
const CLUSTER_CONFIGS = { 'log.cleaner.backoff.ms': ['10s', '20s'], 'log.cleaner.delete.retention.ms': ['2d', '3d'] }
const RATES = { producer_byte_rate: ['1MiB', 1000], consumer_byte_rate: ['2GiB'], request_percentage: [25, '12.5'] }
const QUOTA_OWNERS = [
  { user: 'own-a' },
  { user: 'own-a', client: '<default>' },
  { client: 'own b' },
  { user: '<default>', client: 'own' },
]
const RESOURCES = [{ topic: 'own' }, { topic: 'own*' }, { topic: '*' }, { group: 'g #1' }, { transactionalId: 'tx*' }]
const fieldsUpTo = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ name: `f${at}`, type: 'int', default: 0 }))

type File = ReturnType<typeof randomFile>

/** `before` is the file that was applied earlier. Its topics can only grow, because no partition can be removed. */
function randomFile(
  random: SeededRandom,
  before?: { readonly topics: Record<string, { readonly partitions: number }> },
) {
  const some = <T>(items: readonly T[]) => items.filter(() => random.below(2) === 0)
  const named = <T>(names: readonly string[], make: (name: string) => T) =>
    Object.fromEntries(some(names).map(name => [name, make(name)]))
  const configs = (table: Record<string, readonly unknown[]>) =>
    named(Object.keys(table), name => random.pick(table[name]!))
  const subject = (name: string) => ({
    ...(random.below(2) === 0 && { compatibility: random.pick(['FULL', 'NONE', 'BACKWARD', 'FORWARD_TRANSITIVE']) }),
    versions: Array.from({ length: 1 + random.below(3) }, (_, at) => ({
      type: 'record',
      name: name.replace(/\W/g, '_'),
      fields: fieldsUpTo(at),
    })),
  })
  const schemas: Record<string, object> = named(['own-value', 'own-key', 'own/x y'], subject)
  if ('own-key' in schemas && random.below(2) === 0) {
    schemas['own-a-referrer'] = {
      schema: ['null', 'own_key'],
      references: [{ name: 'own_key', subject: 'own-key', version: 1 }],
    }
  }
  const rule = (user: string, resource: object) => ({
    user,
    [random.pick(['allow', 'deny'])]: random.pick(['describe', 'all']),
    ...resource,
    ...(random.below(4) === 0 && { host: '10.0.0.1' }),
  })
  return {
    owns: OWNS,
    config: configs(CLUSTER_CONFIGS),
    topics: named(['own', 'own.a', 'own-007', 'own-B'], name => ({
      partitions: (before?.topics[name]?.partitions ?? 1) + random.below(2),
      config: configs(TOPIC_CONFIGS),
    })),
    schemas,
    groups: named(['own', 'own: 1'], () => ({ config: configs(GROUP_CONFIGS) })),
    users: named(['own-a', 'own b', 'own=ü'], () => ({
      env: 'PASSWORD',
      ...(random.below(2) === 0 && { mechanism: random.pick(['SCRAM-SHA-256', 'SCRAM-SHA-512']) }),
    })),
    acls: [
      ...some(['own-a', 'own b']).flatMap(user => some(RESOURCES).map(resource => rule(user, resource))),
      ...some([rule('guest', { topic: 'own.a' })]),
    ],
    quotas: [
      ...some(QUOTA_OWNERS).map(owner => ({ ...owner, ...configs(RATES) })),
      ...some([{ ip: '10.0.0.1', connection_creation_rate: 1 + random.below(2) }]),
    ],
  }
}

/** Checks an export against the file itself, so that the property does not hold merely because nothing was applied. */
function expectExported(text: string, { topics, users, acls, schemas, quotas, config }: File): void {
  const exported = parse(text)
  for (const [name, topic] of Object.entries(topics)) {
    assert.deepEqual(exported.topics[name], Object.keys(topic.config).length === 0 ? topic.partitions : topic)
  }
  const namesOf = (...sections: object[]) => sections.flatMap(Object.keys).sort()
  assert.deepEqual(namesOf(exported.topics), namesOf(topics, UNCLAIMED.topics))
  assert.deepEqual(namesOf(exported.users), namesOf(users, UNCLAIMED.users))
  assert.deepEqual(namesOf(exported.schemas), namesOf(schemas, UNCLAIMED.schemas))
  assert.deepEqual(exported.config, { ...config, ...UNCLAIMED.config })
  const isOwn = (entry: object) => /own-a|own b|guest|"client":"own|"ip"/.test(JSON.stringify(entry))
  assert.deepEqual(new Set(exported.acls.filter(isOwn)), new Set(acls))
  const hasValue = (quota: object) => Object.keys(quota).some(name => name.includes('_'))
  assert.deepEqual(new Set(exported.quotas.filter(isOwn)), new Set(quotas.filter(hasValue)))
}

/** The cluster needs an authorizer, and must be empty. */
export async function checkRandomPairs(
  bootstrapServers: string,
  registry: string,
  folder: string,
  random: SeededRandom,
  pairs: number,
): Promise<void> {
  const { ok } = commandsFor({ bootstrapServers }, { OTTLA_REGISTRY: registry, PASSWORD: 'secret' })
  const apply = async (content: object | string, flags: string) => {
    const path = writeInto(folder, 'file.yaml', typeof content === 'string' ? content : stringify(content))
    return JSON.parse(await ok(`apply ${path} --json ${flags}`))
  }
  await apply(UNCLAIMED, '--yes')
  const unclaimed = await ok('export')
  for (let pair = 0; pair < pairs; pair++) {
    const first = randomFile(random)
    const second = randomFile(random, first)
    try {
      await apply(first, '--yes')
      await apply(second, '--yes --prune')
      const afterBoth = await ok('export')
      expectExported(afterBoth, second)
      const { changes, applied } = await apply(second, '--yes --prune')
      assert.deepEqual({ changes, applied }, { changes: [], applied: 0 })
      await apply(`${afterBoth}${stringify({ owns: OWNS })}`, '--dry-run --prune')

      await apply(NOTHING, '--yes --prune')
      assert.equal(await ok('export'), unclaimed)
      await apply(second, '--yes')
      assert.equal(await ok('export'), afterBoth)
      await apply(NOTHING, '--yes --prune')
    } catch (error) {
      throw new Error(
        `SEED=${random.seed}, pair ${pair}:\n${JSON.stringify(first)}\n${JSON.stringify(second)}\n${(error as Error).message}`,
        { cause: error },
      )
    }
  }
}
