/** The commands as processes: how they begin, what they print, how they end. */
import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { after, type TestContext, test } from 'node:test'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { BUILT_OTTLA } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { answers } from '../../support/spawned-broker.js'
import { atEnd } from '../../support/system/at-end.js'
import { watchProcess } from '../../support/system/watched-process.js'
import { eventually } from '../../support/wait.js'

/** It is removed after all tests, when no node writes into it any more. */
const folders = makeTemporaryDirectory()
after(folders.remove)

function ottla(
  context: TestContext,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  cwd = process.cwd(),
) {
  const child = spawn(process.execPath, [BUILT_OTTLA, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { PATH: process.env.PATH, ...env },
    cwd,
  })
  return watchProcess(context, child)
}

function temporaryDirectory(): string {
  return mkdtempSync(join(folders.path, 'test-'))
}

/** A file for a node that is a cluster by itself. */
async function propertiesFile(folder: string, name: string, port?: number): Promise<string> {
  const path = join(folder, `${name}.properties`)
  const lines = [
    'process.roles=broker,controller',
    'node.id=1',
    'controller.quorum.voters=1@localhost:0',
    `listeners=PLAINTEXT://127.0.0.1:${port ?? (await freePort())},CONTROLLER://127.0.0.1:0`,
    'controller.listener.names=CONTROLLER',
    `log.dirs=${folder}/${name}`,
  ]
  writeFileSync(path, `${lines.join('\n')}\n`)
  return path
}

test('the default data directory is ottla-data in the working directory, also after a restart', async context => {
  const folder = temporaryDirectory()
  const clusterIds = new Set<string | undefined>()
  for (let round = 0; round < 2; round++) {
    const node = ottla(context, ['start', '--port', '0'], {}, folder)
    const printed = await node.printed(/ready in/)
    assert.ok(printed.includes(`data in ${join(realpathSync(folder), 'ottla-data')};`), printed)
    clusterIds.add(/cluster\.id=(.*)/.exec(readFileSync(join(folder, 'ottla-data', 'meta.properties'), 'utf8'))?.[1])
    node.child.kill('SIGTERM')
    assert.equal(await node.ended, 0)
  }
  assert.equal(clusterIds.size, 1)
  assert.ok(!clusterIds.has(undefined))
})

test('a start and a stop each print one line', async context => {
  const node = ottla(context, ['start', '--port', '0', '--ephemeral', '--log-format', 'text'])
  await node.printed(/ready in/)
  node.child.kill('SIGTERM')
  await node.ended
  const lines = node.output().trimEnd().split('\n')
  assert.equal(lines.length, 2, node.output())
  assert.match(
    lines[0]!,
    /INFO: listening on localhost:\d+; data in \/\S+; ready in \d+ ms; open to this machine only, and to all its users \(.* --host 0\.0\.0\.0\); writes are not synced \(temporary data\); to connect, run: node dist\/bundle\/main\.js topics list -b localhost:\d+$/,
  )
  assert.match(lines[1]!, /INFO: SIGTERM: stopped$/)
})

test('a start says whether writes are synced', async context => {
  const printedWith = (...flags: string[]) =>
    ottla(context, ['start', '--port', '0', '--data', temporaryDirectory(), ...flags]).printed(/ready in/)
  const off = 'log.flush.interval.messages=9223372036854775807'
  const [usual, unsynced] = await Promise.all([printedWith(), printedWith('--override', off)])
  assert.ok(usual.includes('; writes are synced to disk'), usual)
  assert.ok(unsynced.includes(`; writes are not synced (${off})`), unsynced)
})

test('a node keeps its overrides for the next start, until --unset', async context => {
  const data = temporaryDirectory()
  const printedWith = async (...flags: string[]) => {
    const node = ottla(context, ['start', '--port', '0', '--data', data, ...flags])
    return node.printed(/ready in/).finally(node.stop)
  }
  const unsynced = 'log.flush.interval.messages=9223372036854775807'
  await printedWith('--override', unsynced, '--override', 'log.retention.ms=-1')
  const refused = ottla(context, ['start', '--port', '0', '--data', data])
  assert.equal(await refused.ended, 1)
  assert.ok(refused.output().includes(`--override ${unsynced}`), refused.output())
  assert.match(
    await printedWith('--unset', 'log.flush.interval.messages'),
    /kept from an earlier start: log.retention.ms .*writes are synced to disk/s,
  )
})

