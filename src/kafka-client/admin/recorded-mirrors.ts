/** Describes the mirrors that write to a cluster, from their marks and the options of their topics. */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { groupBy, unique } from '../../base/lists.js'
import type { Client } from '../client.js'
import type { CopyState } from './copy-states.js'
import { type ListedGroup, readOffsetMetadata } from './group-list.js'
import {
  decodeMirrorMark,
  MIRROR_SILENCE_MS,
  type MirrorMark,
  mirrorGroupOf,
  mirrorOfGroup,
  mirrorOfTopic,
  mirrorTopicOf,
} from './mirror-marks.js'
import type { Survey } from './survey.js'

const MIRRORS_MAX = 100
/** A mirror that is further behind than this counts as lagging. The alert OttlaMirrorBehind has the same limit. */
const LAG_MS_MAX = 60_000

export interface RecordedMirror {
  readonly name: string
  /** The state is 'unknown' if the mark cannot be read, because of a failed broker or a missing permission. */
  readonly state: 'first copy' | 'following' | 'lagging' | 'not running' | 'promoting' | 'unknown'
  readonly topics: number
  /** The last report of the mirror. By default, the cluster forgets it after 7 days. */
  readonly mark: MirrorMark | null
  /** The age of the source's state that this cluster has. It keeps growing while the mirror does not run. */
  readonly lagMs: number | null
}

/** Lists the mirrors that have one of the `groups` or one of the `copies`, by name. `nowMs` is the wall time. */
export async function recordedMirrors(
  survey: Survey,
  groups: readonly ListedGroup[],
  copies: ReadonlyMap<string, CopyState>,
  nowMs: number,
): Promise<RecordedMirror[]> {
  const groupsByMirror = new Map(groups.map(listed => [mirrorOfGroup(listed.group), listed]))
  const copiesByMirror = groupBy([...copies], ([, { mirror }]) => mirror)
  const names = unique([...copiesByMirror.keys(), ...groupsByMirror.keys()]).filter(name => name !== null)
  if (names.length > MIRRORS_MAX) survey.addGap(`Only the first ${MIRRORS_MAX} mirrors were read.`)
  const mirrors: RecordedMirror[] = []
  for (const name of names.slice(0, MIRRORS_MAX).sort()) {
    const group = groupsByMirror.get(name)
    const own = copiesByMirror.get(name) ?? []
    const metadata = group === undefined ? [] : await readOffsetMetadata(survey, group)
    const [mark = null] = metadata.flatMap(text => decodeMirrorMark(text) ?? [])
    if (mark === null && own.length === 0) continue
    let state: RecordedMirror['state']
    if (own.some(([, copy]) => copy.state === 'half-promoted')) state = 'promoting'
    else if (mark !== null) state = classifyMark(mark, nowMs)
    else state = survey.gaps.length > 0 || (await isMarkHidden(survey.client, name)) ? 'unknown' : 'not running'
    const topics = own.filter(([topic]) => mirrorOfTopic(topic) === null).length
    mirrors.push({ name, state, topics, mark, lagMs: mark && Math.max(0, nowMs - mark.currentMs) })
  }
  return mirrors
}

function classifyMark({ reportedMs, currentMs, isFirstCopy }: MirrorMark, nowMs: number): RecordedMirror['state'] {
  if (nowMs - reportedMs > MIRROR_SILENCE_MS) return 'not running'
  if (isFirstCopy) return 'first copy'
  return nowMs - currentMs > LAG_MS_MAX ? 'lagging' : 'following'
}

/** Whether the user may not see the mark. Lists of groups and of offsets leave it out then, without an error. */
async function isMarkHidden(client: Client, name: string): Promise<boolean> {
  const { groups } = await client.toAny(DescribeGroups, { groups: [mirrorGroupOf(name)] })
  const { topics } = await client.metadata([mirrorTopicOf(name)])
  return (
    groups[0]?.errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED ||
    topics[0]?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED
  )
}
