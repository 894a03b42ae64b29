import { ErrorCode } from '#protocol/errors.js'
import type { DescribeLogDirsResponse } from '#protocol/messages/describe-log-dirs.js'
import {
  DIRECTORY_FAILURE_TAG,
  DIRECTORY_HEALTH_TAG,
  type ReportedHealth,
  SET_ASIDE_TAG,
  UNCLEANABLE_TAG,
  type UncleanableSummary,
} from '#protocol/ottla/log-dir-tags.js'
import { sortedBy, sum } from '../../base/lists.js'
import { shellWord } from '../../kafka-client/failure.js'
import { abridged, counted, sentence, sizeText } from '../../runtime/text.js'
import { CheckSkipped, type Finding, newError, newWarning } from './finding.js'
import { openDirectoryFindings } from './open-directories.js'
import { runbookOf } from './runbooks.js'

type Directory = DescribeLogDirsResponse['results'][number]

const MIB = 1024 * 1024
/** A disk is nearly full if its free space is below both of these limits. */
const FREE_SHARE_MIN = 0.05
const FREE_BYTES_MIN = 5120 * MIB

export function* diskFindings(nodeId: number, response: DescribeLogDirsResponse): Generator<Finding> {
  const { results } = response
  if (results.length === 0) throw new CheckSkipped('needs the permission Describe on the cluster')
  for (const result of results) {
    if (result.errorCode !== ErrorCode.NONE) yield offlineFinding(nodeId, result)
    else if (isNearlyFull(result)) yield fullFinding(nodeId, result)
    const health = DIRECTORY_HEALTH_TAG.read(result)
    if (health !== null) yield* healthFindings(nodeId, result, health)
    const uncleanable = UNCLEANABLE_TAG.read(result)
    if (uncleanable !== null) yield uncleanableFinding(nodeId, uncleanable)
  }
  yield* setAsideFindings(nodeId, response)
  yield* openDirectoryFindings(nodeId, response)
}

export function isNearlyFull({ totalBytes = -1, usableBytes = -1 }: Directory): boolean {
  return usableBytes >= 0 && usableBytes < Math.min(FREE_BYTES_MIN, totalBytes * FREE_SHARE_MIN)
}

function diskText(nodeId: number, { logDir }: Directory): string {
  return `The disk of node ${nodeId} with the log directory ${logDir}`
}

function makeRoom({ logDir }: Directory): string {
  return `Enlarge the disk, or remove other programs' files from it. Never delete a file in ${logDir}.`
}

function draining(text: string, node: number, { logDir }: Directory): Required<Finding>['alternative'] {
  const commands = [`ottla cluster drain ${node} --dir ${shellWord(logDir)}`]
  return { text, commands, needs: { drain: [{ node, directory: logDir }] } }
}

function offlineFinding(nodeId: number, directory: Directory): Finding {
  const failure = DIRECTORY_FAILURE_TAG.read(directory)
  const state = failure?.isFull ? 'is full' : failure === null ? 'has failed or is full' : 'has failed or is missing'
  const why = failure === null ? "The node's log has the cause." : `The node says: ${sentence(failure.reason)}`
  const remedy = failure?.isFull ? makeRoom(directory) : 'Mount, repair or replace that disk.'
  return newError('disk-offline', {
    problem: `${diskText(nodeId, directory)} ${state}, so the directory is offline. ${why}`,
    fix: `${remedy} Then restart node ${nodeId}.`,
    alternative: draining('If that takes long, re-create its replicas on other disks:', nodeId, directory),
    explains: [`replicas on ${nodeId}`],
    runbook: runbookOf(failure?.isFull ? 'disk-full' : 'disk-offline'),
  })
}

function fullFinding(nodeId: number, directory: Directory): Finding {
  const { logDir, totalBytes = 0, usableBytes = 0, topics } = directory
  const sizes = topics.map(({ name, partitions }) => ({ name, bytes: sum(partitions.map(one => one.partitionSize)) }))
  const largest = sortedBy(sizes, ({ bytes }) => -bytes).filter(({ bytes }) => bytes >= MIB)
  const named = abridged(largest.map(({ name, bytes }) => `${name} has ${sizeText(bytes)}`))
  return newWarning('disk-full', {
    problem:
      `${diskText(nodeId, directory)} is nearly full: ${sizeText(usableBytes)} of ${sizeText(totalBytes)} are left. ` +
      `When it is full, the directory goes offline. Partitions take ${sizeText(sum(sizes.map(({ bytes }) => bytes)))} ` +
      `of it${named === '' ? '' : `: ${named}`}.`,
    fix:
      `${makeRoom(directory)} To expire old records instead, set on ` +
      'the largest topics (on tiered ones, local.retention.bytes frees space and loses no records):',
    settings: { 'retention.bytes': '<bytes to keep in each partition>' },
    alternative: {
      text: 'Other disks have room. To move replicas there:',
      commands: ['ottla cluster balance'],
      needs: { relieve: { node: nodeId, directory: logDir } },
    },
  })
}

function* healthFindings(nodeId: number, directory: Directory, health: ReportedHealth): Generator<Finding> {
  const { state, handedOver } = health
  const subject = diskText(nodeId, directory)
  const away = handedOver === 0 ? '' : ` The node has handed over ${counted(handedOver, 'replica')}.`
  if (state === 'stalled') {
    yield newError('disk-stalled', {
      problem: `${subject} is stalled: it does not respond.${away}`,
      fix: 'Check the volume and the kernel log of that machine. The replicas return by themselves when the disk does.',
      explains: [`replicas on ${nodeId}`],
    })
  } else if (state === 'slow' || handedOver > 0) {
    yield newWarning('disk-slow', {
      problem: `${subject} ${state === 'slow' ? 'is slow' : 'has recovered from a stall'}.${away}`,
      fix: 'If this lasts, give the volume more throughput and IOPS.',
      alternative: draining('To move its replicas to other disks instead:', nodeId, directory),
    })
  }
}

function uncleanableFinding(nodeId: number, { partitionCount, partitions, reason }: UncleanableSummary): Finding {
  return newWarning('uncleanable', {
    problem:
      `Node ${nodeId} cannot compact ${listPartitions(partitions, partitionCount)} and keeps superseded records. ` +
      `It says of ${partitions[0]}: ${sentence(reason)}`,
    fix:
      'If a record is too large, raise max.decompressed.message.bytes of its topic. If a batch is damaged, check the ' +
      'disk; the node repairs the batch if another replica has it. ' +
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
    const look = `On the machine of that node, run \`ottla set-aside list ${shellWord(directory)}\`.`
    const fix = `${look} Export what you need, and then delete it there.`
    yield kind === 'loss'
      ? newWarning('records-set-aside', {
          problem: `Node ${nodeId} has set records of ${what} aside. This may be their last copy.`,
          fix,
        })
      : newWarning('stray-logs', {
          problem: `Node ${nodeId} has logs of ${what} that the cluster does not use. They stay until you delete them.`,
          fix,
        })
  }
}
