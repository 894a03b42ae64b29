import { buildMirrorCommand, readCopyStates } from '../../kafka-client/admin/copy-states.js'
import { listGroups } from '../../kafka-client/admin/group-list.js'
import { type RecordedMirror, recordedMirrors } from '../../kafka-client/admin/recorded-mirrors.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import type { Client } from '../../kafka-client/client.js'
import { findTopics } from '../../kafka-client/partitions.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged, counted, durationText } from '../../runtime/text.js'
import { CheckSkipped, type Examined, type Finding, firstFew, newError, newWarning } from './finding.js'

/** Checks the mirrors that write to this cluster, and looks for unfinished restores and promotions. */
export async function examineCopies(client: Client, nowMs: Millis, scope: string): Promise<Examined> {
  const survey = new Survey(client, client.timeoutMs)
  const copies = await readCopyStates(client, await findTopics(client, null))
  const mirrors = await recordedMirrors(survey, await listGroups(survey), copies, nowMs)
  const restored = [...copies].flatMap(([topic, { state }]) => (state === 'half-restored' ? topic : []))
  const findings = firstFew(mirrors.map(judgeMirror).filter(found => found.length > 0)).flat()
  const texts = mirrors.map(one => `mirror ${one.name} (${counted(one.topics, 'topic')}, ${stateText(one)})`)
  if (restored.length > 0) {
    findings.push(unfinishedRestore(restored))
    texts.push(counted(restored.length, 'half-restored topic'))
  }
  if (findings.length === 0 && mirrors.some(({ state }) => state === 'unknown')) {
    const permission = 'needs the permission Describe on the groups ottla-mirror.* and the topics __ottla_mirror.*'
    throw new CheckSkipped(survey.gaps.join(' ') || permission)
  }
  if (texts.length === 0 && survey.gaps.length > 0) throw new CheckSkipped(survey.gaps.join(' '))
  return { detail: abridged(texts) || `no mirror or unfinished restore${scope}`, findings }
}

function stateText({ state, mark }: RecordedMirror): string {
  const isRunning = state !== 'not running' && state !== 'promoting'
  return isRunning && mark?.isSourceUnreachable ? 'source unreachable' : state
}

function judgeMirror(mirror: RecordedMirror): Finding[] {
  if (mirror.state === 'promoting') return [unfinishedPromotion(mirror)]
  return [
    ...(mirror.state === 'not running' ? [silentMirror(mirror)] : []),
    ...(mirror.state === 'lagging' ? [laggingMirror(mirror)] : []),
    ...reportedProblems(mirror),
  ]
}

function silentMirror({ name, mark, lagMs }: RecordedMirror): Finding {
  const lag = mark?.isFirstCopy
    ? 'Its first copy is unfinished'
    : `It is ${durationText(lagMs ?? 0)} behind ${mark?.source}`
  return newWarning('mirror-silent', {
    problem: `The mirror ${name} does not run, or cannot reach this cluster.${mark === null ? '' : ` ${lag}.`}`,
    fix:
      'Read the log of ottla mirror, and start it again: it continues where it stopped. If it runs, compare the clocks. ' +
      `To use its topics here instead, run: ${buildMirrorCommand('promote', name)}`,
  })
}

function laggingMirror({ name, mark, lagMs }: RecordedMirror): Finding {
  const { source, lagRecords, isSourceUnreachable } = mark!
  const [age, records] = [durationText(lagMs!), counted(lagRecords, 'record')]
  const commands = [buildMirrorCommand('status', name)]
  if (isSourceUnreachable) {
    return newWarning('mirror-behind', {
      problem: `The mirror ${name} cannot reach its source ${source}, and is ${age} behind. At the last contact, it was ${records} behind.`,
      fix: 'Check that the source runs, and that the mirror can connect to it. See the partitions:',
      commands,
    })
  }
  return newWarning('mirror-behind', {
    problem: `The mirror ${name} is ${age}${lagRecords > 0 ? ` and at least ${records}` : ''} behind ${source}.`,
    fix: 'Check that the source is healthy, and that the network and --throttle allow its traffic. See the partitions:',
    commands,
  })
}

function reportedProblems({ name, mark }: RecordedMirror): Finding[] {
  if (mark === null || mark.problems + mark.stoppedPartitions === 0) return []
  const first =
    mark.firstProblem === null ? '' : ` ${mark.problems > 1 ? 'The first problem: ' : ''}${mark.firstProblem}`
  const commands = [buildMirrorCommand('status', name)]
  if (mark.stoppedPartitions === 0) {
    const problem = `The mirror ${name} reports ${counted(mark.problems, 'problem')}.${first}`
    const fix = 'This cluster may lack a part of the source. List the problems:'
    return [newWarning('mirror-problems', { problem, fix, commands })]
  }
  return [
    newWarning('mirror-partitions-stopped', {
      problem: `The mirror ${name} no longer copies ${counted(mark.stoppedPartitions, 'partition')}.${first}`,
      fix:
        'This cluster may have the last copy of their records. Save what you need, and then delete the topic here: the ' +
        'mirror copies it anew if the source has it. List the partitions:',
      commands,
    }),
  ]
}

function unfinishedPromotion({ name, topics }: RecordedMirror): Finding {
  return newError('unfinished-promotion', {
    problem: `The promotion of the mirror ${name} is unfinished. Producers are still refused by ${counted(topics, 'topic')}.`,
    fix: 'If the command no longer runs, repeat it:',
    commands: [buildMirrorCommand('promote', name)],
  })
}

function unfinishedRestore(topics: readonly string[]): Finding {
  return newWarning('unfinished-restore', {
    problem: `Nobody can read or write these topics, because their restore is unfinished: ${abridged(topics)}.`,
    fix: 'If ottla restore no longer runs, repeat the same command: it continues. To give the restore up, delete the topics.',
  })
}
