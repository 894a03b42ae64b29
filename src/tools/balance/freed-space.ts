import { entryOf } from '../../base/lists.js'
import type { Layout } from '../../planner/layout.js'
import type { ClusterLayout } from './read-layout.js'

/**
 * Returns a function that corrects the free space in the successive layouts of one run. A node deletes a moved replica
 * only after `file.delete.delay.ms`, so the next plan would find the disk still full and move too much. The correction
 * caps the bytes that belong to no replica at the lowest value seen so far.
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
