/** The logs in one node's response to DescribeLogDirs. */
import type { DescribeLogDirsResponse } from '#protocol/messages/describe-log-dirs.js'

export interface ReportedLog {
  readonly topic: string
  readonly partition: number
  readonly directory: string
  readonly bytes: number
  /** True for the copy that a move between log directories is writing. */
  readonly isFuture: boolean
}

/**
 * Lists the current logs, and then the future logs. A broker keeps and reports a future log after the directory of its
 * source has failed. That copy cannot finish until someone repairs the disk, so it is no move, and is left out.
 */
export function* listReportedLogs(directories: Readonly<DescribeLogDirsResponse['results']>): Generator<ReportedLog> {
  const sources = new Set<string>()
  const futures: ReportedLog[] = []
  for (const { logDir: directory, topics } of directories) {
    for (const { name: topic, partitions } of topics) {
      for (const { partitionIndex: partition, partitionSize: bytes, isFutureKey: isFuture } of partitions) {
        const log = { topic, partition, directory, bytes, isFuture }
        if (isFuture) {
          futures.push(log)
          continue
        }
        sources.add(`${topic}-${partition}`)
        yield log
      }
    }
  }
  yield* futures.filter(({ topic, partition }) => sources.has(`${topic}-${partition}`))
}
