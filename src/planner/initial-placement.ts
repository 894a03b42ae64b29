import { bisect, entryOf } from '../base/lists.js'
import { isPause, type Steps } from '../base/slices.js'
import { FULL_PERCENT, type Goal, HEADROOM_PERCENT } from './goal.js'
import type { DirectoryLayout, Layout, NodeLayout, PartitionLayout } from './layout.js'
import { count, Placement, type PlannedDir, type PlannedNode, type PlannedPartition, type Rack } from './placement.js'

/** A node's directories count as equal in size if the smallest is at least this fraction of the largest. */
const EQUAL_SIZE_SHARE = 0.9
/** The maximum number of per-topic counters. Beyond it, topics share a counter and are spread as one topic. */
const TOPIC_NUMBERS = 16_384

/** Builds the placement from which planning starts. `weights` has each node's relative capacity (default 1). */
export function* buildPlacement(layout: Layout, goal: Goal, weights?: ReadonlyMap<number, number>): Steps<Placement> {
  const topics = goal.topics && new Set(goal.topics)
  const sources = yield* bySize(topics ? layout.partitions.filter(({ topic }) => topics.has(topic)) : layout.partitions)
  const words = Math.ceil(sources.length / 32)
  const bits = () => new Int32Array(words)
  const racks = new Map<string | null, Rack>()
  const createNode = (node: NodeLayout): PlannedNode => ({
    id: node.id,
    rack: entryOf(racks, node.rack, () => [bits(), bits(), bits()] as const),
    weight: weights?.get(node.id) ?? 1,
    ...createDirectories(node, goal),
    held: bits(),
    original: bits(),
    topics: new Int32Array(Math.min(sources.length, TOPIC_NUMBERS)),
    count: 0,
    bytes: 0,
    leaders: 0,
    gained: 0,
    lost: 0,
    version: 0,
  })
  const nodes = new Map(layout.nodes.map(node => [node.id, createNode(node)]))
  const nodeWithId = (id: number) =>
    nodes.get(id) ?? entryOf(nodes, id, () => createNode({ id, rack: null, isUp: false, directories: [] }))
  const numbers = new Map<string, number>()
  const nextNumber = () => numbers.size % TOPIC_NUMBERS
  const partitions: PlannedPartition[] = []
  for (const source of sources) {
    const topic = entryOf(numbers, source.topic, nextNumber)
    partitions.push(createPartition(source, partitions.length, topic, source.replicas.map(nodeWithId)))
    if (isPause(partitions.length)) yield
  }
  for (const { original, held } of nodes.values()) original.set(held)
  return new Placement([...nodes.values()], partitions)
}

/** Stable-sorts partitions by size. To avoid blocking, it sorts only the sizes, then places partitions in steps. */
function* bySize(partitions: readonly PartitionLayout[]): Steps<PartitionLayout[]> {
  const sizes = new Float64Array(partitions.length)
  for (let at = 0; at < sizes.length; at++) sizes[at] = partitions[at]!.bytes
  yield
  sizes.sort()
  const taken = new Int32Array(sizes.length)
  const sorted = new Array<PartitionLayout>(sizes.length)
  for (let at = 0; at < sizes.length; at++) {
    if (isPause(at)) yield
    const partition = partitions[at]!
    const first = bisect(0, sizes.length, index => sizes[index]! < partition.bytes)
    sorted[first + taken[first]!++] = partition
  }
  return sorted
}

function createPartition(
  source: PartitionLayout,
  rank: number,
  topic: number,
  all: readonly PlannedNode[],
): PlannedPartition {
  const originalDirectories = all.map(({ directories }, at) => {
    let index = 0
    while (index < directories.length - 1 && directories[index]!.path !== source.directories[at]) index++
    return directories[index]!
  })
  const leader = all[0] ?? null
  if (leader !== null) leader.leaders++
  const isFixed = source.isMoving || source.leader === null
  const nodes: PlannedNode[] = []
  const partition = {
    rank,
    source,
    topic,
    bytes: source.bytes,
    originalDirectories,
    isFixed,
    nodes,
    directories: originalDirectories.slice(),
    leader,
  }
  for (const node of all) count(partition, node, originalDirectories[nodes.push(node) - 1]!, 1)
  return partition
}

function createDirectories(node: NodeLayout, goal: Goal): Pick<PlannedNode, 'directories' | 'isActive' | 'receives'> {
  const { id } = node
  const leaving = goal.leaving?.filter(place => place.node === id).map(place => place.directory) ?? []
  const isLeaving = (path: string | null) => leaving.some(one => one === undefined || one === path)
  const sizes = node.directories.filter(one => one.isOnline).map(({ space }) => space?.totalBytes ?? 0)
  const largest = Math.max(...sizes)
  const areEqual = sizes.includes(0) || sizes.every(size => size >= EQUAL_SIZE_SHARE * largest)
  const known = node.directories.map(one =>
    createDirectory(one, isLeaving(one.path), areEqual ? 1 : (one.space?.totalBytes ?? largest) / largest, goal),
  )
  // Each node gets an extra, last directory for the replicas whose real directory is not known.
  const unknown = { path: null, isOnline: true, isCordoned: known.length > 0, space: null }
  const isActive = node.isUp && !isLeaving(null)
  const directories = [...known, createDirectory(unknown, isLeaving(null), 1, goal)]
  const receives = isActive && directories.some(({ isOpen }) => isOpen) && (goal.onto?.includes(id) ?? true)
  return { directories, isActive, receives }
}

function createDirectory(
  { path, isOnline, isCordoned, space }: Omit<DirectoryLayout, 'path'> & Pick<PlannedDir, 'path'>,
  isLeaving: boolean,
  weight: number,
  { fullPercent = FULL_PERCENT }: Goal,
): PlannedDir {
  const usedBytes = space === null ? 0 : space.totalBytes - space.freeBytes
  const limitOf = (percent: number) => (space === null ? Infinity : (space.totalBytes * percent) / 100)
  const fillBytesMax = limitOf(fullPercent - HEADROOM_PERCENT)
  return {
    path,
    isOnline,
    isLeaving,
    isOpen: isOnline && !isCordoned && !isLeaving,
    weight,
    fillBytesMax,
    fullBytes: limitOf(fullPercent),
    returnBytesMax: Math.max(fillBytesMax, usedBytes),
    usedBytes,
    count: 0,
    bytes: 0,
  }
}