test('a start after a kill says that it has replayed the journal', async context => {
  const [data, port] = [temporaryDirectory(), String(await freePort())]
  const first = ottla(context, ['start', '--port', port, '--data', data])
  assert.doesNotMatch(await first.printed(/ready in/), /journal/)
  const bootstrap = ['-b', `localhost:${port}`]
  execFileSync(process.execPath, [BUILT_OTTLA, 'topics', 'create', 'orders', ...bootstrap])
  execFileSync(process.execPath, [BUILT_OTTLA, 'produce', 'orders', ...bootstrap], { input: 'first\n' })
  execFileSync(process.execPath, [BUILT_OTTLA, 'produce', 'orders', ...bootstrap], { input: 'second\n' })
  first.child.kill('SIGKILL')
  await first.ended

  const second = ottla(context, ['start', '--port', port, '--data', data])
  assert.match(await second.printed(/ready in/), /; replayed the journal after an unclean stop;/)
})

test('closing the terminal stops a node cleanly, like SIGTERM', async context => {
  const node = ottla(context, ['start', '--port', '0', '--ephemeral'])
  const data = /data in ([^;]+);/.exec(await node.printed(/ready in/))?.[1]
  assert.ok(existsSync(data!))
  node.child.kill('SIGHUP')
  assert.equal(await node.ended, 0)
  assert.ok(!existsSync(data!))
})

test('a node without a terminal outlives a hang-up, as under nohup', async context => {
  const path = join(folders.path, 'nohup.out')
  const output = openSync(path, 'w')
  const args = [BUILT_OTTLA, 'start', '--port', '0', '--ephemeral']
  const node = watchProcess(context, spawn(process.execPath, args, { stdio: ['ignore', output, output] }))
  closeSync(output)
  await eventually(async () => assert.match(readFileSync(path, 'utf8'), /ready in/))
  node.child.kill('SIGHUP')
  node.child.kill('SIGTERM')
  assert.equal(await node.ended, 0)
  assert.match(readFileSync(path, 'utf8'), /SIGTERM: stopped/)
})

test('a node continues if it cannot write its log', { skip: !existsSync('/dev/full') }, async context => {
  const port = await freePort()
  const full = openSync('/dev/full', 'w')
  for (const format of ['json', 'text']) {
    const args = [BUILT_OTTLA, 'start', '--port', String(port), '--ephemeral', '--log-format', format]
    const child = spawn(process.execPath, args, { stdio: ['ignore', full, 'inherit'] })
    context.after(() => child.kill('SIGKILL'))
    const ended = once(child, 'close')
    while (!(await answers(port)) && child.exitCode === null);
    child.kill('SIGTERM')
    assert.deepEqual(await ended, [0, null])
  }
  closeSync(full)
})

test('--ephemeral reports a missing TMPDIR', async context => {
  const command = ottla(context, ['start', '--ephemeral'], { TMPDIR: '/dev/null' })
  assert.equal(await command.ended, 1)
  assert.match(
    command.output(),
    /^ottla: --ephemeral: cannot create a directory in \/dev\/null \(ENOTDIR.*\); set TMPDIR/,
  )
})

for (const [args, told] of [
  [['start', '--data', 'dist/none', '--cluster-id', ''], /^ottla: '' cannot be a cluster id\. Allowed are letters/m],
  [['start', '--data', 'dist/none', '--cluster-id', 'a b'], /cannot be a cluster id/],
  [['start', '--data', 'package.json'], /^ottla: package\.json cannot be a log directory .*change log\.dirs\.$/m],
  [['health', 'localhost:1'], /^ottla: cannot connect to localhost:1: connection refused \(ECONNREFUSED\)$/m],
] as const) {
  test(`${args.join(' ')} reports the error`, async context => {
    const command = ottla(context, args)
    assert.equal(await command.ended, 1)
    assert.match(command.output(), told)
  })
}

for (const [line, told] of [
  ['topic list', /unknown command 'topic'\s+\(Did you mean topics\?\)/],
  ['start --ephemeral --data x', /'--ephemeral' cannot be used with option '--data <directory>'/],
  ['start --registry nowhere', /--registry 'nowhere': expected a port/],
  ['cluster --nodes 0', /--nodes '0': allowed is a number/],
  ['certificates --days 0', /--days '0': allowed is/],
  ['format --feature group.version=on', /--feature group.version=on: allowed is a level/],
  ['doctor localhost:1 -b localhost:2', /the address and --bootstrap-server both name a cluster/],
  ['health localhost:99999', /^ottla: localhost:99999: allowed is host:port, with a port from 1 to 65535$/m],
] as const) {
  test(`${line} is a usage error`, async context => {
    const command = ottla(context, line.split(' '))
    assert.equal(await command.ended, 2)
    assert.match(command.output(), told)
  })
}

