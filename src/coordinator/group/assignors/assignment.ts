/** Helpers for assignments as values. */
import type { Assignment } from './types.js'

export const NO_ASSIGNMENT: Assignment = new Map()

/** Estimates the work of copying or comparing an assignment: one step for each topic and partition. */
export function countSteps(assignment: Assignment): number {
  let steps = 1
  for (const { size } of assignment.values()) steps += 1 + size
  return steps
}

/** Compares two assignments, ignoring order. As in Kafka, a topic without partitions differs from a missing topic. */
export function sameAssignment(a: Assignment, b: Assignment): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const [id, partitions] of a) {
    const others = b.get(id)
    if (others?.size !== partitions.size) return false
    for (const partition of partitions) if (!others.has(partition)) return false
  }
  return true
}
