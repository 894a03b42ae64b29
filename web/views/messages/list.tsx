import type { MessageRow, ScanStep } from '#src/services/console/api/messages/types.js'
import {
  Badge,
  Button,
  Empty,
  ErrorNotice,
  formatCount,
  formatNumber,
  Loading,
  Notice,
  Progress,
  setParams,
} from '../../ui/index.js'
import { ShortList } from '../shared/short-list.js'
import type { Feed } from './feed.js'
import { filterProblemOf } from './filter-field.js'
import { typedParams } from './filters.js'
import { cursorText, FIRST_PAGE, isSearch, type Query } from './query.js'
import { MessageTable } from './rows.js'
import type { Tally } from './tally.js'

const LISTED_MAX = 5

/** The messages of the page, from top to bottom. */
export function rowsOf({ page, query }: Feed): readonly MessageRow[] {
  const isInOrder = query.isNewestFirst === (query.start.direction === 'older')
  return (isInOrder ? page?.messages : page?.messages.toReversed()) ?? []
}

/** Shows the state of `feed` and the rows of `shown`. The two differ only while changed columns are loading. */
export function MessageList({ feed, shown, onRetry }: { feed: Feed; shown: Feed; onRetry(): void }) {
  const { page, error, state } = feed
  const rows = rowsOf(shown)
  const isFilterWrong = filterProblemOf(error) !== undefined
  return (
    <div class="message-list" data-state={state}>
      {error !== undefined && !isFilterWrong && (
        <ErrorNotice error={error} onRetry={state === 'idle' ? onRetry : undefined} />
      )}
      {page && <Warnings page={page} />}
      {(page || error === undefined || isFilterWrong) && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the list must scroll by keyboard
        <div class="table message-rows" tabIndex={0}>
          {rows.length > 0 ? <MessageTable rows={rows} selection={shown.query.selection} /> : <Nothing feed={feed} />}
        </div>
      )}
    </div>
  )
}

function summaryOf(page: ScanStep, query: Query, tally: Tally): string {
  const total = page.behind + page.scanned + page.ahead
  if (!isSearch(query)) {
    const count = formatCount(page.messages.length, 'message')
    return `${count}${page.scanned < total ? ' shown' : ''}, ${query.isNewestFirst ? 'newest' : 'oldest'} first`
  }
  const { matches, scanned } = tally.add(page, query.start.direction === 'older')
  const count = `${formatCount(matches, 'match', 'matches')}${scanned < total ? ' so far,' : ''}`
  return `${count} in ${formatNumber(scanned)} of ${formatCount(total, 'offset')}`
}

export function Status({ feed, tally }: { feed: Feed; tally: Tally }) {
  const { page, state, query, error } = feed
  const { scanned = 0, ahead = 0 } = page ?? {}
  const isLong = state !== 'live' && !feed.isComplete && (page !== null || (isSearch(query) && error === undefined))
  return (
    <div class="message-status">
      {state === 'live' && <Badge tone="good">Live</Badge>}
      <span class="hint" role="status" aria-busy={state !== 'idle'}>
        {page && summaryOf(page, query, tally)}
      </span>
      {isLong && <Progress label="Scanned offsets" value={scanned} max={scanned + ahead || 1} />}
      {isLong && (
        <Button isSmall onClick={() => (state === 'idle' ? feed.fill() : feed.stop())}>
          {state === 'idle' ? 'Continue' : 'Stop'}
        </Button>
      )}
    </div>
  )
}

/** The Older and Newer buttons. They use `aria-disabled`, because a `disabled` button loses the focus. */
export function Paging({ feed: { page, query } }: { feed: Feed }) {
  const directions = query.isNewestFirst ? ['newer', 'older'] : ['older', 'newer']
  const buttons = directions.map((direction, at) => {
    const isOnward = direction === query.start.direction
    const cursor = page !== null && (isOnward ? page.ahead > 0 && page.to : page.behind > 0 && page.from)
    const turn = () => {
      if (!cursor) return
      setParams(
        {
          ...typedParams(),
          ...FIRST_PAGE,
          live: null,
          [direction === 'older' ? 'before' : 'after']: cursorText(cursor),
        },
        { push: true },
      )
    }
    return (
      <Button key={direction} isSmall icon={at === 0 ? 'left' : 'right'} aria-disabled={!cursor} onClick={turn}>
        {direction === 'older' ? 'Older' : 'Newer'}
      </Button>
    )
  })
  return <div class="message-paging">{buttons}</div>
}

function Nothing({ feed }: { feed: Feed }) {
  const { page, state, query, error } = feed
  if (filterProblemOf(error) !== undefined) return <Empty title="The filter is not valid">Correct or clear it.</Empty>
  if (state === 'scanning') return <Loading label={isSearch(query) ? 'Searching…' : 'Loading…'} />
  if (state === 'live') return <Empty title="Waiting for messages" />
  if (!feed.isComplete) return <Empty title="Nothing found so far" />
  if (isSearch(query)) return <Empty title="No message matches" />
  return <Empty title={page!.behind > 0 ? `No ${query.start.direction} messages` : 'No messages'} />
}

function Warnings({ page: { unavailable, heldBack, searchProblem, undecided } }: { page: ScanStep }) {
  const reasons = unavailable.map(({ partition, reason }) => `Partition ${partition}: ${reason}`)
  return (
    <>
      {unavailable.length > 0 && (
        <Notice tone="warning" title={`The messages of ${formatCount(unavailable.length, 'partition')} are missing`}>
          <ShortList of={reasons} shownMax={LISTED_MAX} separator={'\n'} />
        </Notice>
      )}
      {searchProblem && (
        <Notice tone="warning" title="Some messages were searched without decoding">
          {searchProblem}
        </Notice>
      )}
      {undecided && (
        <Notice
          tone="warning"
          title={`The filter left out ${formatCount(undecided.count, 'message')} that it could not evaluate`}
        >
          {undecided.reason}
        </Notice>
      )}
      {heldBack > 0 && <p class="hint">Open transactions hold back {formatCount(heldBack, 'offset')}.</p>}
    </>
  )
}
