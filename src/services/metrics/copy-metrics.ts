import { COPY_WRITER_OPTION } from '../../config/copy-writer.js'
import type { GroupMachine } from '../../coordinator/group/group-machine.js'
import { toCopyState } from '../../kafka-client/admin/copy-states.js'
import { decodeMirrorMark, mirrorOfGroup } from '../../kafka-client/admin/mirror-marks.js'
import { type ConfigsImage, ResourceType } from '../../metadata/image.js'
import type { Millis } from '../../runtime/ports.js'
import { type ReportSeries, type Scrape, toLabel } from './catalog.js'

/** Reports the topics that are copies. Unlike a mark, these series last however long their writer has been dead. */
export function* reportCopies(configs: ConfigsImage, report: ReportSeries): Scrape {
  for (const topic of configs.resourceNames(ResourceType.TOPIC)) {
    const copy = toCopyState(configs.of(ResourceType.TOPIC, topic).get(COPY_WRITER_OPTION))
    if (copy !== undefined) report('ottla_topic_copy', 1, topic, copy.state, toLabel(copy.mirror ?? ''))
    yield
  }
}

/** Reports the mirrors whose groups this broker coordinates. Ages count until `nowMs`, so a dead mirror's lag grows. */
export function* reportMirrors(shards: readonly GroupMachine[], nowMs: Millis, report: ReportSeries): Scrape {
  const secondsSince = (timeMs: Millis) => Math.max(0, nowMs - timeMs) / 1000
  for (const { offsets } of shards) {
    for (const group of [...offsets.groupIds()]) {
      const name = mirrorOfGroup(group)
      if (name === null) continue
      yield
      const committed = [...offsets.of(group).values()].flatMap(partitions => [...partitions.values()])
      const [mark] = committed.flatMap(({ metadata }) => decodeMirrorMark(metadata) ?? [])
      if (mark === undefined) continue
      const label = toLabel(name)
      report('ottla_mirror_lag_seconds', secondsSince(mark.currentMs), label)
      report('ottla_mirror_lag_records', mark.lagRecords, label)
      report('ottla_mirror_silent_seconds', secondsSince(mark.reportedMs), label)
      report('ottla_mirror_first_copy', Number(mark.isFirstCopy), label)
      report('ottla_mirror_partitions', mark.partitions, label)
      report('ottla_mirror_stopped_partitions', mark.stoppedPartitions, label)
      report('ottla_mirror_problems', mark.problems, label)
    }
    yield
  }
}
