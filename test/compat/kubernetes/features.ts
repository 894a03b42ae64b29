/** Checks of what an installed release offers. They change no pod. */

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describeEnd } from '../../harness/process.js'
import { eventually } from '../../support/wait.js'
import { kcat } from '../mixed/mixed-cluster.js'
import { AUTHORITY, adminKcat, BOOTSTRAP, inClientPod, login, settings } from './client-pod.js'
import { describeCluster, inNamespace, NAME, NODE_SELECTOR, nodePods, podName, secret } from './release.js'
import { CLIENT_IMAGE } from './rig/images.js'
import { workers } from './rig/layout.js'

const ALICE = { username: 'alice', password: 'password-of-alice' }

/** The values that turn on what is off by default. */
export const featureValues = {
  external: { type: 'NodePort' },
  registry: { enabled: true },
  console: { enabled: true },
  seed: {
    content: {
      topics: { greetings: 3 },
      records: { greetings: [{ value: 'from the seed' }] },
      schemas: { 'payments-value': { type: 'record', name: 'Payment', fields: [{ name: 'id', type: 'long' }] } },
      users: { [ALICE.username]: ALICE.password },
      acls: [{ user: ALICE.username, allow: ['read', 'write'], topic: 'greetings' }],
    },
  },
}

export async function checkConfinement(): Promise<void> {
  const unconfined = inNamespace('run', 'unconfined', '--image', CLIENT_IMAGE, '--dry-run=server')
  await assert.rejects(unconfined, /violates PodSecurity "restricted/)
  const inPod = (...command: string[]) => inNamespace('exec', podName(0), '--', ...command)
  const status = await inPod('cat', '/proc/1/status')
  for (const line of [/^Uid:\s+1000\s/m, /^CapBnd:\s+0+$/m, /^NoNewPrivs:\s+1$/m, /^Seccomp:\s+2$/m]) {
    assert.match(status, line)
  }
  // The user owns this folder.
  await assert.rejects(inPod('touch', '/home/ottla/file'), /Read-only file system/)
}

export async function checkKeys(): Promise<void> {
  const script = 'grep -Rl "PRIVATE KEY" /etc/ottla /mnt/shared/config /tmp; test ! -w /etc/ottla/identity'
  for (const { metadata } of await nodePods()) {
    assert.equal(await inNamespace('exec', metadata.name, '--', 'bash', '-c', script), '/etc/ottla/identity/node.pem\n')
  }
}

export async function checkRacks(): Promise<void> {
  const zones = (await nodePods()).map(({ spec }) => workers.find(({ name }) => name === spec.nodeName)?.zone)
  const { brokers } = await describeCluster()
  assert.deepEqual(
    brokers.map(({ rack }) => rack),
    zones,
  )
  assert.equal(new Set(zones).size, workers.length)
}

export async function checkRefusals(): Promise<void> {
  assert.match((await inClientPod([...(await adminKcat()), '-L'])).stdout, /3 brokers/)
  const onlyTls = settings({ 'security.protocol': 'SSL', 'ssl.ca.location': AUTHORITY })
  const refuse = async (how: readonly string[], reason: string) => {
    const finished = await inClientPod(['kcat', '-b', BOOTSTRAP, '-L', '-m', '5', ...how])
    assert.notEqual(finished.code, 0, describeEnd(finished))
    // The client sees only a closed connection, which could have other causes.
    const logs = await inNamespace('logs', '--selector', NODE_SELECTOR, '--tail=-1')
    assert.ok(logs.includes(reason), `no node says: ${reason}`)
  }
  const attempts = [
    () => refuse([], 'the peer does not use TLS'),
    () => refuse(onlyTls, 'without authenticating'),
    () => refuse(login('PLAIN', 'admin', 'wrong'), 'wrong password'),
  ]
  await Promise.all(attempts.map(attempt => eventually(attempt, 60_000)))
}

/** This process can reach the addresses of the workers, but neither pods nor Services, and it has no cluster DNS. */
export async function checkOutside(folder: string): Promise<void> {
  const authority = join(folder, 'ottla-ca.crt')
  writeFileSync(authority, await inNamespace('get', 'configmap', `${NAME}-ca`, '--output=jsonpath={.data.ca\\.crt}'))
  // The notes of the chart tell users to get the address this way.
  const { host, port } = JSON.parse(await inNamespace('logs', podName(0), '--container=place')).external
  const asAlice = [
    ...['-b', `${host}:${port}`, '-m', '30'],
    ...login('SCRAM-SHA-512', ALICE.username, ALICE.password, authority),
    ...settings({ 'ssl.endpoint.identification.algorithm': 'https' }),
  ]
  for (const partition of ['0', '1', '2']) await kcat([...asAlice, '-P', '-t', 'greetings', '-p', partition], 'hello\n')
  const read = await kcat([...asAlice, '-C', '-t', 'greetings', '-e', '-q'])
  assert.deepEqual(read.trimEnd().split('\n').sort(), ['from the seed', 'hello', 'hello', 'hello'])
  assert.match(await kcat([...asAlice, '-L', '-t', 'orders']), /Topic authorization failed/)
}

export async function checkRegistry(): Promise<void> {
  const url = `https://${NAME}:8081/subjects`
  assert.equal((await curl(url)).status, 401)
  const admin = ['--user', `admin:${await secret('admin-password')}`]
  const schema = ['--json', JSON.stringify({ schema: '"string"' })]
  assert.equal((await curl(`${url}/notes-value/versions`, ...admin, ...schema)).status, 200)
  assert.deepEqual(JSON.parse((await curl(url, ...admin)).body).sort(), ['notes-value', 'payments-value'])
}

export async function checkConsole(): Promise<void> {
  const url = `https://${NAME}-console:8080`
  assert.match((await curl(url)).body, /<!doctype html>/i)
  assert.equal((await curl(`${url}/api/topic-names`)).status, 401)
  const session = await curl(`${url}/api/session`, '--json', JSON.stringify(ALICE))
  assert.equal(session.status, 200, session.body)
  const names = await curl(`${url}/api/topic-names`, '--oauth2-bearer', JSON.parse(session.body).key)
  assert.deepEqual(JSON.parse(names.body), ['greetings'])
}

export async function checkMetrics(): Promise<void> {
  const token = await secret('metrics-token')
  for (const { metadata } of await nodePods()) {
    const url = `http://${metadata.name}.${NAME}-headless:9404/metrics`
    assert.equal((await curl(url)).status, 401)
    assert.match((await curl(url, '--oauth2-bearer', token)).body, /^\w+underreplicatedpartitions\S* 0$/m)
  }
}

async function curl(url: string, ...args: string[]): Promise<{ status: number; body: string }> {
  const finished = await inClientPod(['curl', '-sS', '--cacert', AUTHORITY, '-w', '%{http_code}', ...args, url])
  assert.equal(finished.code, 0, describeEnd(finished))
  return { status: Number(finished.stdout.slice(-3)), body: finished.stdout.slice(0, -3) }
}
