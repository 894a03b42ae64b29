import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import * as batch from '#protocol/records/batch.js'
import { type FormatResult, format, type StorageFormatOptions } from '#src/metadata/format/bootstrap.js'
import { activationRecords, readBootstrapRecords } from '#src/metadata/format/bootstrap-records.js'
import { parseDynamicVoter } from '#src/metadata/format/dynamic-voter.js'
import { StorageFormatError } from '#src/metadata/format/format-error.js'
import { defaultLevel, expectKnownFeatures, supportedFeatures } from '#src/metadata/supported-features.js'
import { readCleanShutdown, writeCleanShutdown } from '#storage/directory/clean-shutdown.js'
import { readMetaProperties } from '#storage/meta-properties.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { formatOptions } from '../../raft/support/rig.js'

const fixtures = fileURLToPath(new URL('../../../../../test/src/metadata/fixtures/format/', import.meta.url))
const clusterId = 'MkU3OEVBNTcwNTJENDM2Qk'
const checkpoint = '__cluster_metadata-0/00000000000000000000-0000000000.checkpoint'
/** The features that Kafka 4.4 finalizes by default. */
const kafkas = new Map([
  ['group.version', 1],
  ['share.version', 2],
  ['streams.version', 1],
  ['transaction.version', 2],
])

function run(
  changes: Partial<StorageFormatOptions> = {},
  disk = new SimDisk(),
  uuids: string[] = [],
): FormatResult & { readonly disk: SimDisk } {
  let next = 0
  const ports = {
    disk,
    wallTime: () => 1_700_000_000_000,
    uuid: () => uuids[next++] ?? `AAAAAAAAAAAAAAAAAAAA${String(next + 10)}`,
  }
  const options = formatOptions({ clusterId, features: kafkas, ...changes })
  return { ...format(options, ports), disk }
}

/** The bytes of a snapshot with all timestamps set to 0. */
function timeless(content: Buffer): Buffer {
  const bytes = Buffer.from(content)
  for (const position of batch.batchPositions(bytes)) {
    batch.writeInt64(bytes, position + 27, 0)
    batch.writeInt64(bytes, position + 35, 0)
    batch.writeInt32(bytes, position + 17, 0)
  }
  // The timestamp in the header record follows its key.
  const header = bytes.indexOf(Buffer.from('000000031600', 'hex'))
  assert(header > 0)
  batch.writeInt64(bytes, header + 'xxxx'.length + 1 + 2, 0)
  return bytes
}

const dynamicVoters = '2@host-2:25011:MvDxzVmcRsaTz33bUuRU6A,1@localhost:25001:JEXY6aqzQY-32P5TStzaFg'
const scram = [
  'SCRAM-SHA-256=[name=alice,password=secret,salt="MWx2NHBkbnc0ZndxN25vdGN4bTB5Y2k=",iterations=4096]',
  'SCRAM-SHA-512=[name=bob,salt="N3E=",saltedpassword="YCE=",iterations=8192]',
]
const formats: readonly (readonly [string, Partial<StorageFormatOptions>, string[]])[] = [
  ['static', {}, []],
  ['standalone', { quorum: { kind: 'standalone', host: 'localhost', port: 25001 } }, ['0XbykN3QTSaAlx6WG9U32w']],
  ['no-initial-controllers', { quorum: { kind: 'noInitialControllers' } }, []],
  ['initial-controllers', { quorum: { kind: 'initialControllers', voters: dynamicVoters } }, []],
  [
    'release-3.9',
    { releaseVersion: '3.9', features: new Map(), quorum: { kind: 'standalone', host: 'localhost', port: 25001 } },
    ['7aNZXPKWS_iuUj8uqTqf5g'],
  ],
  ['features', { features: new Map([...kafkas, ['share.version', 1], ['group.version', 0]]) }, []],
  ['scram', { addScram: scram }, []],
]

for (const [name, changes, uuids] of formats) {
  test(`formatting ${name} writes the same bytes as Kafka's tool`, () => {
    const { disk } = run(changes, new SimDisk(), uuids)
    const expected = readFileSync(`${fixtures}${name}.checkpoint`)
    assert.deepEqual(timeless(disk.readFile(`/data/${checkpoint}`)), timeless(expected))
  })
}

