import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { type ConfigChoices, loadConfig } from '#src/cli/node/load-config.js'
import { machineAddress } from '#src/cli/node/machine-address.js'
import type { NodeConfig } from '#src/config/broker-config.js'
import { tieringSettingsOf } from '#src/config/tiering/tiering-settings.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

/** Who and where `ottla start` is with these arguments, in one line; or the lines that it prints instead. */
function started(override: Record<string, string>, choices: Partial<ConfigChoices> = {}, file?: string): string {
  const loaded = loadConfig(file, { ...choices, override })
  return loaded.ok ? textOf(loaded.config.node) : loaded.lines.join('\n')
}

function textOf(node: NodeConfig): string {
  const address = ({ host, port }: { host: string | null; port: number }): string => `${host ?? ''}:${port}`
  const endpoints = (all: NodeConfig['listeners']): string => all.map(one => `${one.name}://${address(one)}`).join()
  return [
    `node ${node.nodeId}`,
    `listens on ${endpoints(node.listeners)}`,
    `advertises ${endpoints(node.advertisedListeners)}`,
    `voters ${node.quorumVoters.map(voter => `${voter.nodeId}@${address(voter)}`).join()}`,
    `data in ${node.logDirs.join()}`,
  ].join('; ')
}

const DEFAULT =
  'node 1; listens on PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093; advertises PLAINTEXT://localhost:9092; ' +
  'voters 1@localhost:9093; data in ottla-data'

test('without a file, defaults follow from the options that are set', () => {
  const cases: readonly (readonly [Record<string, string>, string])[] = [
    [{}, DEFAULT],
    [{ 'node.id': '0' }, DEFAULT.replace('node 1', 'node 0').replace('1@', '0@')],
    [{ 'broker.id': '5' }, DEFAULT.replace('node 1', 'node 5').replace('1@', '5@')],
    [{ 'log.dir': '/d' }, DEFAULT.replace('ottla-data', '/d')],
    [{ 'log.dirs': '/d,/e' }, DEFAULT.replace('ottla-data', '/d,/e')],
    [{ 'controller.listener.names': 'QUORUM' }, DEFAULT.replace('CONTROLLER', 'QUORUM')],
    [{ 'security.inter.broker.protocol': 'PLAINTEXT' }, DEFAULT],
    [
      { 'advertised.listeners': 'PLAINTEXT://kafka:9092' },
      DEFAULT.replace('localhost:9092', ':9092').replace('localhost:9092', 'kafka:9092'),
    ],
    [
      { 'controller.quorum.voters': '1@here:19093,2@there:9093' },
      DEFAULT.replace('localhost:9092,CONTROLLER://localhost:9093', ':9092,CONTROLLER://:19093').replace(
        '1@localhost:9093',
        '1@here:19093,2@there:9093',
      ),
    ],
    [
      { listeners: 'PLAINTEXT://:19092' },
      'node 1; listens on PLAINTEXT://:19092,CONTROLLER://localhost:0; advertises PLAINTEXT://localhost:19092; ' +
        'voters 1@localhost:0; data in ottla-data',
    ],
    [
      { listeners: 'INSIDE://10.0.0.1:9092,OUTSIDE://:9094,CONTROLLER://:9095' },
      'node 1; listens on INSIDE://10.0.0.1:9092,OUTSIDE://:9094,CONTROLLER://:9095; ' +
        'advertises INSIDE://10.0.0.1:9092,OUTSIDE://localhost:9094; voters 1@localhost:9095; data in ottla-data',
    ],
    [
      { 'process.roles': 'controller', 'node.id': '7' },
      'node 7; listens on CONTROLLER://localhost:9093; advertises ; voters 7@localhost:9093; data in ottla-data',
    ],
    [
      { 'process.roles': 'broker', 'node.id': '2', 'controller.quorum.bootstrap.servers': 'localhost:9093' },
      'node 2; listens on PLAINTEXT://localhost:9092; advertises PLAINTEXT://localhost:9092; voters ; data in ottla-data',
    ],
  ]
  for (const [override, expected] of cases) assert.equal(started(override), expected, JSON.stringify(override))
})

