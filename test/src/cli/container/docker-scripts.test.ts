/** The scripts and programs of the container image, run from a folder instead of a container. */
import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs'
import { hostname } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { PassThrough } from 'node:stream'
import { after, test } from 'node:test'
import { runTool } from '#src/cli/container/kafka-tools/run-tool.js'
import { freePort } from '../../../harness/ports.js'
import { TESTCONTAINERS_MODULES, testcontainersStart } from '../../../support/clients/testcontainers-starts.js'
import { composeCommands, securedSetup, UNUSUAL_VARIABLES } from '../../../support/compose-commands.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

const withBash = { skip: !existsSync('/bin/bash') }
/** The image is made of the programs and libraries of a Linux system. */
const withImage = { skip: withBash.skip || !existsSync('/usr/bin/ldd') }

const folder = scratchFolder({ after })
const root = join(folder, 'root')
if (!withImage.skip) execFileSync('docker/add-programs', [root])

/** Returns a folder in which the command `ottla` is this script. */
function ottlaAs(name: string, script: string): string {
  mkdirSync(join(folder, name))
  writeFileSync(join(folder, name, 'ottla'), `#!/bin/bash\n${script}\n`, { mode: 0o755 })
  return join(folder, name)
}

const printing = ottlaAs('printing', 'echo "ottla: $*"')
const showingVariables = ottlaAs('variables', 'exec env')
const real = ottlaAs('real', `exec '${process.execPath}' '${resolve('dist/bundle/main.cjs')}' "$@"`)

/** The options of a process that finds only the programs of the image. */
function inImage(ottla: string, variables: Readonly<Record<string, string>> = {}) {
  const PATH = `${ottla}:${root}/usr/local/bin:${root}/usr/bin`
  const HOME = `${root}/home/ottla`
  return { env: { PATH, HOME, ...variables }, cwd: HOME, encoding: 'utf8' } as const
}

function run(script: string, args: readonly string[], ottla = printing): string {
  const env = { PATH: `${ottla}:${process.env.PATH}`, ...UNUSUAL_VARIABLES }
  return execFileSync(`docker/${script}`, args, { env, encoding: 'utf8' }).trim()
}

function assertKeptVariables(output: string, way: string): void {
  const lines = output.split('\n')
  for (const [name, value] of Object.entries(UNUSUAL_VARIABLES)) {
    assert.ok(lines.includes(`${name}=${value}`), `${way} loses ${name}`)
  }
}

test('the entry point runs a program by its name or path', withBash, () => {
  assert.equal(run('entrypoint', ['sh', '-c', 'echo "$1"', 'sh', 'two words']), 'two words')
  assert.equal(run('entrypoint', ['/bin/sh', '-c', 'echo hello']), 'hello')
})

test('the entry point hands everything else to ottla', withBash, () => {
  for (const args of [['docker-start', 'KAFKA_NUM_PARTITIONS=3'], ['--version'], ['help'], []]) {
    assert.equal(run('entrypoint', args), ['ottla:', ...args].join(' '))
  }
})

test('the start script of the apache/kafka image starts the node', withBash, () => {
  assert.equal(run('run', ['KAFKA_NODE_ID=2']), 'ottla: docker-start KAFKA_NODE_ID=2')
})

test('the scripts keep variables with - or . in their names', withBash, () => {
  for (const script of ['entrypoint', 'run', 'kafka-tool']) {
    assertKeptVariables(run(script, ['docker-start'], showingVariables), script)
  }
})

test("the image's sh keeps them too", withImage, () => {
  const starter = join(folder, 'testcontainers_start.sh')
  writeFileSync(starter, `#!${root}/bin/sh\nexport KAFKA_NODE_ID=1\n${root}/etc/kafka/docker/run\n`, { mode: 0o755 })
  const ways = [
    ['entrypoint', 'sh', '-c', `while [ ! -f ${starter} ]; do sleep 0.1; done; ${starter}`],
    ['sh', '-c', `${root}/etc/confluent/docker/run`],
    [`${root}/bin/sh`, '-c', 'ottla health || exit 1'],
    [`${root}/usr/bin/env`, 'bash', '-c', 'ottla docker-start & wait'],
  ]
  for (const [program, ...args] of ways) {
    assertKeptVariables(execFileSync(program!, args, inImage(showingVariables, UNUSUAL_VARIABLES)), args.join(' '))
  }
})

