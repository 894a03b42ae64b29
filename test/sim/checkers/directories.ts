import { ErrorCode } from '#protocol/errors.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { sum } from '#src/base/lists.js'
import type { ClusterClient } from '../client/cluster-client.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'

/**
 * Moves complete: at the end, every log directory works, no replica is still moving, and each replica is in one
 * directory, the one that the controller knows. Returns the first difference, or null. Rejects with PeerError.
 */
export async function findMisplaced(world: World, client: ClusterClient): Promise<string | null> {
  for (const node of world.nodes) {
    const found = await misplacedOn(world, client, node)
    if (found !== null) return `moves complete: node ${node.id}: ${found}`
  }
  return null
}

/** How long the moves that are under way need for their remaining bytes, at the rate limit of the run. */
export function throttledMovesMs({ nodes, plan }: World): number {
  const rate = Number(plan.options.get('replica.alter.log.dirs.io.max.bytes.per.second') ?? Infinity)
  const bytesOn = (node: SimNode): number => {
    const copies = node.broker?.parts?.directories.all.flatMap(directory => [...directory.futureLogs()]) ?? []
    return sum(copies.map(copy => (node.logOf(copy.topic, copy.partition)?.state.size ?? 0) - copy.state.size))
  }
  return Math.ceil((1000 * Math.max(0, ...nodes.map(bytesOn))) / rate)
}

async function misplacedOn({ truth, plan }: World, client: ClusterClient, node: SimNode): Promise<string | null> {
  const { results } = await client.askAt({ host: node.hostName, port: 9092 }, DescribeLogDirs, 4, { topics: null })
  const found = new Map<string, string>()
  for (const { errorCode, logDir, topics } of results) {
    if (errorCode !== ErrorCode.NONE) return `log directory ${logDir} is offline`
    for (const { name, partitions } of topics) {
      for (const { partitionIndex, isFutureKey } of partitions) {
        const partition = `${name}-${partitionIndex}`
        if (isFutureKey) return `the move of ${partition} to ${logDir} is not complete`
        if (found.has(partition)) return `${partition} is in ${found.get(partition)} and in ${logDir}`
        found.set(partition, logDir)
      }
    }
  }
  if (results.length !== plan.directories.length)
    return `expected ${plan.directories.length} log directories, found ${results.length}`
  for (const { name, partitions } of truth.image.topics.all()) {
    for (const [index, { replicas, directories }] of partitions.entries()) {
      const at = replicas.indexOf(node.id)
      if (at < 0) continue
      const known = node.pathOf(directories[at] ?? '')
      const is = found.get(`${name}-${index}`)
      if (is === undefined) return `${name}-${index} is in no directory`
      if (is !== known) return `${name}-${index} is in ${is}, but the controller knows ${known || directories[at]}`
      found.delete(`${name}-${index}`)
    }
  }
  const [other] = found.keys()
  return other === undefined ? null : `unexpected replica of ${other}`
}
