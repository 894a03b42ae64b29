import { type Disk, isDiskError } from '../disk.js'

/** The marker of a clean shutdown. The next process, Kafka or Ottla, then skips recovery. */
export const cleanShutdownName = '.kafka_cleanshutdown'

export interface CleanShutdown {
  /** The epoch of the broker that stopped; -1 if unknown. */
  readonly brokerEpoch: number
}

/** Reads the clean-shutdown marker; null if it is missing. Older Kafka versions wrote no broker epoch into it. */
export function readCleanShutdown(disk: Disk, directoryPath: string): CleanShutdown | null {
  const path = `${directoryPath}/${cleanShutdownName}`
  if (!disk.exists(path)) return null
  try {
    const { brokerEpoch } = JSON.parse(disk.readFile(path).toString('utf8')) as { brokerEpoch?: unknown }
    return { brokerEpoch: typeof brokerEpoch === 'number' ? brokerEpoch : -1 }
  } catch (error) {
    if (isDiskError(error)) throw error
    return { brokerEpoch: -1 }
  }
}

/** Removes the marker durably. If the marker reappeared after a crash, recovery would be skipped. */
export function removeCleanShutdown(disk: Disk, directoryPath: string): void {
  const path = `${directoryPath}/${cleanShutdownName}`
  if (!disk.exists(path)) return
  disk.remove(path)
  disk.syncDirectory(directoryPath)
}

/** Writes and syncs the marker. This is the last write to the directory. */
export function writeCleanShutdown(disk: Disk, directoryPath: string, brokerEpoch: number): void {
  disk.replaceFile(`${directoryPath}/${cleanShutdownName}`, Buffer.from(JSON.stringify({ version: 0, brokerEpoch })))
}