test('every directory has a meta.properties, and only the metadata directory has a snapshot', () => {
  const { disk, lines, formatted } = run({ directories: ['/a', '/b', '/c'], metadataDirectory: '/b' })
  const ids = new Set<string | null>()
  for (const path of ['/a', '/b', '/c']) {
    const properties = readMetaProperties(disk, path)!
    assert.deepEqual({ ...properties, directoryId: '' }, { version: 1, clusterId, nodeId: 1, directoryId: '' })
    ids.add(properties.directoryId)
    assert.equal(disk.exists(`${path}/${checkpoint}`), path === '/b')
  }
  assert.equal(ids.size, 3)
  assert.deepEqual(formatted, ['/a', '/c', '/b'])
  assert.deepEqual(lines, [
    'Bootstrap metadata: metadata.version=33, eligible.leader.replicas.version=1, group.version=1, share.version=2, streams.version=1, transaction.version=2.',
    'Formatting data directory /a with metadata.version 4.4-IV2.',
    'Formatting data directory /c with metadata.version 4.4-IV2.',
    'Formatting metadata directory /b with metadata.version 4.4-IV2.',
  ])
})

test('an initial voter gets the directory id that the others expect', () => {
  const { disk, lines } = run({ quorum: { kind: 'initialControllers', voters: dynamicVoters } })
  assert.equal(readMetaProperties(disk, '/data')?.directoryId, 'JEXY6aqzQY-32P5TStzaFg')
  assert.match(lines[1]!, /^Formatting dynamic metadata voter directory \/data /)
  const other = run({ nodeId: 3, quorum: { kind: 'initialControllers', voters: dynamicVoters } })
  assert.match(other.lines[1]!, /^Formatting dynamic metadata directory \/data /)
})

test('a node without the controller role gets no metadata snapshot', () => {
  const { disk } = run({ isController: false, quorum: { kind: 'noInitialControllers' } })
  assert.equal(readMetaProperties(disk, '/data')?.nodeId, 1)
  assert(!disk.exists(`/data/${checkpoint}`))
})

test('formatting keeps the marker of a clean shutdown only in a directory that still has logs', () => {
  const disk = new SimDisk()
  const directories = ['/data', '/emptied']
  for (const folder of ['/data/orders-0', '/emptied']) disk.makeDirectory(folder)
  disk.replaceFile('/data/orders-0/00000000000000000000.log', Buffer.alloc(0))
  for (const directory of directories) writeCleanShutdown(disk, directory, 7)
  run({ directories }, disk)
  assert.deepEqual(readCleanShutdown(disk, '/data'), { brokerEpoch: 7 })
  assert.equal(readCleanShutdown(disk, '/emptied'), null)
})

test('a directory is formatted only once', () => {
  const { disk } = run({ directories: ['/a'], metadataDirectory: '/a' })
  const both = { directories: ['/a', '/b'], metadataDirectory: '/a' }
  const already =
    'Log directory /a is already formatted. Use --ignore-formatted to ignore this directory and format the others.'
  refused(() => run(both, disk), already)
  assert.deepEqual(run({ ...both, ignoreFormatted: true }, disk).formatted, ['/b'])
  assert.deepEqual(run({ ...both, ignoreFormatted: true }, disk).lines, [
    'All of the log directories are already formatted.',
  ])
  const other =
    'Invalid cluster.id in: /a/meta.properties. Expected AkU3OEVBNTcwNTJENDM2Qk, but read MkU3OEVBNTcwNTJENDM2Qk'
  refused(() => run({ ...both, clusterId: 'AkU3OEVBNTcwNTJENDM2Qk', ignoreFormatted: true }, disk), other)
  assert.throws(() => run({ ...both, nodeId: 2, ignoreFormatted: true }, disk), StorageFormatError)
})

const versions =
  '3.3-IV3, 3.4-IV0, 3.5-IV0, 3.5-IV1, 3.5-IV2, 3.6-IV0, 3.6-IV1, 3.6-IV2, 3.7-IV0, 3.7-IV1, 3.7-IV2, 3.7-IV3, 3.7-IV4, ' +
  '3.8-IV0, 3.9-IV0, 4.0-IV0, 4.0-IV1, 4.0-IV2, 4.0-IV3, 4.1-IV0, 4.1-IV1, 4.2-IV0, 4.2-IV1, 4.3-IV0, 4.4-IV0, 4.4-IV1, 4.4-IV2'
const standalone: StorageFormatOptions['quorum'] = { kind: 'standalone', host: 'localhost', port: 25001 }
const kraftFlags = 'one of the flags --standalone, --initial-controllers, or --no-initial-controllers'

