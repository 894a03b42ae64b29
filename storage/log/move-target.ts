/*
 * Records in a log's own folder where the log is moving. A cancelled move leaves its copy behind if the target
 * directory has failed. When that directory returns, this empty file shows that the copy is no longer wanted:
 *
 *   move-to.<directory id>   the copy in that directory may continue
 *   move-to.nowhere          no copy may continue
 *
 * Kafka neither writes nor reads the file. Without it, any copy may continue.
 */
import type { PartitionLog } from './log.js'

export const moveTargetName = /^move-to\.([\w-]+)$/
export const NOWHERE = 'nowhere'

/** Returns a directory id, NOWHERE, or null if the log has no such file. Throws LogError. */
export function readMoveTarget({ state: { environment, place } }: PartitionLog): string | null {
  const entries = environment.guarded(`listing ${place.path}`, () => environment.disk.list(place.path))
  return entries.map(({ name }) => moveTargetName.exec(name)?.[1]).find(Boolean) ?? null
}

/** Creates or renames the file. The next sync of the log makes that durable. Throws LogError. */
export function writeMoveTarget(log: PartitionLog, target: string): void {
  const before = readMoveTarget(log)
  if (before === target) return
  const { state } = log
  const { disk } = state.environment
  const path = state.pathOf(`move-to.${target}`)
  state.environment.guarded(`writing ${path}`, () => {
    if (before === null) disk.open(path, { create: true }).close()
    else disk.rename(state.pathOf(`move-to.${before}`), path)
  })
  state.folder.namesChanged()
}
