import assert from 'node:assert/strict'
import { check } from '../../../harness/checks.js'
import { choice, MATCH, toggle } from '../../../harness/flags.js'
import { defineSuite } from '../../../harness/suite.js'
import { clusterPart } from '../../mixed/cluster-part.js'
import { complaintsOf } from '../../mixed/complaints.js'
import { MixedCluster } from '../../mixed/mixed-cluster.js'
import { combinedNodes, type MixedPlan } from '../../mixed/node.js'
import { CLUSTER_FLAGS, placeOf } from '../../mixed/options.js'
import { withoutJava } from '../../mixed/programs.js'
import { S3_SERVERS, startS3Server } from '../../object-store/servers.js'
import { startStoreProxy } from '../../object-store/store-proxy.js'
import { kcatSuite } from '../../suites/kcat.js'
import { Bucket, PREFIX } from './bucket.js'
import { deletionChecks } from './deletions.js'
import { failureChecks } from './failures.js'

const PARTS = {
  failures: { about: 'nodes and the store fail under load', run: failureChecks },
  deletions: { about: 'what is deleted leaves the store', run: deletionChecks },
}

function planOf(url: string): MixedPlan {
  const options = {
    'remote.log.storage.system.enable': 'true',
    'remote.log.storage.url': url,
    'remote.log.manager.task.interval.ms': '500',
    'remote.log.sweep.interval.ms': '1000',
    'remote.log.sweep.min.age.ms': '5000',
    'log.initial.task.delay.ms': '500',
    'log.retention.check.interval.ms': '500',
  }
  return { ...combinedNodes('ottla', 3), isUnderLoad: true, options }
}

export const suite = defineSuite({
  about: 'Three nodes keep a topic in an S3 server, and real clients write and read it while nodes and the store fail.',
  parts: PARTS,
  flags: {
    server: choice(S3_SERVERS, 'the S3 server', S3_SERVERS[0]),
    short: toggle('leave out the kills of all nodes in turn and the outage of the store, which take two minutes'),
    match: MATCH,
    ...CLUSTER_FLAGS,
  },
  install: kcatSuite.install,
  async run(parent, { flags, parts }) {
    const server = await startS3Server(flags.server)
    parent.defer(() => server.stop())
    const proxy = await startStoreProxy(server.port)
    parent.defer(() => proxy.close())
    const bucket = new Bucket(server)
    parent.defer(() => bucket.close())
    // The nodes inherit the dummy credentials.
    Object.assign(process.env, server.env)
    const cluster = await MixedCluster.make(planOf(server.url(PREFIX, proxy.port)), withoutJava(), placeOf(flags))
    await clusterPart(parent, 'tiered-cluster', cluster, async context => {
      await bucket.addForeign()
      await cluster.startAll()
      for (const [name, { run }] of Object.entries(PARTS)) {
        if (parts.includes(name)) await run(context, { cluster, bucket, proxy }, flags.short)
      }
      await check(context, 'no node has logged an error', () =>
        assert.deepEqual(cluster.nodes.flatMap(complaintsOf), []),
      )
    })
  },
})
