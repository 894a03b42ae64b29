import { ErrorCode } from '#protocol/errors.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, Status } from '../../../kafka-client/failure.js'
import type { BackupManifest } from '../format/manifest.js'
import type { Findings } from './findings.js'

/** The state shared by all steps of one comparison. */
export interface Context {
  readonly client: Client
  readonly manifest: BackupManifest
  readonly findings: Findings
  readonly signal: AbortSignal
  /** Whether the backup was made from this cluster. Any other cluster is assumed to be restored from it. */
  readonly isSource: boolean
  /**
   * Whether doubtful differences count as errors. That applies when a backup without `selection` is compared with its
   * source, because the old versions that wrote such backups could omit data silently.
   */
  readonly isSuspect: boolean
  wallTime(): number
  onProgress(): void
}

/** Repeats `read` until all brokers have answered. After the timeout, it reports that and returns what it has. */
export async function survey<T>(context: Context, subject: string, read: (survey: Survey) => Promise<T>) {
  const { client, findings, signal } = context
  let result: T | undefined
  const attempt = async () => {
    const one = new Survey(client, client.timeoutMs)
    result = await read(one)
    if (one.gaps.length > 0) throw new Failure(one.gaps.join(' '), Status.FAILED, ErrorCode.LEADER_NOT_AVAILABLE)
  }
  await client
    .retry(signal)
    .run(attempt)
    .catch(error => findings.unreadable(subject, error))
  return result
}
