import { check, type SuiteContext } from '../../../harness/checks.js'
import type { Site } from './site.js'
import { LOCAL_RETENTION_BYTES, TieredTopic } from './tiered-topic.js'
import { RECORD_BYTES, Writer } from './writer.js'

const LOCAL_RECORDS = Math.ceil(LOCAL_RETENTION_BYTES / RECORD_BYTES)

/** Topics are deleted while the store hangs, so that the crash comes before any object has gone. */
export async function deletionChecks(context: SuiteContext, site: Site): Promise<void> {
  const { cluster, bucket, proxy } = site
  await check(context, 'the objects of a deleted topic go although its leader has crashed and stays down', async () => {
    const topic = await filled(site, 'leader-crash')
    const leader = await topic.leaderOf(0)
    try {
      proxy.cutOff('hang')
      await topic.delete()
      await leader.kill()
      proxy.restore()
      await bucket.untilEmpty()
    } finally {
      proxy.restore()
      await cluster.startAll()
    }
  })
  await check(context, 'the objects of a deleted topic go although all nodes have crashed', async () => {
    const topic = await filled(site, 'total-crash')
    try {
      proxy.cutOff('hang')
      await topic.delete()
      await Promise.all(cluster.nodes.map(node => node.kill()))
    } finally {
      proxy.restore()
      await cluster.startAll()
    }
    await bucket.untilEmpty()
  })
}

/** A topic with remote segments, and with what interrupted uploads leave behind. */
async function filled({ cluster, bucket }: Site, name: string): Promise<TieredTopic> {
  const topic = await TieredTopic.create(cluster, name, 1)
  await new Writer(cluster.allAddresses, name, 4 * LOCAL_RECORDS).finish()
  await topic.untilTiered(2 * LOCAL_RECORDS)
  await bucket.addLeftovers(name)
  return topic
}
