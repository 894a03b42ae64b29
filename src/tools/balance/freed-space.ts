import { entryOf } from '../../base/lists.js'
import type { Layout } from '../../planner/layout.js'
import type { ClusterLayout } from './read-layout.js'

/**
 * A node deletes the files of a replica only `file.delete.delay.ms` after its move. A plan in between would find the
 * disk as full as before, and empty it further. The result corrects the layouts of one run: what a directory holds
 * besides its replicas counts at most as much as it did in the earlier layouts.
 */
export function countingFreedSpace(): (layout: ClusterLayout) => Layout {
  const leastOther = new Map<string, number>()
  return ({ nodes, partitions }) => {
    const logs = new Map<string, { bytes: number }>()
    for (const { stored, replicas, removing } of partitions) {
      for (const { node, directory, bytes } of stored) {
        const isAssigned = replicas.includes(node) || removing.includes(node)
        if (isAssigned) entryOf(logs, `${node} ${directory}`, () => ({ bytes: 0 })).bytes += bytes
      }
    }
    const corrected = nodes.map(node => ({
      ...node,
      directories: node.directories.map(directory => {
        const { space, path } = directory
        if (space === null) return directory
        const key = `${node.id} ${path}`
        const other = space.totalBytes - space.freeBytes - (logs.get(key)?.bytes ?? 0)
        const least = Math.min(other, leastOther.get(key) ?? other)
        leastOther.set(key, least)
        return { ...directory, space: { ...space, freeBytes: space.freeBytes + other - least } }
      }),
    }))
    return { nodes: corrected, partitions }
  }
}
