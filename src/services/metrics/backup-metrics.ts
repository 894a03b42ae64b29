import type { GroupMachine } from '../../coordinator/group/group-machine.js'
import { backupNameOf, latestBackupMark, overdueMsOf } from '../../kafka-client/admin/backup-groups.js'
import { type ReportSeries, type Scrape, toLabel } from './catalog.js'
import type { HighWatermarks } from './high-watermarks.js'

/** Reports the backups whose consumer groups this broker coordinates. */
export function* reportBackups(shards: readonly GroupMachine[], ends: HighWatermarks, report: ReportSeries): Scrape {
  for (const { offsets } of shards) {
    for (const group of [...offsets.groupIds()]) {
      const name = backupNameOf(group)
      if (name === null) continue
      const metadata = new Set<string>()
      let unsaved = 0
      for (const [topic, partitions] of [...offsets.of(group)]) {
        for (const [partition, committed] of partitions) {
          metadata.add(committed.metadata)
          unsaved += Math.max(0, (ends.of(topic, partition) ?? Number.NaN) - Number(committed.offset))
        }
        yield
      }
      const mark = latestBackupMark(metadata)
      if (mark === null) continue
      const label = toLabel(name)
      report('ottla_backup_completed_timestamp_seconds', mark.completedMs / 1000, label)
      report('ottla_backup_overdue_timestamp_seconds', overdueMsOf(mark) / 1000, label)
      report('ottla_backup_problems', mark.problems, label)
      if (!Number.isNaN(unsaved)) report('ottla_backup_unsaved_records', unsaved, label)
    }
    yield
  }
}
