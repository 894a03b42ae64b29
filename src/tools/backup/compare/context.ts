import { ErrorCode } from '#protocol/errors.js'
import { Survey } from '../../../kafka-client/admin/survey.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, Status } from '../../../kafka-client/failure.js'
import type { BackupManifest } from '../format/manifest.js'
import type { Findings } from './findings.js'

/** What all parts of one comparison share. */
export interface Context {
  readonly client: Client
  readonly manifest: BackupManifest
  readonly findings: Findings
  readonly signal: AbortSignal
  /** False for a cluster with another id, which is taken to be restored from the backup. */
  readonly isSource: boolean
  /**
   * Whether the cluster is the source, and the backup does not record what it was to save. The versions of Ottla that
   * wrote such backups left things out silently, so a doubt about those things counts against the backup.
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