test('--port and --data are defaults for the options too', () => {
  const expected =
    'node 0; listens on PLAINTEXT://localhost:7000,CONTROLLER://localhost:0; advertises PLAINTEXT://localhost:7000; ' +
    'voters 0@localhost:0; data in /d'
  assert.equal(started({ 'node.id': '0' }, { port: 7000, data: '/d' }), expected)
})

test('a broker without a controller is told which option names the controllers', () => {
  assert.match(started({ 'process.roles': 'broker' }), /controller\.quorum\.bootstrap\.servers must contain/)
})

test('--port sets the port of a file with and without listeners', context => {
  const folder = scratchFolder(context)
  const file = join(folder, 'server.properties')
  const broker =
    'process.roles=broker\nnode.id=3\ncontroller.listener.names=C\nlog.dirs=/d\ncontroller.quorum.voters=1@c:1\n'
  const expected =
    'node 3; listens on PLAINTEXT://:7000; advertises PLAINTEXT://localhost:7000; voters 1@c:1; data in /d'
  writeFileSync(file, broker)
  assert.equal(started({}, { port: 7000 }, file), expected)
  writeFileSync(file, `${broker}listeners=PLAINTEXT://:9092\nadvertised.listeners=PLAINTEXT://localhost:9092\n`)
  assert.equal(started({}, { port: 7000 }, file), expected)
})

test('the shipped properties files listen on loopback', () => {
  for (const name of ['server', 'broker-1', 'broker-2', 'broker-3']) {
    assert.match(
      started({}, {}, `config/${name}.properties`),
      /on PLAINTEXT:\/\/localhost:\d+,CONTROLLER:\/\/localhost:\d+; advertises PLAINTEXT:\/\/localhost:/,
    )
  }
})

test('a file without listeners is on loopback, unless it names other machines', context => {
  const file = join(scratchFolder(context), 'server.properties')
  const listenersWith = (lines: string) => {
    writeFileSync(file, `process.roles=broker\nnode.id=3\ncontroller.listener.names=C\nlog.dirs=/d\n${lines}`)
    return /listens on (.*?);/.exec(started({}, {}, file))?.[1]
  }
  const local = 'controller.quorum.voters=1@localhost:9093\n'
  assert.equal(listenersWith(local), 'PLAINTEXT://localhost:9092')
  assert.equal(listenersWith(`${local}advertised.listeners=PLAINTEXT://[::1]:9092`), 'PLAINTEXT://localhost:9092')
  assert.equal(listenersWith(`${local}advertised.listeners=PLAINTEXT://kafka:9092`), 'PLAINTEXT://:9092')
  assert.equal(listenersWith(`${local}listeners=PLAINTEXT://:9092`), 'PLAINTEXT://:9092')
  assert.equal(listenersWith('controller.quorum.bootstrap.servers=kafka:9093'), 'PLAINTEXT://:9092')
})

test('--host opens only the client listener, and advertises an address that others reach', () => {
  for (const file of [undefined, 'config/server.properties']) {
    for (const [host, advertised] of [
      ['192.0.2.1', '192.0.2.1'],
      ['0.0.0.0', machineAddress(false)],
    ] as const) {
      const expected = `on PLAINTEXT://${host}:9092,CONTROLLER://localhost:9093; advertises PLAINTEXT://${advertised}:9092; voters 1@localhost:9093;`
      const actual = started({}, { host }, file)
      assert.ok(actual.includes(expected), actual)
    }
  }
})