for (const [what, changes, message] of [
  [
    'a version that is too old',
    { releaseVersion: '3.2-IV0' },
    `Unknown metadata.version '3.2-IV0'. Supported metadata.version are: ${versions}`,
  ],
  [
    'a version that nobody knows',
    { releaseVersion: '9.9' },
    `Unknown metadata.version '9.9'. Supported metadata.version are: ${versions}`,
  ],
  [
    'a feature that nobody knows',
    { features: new Map([['foo.version', 1]]) },
    'Unsupported feature: foo.version. Supported features are: eligible.leader.replicas.version, group.version, kraft.version, share.version, streams.version, transaction.version',
  ],
  [
    'a level that nobody knows',
    { features: new Map([['group.version', 7]]) },
    'No feature:group.version with feature level 7',
  ],
  [
    'two ways to say one thing',
    { releaseVersion: '4.4', features: new Map([['metadata.version', 33]]) },
    'Use --release-version instead of --feature metadata.version=X to avoid ambiguity.',
  ],
  [
    'a level that needs another one',
    { releaseVersion: '3.8', features: new Map([['eligible.leader.replicas.version', 1]]) },
    'eligible.leader.replicas.version could not be set to 1 because it depends on metadata.version level 23',
  ],
  [
    'kraft.version 1 with static voters',
    { features: new Map([['kraft.version', 1]]) },
    `Cannot set kraft.version to 1 unless controller.quorum.voters is empty and ${kraftFlags} is used. For dynamic controllers support, try using ${kraftFlags.slice('one of the flags '.length).replace(/^/, 'one of ')} and removing controller.quorum.voters.`,
  ],
  [
    'kraft.version 0 without',
    { quorum: standalone, features: new Map([['kraft.version', 0]]) },
    `Cannot set kraft.version to 0 if controller.quorum.voters is empty and ${kraftFlags} is used. For dynamic controllers support, try removing the --feature flag for kraft.version.`,
  ],
  [
    'a quorum of a broker',
    { isController: false, quorum: standalone },
    'You can only use --standalone on a controller.',
  ],
  [
    'SCRAM before its time',
    { releaseVersion: '3.4', features: new Map(), addScram: scram },
    'SCRAM is only supported in metadata.version 3.5-IV2 or later.',
  ],
  [
    'a mechanism that nobody knows',
    { addScram: ['FOO=[name=a,password=x]'] },
    'The add-scram mechanism FOO is not supported.',
  ],
  [
    'a credential without a password',
    { addScram: ['SCRAM-SHA-256=[name=a]'] },
    "You must supply one of 'password' or 'saltedpassword' to add-scram",
  ],
  ['a credential without a name', { addScram: ['SCRAM-SHA-256=[password=x]'] }, "You must supply 'name' to add-scram"],
  [
    'a credential without a salt',
    { addScram: ['SCRAM-SHA-256=[name=a,saltedpassword="YCE="]'] },
    "You must supply 'salt' with 'saltedpassword' to add-scram",
  ],
  [
    'too few iterations',
    { addScram: ['SCRAM-SHA-256=[name=a,password=x,iterations=10]'] },
    "The 'iterations' value must be >= 4096 for add-scram using SCRAM_SHA_256",
  ],
  [
    'too many iterations',
    { addScram: ['SCRAM-SHA-512=[name=a,password=x,iterations=99999]'] },
    "The 'iterations' value must be <= 16384 for add-scram using SCRAM_SHA_512",
  ],
  [
    'a credential with more',
    { addScram: ['SCRAM-SHA-256=[name=a,password=x,foo=1]'] },
    'Unknown SCRAM configurations: foo',
  ],
  ['no credential', { addScram: ['x'] }, 'Failed to find equals sign in a SCRAM argument'],
  ['no voters', { quorum: { kind: 'initialControllers', voters: '' } }, 'No voters given.'],
  [
    'a voter twice',
    { quorum: { kind: 'initialControllers', voters: `${dynamicVoters},${dynamicVoters}` } },
    'Node id 2 was specified more than once.',
  ],
] as const) {
  test(`formatting with ${what} fails with Kafka's message and writes nothing`, () => {
    const disk = new SimDisk()
    refused(() => run(changes as Partial<StorageFormatOptions>, disk), message)
    assert(!disk.exists('/data'))
  })
}