test('the image has the users of apache/kafka, and what an old glibc needs to look up names', withImage, () => {
  const read = (name: string) => readFileSync(join(root, 'etc', name), 'utf8')
  for (const file of ['passwd', 'group']) {
    assert.deepEqual(read(file).match(/^\w+:x:\d+/gm), ['root:x:0', 'ottla:x:1000', 'appuser:x:1000'])
  }
  assert.match(read('nsswitch.conf'), /^hosts: files dns$/m)
  const found = execFileSync('find', [root, '-name', 'libnss_*'], { encoding: 'utf8' })
  assert.deepEqual(found.match(/libnss_\w+/g)?.sort(), ['libnss_dns', 'libnss_files'])
})

test('the build refuses a base with musl, or without the libraries for name lookups', withImage, () => {
  const refusal = (library: string) => {
    const base = mkdtempSync(join(folder, 'base-'))
    writeFileSync(join(base, 'ldd'), `#!/bin/sh\necho '\t${library} (0x7f00)'\n`, { mode: 0o755 })
    const env = { PATH: `${base}:${process.env.PATH}` }
    const { status, stderr } = spawnSync('docker/add-programs', [join(base, 'root')], { env, encoding: 'utf8' })
    assert.equal(status, 1)
    return stderr
  }
  assert.match(refusal('libc.musl-x86_64.so.1 => /lib/ld-musl-x86_64.so.1'), /does not use glibc\. Set NODE_IMAGE/)
  assert.match(refusal(`libc.so.6 => ${folder}/libc.so.6`), /lacks .*libnss_files/)
})

test('no program of the image hides a command of ottla', withImage, () => {
  const help = execFileSync('ottla', ['--help'], inImage(real))
  const commands = [...help.matchAll(/^ {2}([a-z-]+) /gm)].map(([, name]) => name!)
  assert.ok(commands.includes('groups'), help)
  const hidden = commands.filter(name => ['usr/bin', 'usr/local/bin'].some(bin => existsSync(join(root, bin, name))))
  assert.deepEqual(hidden, [])
})

test("each of Kafka's scripts in the image names the command to use for what it lacks", withImage, async () => {
  for (const script of readdirSync(`${root}/opt/kafka/bin`)) {
    const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()]
    assert.equal(await runTool(script.replace(/\.sh$/, ''), ['--zookeeper', 'z:2181'], { stdin, stdout, stderr }), 1)
    assert.match(String(stderr.read()), /`ottla [a-z ]+ --help`/, script)
  }
})

