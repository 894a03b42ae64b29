/** Builds restore jobs for backups in memory. Their clock advances only when the code pauses. */
import type { Client } from '#src/kafka-client/client.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import type { TopicRestoreJob } from '#src/tools/restore/job.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { saveBackup, THEN, type TopicToSave } from '../backup/restore/saved.js'

export const hour = (number: number) => THEN + number * 3_600_000

export function memoryBackups(client = {} as Client) {
  const store = new MemoryStore()
  let [sequence, nowMs] = [0, 0]
  const clock = { now: () => nowMs, wallTime: () => nowMs, pause: async (ms: number) => void (nowMs += ms) }
  return {
    store,
    clock,
    /** Saves the next backup. Backup N is made at `hour(N)`. */
    save(topics: Readonly<Record<string, TopicToSave>>, rest: Partial<BackupManifest> = {}) {
      sequence++
      return saveBackup(store, topics, { id: `${sequence}-0123456789ab`, timeMs: hour(sequence), ...rest })
    },
    job: (topics: readonly string[], changes: Partial<TopicRestoreJob> = {}): TopicRestoreJob => ({
      ...{ client, store, clock, selection: { topics, exclude: [] }, as: null, backup: null, at: null },
      ...{ replicationFactor: null, keepsOldRecords: false, restoresGroups: true, restoresSchemas: true },
      ...{ waitsForDeletion: false, bytesPerSecond: Infinity, signal: new AbortController().signal },
      ...{ onProgress() {}, onObstacle() {}, ...changes },
    }),
  }
}
