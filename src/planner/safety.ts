import type { PartitionLayout } from './layout.js'

/**
 * Whether a reassignment to `replicas` would end with too few of them in sync: fewer than min.insync.replicas and than
 * now, or none. New replicas count, because a reassignment ends only when they are in sync.
 */
export function endsBelowMinIsr(
  partition: Pick<PartitionLayout, 'replicas' | 'isr' | 'minIsr'>,
  replicas: readonly number[],
): boolean {
  const { isr, minIsr } = partition
  const inSync = replicas.filter(id => isr.includes(id) || !partition.replicas.includes(id)).length
  return inSync < Math.max(Math.min(minIsr, isr.length), 1)
}
