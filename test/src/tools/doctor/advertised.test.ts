import assert from 'node:assert/strict'
import http from 'node:http'
import net from 'node:net'
import { type TestContext, test } from 'node:test'
import { encodeResponse } from '#protocol/frame.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { startBrokerFor, startClusterFor } from '../../../support/system/started-nodes.js'
import { diagnose, expectFindings, forward, refusing, serve } from '../../cli/doctor/setups.js'

const WRONG: readonly (readonly [string, string, (context: TestContext) => Promise<string>])[] = [
  ['a name of its own network', 'advertised-unknown-host', async () => 'kafka.invalid:9092'],
  ['a port that is not forwarded', 'advertised-unreachable', refusing],
  [
    'the address of another cluster',
    'advertised-elsewhere',
    async context => (await startBrokerFor(context)).bootstrapServers,
  ],
  ['the address of a web server', 'advertised-elsewhere', context => serve(context, http.createServer())],
]

for (const [what, id, addressOf] of WRONG) {
  test(`a broker behind NAT advertises ${what}, and the proposed setting fixes that`, async context => {
    const options = { 'advertised.listeners': `PLAINTEXT://${await addressOf(context)}` }
    let node = await startBrokerFor(context, { options })
    const outside = await forward(context, () => `127.0.0.1:${node.port}`)
    const { settings } = expectFindings(await diagnose(outside), `error ${id}`)
    assert.deepEqual(settings, { 'advertised.listeners': `PLAINTEXT://${outside}` })
    node = await startBrokerFor(context, { options: settings! })
    expectFindings(await diagnose(outside))
  })
}

test('the proposed setting keeps the other listeners', async context => {
  const options = {
    listeners: 'OUTSIDE://127.0.0.1:0,PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
    'listener.security.protocol.map': 'OUTSIDE:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'advertised.listeners': 'PLAINTEXT://inside.invalid:9092, OUTSIDE://kafka.invalid:9092',
  }
  const address = `127.0.0.1:${(await startBrokerFor(context, { options })).port}`
  const { settings, fix } = expectFindings(await diagnose(address), 'error advertised-unknown-host')
  assert.deepEqual(settings, { 'advertised.listeners': `PLAINTEXT://inside.invalid:9092,OUTSIDE://${address}` })
  assert.doesNotMatch(fix, /Brokers use this listener/)
})

test('a forwarded port leads to the wrong broker', async context => {
  const kafka = await startClusterFor(context, { brokers: 1 })
  const first = kafka.brokers[0]!
  await kafka.addNode({ options: { 'advertised.listeners': `PLAINTEXT://${await forward(context, () => first)}` } })
  const { problem } = expectFindings(await diagnose(first), 'error advertised-elsewhere')
  assert.match(problem, /^Node 2 .* leads to another broker/)
})

/** A server that has only ApiVersions and Metadata, and names this many brokers. */
function naming(context: TestContext, length: number): Promise<string> {
  const brokers = Array.from({ length }, (_, nodeId) => ({ nodeId, host: `kafka-${nodeId}.invalid`, port: 9092 }))
  const apiKeys = [ApiVersions, Metadata].map(({ key }) => ({ apiKey: key, minVersion: 0, maxVersion: 4 }))
  const respond = (request: Buffer) => {
    const [version, correlationId] = [request.readInt16BE(6), request.readInt32BE(8)]
    return request.readInt16BE(4) === Metadata.key
      ? encodeResponse(Metadata, version, correlationId, { brokers, topics: [] })
      : encodeResponse(ApiVersions, version, correlationId, { errorCode: 0, apiKeys })
  }
  return serve(
    context,
    net.createServer(socket => socket.on('data', (bytes: Buffer) => socket.write(Buffer.concat(respond(bytes))))),
  )
}

test('a server names no broker', async context => {
  expectFindings(await diagnose(await naming(context, 0)), 'error no-brokers')
})

test('the timeout ends a long examination, and the report keeps the findings until then', async context => {
  const resolve = async (host: string) => (host === '127.0.0.1' ? [host] : new Promise<never>(() => {}))
  const { findings, checks } = await diagnose(await naming(context, 1000), {}, { resolve, timeoutMs: 4000 })
  assert.deepEqual([...new Set(findings.map(({ id }) => id))], ['advertised-unknown-host', 'incomplete'])
  assert.deepEqual(checks.slice(1), [{ name: 'brokers', status: 'error', detail: 'the time of 4000 ms is over' }])
})
