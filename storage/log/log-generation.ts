/*
 * A broker can have two logs of one partition: after a crash at the end of a move, and when a directory returns whose
 * replicas were created again elsewhere. Their records do not tell which one is newer, because the newer one may have
 * been truncated. So a log that succeeds another one has an empty file with a higher generation in its name:
 *
 *   generation-3.copied    the log began as a copy of its predecessor
 *   generation-3.created   it began while its predecessor was missing
 *
 * A name cannot be half written, and the next sync of the log makes it durable. Kafka ignores the file.
 */
import type { PartitionLog } from './log.js'

export const generationName = /^generation-(\d{1,15})\.(copied|created)$/

export interface Generation {
  /** The generation number; 0 if the log has no generation file. */
  readonly number: number
  readonly isCopy: boolean
}

/** Returns the highest generation among the files of the log. Throws LogError. */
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
