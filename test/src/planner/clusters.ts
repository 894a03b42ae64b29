/** Random clusters for the tests and the benchmark of the planner. */
import { groupBy } from '#src/base/lists.js'
import type { DirectoryLayout, Layout, NodeLayout, PartitionLayout } from '#src/planner/layout.js'
import { computeLoads } from '#src/planner/outcome.js'
import type { SeededRandom } from '../../support/random.js'

export const MIB = 1024 * 1024

const SIZES = {
  empty: () => 0,
  equal: () => 100 * MIB,
  uniform: (random: SeededRandom) => random.below(1000 * MIB),
  /** From 1 MiB to 1 GiB; most are small. */
  skewed: (random: SeededRandom) => Math.round(MIB * 1024 ** random.next()),
}

export interface Shape {
  /** The rack of each node. Their ids count from 1. */
  readonly racks: readonly (string | null)[]
  /** Only the first nodes have replicas. By default all. */
  readonly filled?: number
  readonly partitions: number
  readonly factors: readonly number[]
  readonly sizes: keyof typeof SIZES
  readonly directories?: number
  /** `random` ignores racks and prefers the first nodes; `striped` goes round the nodes, as controllers do. */
  readonly placing?: 'random' | 'striped'
}

export function racksOf(nodes: number, racks: number): (string | null)[] {
  return Array.from({ length: nodes }, (_, at) => (racks === 0 ? null : `rack-${at % racks}`))
}

export function node(id: number, rack: string | null = null, directories: readonly DirectoryLayout[] = []): NodeLayout {
  return { id, rack, isUp: true, directories }
}

export function directory(path: string, more: Partial<DirectoryLayout> = {}): DirectoryLayout {
  return { path, isOnline: true, isCordoned: false, space: null, ...more }
}

export function partition(number: number, replicas: number[], more: Partial<PartitionLayout> = {}): PartitionLayout {
  const health = { leader: replicas[0]!, isr: replicas, minIsr: 1, isMoving: false }
  return {
    topic: 't',
    partition: number,
    replicas,
    directories: replicas.map(() => null),
    bytes: 0,
    ...health,
    ...more,
  }
}

/** The partitions of a topic have the same replication factor, and sizes within a factor of two. */
export function randomCluster(random: SeededRandom, shape: Shape): Layout {
  const { racks, filled = racks.length, directories = 1, placing = 'random' } = shape
  const paths = Array.from({ length: directories }, (_, at) => `/disk-${at}`)
  const nodes = racks.map((rack, at) =>
    node(
      at + 1,
      rack,
      paths.map(path => directory(path)),
    ),
  )
  const partitions: PartitionLayout[] = []
  while (partitions.length < shape.partitions) {
    const topic = `topic-${partitions.length}`
    const factor = Math.min(random.pick(shape.factors), filled)
    const size = SIZES[shape.sizes](random)
    const count = Math.min(random.pick([1, 1, 3, 6, 12, 50]), shape.partitions - partitions.length)
    for (let number = 0; number < count; number++) {
      const ids = new Set<number>()
      while (ids.size < factor) {
        const skewed = Math.floor(filled * random.next() ** 1.5)
        ids.add(1 + (placing === 'striped' ? (partitions.length + ids.size) % filled : skewed))
      }
      const bytes = shape.sizes === 'equal' ? size : Math.round(size * (0.7 + 0.7 * random.next()))
      const where = [...ids].map(() => paths[Math.floor(directories * random.next() ** 2)]!)
      partitions.push(partition(number, [...ids], { topic, bytes, directories: where, minIsr: Math.min(factor, 2) }))
    }
  }
  return { nodes, partitions }
}

/** Gives each directory the free space that `totalOf` and its replicas leave. */
export function withSpace(layout: Layout, totalOf: (usedBytes: number) => number): Layout {
  const loads = groupBy(computeLoads(layout), load => load.node)
  const nodes = layout.nodes.map(one => ({
    ...one,
    directories: one.directories.map((disk, at) => {
      const { bytes } = loads.get(one.id)![0]!.directories[at]!
      const totalBytes = totalOf(bytes)
      return { ...disk, space: { totalBytes, freeBytes: totalBytes - bytes } }
    }),
  }))
  return { ...layout, nodes }
}

export function spread(numbers: readonly number[]): number {
  return Math.max(...numbers) - Math.min(...numbers)
}
