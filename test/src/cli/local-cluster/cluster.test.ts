/** Runs the examples of docs/operate/scaling.md, on free ports. Its machines are addresses of the loopback interface. */

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { freePort } from '../../../harness/ports.js'
import { askAddress } from '../../../support/cluster-client.js'
import { eventually } from '../../../support/wait.js'
import { createTopic, diagnose, expectFindings, trusting } from '../doctor/setups.js'

const WAIT_MS = 60_000
const READY = /nodes are ready/
const [oneMachine, threeMachines, secured, fourthMachine] = [
  ...readFileSync('docs/operate/scaling.md', 'utf8').matchAll(/```sh\n([^`]*)\n```/g),
].map(([, block]) =>
  block!
    .replaceAll('\\\n', '')
    .replace(/kafka-([a-d])/g, (_, letter) => `127.0.0.${' abcd'.indexOf(letter)}`)
    .split('\n'),
)

/** Runs command lines in one new folder. */
function shell(context: TestContext) {
  const cwd = mkdtempSync(join(tmpdir(), 'ottla-nodes-'))
  const stops: (() => Promise<unknown>)[] = []
  context.after(() => Promise.all(stops.map(stop => stop())).then(() => rmSync(cwd, { recursive: true })))
  const run = (line: string) => {
    const command = line.replace(/^ottla/, `'${process.execPath}' '${resolve('dist/bundle/main.js')}'`)
    const child = spawn('sh', ['-c', `exec env ${command} 2>&1`], { cwd })
    let output = ''
    child.stdout.on('data', text => (output += text))
    const ended = once(child, 'close').then(([status]) => status as number)
    const stop = () => {
      child.kill()
      return ended
    }
    stops.push(stop)
    const printed = (pattern: RegExp) => eventually(async () => pattern.exec(output) ?? assert.fail(output), WAIT_MS)
    return { ended, stop, printed, output: () => output }
  }
  return { cwd, run }
}

/** Enough ports for the brokers, the controllers and the HTTP servers of a cluster. */
const freePorts = () => freePort(103)

function untilHealthy(address: string, properties = {}) {
  const resolveHost = async (host: string) => [host.replace('localhost', '127.0.0.1')]
  return eventually(async () => expectFindings(await diagnose(address, properties, { resolve: resolveHost })), WAIT_MS)
}

test('nodes on one machine restart alone, recover a lost folder, grow, and do not shrink over data', async context => {
  const { cwd, run } = shell(context)
  const port = await freePorts()
  const line = `${oneMachine![0]!.replace('9400', String(port + 50))} --port ${port}`
  const first = run(line)
  await first.printed(new RegExp(`ready: bootstrap servers localhost:${port},.*,localhost:${port + 3}\n`))
  for (let index = 0; index < 4; index++) assert.ok((await fetch(`http://127.0.0.1:${port + 50 + index}/livez`)).ok)
  await createTopic(`localhost:${port}`, 'orders', [4, 2, 1], 2)
  await run((await first.printed(/to connect, run: (.*)\n/))[1]!).printed(/^orders /m)
  await untilHealthy(`localhost:${port}`)
  process.kill(Number((await first.printed(/^node-4 .* process (\d+)/m))[1]), 'SIGTERM')
  const alone = run((await first.printed(/To restart it: (OTTLA_MEMORY_MIB=.*)\n/))[1]!)
  await alone.printed(/ready in/)
  assert.deepEqual([await alone.stop(), await first.stop()], [0, 0])

  const smaller = run(line.replace('--nodes 4', '--nodes 3'))
  assert.equal(await smaller.ended, 1)
  assert.match(smaller.output(), /node-4, which has replicas such as orders-0/)
  rmSync(join(cwd, 'ottla-cluster', 'node-4'), { recursive: true })
  assert.equal(await run((await run(line).printed(/(ottla format .*)\n/))[1]!).ended, 0)

  const moved = await freePorts()
  const larger = run(`ottla cluster --nodes 6 --port ${moved}`)
  await larger.printed(READY)
  await untilHealthy(`localhost:${moved + 5}`)
  const { brokers, topics } = await askAddress(`localhost:${moved + 5}`, Metadata, { topics: null })
  assert.deepEqual([brokers.length, topics[0]!.partitions[0]!.replicaNodes], [6, [4, 2, 1]])
  assert.equal(await larger.stop(), 0)
  assert.doesNotMatch(larger.output(), /MaxListeners/)
})

