/**
 * Orders topics as Kafka's responses do, by imitating its Java and Scala collections. No client depends on the order,
 * but it lets tests compare responses with Kafka's.
 */
import { hashMapOrder, javaHash } from '../../base/java-order.js'
import { groupBy } from '../../base/lists.js'
import type { MetadataImage, TopicImage } from '../../metadata/image.js'

/** Sorts names by their Java hash code, which is the iteration order of Kafka's persistent hash maps. */
export function inOrderOfHash(names: readonly string[]): string[] {
  const hashed = names.map(name => ({ name, hash: javaHash(name) }))
  return hashed.sort((a, b) => a.hash - b.hash).map(({ name }) => name)
}

const allTopics = new WeakMap<MetadataImage, { readonly changeNumber: number; readonly names: readonly string[] }>()

/** Lists all topics in the order of Kafka's Metadata response. The order is cached until the image changes. */
export function topicsInOrder(image: MetadataImage): TopicImage[] {
  let ordered = allTopics.get(image)
  if (ordered?.changeNumber !== image.changeNumber) {
    const names = inOrderOfHash([...image.topics.all()].map(topic => topic.name))
    ordered = { changeNumber: image.changeNumber, names: hashMapOrder(names, javaHash) }
    allTopics.set(image, ordered)
  }
  return ordered!.names.map(name => image.topics.byName(name)!)
}

/** A Scala set of up to this size keeps the insertion order. */
const SMALL_SET_SIZE_MAX = 4
const BITS_PER_LEVEL = 5

interface Hashed {
  readonly name: string
  readonly hash: number
}

/** Removes duplicates and sorts the names in the iteration order of Scala's immutable Set, which is a hash trie. */
export function inOrderOfScalaSet(names: readonly string[]): readonly string[] {
  const distinct = [...new Set(names)]
  if (distinct.length <= SMALL_SET_SIZE_MAX) return distinct
  return walk(
    distinct.map(name => ({ name, hash: improved(javaHash(name)) })),
    0,
  )
}

function walk(entries: readonly Hashed[], depth: number): string[] {
  if (depth > 30) return entries.map(({ name }) => name)
  const slots = groupBy(entries, ({ hash }) => (hash >>> depth) & (2 ** BITS_PER_LEVEL - 1))
  const ordered = [...slots].sort(([a], [b]) => a - b).map(([, group]) => group)
  const leaves = ordered.filter(group => group.length === 1).map(([only]) => only!.name)
  const branches = ordered.filter(group => group.length > 1).flatMap(group => walk(group, depth + BITS_PER_LEVEL))
  return [...leaves, ...branches]
}

function improved(hash: number): number {
  let mixed = (hash + ~(hash << 9)) | 0
  mixed ^= mixed >>> 14
  mixed = (mixed + (mixed << 4)) | 0
  return mixed ^ (mixed >>> 10)
}
