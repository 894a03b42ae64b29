import { useLayoutEffect } from 'preact/hooks'
import type { NextMessage, Skipped } from '#src/services/console/api/groups/types.js'
import { formatNumber, Loaded, links, Notice, navigate, notify, Page, url, useData } from '../../ui/index.js'
import { linkTo } from '../messages/query.js'
import { NO_NAME } from './group-list.js'

const SKIPPED: Readonly<Record<Skipped, string>> = {
  deleted: 'deleted messages',
  compacted: 'messages that compaction removed',
  marker: 'transaction markers',
  aborted: 'aborted messages',
}

export interface Waiting {
  readonly group: string
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

export function linkToNext(waiting: Waiting): string {
  return url('/groups', { ...waiting })
}

/** Redirects to the next message that a group will consume, or explains why there is none. */
export function NextMessagePage({ group, topic, partition, offset }: Waiting) {
  const next = useData<NextMessage>(url('/api/groups/next-message', { topic, partition, offset }))
  const linkOf = ({ offset, outcome }: NextMessage) =>
    linkTo(topic, { partition, offset }) + (outcome === 'held' ? '&uncommitted=true' : '')
  const isPlain = ({ outcome, skipped }: NextMessage) => outcome === 'found' && !skipped.includes('deleted')
  useLayoutEffect(() => {
    if (next.data === undefined || !isPlain(next.data)) return
    if (next.data.offset !== offset)
      notify(`${skippedText(offset, next.data)} This is the group's next message.`, 'info')
    navigate(linkOf(next.data), { replace: true })
  }, [next.data])
  return (
    <Page title={`Next message in ${topic}-${partition}`} back={{ label: group || NO_NAME, href: links.group(group) }}>
      <Loaded of={next}>
        {found =>
          !isPlain(found) && <Explanation {...{ group, topic, partition, offset, found }} link={linkOf(found)} />
        }
      </Loaded>
    </Page>
  )
}

function Explanation({ found, link, ...waiting }: Waiting & { found: NextMessage; link: string }) {
  const { outcome, offset, skipped } = found
  const isLost = skipped.includes('deleted')
  const titles = {
    found: 'The message at the committed offset was deleted',
    held: 'An open transaction holds the next message back',
    end: 'The group has no unread message',
    unfinished: 'No message was found yet',
  }
  const action =
    outcome === 'unfinished' ? (
      <a href={linkToNext({ ...waiting, offset })}>Search further</a>
    ) : (
      outcome !== 'end' && <a href={link}>Open offset {formatNumber(offset)}</a>
    )
  const sentences = [
    skipped.length > 0 && skippedText(waiting.offset, found),
    isLost && 'The consumers continue where their auto.offset.reset says.',
    outcome === 'held' && 'Consumers with isolation.level=read_committed wait until the transaction ends.',
    outcome === 'end' && `The partition ends at offset ${formatNumber(offset)}.`,
  ]
  return (
    <Notice tone={isLost || outcome === 'held' ? 'warning' : 'info'} title={titles[outcome]}>
      {sentences.filter(Boolean).join(' ')} {action}
    </Notice>
  )
}

function skippedText(from: number, { offset, skipped }: NextMessage): string {
  const [first, last] = [formatNumber(from), formatNumber(offset - 1)]
  const subject = first === last ? `Offset ${first} has` : `Offsets ${first} to ${last} have`
  return `${subject} only ${skipped.map(kind => SKIPPED[kind]).join(' and ')}.`
}