test('machines form one cluster, keep replicas apart, and continue without one of them', async context => {
  const port = await freePorts()
  const { run } = shell(context)
  const start = (line: string, index: number) =>
    run(`${line.replace(/--data \S+/, `--data machine-${index}`)} --port ${port}`)
  const machines = threeMachines!.map(start)
  for (const machine of machines) await machine.printed(READY)
  await start(fourthMachine![0]!, 3).printed(READY)
  const address = `127.0.0.4:${port}`
  const topic = { name: 'orders', numPartitions: 24, replicationFactor: -1, assignments: [], configs: [] }
  await askAddress(address, CreateTopics, { topics: [topic], timeoutMs: WAIT_MS })
  // The controller gives each machine the same share, but two of them have only one node.
  const balance = run(`ottla cluster balance orders --yes -b ${address}`)
  assert.equal(await balance.ended, 0, balance.output())
  await untilHealthy(address)
  const partitions = async () => (await askAddress(address, Metadata, { topics: null })).topics[0]!.partitions
  const replicas = (await partitions()).map(({ replicaNodes }) => replicaNodes)
  assert.deepEqual(new Set(replicas.flat()), new Set([101, 102, 201, 202, 301, 401]))
  for (const ids of replicas) assert.equal(new Set(ids.map(id => Math.floor(id / 100))).size, 3)
  assert.equal(await machines[0]!.stop(), 0)
  await eventually(async () => {
    for (const { leaderId, isrNodes } of await partitions()) assert.ok(leaderId > 200 && isrNodes.length >= 2)
  }, WAIT_MS)
  // A replacement with an empty directory
  await start(threeMachines![0]!, 4).printed(READY)
  await untilHealthy(address)
})

test('overrides secure the listeners', async context => {
  const { cwd, run } = shell(context)
  const port = await freePorts()
  assert.equal(await run(secured![0]!).ended, 0)
  await run(`${secured![1]} --port ${port}`).printed(READY)
  const tls = trusting(readFileSync(join(cwd, 'certificates', 'ca.pem'), 'utf8'))
  const identity = { 'ssl.keystore.type': 'PEM', 'ssl.keystore.location': join(cwd, 'certificates', 'alice.pem') }
  await untilHealthy(`localhost:${port}`, { ...tls, ...identity })
  expectFindings(await diagnose(`localhost:${port}`, tls), 'error client-certificate')
})

test('properties files and the flags of --nodes exclude each other', async context => {
  const { run } = shell(context)
  for (const [flag, message] of [
    ['--nodes 2', /not both/],
    ['--data here', /--data needs --nodes/],
  ] as const) {
    const command = run(`ottla cluster one.properties ${flag}`)
    assert.equal(await command.ended, 2)
    assert.match(command.output(), message)
  }
})

test('a computed port that is in use is explained before any node starts', async context => {
  const { run } = shell(context)
  const port = await freePorts()
  const taken = createServer().listen(port + 101, '127.0.0.1')
  context.after(() => taken.close())
  await once(taken, 'listening')
  const command = run(`ottla cluster --nodes 3 --port ${port}`)
  assert.equal(await command.ended, 1)
  assert.equal(
    command.output(),
    `ottla: port ${port + 101} is in use. It is for the controller of node-2 (--port ${port}, plus 101). Change --port\n`,
  )
})

test('computed ports are checked against each other, and against the properties files', async context => {
  const { run } = shell(context)
  for (const [flags, message] of [
    ['--console 44380 --registry 44390', /^ottla: port 44390 .* console of broker-2 \(--console 44380, plus 10 for/],
    ['--console 9283', /^ottla: port 9293 .* listener CONTROLLER of broker-2 \(set in \S+broker-2\.properties\)/],
  ] as const) {
    const command = run(`ottla cluster ${flags}`)
    assert.equal(await command.ended, 2)
    assert.match(command.output(), message)
  }
})
