import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { check, type SuiteContext } from '../../../harness/checks.js'
import { complaintsOf } from '../../mixed/complaints.js'
import { MixedCluster } from '../../mixed/mixed-cluster.js'
import type { MixedPlan } from '../../mixed/node.js'
import { clusterOptions, clusterUsage, placeOf } from '../../mixed/options.js'
import { installPrograms } from '../../mixed/programs.js'
import { Results, runChecks } from '../../mixed/results.js'
import { S3_SERVERS, startS3Server } from '../../object-store/servers.js'
import { startStoreProxy } from '../../object-store/store-proxy.js'
import { kcatSuite } from '../../suites/kcat.js'
import { Bucket, PREFIX } from './bucket.js'
import { deletionChecks } from './deletions.js'
import { failureChecks } from './failures.js'

const PARTS = { failures: failureChecks, deletions: deletionChecks }

const usage = `npm run compat -- tiered-cluster [options]

Three nodes keep a topic in an S3 server, and real clients write and read it while nodes and the store fail.

  --server NAME  ${S3_SERVERS.join(', ')} (default: the first)
  --short        leave out the kills of all nodes in turn and the outage of the store, which take two minutes
  --only A,B     only run these parts: ${Object.keys(PARTS).join(', ')}
  --match TEXT   only run checks whose name contains TEXT (some need earlier ones)
${clusterUsage}`

function planOf(url: string): MixedPlan {
  const nodes = [1, 2, 3].map(id => ({ kind: 'ottla', id, roles: 'broker,controller' }) as const)
  const options = {
    'remote.log.storage.system.enable': 'true',
    'remote.log.storage.url': url,
    'remote.log.manager.task.interval.ms': '500',
    'remote.log.sweep.interval.ms': '1000',
    'remote.log.sweep.min.age.ms': '5000',
    'log.initial.task.delay.ms': '500',
    'log.retention.check.interval.ms': '500',
  }
  return { nodes, quorum: { kind: 'static', voters: [1, 2, 3] }, isUnderLoad: true, options }
}

/** `npm run compat -- tiered-cluster`. Returns the exit status. */
export async function tieredClusterMain(args: readonly string[]): Promise<number> {
  const flags = {
    server: { type: 'string', default: S3_SERVERS[0] },
    short: { type: 'boolean', default: false },
    only: { type: 'string', default: Object.keys(PARTS).join() },
  } as const
  const { values } = parseArgs({ args: [...args], options: { ...clusterOptions, ...flags } })
  const name = S3_SERVERS.find(known => known === values.server)
  const chosen = values.only.split(',')
  if (values.help || name === undefined || chosen.some(part => !Object.hasOwn(PARTS, part))) {
    process.stdout.write(usage)
    return values.help ? 0 : 2
  }
  await kcatSuite.install()
  const programs = await installPrograms()
  const results = new Results()
  const server = await startS3Server(name)
  const proxy = await startStoreProxy(server.port)
  const bucket = new Bucket(server)
  try {
    // The nodes inherit the dummy credentials.
    Object.assign(process.env, server.env)
    const cluster = await MixedCluster.make(planOf(server.url(PREFIX, proxy.port)), programs, placeOf(values))
    const checks = async (context: SuiteContext) => {
      await bucket.addForeign()
      await cluster.startAll()
      for (const [part, run] of Object.entries(PARTS)) {
        if (chosen.includes(part)) await run(context, { cluster, bucket, proxy }, values.short)
      }
      await check(context, 'no node has logged an error', async () => {
        assert.deepEqual(cluster.nodes.flatMap(complaintsOf), [])
      })
    }
    await runChecks(cluster, checks, { name: 'tiered-cluster', match: values.match, results })
  } finally {
    bucket.close()
    proxy.close()
    await server.stop()
  }
  return results.summary()
}
