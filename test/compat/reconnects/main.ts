import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { check, part, type SuiteContext } from '../../harness/checks.js'
import { number, text, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { isTimeOver } from '../../harness/time-limit.js'
import { responds } from '../../harness/wire.js'
import { SlowCalls } from '../../support/slow/calls.js'
import { eventually } from '../../support/wait.js'
import { installPrograms, withoutJava } from '../mixed/programs.js'
import { NodeGroup } from '../node-group.js'
import type { Target } from '../ordinary/nodes.js'
import { kafkajsPackages } from '../suites/kafkajs.js'
import { versions } from '../versions.js'
import { startConsumers } from './consumers.js'
import { installPython, Producers, VERSIONS } from './producers.js'

/** Slow syncs make a controlled shutdown last long enough for each client to send a request, as on a busy machine. */
const SYNC_MS = 200
const STOP_MS_MAX = 60_000
const REFRESHES = 3

/** Nodes that the clients outlive. */
interface Cluster {
  readonly bootstrap: string
  /** Stops all nodes with a signal and starts them again, with or without their data. */
  restart(signal: 'SIGTERM' | 'SIGKILL', data: 'kept' | 'wiped'): Promise<void>
}

interface Scenario {
  readonly about: string
  readonly nodes: number
  readonly run: (context: SuiteContext, cluster: Cluster) => Promise<void>
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  wipe: {
    about: 'librdkafka writes again after a node has restarted, and has later come back empty',
    nodes: 1,
    run: (context, cluster) => writeThroughWipe(context, cluster, 'SIGTERM', ['own', 'shared', 'shared']),
  },
  'kill-and-wipe': {
    about: 'librdkafka does not crash when its topics get new ids',
    nodes: 1,
    run: (context, cluster) => writeThroughWipe(context, cluster, 'SIGKILL', ['own', 'shared', 'shared']),
  },
  'wipe-three': {
    about: 'librdkafka finds the new leaders after three nodes have come back empty',
    nodes: 3,
    run: (context, cluster) => writeThroughWipe(context, cluster, 'SIGKILL', ['first', 'second', 'third', 'fourth']),
  },
  restart: {
    about: 'idle kafkajs consumers continue after a slow restart of the only node',
    nodes: 1,
    async run(context, cluster) {
      const untilReceived = await startConsumers(context, cluster.bootstrap, 'orders')
      await cluster.restart('SIGTERM', 'kept')
      await Producers.start(context, versions.confluentKafka, cluster.bootstrap, ['orders'])
      await untilReceived()
    },
  },
}

export const suite = defineSuite({
  about: `Restarts and wipes nodes under clients that keep running: confluent-kafka ${VERSIONS.join(', ')}, and kafkajs.`,
  parts: SCENARIOS,
  flags: {
    minutes: number('repeat all parts until the command has run this long', 0),
    ottla: text('FILE', 'test another build'),
    kafka: toggle('test Apache Kafka instead'),
  },
  async install() {
    await kafkajsPackages()
    for (const version of VERSIONS) await installPython(version)
  },
  async run(context, { flags, parts }) {
    const target: Target = flags.kafka
      ? { kind: 'kafka', programs: await installPrograms() }
      : { kind: 'ottla', programs: withoutJava(flags.ottla && resolve(flags.ottla)) }
    const calls = new SlowCalls()
    context.defer(calls.close)
    do {
      for (const name of parts) {
        const { about, nodes, run } = SCENARIOS[name]!
        await part(context, name, own =>
          check(own, about, async () => run(own, await startCluster(own, name, nodes, target, calls))),
        )
      }
    } while (!isTimeOver(flags.minutes))
  },
})

/** The topics are created automatically. Each version of librdkafka has its own. */
async function writeThroughWipe(
  context: SuiteContext,
  cluster: Cluster,
  signal: 'SIGTERM' | 'SIGKILL',
  topics: readonly string[],
): Promise<void> {
  const start = (version: string) => {
    const own = topics.map(topic => `${topic}-${version}`)
    return Producers.start(context, version, cluster.bootstrap, own)
  }
  const all = await Promise.all(VERSIONS.map(start))
  const untilWriting = () => Promise.all(all.map(producers => producers.untilWriting()))
  await untilWriting()

  // The restart raises the leader epochs.
  await cluster.restart('SIGTERM', 'kept')
  await untilWriting()

  await cluster.restart(signal, 'wiped')
  await untilWriting()
  for (let count = 0; count < REFRESHES; count++) await Promise.all(all.map(producers => producers.refresh()))
  await untilWriting()
}

async function startCluster(
  context: SuiteContext,
  name: string,
  count: number,
  { kind, programs }: Target,
  calls: SlowCalls,
): Promise<Cluster> {
  const ids = Array.from({ length: count }, (_, at) => at + 1)
  const plan = {
    name: `reconnects/${name}`,
    nodes: ids.map(id => ({ kind, id, roles: 'broker,controller' as const })),
    listeners: { CLIENTS: 'PLAINTEXT' } as const,
    options: [`default.replication.factor=${count}`, 'group.initial.rebalance.delay.ms=0'],
    programs,
  }
  const group = await NodeGroup.start(plan, [])
  context.defer(() => group.remove())
  const start = () => Promise.all(ids.map(id => group.node(id).start({ env: calls.env })))
  await start()

  return {
    bootstrap: group.bootstrap('CLIENTS'),
    async restart(signal, data) {
      calls.delaySyncs(count === 1 ? SYNC_MS : null)
      const stopped = Promise.all(ids.map(id => group.node(id).end(signal)))
      await eventually(async () => assert.equal(await responds(group.address('CLIENTS', 1)), false), STOP_MS_MAX, 100)
      calls.delaySyncs(null)
      await stopped
      if (data === 'wiped') {
        for (const id of ids) group.node(id).wipe()
        await Promise.all(ids.map(id => group.format(id)))
      }
      await start()
    },
  }
}