test('format skips formatted directories, and formats new ones with the same cluster id', async context => {
  const folder = temporaryDirectory()
  const format = async (directories: string, ...args: readonly string[]) => {
    const command = ottla(context, ['format', '--override', `log.dirs=${directories}`, ...args], {}, folder)
    return { status: await command.ended, output: command.output() }
  }
  assert.equal((await format('one', '--cluster-id', 'the-first')).status, 0)
  const again = await format('one')
  assert.equal(again.status, 1)
  assert.match(again.output, /one is already formatted/)
  assert.equal((await format('one', '--ignore-formatted')).status, 0)
  assert.equal((await format('one,two', '--ignore-formatted')).status, 0)
  assert.match(readFileSync(join(folder, 'two', 'meta.properties'), 'utf8'), /^cluster\.id=the-first$/m)
  assert.match((await format('one', '--cluster-id', 'another')).output, /Expected another, but read the-first/)
})

for (const data of ['data', './data', 'data/broker-1']) {
  test(`start creates the folder of --data ${data} relative to the working directory`, async context => {
    const folder = temporaryDirectory()
    const node = ottla(context, ['start', '--port', '0', '--data', data], {}, folder)
    await node.printed(/ready in/)
    assert.ok(existsSync(join(folder, data, 'meta.properties')))
  })
}

test('docker-start runs a node from the environment, health checks it, and SIGTERM stops it cleanly', async context => {
  const data = temporaryDirectory()
  const env = {
    CLUSTER_ID: 'eS0PFeKVQqyUm5wZqnI2Ug',
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_NODE_ID: '3',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '3@localhost:0',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_LISTENERS: `PLAINTEXT://:${await freePort()},CONTROLLER://localhost:0`,
    KAFKA_LOG_DIRS: join(data, 'logs'),
    KAFKA_HEAP_OPTS: '-Xmx1G',
    KAFKA_NO_SUCH_OPTION: '1',
  }
  const node = ottla(context, ['docker-start', 'KAFKA_NUM_PARTITIONS=2'], env)
  const printed = await node.printed(/Kafka Server started/)
  assert.match(printed, /Transitioning from RECOVERY to RUNNING/, 'Testcontainers wait for this')
  assert.match(printed, /KAFKA_HEAP_OPTS is for Java and is ignored/)
  assert.match(printed, /KAFKA_NO_SUCH_OPTION: config no\.such\.option is not known and is ignored/)
  assert.match(readFileSync(join(data, 'logs', 'meta.properties'), 'utf8'), /cluster\.id=eS0PFeKVQqyUm5wZqnI2Ug/)
  assert.equal(await ottla(context, ['health'], env).ended, 0)
  const other = ottla(context, ['health'], {
    ...env,
    KAFKA_NODE_ID: '4',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '4@localhost:0',
  })
  assert.equal(await other.ended, 1)
  assert.match(other.output(), /broker 4 is not in the cluster/)
  node.child.kill('SIGTERM')
  assert.equal(await node.ended, 0)
  assert.equal(await ottla(context, ['health'], env).ended, 1)
})

test('docker-start reports errors in the environment', async context => {
  const missing = ottla(context, ['docker-start'], { KAFKA_NODE_ID: '1' })
  assert.equal(await missing.ended, 1)
  assert.match(missing.output(), /Missing required configuration "process.roles" which has no default value/)
  const wrong = ottla(context, ['docker-start'], {
    KAFKA_PROCESS_ROLES: 'controller',
    KAFKA_ADVERTISED_LISTENERS: 'A://a:1',
  })
  assert.equal(await wrong.ended, 1)
  assert.match(wrong.output(), /KAFKA_ADVERTISED_LISTENERS is not supported on a KRaft controller/)
})

test('cluster prints the logs side by side, continues when a node dies, and stops all nodes', async context => {
  const folder = temporaryDirectory()
  const files = [await propertiesFile(folder, 'a'), await propertiesFile(folder, 'bb')]
  const cluster = ottla(context, ['cluster', ...files, '--log-level', 'info'])
  const printed = await cluster.printed(/all 2 nodes are ready: bootstrap servers 127\.0\.0\.1:\d+,127\.0\.0\.1:\d+/)
  assert.match(printed, /^a {7}\| .*INFO: .*listening/m)
  assert.match(printed, /^bb {6}\| .*INFO: .*listening/m)
  const pid = Number(/^a .* process (\d+)$/m.exec(printed)?.[1])
  process.kill(pid, 'SIGKILL')
  await cluster.printed(
    /^cluster \| a was killed by SIGKILL; the other nodes continue\. To restart it: node \S+ start .*a\.prop/m,
  )
  cluster.child.kill('SIGINT')
  assert.equal(await cluster.ended, 0)
  assert.match(cluster.output(), /cluster \| SIGINT: stopping 1 nodes\n(.*\n)*bb {6}\| .*stopped/)
})

