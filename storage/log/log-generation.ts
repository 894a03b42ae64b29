/*
 * Generation numbers identify the newer of two logs for the same partition. A broker has two logs if it crashes at the
 * end of a directory move, or if a directory comes back after its replicas were recreated elsewhere. Offsets cannot
 * decide, because the newer log may have been truncated. So a replacement log gets an empty file with a higher number:
 *
 *   generation-3.copied    the log began as a copy of its predecessor
 *   generation-3.created   it began while its predecessor was missing
 *
 * The number is in the file name, which is created atomically and synced with the log. Kafka ignores the file.
 */
import type { PartitionLog } from './log.js'

export const generationName = /^generation-(\d{1,15})\.(copied|created)$/

export interface Generation {
  /** The generation number; 0 if the log has no generation file. */
  readonly number: number
  readonly isCopy: boolean
}

/** Reads the log's generation. If there are several generation files, the highest number wins. Throws LogError. */
export function readGeneration(log: PartitionLog): Generation {
  return listGenerations(log).reduce((best, other) => (other.number > best.number ? other : best), {
    number: 0,
    isCopy: false,
  })
}

/** Creates the generation file of the log, and removes any other. Throws LogError. */
export function writeGeneration(log: PartitionLog, generation: Generation): void {
  const { state } = log
  const { environment } = state
  const toPath = ({ number, isCopy }: Generation) =>
    state.pathOf(`generation-${number}.${isCopy ? 'copied' : 'created'}`)
  const [path, older] = [toPath(generation), listGenerations(log).map(toPath)]
  environment.guarded(`writing ${path}`, () => {
    environment.disk.open(path, { create: true }).close()
    for (const other of older) if (other !== path) environment.disk.remove(other)
  })
  state.folder.namesChanged()
}

function listGenerations({ state: { environment, place } }: PartitionLog): Generation[] {
  const entries = environment.guarded(`listing ${place.path}`, () => environment.disk.list(place.path))
  return entries.flatMap(({ name }) => {
    const match = generationName.exec(name)
    return match === null ? [] : [{ number: Number(match[1]), isCopy: match[2] === 'copied' }]
  })
}
