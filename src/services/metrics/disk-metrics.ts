import { DIRECTORY_STATES } from '#protocol/ottla/log-dir-tags.js'
import type { UncleanableLog } from '#storage/directory/cleaner.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { setAsideKinds } from '#storage/set-aside/entry.js'
import { sum } from '../../base/lists.js'
import type { NodeParts } from '../../broker/node-parts.js'
import { IO_BUCKETS_MS, type IoTimes } from '../../health/directory-watch.js'
import { type ReportSeries, toLabel } from './catalog.js'

/** Reports each log directory's space, I/O queue and state. The last two stay 0 if I/O runs on the event loop. */
export function reportDisks(parts: NodeParts, report: ReportSeries): void {
  const { directories, watches, broker } = parts
  const online = directories.all.filter(({ offline }) => offline === null)
  report('kafka_log_logmanager_offlinelogdirectorycount', directories.all.length - online.length)
  report('ottla_set_aside_given_up_total', parts.setAside.lossesGivenUp)
  for (const directory of online) {
    const label = toLabel(directory.absolutePath)
    reportSpace(parts, directory, label, report)
    reportSetAside(directory, label, report)
    reportUncleanable(broker?.replicas.cleaner.uncleanableIn(directory) ?? [], label, report)
    const watch = watches.of(directory)
    const { operations, bytes } = directory.io.load
    const handedOver = broker?.additions.handOver.countIn(directory) ?? 0
    report('ottla_log_directory_state', DIRECTORY_STATES.indexOf(watch.state), label)
    report('ottla_log_directory_stalls_total', watch.stalls, label)
    report('ottla_log_directory_handed_over_replicas', handedOver, label)
    report('ottla_log_directory_queue_operations', operations, label)
    report('ottla_log_directory_queue_bytes', bytes, label)
    for (const [kind, times] of Object.entries(watch.times)) reportTimes(times, [label, kind], report)
  }
}

function reportSpace({ ports }: NodeParts, directory: LogDirectory, label: string, report: ReportSeries): void {
  const { path, io } = directory
  try {
    // If disk I/O runs on the event loop ('inline'), an error in `directory.space` takes the directory offline. A
    // scrape must not cause that, so ask the disk directly.
    const { totalBytes, usableBytes } = io.mode === 'inline' ? ports.disk.space(path) : directory.space()
    if (totalBytes < 0) return
    report('ottla_log_directory_capacity_bytes', totalBytes, label)
    report('ottla_log_directory_free_bytes', usableBytes, label)
  } catch (error) {
    ports.logger.debug({ err: error, directory: path }, 'cannot read the free space')
  }
}

function reportSetAside({ setAside: { entries } }: LogDirectory, label: string, report: ReportSeries): void {
  for (const kind of setAsideKinds) {
    const bytes = entries.reduce((sum, entry) => sum + (entry.kind === kind ? entry.bytes : 0), 0)
    report('ottla_set_aside_bytes', bytes, label, kind)
  }
}

function reportUncleanable(logs: readonly UncleanableLog[], label: string, report: ReportSeries): void {
  report('kafka_log_logcleanermanager_uncleanable_partitions_count', logs.length, label)
  report('kafka_log_logcleanermanager_uncleanable_bytes', sum(logs.map(({ bytes }) => bytes)), label)
}

function reportTimes({ counts, sumMs }: IoTimes, labels: readonly string[], report: ReportSeries): void {
  let count = 0
  for (const [bucket, boundMs] of IO_BUCKETS_MS.entries()) {
    count += counts[bucket]!
    report('ottla_log_directory_io_seconds_bucket', count, ...labels, boundMs === Infinity ? '+Inf' : boundMs / 1000)
  }
  report('ottla_log_directory_io_seconds_sum', Math.round(sumMs * 1000) / 1e6, ...labels)
  report('ottla_log_directory_io_seconds_count', count, ...labels)
}
