import assert from 'node:assert/strict'
import http from 'node:http'
import { type TestContext, test } from 'node:test'
import { broker, cluster, diagnose, expectFindings, forward, refusing, serve } from './setups.js'

const WRONG: readonly (readonly [string, string, (context: TestContext) => Promise<string>])[] = [
  ['a name of its own network', 'advertised-unknown-host', async () => 'kafka.invalid:9092'],
  ['a port that is not forwarded', 'advertised-unreachable', refusing],
  ['the address of another cluster', 'advertised-elsewhere', async context => (await broker(context)).bootstrapServers],
  ['the address of a web server', 'advertised-elsewhere', context => serve(context, http.createServer())],
]

for (const [what, id, addressOf] of WRONG) {
  test(`a broker behind NAT advertises ${what}, and the proposed setting fixes that`, async context => {
    const options = { 'advertised.listeners': `PLAINTEXT://${await addressOf(context)}` }
    let node = await broker(context, { options })
    const outside = await forward(context, () => `127.0.0.1:${node.port}`)
    const { settings } = expectFindings(await diagnose(outside), `error ${id}`)
    assert.deepEqual(settings, { 'advertised.listeners': `PLAINTEXT://${outside}` })
    node = await broker(context, { options: settings! })
    expectFindings(await diagnose(outside))
  })
}

test('the proposed setting keeps the other listeners', async context => {
  const options = {
    listeners: 'OUTSIDE://127.0.0.1:0,PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
    'listener.security.protocol.map': 'OUTSIDE:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'advertised.listeners': 'PLAINTEXT://inside.invalid:9092, OUTSIDE://kafka.invalid:9092',
  }
  const address = `127.0.0.1:${(await broker(context, { options })).port}`
  const { settings, fix } = expectFindings(await diagnose(address), 'error advertised-unknown-host')
  assert.deepEqual(settings, { 'advertised.listeners': `PLAINTEXT://inside.invalid:9092,OUTSIDE://${address}` })
  assert.doesNotMatch(fix, /Brokers use this listener/)
})

test('a forwarded port leads to the wrong broker', async context => {
  const kafka = await cluster(context, { brokers: 1 })
  const first = kafka.brokers[0]!
  await kafka.addNode({ options: { 'advertised.listeners': `PLAINTEXT://${await forward(context, () => first)}` } })
  const { problem } = expectFindings(await diagnose(first), 'error advertised-elsewhere')
  assert.match(problem, /^Broker 2 .* leads to another broker/)
})
