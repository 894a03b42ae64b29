import assert from 'node:assert/strict'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { sum } from '#src/base/lists.js'
import type { TestNode } from '../../harness/node.js'
import { askAddress } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS } from './load.js'
import { partitionsOf } from './metadata-log.js'
import type { Site } from './site.js'

const BYTES_RATIO_MAX = 1.1
/** What the writers can add to such a ratio between the end of a command and its check. */
const GROWTH_MAX = 0.005

export interface StoredReplica {
  /** Like `orders-0`. */
  readonly name: string
  readonly directory: string
  readonly bytes: number
  /** Whether it is a copy that is being made in another directory. */
  readonly isFuture: boolean
}

export async function replicasOn({ address }: TestNode): Promise<StoredReplica[]> {
  const { results } = await askAddress(address, DescribeLogDirs, { topics: null }, 4)
  return results.flatMap(({ logDir: directory, topics }) =>
    topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, partitionSize: bytes, isFutureKey: isFuture }) => {
        return { name: `${name}-${partitionIndex}`, directory, bytes, isFuture }
      }),
    ),
  )
}

/** What each running node has, once it stores exactly the replicas that are assigned to it. */
async function sharesOf(site: Site) {
  return eventually(async () => {
    const partitions = partitionsOf((await site.metadata()).image)
    const shares = site.running.map(async node => {
      const stored = await replicasOn(node)
      const assigned = partitions.filter(({ replicas }) => replicas.includes(node.id))
      const namesOf = (list: readonly { readonly name: string }[]) => list.map(({ name }) => name).sort()
      assert.deepEqual(namesOf(stored), namesOf(assigned))
      const leaders = assigned.filter(({ leader }) => leader === node.id).length
      return { replicas: stored.length, leaders, bytes: sum(stored.map(({ bytes }) => bytes)) }
    })
    return Promise.all(shares)
  }, SETTLE_MS)
}

/** Which of the counts differ by more than one between the running nodes, and whether bytes do by more than 10 %. */
export async function unevenness(site: Site): Promise<string[]> {
  const shares = await sharesOf(site)
  return (['replicas', 'leaders', 'bytes'] as const).flatMap(what => {
    const values = shares.map(share => share[what])
    const [least, most] = [Math.min(...values), Math.max(...values)]
    const isEven = what === 'bytes' ? most <= least * BYTES_RATIO_MAX : most - least <= 1
    return isEven ? [] : [`${what}: ${values.join(', ')}`]
  })
}

/** Whether the bytes of the nodes, or of the disks of a node, are so near the limit that growth may have crossed it. */
export async function isAtTheLimit(site: Site): Promise<boolean> {
  const disks = await Promise.all(
    site.running.map(async node => {
      const stored = await replicasOn(node)
      return node.directories.map(path => sum(stored.filter(one => one.directory === path).map(one => one.bytes)))
    }),
  )
  return [disks.map(sum), ...disks].some(bytes => {
    return Math.abs(Math.max(...bytes) / Math.min(...bytes) - BYTES_RATIO_MAX) < GROWTH_MAX
  })
}

/** The partitions that use fewer racks than they could. */
export async function rackViolations(site: Site): Promise<string[]> {
  const { image } = await site.metadata()
  const racksOf = (ids: readonly number[]) => new Set(ids.map(id => image.cluster.broker(id)!.rack)).size
  const racks = racksOf(site.running.map(({ id }) => id))
  return partitionsOf(image)
    .filter(({ replicas }) => racksOf(replicas) < Math.min(racks, replicas.length))
    .map(({ name, replicas }) => `${name} on ${replicas}`)
}
