import { counted, printable } from '../../runtime/text.js'
import type { TracedMessage, TracedRebalance, TracedRequest } from './trace-types.js'

/** A line shows at most this many names of one kind, and this many characters of each name. */
const NAMES_MAX = 5
const NAME_LENGTH_MAX = 250

interface Line {
  readonly text: string
  repeats: number
}

/**
 * Formats a trace with one line for each entry, timed in seconds since the first. Repeated heartbeats and empty fetches
 * are collapsed into one line with a count.
 */
export function traceText(entries: readonly (TracedRequest | TracedRebalance)[], dropped: number): string {
  const lines: Line[] = dropped === 0 ? [] : [{ text: `(${dropped} older entries were dropped)`, repeats: 1 }]
  const idle = new Map<string, Line>()
  for (const entry of entries) {
    const isRequest = 'api' in entry
    const what = `node ${entry.nodeId}  ${isRequest ? requestText(entry) : rebalanceText(entry)}`
    const earlier = idle.get(what)
    if (earlier !== undefined) {
      earlier.repeats++
      continue
    }
    const seconds = ((entry.timestamp - entries[0]!.timestamp) / 1000).toFixed(3).padStart(7)
    const duration = isRequest && entry.durationMs !== null ? ` in ${Math.round(entry.durationMs)} ms` : ''
    const line = { text: printable(`${seconds}  ${what}${duration}`), repeats: 1 }
    lines.push(line)
    if (isRequest && isIdle(entry)) idle.set(what, line)
    else idle.clear()
  }
  return lines.map(({ text, repeats }) => (repeats === 1 ? text : `${text} (${repeats} times)`)).join('\n')
}

function rebalanceText({ group, reason }: TracedRebalance): string {
  return `group ${shortened(group)} rebalances: ${reason}`
}

function requestText(entry: TracedRequest): string {
  const { clientId, api, version, groups, topics, request, fault } = entry
  const records = api === 'Produce' && request !== null ? [recordsText(request.topicData)] : []
  const subject = [`${api} v${version}`, ...namesText('group', groups), ...namesText('topic', topics), ...records]
  return `${shortened(clientId || '-')}  ${subject.join(', ')} -> ${outcomeText(entry)}${fault ? ` [fault: ${fault}]` : ''}`
}

function outcomeText({ api, response, errors, durationMs }: TracedRequest): string {
  if (durationMs === null) return 'no response'
  if (errors.length > 0) return errors.join(', ')
  if (response === null) return 'ok'
  if (api === 'Fetch') return recordsText(response.responses)
  return api === 'JoinGroup' ? `generation ${response.generationId}` : 'ok'
}

function isIdle({ api, response, errors, fault }: TracedRequest): boolean {
  if (response === null || errors.length > 0 || fault !== null) return false
  return api === 'Heartbeat' || (api === 'Fetch' && recordCount(response.responses) === 0)
}

function namesText(kind: string, names: readonly string[]): string[] {
  if (names.length === 0) return []
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : ''
  return [`${kind}${names.length > 1 ? 's' : ''} ${names.slice(0, NAMES_MAX).map(shortened).join(' ')}${more}`]
}

export function shortened(name: string): string {
  return name.length > NAME_LENGTH_MAX ? `${name.slice(0, NAME_LENGTH_MAX)}...` : name
}

function recordsText(topics: readonly TracedMessage[]): string {
  return counted(recordCount(topics), 'record')
}

export function recordCount(topics: readonly TracedMessage[]): number {
  const partitions = topics.flatMap(topic => topic.partitionData ?? topic.partitions)
  return partitions.reduce((sum, { records }) => sum + (records?.count ?? 0), 0)
}
