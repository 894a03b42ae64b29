import assert from 'node:assert/strict'
import { check } from '../../harness/checks.js'
import type { NodeGroup } from '../node-group.js'
import { assertComplete, createTopics, tripOf } from './clients.js'
import type { SecurityContext } from './context.js'
import { loginOf } from './login.js'
import { SESSION_MS } from './plan.js'

const BYTES_PER_SECOND = 100_000
/** Eight seconds at the rate of the quota. */
const THROTTLED = { records: 40, bytes: 20_000 }
/** A client may send the bytes of two quota windows at once, and does not wait after its last request. */
const THROTTLED_MS_MIN = 4000

/** Clients write without retries and read for the lifetime of two sessions. */
export async function sessionChecks(context: SecurityContext, nodes: NodeGroup): Promise<void> {
  const { tools, libraries } = context
  const alice = loginOf(nodes, 'alice')
  const newTrip = () =>
    tripOf({ ...alice, bootstrap: nodes.bootstrap('SHORT') }, { records: (2 * SESSION_MS) / 25, pauseMs: 25 })
  const [java, trips] = [newTrip(), libraries.map(newTrip)]
  await createTopics(tools, alice, [java, ...trips])
  await Promise.all([
    ...libraries.map((client, index) =>
      check(context, `${client.name} re-authenticates under load`, async () => {
        assertComplete(trips[index]!, (await client.run([trips[index]!]))[0])
      }),
    ),
    check(context, 'the Java producer re-authenticates with requests in flight', async () => {
      const records = 2 * SESSION_MS
      const load = `--num-records ${records} --record-size 100 --throughput 1000`
      const output = await tools.succeed(java, `producer-perf-test --topic ${java.topic} ${load} --print-metrics`)
      assert.ok(metricOf(output, 'successful-reauthentication-total') >= 1)
      for (const name of ['failed-reauthentication-total', 'record-error-total'])
        assert.equal(metricOf(output, name), 0, name)
      await tools.untilPrints(alice, `get-offsets --topic ${java.topic}`, new RegExp(`:0:${records}$`, 'm'))
    }),
  ])
}

/** Quotas slow each client down, and cause no errors. */
export async function quotaChecks(context: SecurityContext, nodes: NodeGroup): Promise<void> {
  const { tools, clients } = context
  const [admin, alice] = [loginOf(nodes, 'admin', 'PLAIN'), loginOf(nodes, 'alice')]
  // Each client id of alice has its own quota.
  const entity = '--entity-type users --entity-name alice --entity-type clients --entity-default'
  for (const quota of ['producer_byte_rate', 'consumer_byte_rate']) {
    const trips = clients.map(() => tripOf(alice, THROTTLED))
    await tools.succeed(admin, `configs --alter ${entity} --add-config ${quota}=${BYTES_PER_SECOND}`)
    await createTopics(tools, admin, trips)
    await Promise.all(
      clients.map((client, index) =>
        check(context, `${quota} slows down ${client.name}`, async () => {
          const [outcome] = await client.run([trips[index]!])
          assertComplete(trips[index]!, outcome)
          assert.ok(outcome!.tookMs >= THROTTLED_MS_MIN, `took only ${outcome!.tookMs} ms`)
        }),
      ),
    )
    await check(context, `${quota} shows in the metrics of the Java client`, async () => {
      const { topic } = trips[0]!
      const [command, metric] =
        quota === 'producer_byte_rate'
          ? ['producer-perf-test --num-records 1 --record-size 300000 --throughput -1', 'produce-throttle-time-max']
          : [`consumer-perf-test --num-records 20 --group ${topic}-metrics --timeout 60000`, 'fetch-throttle-time-max']
      assert.ok(metricOf(await tools.succeed(alice, `${command} --topic ${topic} --print-metrics`), metric) > 0)
    })
    await tools.succeed(admin, `configs --alter ${entity} --delete-config ${quota}`)
  }
}

function metricOf(output: string, name: string): number {
  return Number(new RegExp(`-metrics:${name}:.*: (\\S+)$`, 'm').exec(output)?.[1] ?? assert.fail(`no metric ${name}`))
}