test('a node started through sh -c asks for certificates, and passes the usual checks', withImage, async context => {
  const [port, tlsPort] = [await freePort(), await freePort()]
  const secrets = join(folder, 'secrets')
  execFileSync('ottla', ['certificates', '--out', secrets, '--node', 'node=localhost'], inImage(real))
  const options = inImage(real, {
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_NODE_ID: '1',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:0',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_LISTENERS: `PLAINTEXT://127.0.0.1:${port},M-TLS://127.0.0.1:${tlsPort},CONTROLLER://localhost:0`,
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:PLAINTEXT,M-TLS:SSL,CONTROLLER:PLAINTEXT',
    KAFKA_SSL_KEYSTORE_TYPE: 'PEM',
    KAFKA_SSL_KEYSTORE_LOCATION: `${secrets}/node.pem`,
    KAFKA_SSL_TRUSTSTORE_TYPE: 'PEM',
    KAFKA_SSL_TRUSTSTORE_LOCATION: `${secrets}/ca.pem`,
    'KAFKA_LISTENER_NAME_M-TLS_SSL_CLIENT_AUTH': 'required',
    KAFKA_LOG_DIRS: join(folder, 'data'),
    KAFKA_HTTP_LISTENER: '',
  })
  const shell = (command: string) => spawnSync('sh', ['-c', command], options)
  assert.match(shell(`nc -zv 127.0.0.1 ${port} || echo closed`).stdout, /closed/)
  assert.equal(shell(`kafka-broker-api-versions --bootstrap-server 127.0.0.1:${port}`).status, 1)
  // An init container starts at the same time as the node, and waits for it.
  const listed = once(spawn('kafka-topics', ['--list', '--bootstrap-server', `127.0.0.1:${port}`], options), 'close')
  const node = spawn('entrypoint', ['sh', '-c', `exec ${root}/etc/kafka/docker/run`], options)
  const ended = once(node, 'close')
  context.after(() => node.kill('SIGKILL') && ended)
  for await (const line of createInterface({ input: node.stdout })) if (line.includes('Kafka Server started')) break
  assert.equal(node.exitCode, null, String(node.stderr.read()))
  assert.deepEqual(await listed, [0, null])

  const healthWith = (...lines: string[]) => {
    const trust = ['security.protocol=SSL', 'ssl.truststore.type=PEM', `ssl.truststore.location=${secrets}/ca.pem`]
    writeFileSync(join(folder, 'client.properties'), [...trust, ...lines].join('\n'))
    return shell(`ottla health localhost:${tlsPort} --command-config ${folder}/client.properties`).status
  }
  assert.equal(healthWith(), 1, 'a client without a certificate')
  assert.equal(healthWith('ssl.keystore.type=PEM', `ssl.keystore.location=${secrets}/node.pem`), 0)

  for (const { command, status, output } of composeCommands(port, root)) {
    const result = shell(command)
    assert.match(result.stdout + result.stderr, output, `${command}\n${result.stdout}${result.stderr}`)
    assert.equal(result.status, status, command)
  }
})

