import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { loadImageConfig } from '#src/cli/container/image-config.js'
import { loadConfig } from '#src/cli/node/load-config.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { scratchFolder, writeInto } from '../../../support/system/scratch-folder.js'

const VOLUME = '/var/lib/kafka/data'
const NODE = {
  KAFKA_NODE_ID: '1',
  KAFKA_PROCESS_ROLES: 'broker,controller',
  KAFKA_LISTENERS: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
  KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9093',
}
const COMMON = 'node.id=1\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@localhost:9093\n'
const COMBINED = `${COMMON}process.roles=broker,controller\nlisteners=PLAINTEXT://localhost:9092,CONTROLLER://:9093\n`
const CONTROLLER = `${COMMON}process.roles=controller\nlisteners=CONTROLLER://:9093\n`

/** A disk with these formatted directories and mounts. As in Docker, the image's own volume is always mounted. */
function diskWith({ data = [], mounts = [] }: { data?: string[]; mounts?: string[] }): SimDisk {
  const disk = new SimDisk('posix')
  for (const path of [VOLUME, ...mounts, ...data]) disk.makeDirectory(path)
  for (const path of data) disk.writeFile(`${path}/meta.properties`, Buffer.from('version=1'))
  return Object.assign(disk, { isMountPoint: (path: string) => [VOLUME, ...mounts].includes(path) })
}

/** The log directory of a container, or its refusal. */
function inImage(disk: SimDisk, environment: Record<string, string> = NODE): string {
  const read = loadImageConfig(environment, [], disk)
  return read.ok ? read.config.loaded.config.node.logDirs.join() : read.lines.join('\n')
}

/** The log directory of a properties file with this text, or its refusal. */
function ofFile(t: TestContext, text: string, disk = diskWith({}), override: Record<string, string> = {}): string {
  const file = writeInto(scratchFolder(t), 'server.properties', text)
  const loaded = loadConfig(file, { override }, disk)
  return loaded.ok ? loaded.config.node.logDirs.join() : loaded.lines.join('\n')
}

test('the image uses its volume, with and without variables', () => {
  for (const environment of [{}, NODE]) assert.equal(inImage(diskWith({ mounts: ['/tmp'] }), environment), VOLUME)
})

test('the image goes on with data that is in another known place', () => {
  for (const path of ['/tmp/kafka-logs', '/tmp/kraft-combined-logs', '/bitnami/kafka/data', '/home/ottla/ottla-data']) {
    for (const environment of [{}, NODE]) assert.equal(inImage(diskWith({ data: [path] }), environment), path)
  }
})

test('logs without meta.properties are data too', () => {
  const disk = diskWith({})
  disk.makeDirectory('/tmp/kafka-logs/orders-0')
  disk.writeFile('/tmp/kafka-logs/orders-0/00000000000000000000.log', Buffer.alloc(1))
  assert.equal(inImage(disk), '/tmp/kafka-logs')
})

test('a new volume in another known place is used, unless there is data already', () => {
  assert.equal(inImage(diskWith({ mounts: ['/tmp/kafka-logs'] })), '/tmp/kafka-logs')
  assert.equal(inImage(diskWith({ mounts: ['/bitnami/kafka'] })), '/bitnami/kafka/data')
  assert.equal(inImage(diskWith({ mounts: ['/tmp/kafka-logs'], data: [VOLUME] })), VOLUME)
})

test('data in two places is refused until KAFKA_LOG_DIRS decides, which keeps the default node', () => {
  const disk = diskWith({ data: [VOLUME, '/tmp/kafka-logs'] })
  assert.match(inImage(disk), /data in \/var\/lib\/kafka\/data and in \/tmp\/kafka-logs\. Set KAFKA_LOG_DIRS/)
  assert.equal(inImage(disk, { KAFKA_LOG_DIRS: '/tmp/kafka-logs' }), '/tmp/kafka-logs')
  assert.equal(inImage(disk, { ...NODE, KAFKA_LOG_DIR: '/other' }), '/other')
})

test('the directory of the metadata log is no second place', () => {
  const disk = diskWith({ data: [VOLUME, '/tmp/kafka-logs'] })
  assert.equal(inImage(disk, { ...NODE, KAFKA_METADATA_LOG_DIR: `${VOLUME}/` }), '/tmp/kafka-logs')
})

test('the image does not start empty above the data of a volume', () => {
  assert.match(inImage(diskWith({ data: [`${VOLUME}/log`] })), /Set KAFKA_LOG_DIRS .* to \/var\/lib\/kafka\/data\/log /)
})

test('`ottla start` uses the volume only in the image', () => {
  const started = (disk: SimDisk) => {
    const loaded = loadConfig(
      undefined,
      { override: {} },
      Object.assign(disk, { absolute: () => '/home/ottla/ottla-data' }),
    )
    return loaded.ok && loaded.config.node.logDirs.join()
  }
  const image = (disk: SimDisk): SimDisk => {
    disk.makeDirectory('/etc/kafka/docker/run')
    return disk
  }
  assert.equal(started(diskWith({})), 'ottla-data')
  assert.equal(started(image(diskWith({}))), VOLUME)
  assert.equal(started(image(diskWith({ mounts: ['/home/ottla'] }))), '/home/ottla/ottla-data')
})

test('a properties file without log.dirs is refused with the line to add', t => {
  for (const text of [COMBINED, `${COMBINED}metadata.log.dir=/metadata\n`, CONTROLLER])
    assert.match(ofFile(t, text), /server\.properties: log\.dirs is not set.*Add a line such as log\.dirs=\//)
})

test("the refusal names the data in Kafka's default folder, and the line that it suggests works", t => {
  const disk = diskWith({ data: ['/tmp/kafka-logs'] })
  const [line = ''] = /log\.dirs=\S+/.exec(ofFile(t, COMBINED, disk)) ?? []
  assert.equal(ofFile(t, `${COMBINED}${line}\n`, disk), '/tmp/kafka-logs')
})

test('log.dir and --override name a directory too, and a controller needs only metadata.log.dir', t => {
  assert.equal(ofFile(t, `${COMBINED}log.dir=/one\n`), '/one')
  assert.equal(ofFile(t, COMBINED, diskWith({}), { 'log.dirs': '/two' }), '/two')
  assert.equal(ofFile(t, `${CONTROLLER}metadata.log.dir=/metadata\n`), '/metadata')
})
