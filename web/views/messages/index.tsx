import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { MessageDetails } from '#src/services/console/api/messages/types.js'
import { Button, Empty, Loaded, links, Page, setParams, Table, TopicTabs, useData, useParams } from '../../ui/index.js'
import { ColumnsButton, useColumns } from './columns.js'
import { Details } from './details.js'
import { ExportButton } from './export.js'
import { Feed, isDeleted } from './feed.js'
import { filterProblemOf } from './filter-field.js'
import { Filters, typedParams } from './filters.js'
import { useKnownPaths } from './known-paths.js'
import { MessageList, Paging, rowsOf, Status } from './list.js'
import { ProduceDialog } from './produce.js'
import { FIRST_PAGE, isSearch, parseQuery, type Query, requestOf } from './query.js'
import { Tally } from './tally.js'

export function View() {
  const topic = useParams().get('topic')
  return topic ? <Messages key={topic} topic={topic} /> : <TopicList />
}

function TopicList() {
  const topics = useData<string[]>('/api/topic-names')
  return (
    <Page title="Messages" description="Choose a topic to read, search or produce to.">
      <Loaded of={topics}>
        {rows => (
          <Table
            label="Topics"
            filterLabel="Filter topics"
            rows={rows}
            rowKey={name => name}
            empty={<Empty title="No topics" />}
            columns={[{ title: 'Topic', value: name => name, link: name => links.messages(name) }]}
          />
        )}
      </Loaded>
    </Page>
  )
}

/**
 * Creates and runs the Feed that loads a query's messages. Pausing the live tail keeps the feed. Changing the columns
 * replaces it, but the old feed is returned as `shown` until the new one has loaded, to keep the scroll position.
 */
function useFeed(query: Query, isLive: boolean) {
  const [, render] = useState({})
  const [round, setRound] = useState(0)
  const messages = JSON.stringify([round, query.start, { ...query.selection, columns: null }])
  const last = useRef<{ readonly messages: string; readonly feed: Feed }>(null)
  const previous = last.current?.messages === messages ? last.current.feed : null
  const feed = useMemo(
    () => new Feed(query, () => render({}), previous?.page?.from),
    [messages, JSON.stringify(query.selection.columns)],
  )
  useLayoutEffect(() => {
    if (isLive) void feed.follow()
    else if (feed.page === null) void feed.fill()
    return () => feed.stop()
  }, [feed, isLive])
  const shown = previous !== null && feed.page === null && feed.state !== 'idle' ? previous : feed
  last.current = { messages, feed: shown }
  // The live tail drops and skips messages, so only its current page counts.
  const searched = JSON.stringify([round, query.origin, { ...query.selection, columns: null }])
  const tally = useMemo(() => new Tally(), [searched, isLive && feed.page])
  return { feed, shown, tally, reload: () => setRound(old => old + 1) }
}

/** Describes what the feed knows about the message with this id. The text changes if it arrives or is deleted. */
function fateOf(id: string, { page, isTopicGone }: Feed): string | undefined {
  if (page === null) return isTopicGone ? 'gone' : undefined
  const [partition = 0, offset = 0] = id.split('-').map(Number)
  const isWritten = offset < (page.from[partition] ?? 0)
  return `${page.topicId} ${isDeleted({ partition, offset }, page)} ${isWritten}`
}

function Messages({ topic }: { topic: string }) {
  const params = useParams()
  const columns = useColumns(topic)
  const query = parseQuery(params, columns.paths)
  const isLive = params.has('live') && query.isNewestFirst && query.start.cursor === undefined
  const { feed, shown, tally, reload } = useFeed(query, isLive)
  const paths = useKnownPaths(query, feed.page?.paths, feed.state !== 'scanning' && isSearch(query))
  const [sending, setSending] = useState<{ source?: MessageDetails } | null>(null)
  const partitionCount = useRef(0)
  partitionCount.current = feed.page?.from.length ?? partitionCount.current
  const selected = params.get('message')
  return (
    <Page
      title={topic}
      back={{ label: 'Topics', href: '/topics' }}
      tabs={<TopicTabs topic={topic} current="messages" />}
      actions={
        <Actions isLive={isLive} hasEnded={feed.state === 'idle'} onRefresh={reload} onProduce={() => setSending({})} />
      }
    >
      <div class={`messages ${selected ? 'has-details' : ''}`}>
        <Filters
          partitionCount={partitionCount.current}
          paths={paths}
          filterProblem={filterProblemOf(feed.error)}
          onSubmit={reload}
        >
          <div class="message-tools">
            <Status feed={feed} tally={tally} />
            <ColumnsButton topic={topic} columns={columns} known={paths} />
            <ExportButton topic={topic} request={requestOf(query)} />
            <Paging feed={feed} />
          </div>
        </Filters>
        <div class="message-panes">
          <MessageList feed={feed} shown={shown} onRetry={isLive ? reload : () => feed.fill()} />
          {selected && (
            <Details
              topic={topic}
              id={selected}
              fate={fateOf(selected, feed)}
              rows={rowsOf(shown)}
              columns={columns}
              onResend={source => setSending({ source })}
            />
          )}
        </div>
      </div>
      {sending && (
        <ProduceDialog
          topic={topic}
          source={sending.source}
          onSent={() => isLive || isSearch(query) || reload()}
          onClose={() => setSending(null)}
        />
      )}
    </Page>
  )
}

interface ActionsProps {
  isLive: boolean
  /** Whether the feed has stopped. A live tail does so only after an error. */
  hasEnded: boolean
  onRefresh(): void
  onProduce(): void
}

function Actions({ isLive, hasEnded, onRefresh, onProduce }: ActionsProps) {
  const isRunning = isLive && !hasEnded
  const refresh = () => {
    setParams({ ...typedParams(), ...FIRST_PAGE }, { push: true })
    onRefresh()
  }
  const pause = () => setParams({ live: null })
  const follow = () => {
    setParams({ ...typedParams(), ...FIRST_PAGE, from: null, at: null, live: true })
    if (isLive) onRefresh()
  }
  return (
    <>
      <Button icon="refresh" onClick={refresh}>
        Refresh
      </Button>
      <Button icon={isRunning ? 'pause' : 'play'} onClick={isRunning ? pause : follow}>
        {isRunning ? 'Pause' : 'Live tail'}
      </Button>
      <Button kind="primary" icon="plus" writes onClick={onProduce}>
        Produce
      </Button>
    </>
  )
}
