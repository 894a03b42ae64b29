/** Preconditions of a hand-over. A violation is a bug and ends the process. */
import { strict as assert } from 'node:assert'
import type { PartitionImage } from '../../metadata/image.js'

/** Asserts that the replica which this broker gives up is not the only member of the ISR. */
export function expectDispensable(name: string, nodeId: number, { isr }: Pick<PartitionImage, 'isr'>): void {
  if (isr.length === 1 && isr[0] === nodeId)
    assert.fail(`the last in-sync replica is not given up: ${name} on node ${nodeId}`)
}
