import { backupGroupOf } from '../../kafka-client/admin/backup-groups.js'
import { listGroups } from '../../kafka-client/admin/group-list.js'
import { type RecordedBackup, recordedBackups } from '../../kafka-client/admin/recorded-backups.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import type { Client } from '../../kafka-client/client.js'
import { shellWord } from '../../kafka-client/failure.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged, counted, durationText } from '../../runtime/text.js'
import { CheckSkipped, type Examined, type Finding, firstFew, newWarning } from './finding.js'

/** Reports overdue backups. Having no backup is not a finding, because many clusters need none. */
export async function examineBackups(client: Client, nowMs: Millis, scope: string): Promise<Examined> {
  const survey = new Survey(client, client.timeoutMs)
  const backups = await recordedBackups(survey, await listGroups(survey), nowMs)
  if (backups.length === 0 && survey.gaps.length > 0) throw new CheckSkipped(survey.gaps.join(' '))
  const texts = backups.map(({ name, ageMs, problems }) => {
    return `${name} ${durationText(ageMs)} ago${problems > 0 ? ` with ${counted(problems, 'problem')}` : ''}`
  })
  const none = scope === '' ? 'none is recorded; ottla backup DESTINATION makes one' : `no backup${scope}`
  return {
    detail: abridged(texts) || none,
    findings: firstFew(backups.filter(({ isOld }) => isOld)).map(oldBackup),
  }
}

function oldBackup({ name, destination, ageMs }: RecordedBackup): Finding {
  return newWarning('backup-old', {
    problem: `The backup ${name} to ${destination} was last completed ${durationText(ageMs)} ago.`,
    fix:
      'Find out why the job that runs ottla backup has stopped or fails. This warning ends by itself after ' +
      `7 days, or offsets.retention.minutes if you set it. If the backup is no longer needed, run: ottla groups delete ${shellWord(backupGroupOf(name))}`,
  })
}
