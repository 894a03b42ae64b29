/** Preconditions of a hand-over. A violation is a bug and ends the process. */
import { strict as assert } from 'node:assert'
import type { PartitionImage } from '../../metadata/image.js'

/** A broker gives up a replica, by a hand-over or by asking to be fenced, only if the partition has another one. */
export function expectDispensable(name: string, nodeId: number, { isr }: Pick<PartitionImage, 'isr'>): void {
  if (isr.length === 1 && isr[0] === nodeId)
    assert.fail(`the last in-sync replica is not given up: ${name} on node ${nodeId}`)
}
