import { type LogDirectory, openLogDirectory } from '#storage/directory/log-directory.js'
import type { IoMode } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { LogConfig } from '#storage/log/log-config.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { configOf, load, put, startMs, topicId } from '../support.js'

export const JOURNAL = '/data/journal'
/** A part takes four small frames, and an entry has at most 512 bytes. */
export const PART_BYTES = 16 * 1024

export interface JournalRig {
  readonly disk: SimDisk
  readonly directory: LogDirectory
  readonly notes: readonly string[]
  /** Returns a partition of the topic `events`, and creates it if needed. */
  log(partition?: number): PartitionLog
  /** Ends the wait of the appends that the write queue holds back. */
  passTime(): void
}

/** Opens and loads a directory whose logs sync every write, and whose journal is tiny. */
export function journalRig(
  disk = new SimDisk(),
  mode: IoMode = 'inline',
  changes: Partial<LogConfig> = {},
  partBytes = PART_BYTES,
): JournalRig {
  const timers: (() => void)[] = []
  const directory = openLogDirectory({
    disk,
    path: '/data',
    io: { mode, after: (_, wake) => void timers.push(wake), now: () => 0, wallTime: () => startMs },
    journal: { partBytes, newSalt: () => 'a-salt-of-the-tests' },
  })
  const config = configOf({ flushMessages: 1, ...changes })
  const { notes } = load(directory, config)
  const log = (partition = 0) => directory.create({ topic: 'events', partition, topicId, config, nowMs: startMs })
  const passTime = (): void => {
    for (const wake of timers.splice(0)) wake()
  }
  return { disk, directory, notes, log, passTime }
}

/** Appends each value as a batch, and waits until it may be acknowledged. */
export async function acknowledge(log: PartitionLog, ...values: string[]): Promise<void> {
  for (const value of values) {
    put(log, [value])
    await log.makeDurable()
  }
}

export function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index)
}

export function segmentPath(partition = 0, baseOffset = 0): string {
  return `/data/events-${partition}/${String(baseOffset).padStart(20, '0')}.log`
}