for (const [text, message] of [
  ['a@b', 'Failed to parse node id in dynamic voter string.'],
  ['1localhost:1:JEXY6aqzQY-32P5TStzaFg', 'No @ found in dynamic voter string.'],
  ['-1@localhost:1:JEXY6aqzQY-32P5TStzaFg', 'Invalid negative node id -1 in dynamic voter string.'],
  ['1@', 'No hostname found after node id.'],
  ['1@localhost', 'No colon following hostname could be found.'],
  ['1@localhost:25001', 'No colon following port could be found.'],
  ['1@localhost:x:JEXY6aqzQY-32P5TStzaFg', 'Failed to parse port in dynamic voter string.'],
  ['1@localhost:70000:JEXY6aqzQY-32P5TStzaFg', 'Invalid port 70000 in dynamic voter string.'],
  ['1@localhost:1:xx', 'Failed to parse directory ID in dynamic voter string.'],
  ['1@[::1:1:JEXY6aqzQY-32P5TStzaFg', 'Hostname began with left bracket, but no right bracket was found.'],
] as const) {
  test(`'${text}' is not a valid voter`, () => refused(() => parseDynamicVoter(text), message))
}

test('the address of a voter can be in brackets', () => {
  assert.deepEqual(parseDynamicVoter('7@[::1]:9093:JEXY6aqzQY-32P5TStzaFg'), {
    id: 7,
    host: '::1',
    port: 9093,
    directoryId: 'JEXY6aqzQY-32P5TStzaFg',
  })
})

test('the log starts with the records from formatting, in a transaction if there are any', () => {
  const { disk } = run()
  const bootstrap = readBootstrapRecords(disk, '/data/__cluster_metadata-0')
  const records = activationRecords(bootstrap, 2)
  assert.deepEqual(
    records.map(record => record.type),
    ['BeginTransactionRecord', ...Array(6).fill('FeatureLevelRecord'), 'ConfigRecord', 'EndTransactionRecord'],
  )
  assert.deepEqual(records[0]?.value, { name: 'Bootstrap records' })
  assert.deepEqual(records[7]?.value, { resourceType: 4, resourceName: '', name: 'min.insync.replicas', value: '2' })
  const old = run({ releaseVersion: '3.5', features: new Map() })
  const oldRecords = activationRecords(readBootstrapRecords(old.disk, '/data/__cluster_metadata-0'), 1)
  assert.deepEqual(
    oldRecords.map(record => record.type),
    ['FeatureLevelRecord'],
  )
})

test('records from formatting before 4.4 are read from bootstrap.checkpoint; the default is metadata.version', () => {
  const { disk } = run({ releaseVersion: '4.0' })
  const legacy = new SimDisk()
  legacy.makeDirectory('/data/__cluster_metadata-0')
  assert.deepEqual(readBootstrapRecords(legacy, '/data/__cluster_metadata-0'), [
    { type: 'FeatureLevelRecord', version: 0, value: { name: 'metadata.version', featureLevel: 33 } },
  ])
  legacy.replaceFile('/data/bootstrap.checkpoint', disk.readFile(`/data/${checkpoint}`))
  assert.deepEqual(readBootstrapRecords(legacy, '/data/__cluster_metadata-0')[0]?.value, {
    name: 'metadata.version',
    featureLevel: 25,
  })
})

test('formatting finalizes the levels of Kafka, and higher ones are refused', () => {
  for (const feature of supportedFeatures) {
    assert(feature.reason !== '')
    assert(defaultLevel(feature, 33) <= feature.max)
    expectKnownFeatures([[feature.name, feature.max]])
    assert.throws(() => expectKnownFeatures([[feature.name, feature.max + 1]]), /newer version/)
    if (kafkas.has(feature.name)) assert.equal(defaultLevel(feature, 33), kafkas.get(feature.name))
  }
  expectKnownFeatures([['foo.version', 0]])
  assert.throws(() => expectKnownFeatures([['foo.version', 1]]), /does not support/)
  expectKnownFeatures([...kafkas, ['metadata.version', 33]])
  assert.throws(
    () => expectKnownFeatures([['group.version', 2]]),
    /group.version at level 2, which is above 1.*Start that version/,
  )
})

function refused(work: () => unknown, message: string): void {
  assert.throws(work, (error: unknown) => {
    assert(error instanceof StorageFormatError, String(error))
    assert.equal(error.message, message)
    return true
  })
}
