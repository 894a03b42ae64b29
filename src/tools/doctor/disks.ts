import { ErrorCode } from '#protocol/errors.js'
import type { DescribeLogDirsResponse } from '#protocol/messages/describe-log-dirs.js'
import {
  DIRECTORY_HEALTH_TAG,
  type ReportedHealth,
  SET_ASIDE_TAG,
  UNCLEANABLE_TAG,
  type UncleanableSummary,
} from '#protocol/ottla/log-dir-tags.js'
import { shellWord } from '../../kafka-client/failure.js'
import { counted } from '../../runtime/text.js'
import { CheckSkipped, type Finding, newError, newWarning } from './finding.js'

const MIB = 1024 * 1024
/** A disk is nearly full if its free space is below both of these limits. */
const FREE_SHARE_MIN = 0.05
const FREE_BYTES_MIN = 5120 * MIB

export function* diskFindings(nodeId: number, response: DescribeLogDirsResponse): Generator<Finding> {
  const { results } = response
  if (results.length === 0) throw new CheckSkipped('needs the permission Describe on the cluster')
  for (const result of results) {
    const { errorCode, logDir, totalBytes = -1, usableBytes = -1 } = result
    const subject = `The log directory ${logDir} of broker ${nodeId}`
    const drain = `ottla cluster drain ${nodeId} --dir ${shellWord(logDir)}`
    if (errorCode !== ErrorCode.NONE) {
      yield newError('disk-offline', {
        problem: `${subject} is offline.`,
        fix:
          "The broker's log has the cause. Free, repair or replace that disk of log.dirs, and restart the broker. If " +
          'that takes long, re-create its replicas elsewhere:',
        commands: [drain],
      })
    } else if (usableBytes >= 0 && usableBytes < Math.min(FREE_BYTES_MIN, totalBytes * FREE_SHARE_MIN)) {
      yield newWarning('disk-full', {
        problem: `${subject} has ${Math.floor(usableBytes / MIB)} MiB left. It goes offline when it is full.`,
        fix:
          'Enlarge the disk, or move replicas to disks with room by the command below. To delete old records instead, ' +
          'set on the largest topics (on tiered ones, local.retention.bytes frees space and loses no records):',
        commands: ['ottla cluster balance'],
        settings: { 'retention.bytes': '<bytes to keep in each partition>' },
      })
    }
    const health = DIRECTORY_HEALTH_TAG.read(result)
    if (health !== null) yield* healthFindings(subject, health, drain)
    const uncleanable = UNCLEANABLE_TAG.read(result)
    if (uncleanable !== null) yield uncleanableFinding(nodeId, uncleanable)
  }
  yield* setAsideFindings(nodeId, response)
}

function* healthFindings(subject: string, { state, handedOver }: ReportedHealth, drain: string): Generator<Finding> {
  const away = handedOver === 0 ? '' : ` It has handed over ${counted(handedOver, 'replica')}.`
  if (state === 'stalled') {
    yield newError('disk-stalled', {
      problem: `${subject} is stalled: its disk does not respond.${away}`,
      fix: 'Check the volume and the kernel log of that machine. The replicas return by themselves when the disk does.',
    })
  } else if (state === 'slow' || handedOver > 0) {
    yield newWarning('disk-slow', {
      problem: `${subject} ${state === 'slow' ? 'is slow' : 'has recovered from a stall'}.${away}`,
      fix: 'If this lasts, give the volume more throughput and IOPS, or move its replicas to other disks:',
      commands: [drain],
    })
  }
}

function uncleanableFinding(nodeId: number, { partitionCount, partitions, reason }: UncleanableSummary): Finding {
  return newWarning('uncleanable', {
    problem:
      `Broker ${nodeId} cannot compact ${listPartitions(partitions, partitionCount)} and keeps superseded records. ` +
      `It says of ${partitions[0]}: ${reason.replace(/\.$/, '')}.`,
    fix:
      'If a record is too large, raise max.decompressed.message.bytes of its topic. If a batch is damaged, check the ' +
      'disk; the broker repairs the batch if another replica has it (docs/operate/disks.md#uncleanable-partitions). ' +
      'Compaction resumes by itself.',
  })
}

/** Lists the first few of `count` partitions. */
function listPartitions(names: readonly string[], count: number): string {
  return `${names.join(', ')}${count > names.length ? ` and ${count - names.length} more` : ''}`
}

export function* setAsideFindings(nodeId: number, response: DescribeLogDirsResponse): Generator<Finding> {
  for (const { directory, kind, bytes, partitionCount, partitions } of SET_ASIDE_TAG.read(response) ?? []) {
    const what = `${listPartitions(partitions, partitionCount)} (${bytes} bytes)`
    // This command must run on the broker's machine, so it goes into the text and not into `commands`.
    const look = `On the machine of that broker, run \`ottla set-aside list ${shellWord(directory)}\`.`
    const fix = `${look} Export what you need, and then delete it there (docs/operate/set-aside.md).`
    yield kind === 'loss'
      ? newWarning('records-set-aside', {
          problem: `Broker ${nodeId} has set records of ${what} aside. This may be their last copy, and it expires.`,
          fix,
        })
      : newWarning('stray-logs', {
          problem: `Broker ${nodeId} has logs of ${what} that the cluster does not use. They stay until you delete them.`,
          fix,
        })
  }
}