test('--host keeps the controller of an older server.properties on loopback, and corrects its advertised address', t => {
  const file = join(scratchFolder(t), 'server.properties')
  const older = 'listeners=PLAINTEXT://:9092,CONTROLLER://:9093\nadvertised.listeners=PLAINTEXT://localhost:9092\n'
  writeFileSync(file, readFileSync('config/server.properties', 'utf8') + older)
  assert.match(
    started({}, { host: '192.0.2.1' }, file),
    /on PLAINTEXT:..192.0.2.1:9092,CONTROLLER:..localhost:9093; advertises PLAINTEXT:..192.0.2.1:9092;/,
  )
})

test('--host obeys an advertised address on the command line, and keeps a voter reachable for other machines', () => {
  const override = {
    'advertised.listeners': 'PLAINTEXT://localhost:1',
    'controller.quorum.voters': '1@a:9093,2@b:9093',
  }
  assert.match(
    started(override, { host: '192.0.2.1' }),
    /on PLAINTEXT:..192.0.2.1:9092,CONTROLLER:..192.0.2.1:9093; advertises PLAINTEXT:..localhost:1;/,
  )
})

test('a loopback --host closes all listeners', () => {
  assert.match(
    started({ listeners: 'A://:1,B://192.0.2.1:2,CONTROLLER://0.0.0.0:3' }, { host: '[::1]' }),
    /on A:..::1:1,B:..::1:2,CONTROLLER:..::1:3; advertises A:..::1:1,B:..::1:2; voters 1@::1:3/,
  )
})

test('in the image, the client listener is on all interfaces, for a published port', t => {
  process.env.OTTLA_IN_CONTAINER = 'true'
  t.after(() => void delete process.env.OTTLA_IN_CONTAINER)
  assert.match(readFileSync('Dockerfile', 'utf8'), /^ +OTTLA_IN_CONTAINER=true /m)
  assert.equal(started({}), DEFAULT.replace('localhost:9092', ':9092'))
  assert.equal(started({}, { host: '0.0.0.0' }), DEFAULT.replace('localhost:9092', '0.0.0.0:9092'))
})

test('--host does not open a listener that is bound to this machine only', () => {
  assert.match(started({}, { host: '0.0.0.0', port: 1 }), /CONTROLLER:\/\/localhost:0;/)
  const listeners = 'SSL://:9092,PLAINTEXT://127.0.0.1:9094,CONTROLLER://[::1]:9093'
  assert.match(
    started({ listeners }, { host: '192.0.2.1' }),
    /on SSL:\/\/192.0.2.1:9092,PLAINTEXT:\/\/127.0.0.1:9094,CONTROLLER:\/\/::1:9093;/,
  )
})

test('--tiered-storage turns tiered storage on, and is named in the error for its URL', () => {
  const loaded = loadConfig(undefined, { override: {}, tieredStorage: 's3://records' })
  assert.equal(loaded.ok && tieringSettingsOf(loaded.config)?.location.kind, 'bucket')
  assert.match(started({}, { tieredStorage: 's3:records' }), /^--tiered-storage: remote.log.storage.url: It is invalid/)
})

test('a mistake in the file keeps its line with --host and --port', t => {
  const folder = scratchFolder(t)
  const file = join(folder, 'node.properties')
  const write = (name: string) =>
    writeFileSync(
      file,
      'process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n' +
        `controller.listener.names=${name}\ncontroller.quorum.voters=1@localhost:9093\n`,
    )
  write('CONTROLER')
  const plain = started({}, {}, file)
  assert.match(plain, /properties:3: listeners=PLAINTEXT:\/\/:9092,.*properties:4\): no listener is called CONTROLER$/)
  for (const flags of [{ host: 'localhost' }, { port: 1 }, { host: 'localhost', port: 1 }]) {
    assert.equal(started({}, flags, file), plain)
  }
  write('CONTROLLER')
  assert.match(started({ listeners: 'A:/b' }, { host: 'localhost' }, file), /^--override: listeners=A:\/b:/)
  assert.match(started({}, { port: 9093 }, file), /^--port: listeners=/)
})