test('an entry point and an init container set up SCRAM users and ACLs, twice', withImage, async () => {
  const { script, output } = securedSetup(mkdtempSync(join(folder, 'setup-')), await freePort(), await freePort())
  const { status, stdout, stderr } = spawnSync('bash', ['-ec', script], inImage(real, { KAFKA_NUM_PARTITIONS: '3' }))
  assert.equal(status, 0, stderr)
  assert.match(stdout, output)
  assert.match(stderr, /only server\.properties configures this node, and not KAFKA_NUM_PARTITIONS"/)
  assert.doesNotMatch(stderr, /-secret/)
})

test('kafka-server-start refuses a security variable that its file lacks', withImage, async () => {
  const file = join(folder, 'open.properties')
  const lines = ['process.roles=broker', 'node.id=2', 'listeners=PLAINTEXT://localhost:0', `log.dirs=${folder}/open`]
  lines.push('controller.listener.names=CONTROLLER', `controller.quorum.voters=1@localhost:${await freePort()}`)
  writeFileSync(file, lines.join('\n'))
  const options = { ...inImage(real, { KAFKA_AUTHORIZER_CLASS_NAME: 'a.B' }), timeout: 60_000 }
  const { status, stderr } = spawnSync('kafka-server-start.sh', [file], options)
  assert.match(stderr, /and not KAFKA_AUTHORIZER_CLASS_NAME\. Move these security configs to the file/)
  assert.equal(status, 1)
})

test('a controller passes the usual checks before any broker has started', withImage, async context => {
  const port = await freePort()
  const options = inImage(real, {
    KAFKA_PROCESS_ROLES: 'controller',
    KAFKA_NODE_ID: '1',
    KAFKA_CONTROLLER_QUORUM_VOTERS: `1@127.0.0.1:${port}`,
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_LISTENERS: `CONTROLLER://127.0.0.1:${port}`,
    KAFKA_LOG_DIRS: join(folder, 'controller-data'),
    KAFKA_HTTP_LISTENER: '',
  })
  const node = spawn('entrypoint', [`${root}/etc/kafka/docker/run`], options)
  const ended = once(node, 'close')
  context.after(() => node.kill('SIGKILL') && ended)
  for await (const line of createInterface({ input: node.stdout })) if (line.includes('Kafka Server started')) break

  const controller = `--bootstrap-controller 127.0.0.1:${port}`
  const checks = {
    [`kafka-cluster.sh list-endpoints ${controller}`]:
      /^ID +HOST +PORT +RACK +ENDPOINT_TYPE +\n(1 .* controller +\n)?$/,
    [`kafka-metadata-quorum.sh ${controller} describe --replication`]: /\tLeader\t\n$/,
    [`kafka-features.sh ${controller} describe`]: /^Feature: metadata\.version /m,
    [`kafka-configs.sh ${controller} --describe --broker 1 --all`]: /^ {2}process\.roles=controller /m,
    [`kafka-configs.sh ${controller} --alter --user al --add-config 'SCRAM-SHA-512=[password=x]'`]: /^Completed /,
    [`kafka-configs.sh ${controller} --alter --broker-defaults --add-config log.retention.ms=9999`]: /^Completed /,
    [`kafka-reassign-partitions.sh ${controller} --list`]: /^No partition reassignments found/,
  }
  for (const [command, output] of Object.entries(checks)) {
    const { status, stdout, stderr } = spawnSync('sh', ['-c', command], options)
    assert.match(stdout, output, `${command}\n${stdout}${stderr}`)
    assert.equal(status, 0, command)
  }
})

/** Returns a copy of the image's /etc/confluent/docker, which a test may edit. */
function confluentScripts(): string {
  const copy = mkdtempSync(join(folder, 'confluent-'))
  cpSync(`${root}/etc/confluent/docker`, copy, { recursive: true })
  return copy
}

for (const module of TESTCONTAINERS_MODULES) {
  test(`the script of Testcontainers for ${module} starts a node`, withImage, async context => {
    const ports = { client: await freePort(), broker: await freePort(), controller: await freePort() }
    const place = { scripts: confluentScripts(), host: '127.0.0.1', ports }
    const { variables, shell, steps, awaited } = testcontainersStart(module, place)
    const own = { KAFKA_LOG_DIRS: mkdtempSync(join(folder, 'data-')), KAFKA_HTTP_LISTENER: '' }
    const options = inImage(real, { ...variables, ...own })
    // With exec, the last step replaces the shell, so that the signal below reaches the node.
    const node = spawn(shell, ['-ec', [...steps.slice(0, -1), `exec ${steps.at(-1)}`].join('\n')], options)
    const ended = once(node, 'close')
    context.after(() => node.kill('SIGKILL') && ended)
    let errors = ''
    node.stderr.on('data', text => (errors += text))
    let isReady = false
    for await (const line of createInterface({ input: node.stdout })) {
      isReady = awaited.test(line)
      if (isReady) break
    }
    assert.deepEqual({ isReady, errors }, { isReady: true, errors: '' })

    const cluster = `-b 127.0.0.1:${ports.client}`
    const script = `ottla topics create t ${cluster} >&2; echo kept | ottla produce t ${cluster} >&2`
    assert.equal(spawnSync('sh', ['-ec', `${script}; ottla consume t ${cluster}`], options).stdout, 'kept\n')
  })
}

test('the image has hostname, with which start scripts find their address', withImage, () => {
  assert.equal(execFileSync('hostname', inImage(printing)), `${hostname()}\n`)
})

test('configure runs a line that a script has added, unless it only formats the log directory', withImage, () => {
  const configure = join(confluentScripts(), 'configure')
  const format = 'format --ignore-formatted -t ID -c /etc/kafka/kafka.properties'
  appendFileSync(configure, `kafka-storage ${format}\nkafka-storage ${format} --add-scram USER\n`)
  const output = execFileSync(configure, inImage(printing))
  assert.equal(output, `ottla: kafka-tool -- kafka-storage ${format} --add-scram USER\n`)
})

test('launch gives no controller to a broker whose ZooKeeper is in another container', withImage, () => {
  const variables = { KAFKA_ZOOKEEPER_CONNECT: 'zookeeper:2181', KAFKA_LISTENERS: 'PLAINTEXT://:9092' }
  const output = execFileSync(`${root}/etc/confluent/docker/launch`, inImage(showingVariables, variables))
  assert.doesNotMatch(output, /CONTROLLER/i)
})
