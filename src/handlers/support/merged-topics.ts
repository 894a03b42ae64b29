import { groupBy } from '../../base/lists.js'

/** Joins the partitions of topics that a request lists several times. Leaves out topics without partitions. */
export function mergeTopics<Partition>(
  topics: readonly { readonly name: string; readonly partitions: readonly Partition[] }[],
): { name: string; partitions: Partition[] }[] {
  const listed = topics.filter(({ partitions }) => partitions.length > 0)
  const byName = groupBy(listed, ({ name }) => name)
  return [...byName].map(([name, all]) => ({ name, partitions: all.flatMap(({ partitions }) => partitions) }))
}