test('cluster continues when its output is no longer read', async context => {
  const port = await freePort()
  const file = await propertiesFile(temporaryDirectory(), 'a', port)
  const cluster = ottla(context, ['cluster', file])
  cluster.child.stdout?.destroy()
  while (!(await answers(port)) && cluster.child.exitCode === null);
  cluster.child.kill('SIGTERM')
  const [code] = await once(cluster.child, 'exit')
  assert.equal(code, 0, cluster.output())
})

test('start names the flag that changes a port in use', async context => {
  const port = await freePort()
  const taken = createServer().listen(port, '127.0.0.1')
  context.after(() => taken.close())
  await once(taken, 'listening')
  for (const [flags, advice] of [
    [`--port ${port}`, /in use.*\. Choose another port for clients with --port$/m],
    [`--port 0 --console ${port}`, /in use.*\. Set the port with --console PORT$/m],
  ] as const) {
    const command = ottla(context, `start --ephemeral --host localhost ${flags}`.split(' '))
    assert.equal(await command.ended, 1)
    assert.match(command.output(), advice)
  }
})

test('cluster exits when a node cannot start', async context => {
  const folder = temporaryDirectory()
  writeFileSync(join(folder, 'b'), 'a file in place of the log directory')
  const files = [await propertiesFile(folder, 'a'), await propertiesFile(folder, 'b')]
  const cluster = ottla(context, ['cluster', ...files])
  assert.equal(await cluster.ended, 1)
  assert.match(
    cluster.output(),
    /^cluster \| b could not start \(it exited with status 1\): stopping the other nodes$/m,
  )
  assert.match(cluster.output(), /^b {7}\| ottla: .* cannot be a log directory/m)
})

test('nodes stop cleanly when the cluster command is killed', async context => {
  const port = await freePort()
  const folder = temporaryDirectory()
  const cluster = ottla(context, ['cluster', await propertiesFile(folder, 'a', port)])
  const printed = await cluster.printed(/all 1 nodes are ready/)
  const pid = Number(/^a .* process (\d+)$/m.exec(printed)?.[1])
  cluster.child.kill('SIGKILL')
  // The node is no child of this process: that it answers no more is seen before that it is gone.
  while (isAlive(pid)) await answers(port)
  assert.ok(existsSync(join(folder, 'a', '.kafka_cleanshutdown')))
})

test('a node exits if its parent process ended before the node was listening for that', async () => {
  const port = await freePort()
  const args = JSON.stringify(['start', '--port', String(port), '--data', join(temporaryDirectory(), 'a')])
  const program = `
    const { pid } = require('node:child_process').fork(${JSON.stringify(BUILT_OTTLA)}, ${args}, { detached: true, silent: true })
    process.stdout.write(String(pid), () => process.exit())
  `
  const pid = Number(execFileSync(process.execPath, ['-e', program], { encoding: 'utf8' }))
  while (isAlive(pid)) await answers(port)
})

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

test('a failed write to standard output is reported with exit status 1', {
  skip: !existsSync('/dev/full'),
}, () => {
  const directory = temporaryDirectory()
  const full = openSync('/dev/full', 'w')
  using _full = atEnd(() => closeSync(full))
  for (const args of [['random-uuid'], ['format', '--override', `log.dirs=${directory}`]]) {
    const { status, stderr } = spawnSync(process.execPath, [BUILT_OTTLA, ...args], {
      stdio: ['ignore', full, 'pipe'],
      encoding: 'utf8',
    })
    assert.equal(status, 1, stderr)
    assert.match(stderr, /^ottla: cannot write to standard output: .*ENOSPC/)
  }
})

test('start refuses a security config that is only in a variable', async context => {
  const node = ottla(context, ['start', '--ephemeral', '--port', '0', '--http', '0'], { KAFKA_HTTP_TOKEN: 'secret' })
  assert.match(await node.printed(/ready|unset them/), /KAFKA_HTTP_TOKEN would protect nothing/)
  assert.equal(await node.ended, 1)
})
