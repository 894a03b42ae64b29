/** One Produce request that takes a node about a second of CPU time. */
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import { SeededRandom } from '../../support/random.js'
import { observe, prepareBystanders } from './bystanders.js'
import { SlowCluster } from './cluster.js'
import type { Case } from './report.js'
import { createTopic, produce, range } from './topics.js'

const BATCH_BYTES = 1_000_000
const WORKS = [
  { name: 'gzip', batches: 30, configs: {} },
  { name: 'recompressed', batches: 10, configs: { 'compression.type': 'zstd', 'max.message.bytes': String(4 << 20) } },
]

/** A gzip batch of JSON events with so many compressed bytes. */
function gzipBatch(bytes: number): Buffer {
  const random = new SeededRandom(1)
  const event = (): NewRecord => {
    const value = JSON.stringify({
      type: random.pick(['page_view', 'add_to_cart', 'checkout', 'search']),
      user: `user-${random.below(100_000)}`,
      session: random.below(2 ** 30).toString(16),
      page: `https://shop.example/products/${random.below(5000)}?source=newsletter`,
      agent: 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0',
      price: random.below(100_000) / 100,
      currency: random.pick(['EUR', 'USD']),
    })
    return { key: null, value: Buffer.from(value), timestamp: Date.now() }
  }
  const build = (count: number) => buildBatch({ records: range(count).map(event), compression: 'gzip' })
  return build(Math.floor((5000 * bytes) / build(5000).length))
}

export const largeBatches: Case = {
  name: 'batches',
  about: 'one request has 30 gzip batches of 1 MB, and another has 10 that the topic recompresses',
  runs: 1,
  run: (subject, runs, report) =>
    SlowCluster.run(subject, { name: 'batches', directories: ['fast'] }, async cluster => {
      const victim = await cluster.quorumLeader()
      const batch = gzipBatch(BATCH_BYTES)
      await prepareBystanders(cluster)
      for (const { name, batches, configs } of WORKS) {
        const replicas = range(batches).map(() => [victim.id])
        await createTopic(cluster, { name, replicas, configs: { ...configs, 'min.insync.replicas': '1' } })
        for (const _ of range(runs)) {
          await report.measure(async run => {
            run.figure('request', `${batches} ${name}`)
            await observe(cluster, run, { victim }, async () => {
              const begun = performance.now()
              await produce(await cluster.client.peer(victim.address), name, range(batches), batch)
              run.figure('request ms', performance.now() - begun)
            })
          })
        }
      }
    }),
}
