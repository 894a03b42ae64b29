import '../../fake-browser.js'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MessageRow, ScanStep } from '#src/services/console/api/messages/types.js'
import { Feed } from '../../../../web/views/messages/feed.js'
import { MessageList } from '../../../../web/views/messages/list.js'
import { cursorText, idOf, linkTo, parseQuery, requestOf } from '../../../../web/views/messages/query.js'
import { fireTimers, requests, setHidden, takeRequest } from '../../fake-browser.js'
import { see, show } from '../../screen.js'

const query = (text: string) => parseQuery(new URLSearchParams(text), [])
const newFeed = () => new Feed(query('topic=t'), () => {})
const shownIds = (feed: Feed) => feed.page!.messages.map(idOf)

/** The response to a backward scan that finds a message at each offset between two cursors. */
function step(from: ScanStep['from'], to: ScanStep['to'], more: Partial<ScanStep> = {}): ScanStep {
  const messages = from.flatMap((top, partition) =>
    Array.from(
      { length: (top ?? 0) - (to[partition] ?? 0) },
      (_, at): MessageRow => ({
        partition,
        offset: top! - 1 - at,
        timestamp: 0,
        key: null,
        value: null,
        headerCount: 0,
      }),
    ),
  )
  const log = { topicId: 'first', starts: from.map(top => (top === null ? null : 0)) }
  return {
    ...log,
    messages,
    from,
    to,
    behind: 0,
    scanned: messages.length,
    ahead: 0,
    heldBack: 0,
    unavailable: [],
    ...more,
  }
}

async function follow(first: ScanStep): Promise<Feed> {
  const feed = newFeed()
  void feed.follow()
  await takeRequest().respond(first)
  return feed
}

/** Answers the next poll of a live tail, and returns the cursor from which it asked. */
async function poll(response: unknown, status?: number): Promise<unknown> {
  await fireTimers()
  const request = takeRequest()
  await request.respond(response, status)
  return request.body.since
}

test('a cursor survives the URL, and an export ignores it', () => {
  const cursor = [null, 0, Number.MAX_SAFE_INTEGER, null]
  const paged = query(`from=time&at=5&before=${cursorText(cursor)}`)
  assert.deepEqual(paged.start, { direction: 'older', cursor })
  assert.deepEqual(requestOf(paged), { ...paged.selection, direction: 'newer', timeMs: 5 })
})

test('a permalink starts at its message, also at partition 0 and offset 0', () => {
  const { start, selection } = query(linkTo('t', { partition: 0, offset: 0 }, { keyAs: 'long' }).split('?')[1]!)
  assert.deepEqual(start, { direction: 'newer', offset: 0 })
  assert.deepEqual([selection.partitions, selection.keyAs, selection.valueAs], [[0], 'long', 'auto'])
})

test('a scan continues where it failed, and adds up the warnings of its requests', async () => {
  const feed = newFeed()
  void feed.fill()
  await takeRequest().respond(
    step([3, null], [1, null], { ahead: 1, undecided: { count: 1, reason: 'first' }, paths: ['a'] }),
  )
  await takeRequest().disconnect()
  assert.deepEqual([feed.state, feed.isComplete], ['idle', false])
  void feed.fill()
  const request = takeRequest()
  assert.deepEqual([request.body.cursor, request.body.limit], [[1, null], 48])
  await request.respond(step([1, 1], [0, 0], { undecided: { count: 2, reason: 'second' }, paths: ['b', 'a'] }))
  assert.deepEqual(shownIds(feed), ['0-2', '0-1', '0-0', '1-0'])
  const { from, scanned, undecided, paths } = feed.page!
  assert.deepEqual(
    [from, scanned, undecided, paths, feed.error],
    [[3, 1], 4, { count: 3, reason: 'first' }, ['a', 'b'], undefined],
  )
})

test('a response after Stop is ignored', async () => {
  const feed = newFeed()
  void feed.fill()
  const request = takeRequest()
  feed.stop()
  await request.respond(step([1], [0]))
  assert.deepEqual([feed.page, feed.error], [null, undefined])
})

test('Older continues right below a live page, also after a burst larger than the page', async () => {
  const feed = await follow(step([40], [0]))
  await poll(step([60], [40]))
  assert.deepEqual([shownIds(feed).at(-1), feed.page!.to, feed.page!.ahead], ['0-10', [10], 10])
  await poll(step([200], [150], { ahead: 90 }))
  assert.deepEqual([shownIds(feed).at(-1), feed.page!.to, feed.page!.ahead], ['0-150', [150], 150])
})

test('the live tail neither skips nor repeats messages of a partition that fails during a poll', async () => {
  const feed = await follow(step([1, 1], [0, 0]))
  await poll(step([2, 3], [1, 2], { unavailable: [{ partition: 1, reason: 'There is no leader.' }] }))
  assert.deepEqual(await poll(step([2, 3], [2, 1])), [2, 1])
  assert.deepEqual(shownIds(feed), ['1-2', '1-1', '0-1', '0-0', '1-0'])
})

test('the live tail drops the messages of a topic that was recreated', async () => {
  const feed = await follow(step([9], [0]))
  await poll(step([1], [0]))
  await takeRequest().respond(step([1], [0]))
  assert.deepEqual(shownIds(feed), ['0-0'])
})

test('the live tail starts again if a recreated topic has outgrown the old one', async () => {
  const feed = await follow(step([2], [0]))
  await poll(step([3], [2], { topicId: 'second' }))
  const request = takeRequest()
  assert.deepEqual([request.body.since, request.body.cursor], [undefined, undefined])
  await request.respond(step([3], [0], { topicId: 'second' }))
  assert.deepEqual([shownIds(feed), feed.page!.topicId], [['0-2', '0-1', '0-0'], 'second'])
})

test('the live tail drops deleted messages, and no longer counts their offsets', async () => {
  const feed = await follow(step([60], [10], { ahead: 10 }))
  await poll(step([60], [60], { starts: [58] }))
  assert.deepEqual([shownIds(feed), feed.page!.scanned, feed.page!.ahead], [['0-59', '0-58'], 2, 0])
})

test('a scan does not join the messages of a recreated topic to the old ones', async () => {
  const feed = newFeed()
  void feed.fill()
  await takeRequest().respond(step([9], [8], { ahead: 8 }))
  await takeRequest().respond(step([1], [0], { topicId: 'second' }))
  await takeRequest().respond(step([1], [0], { topicId: 'second' }))
  assert.deepEqual(shownIds(feed), ['0-0'])
})

test('the live tail rests while hidden, outlasts a temporary error, and ends at a permanent one', async () => {
  const feed = await follow(step([1], [0]))
  setHidden(true)
  await fireTimers()
  assert.equal(requests.size, 0)
  setHidden(false)
  await poll({ error: 'Busy.' }, 503)
  assert.equal(feed.state, 'live')
  await poll({ error: 'Not allowed.' }, 403)
  assert.deepEqual([feed.state, shownIds(feed), await fireTimers()], ['idle', ['0-0'], []])
})

test('the list says why messages may be missing', async () => {
  const unavailable = [{ partition: 1, reason: 'There is no leader.' }]
  const feed = await follow(step([0], [0], { unavailable, heldBack: 2, searchProblem: 'No registry.' }))
  await show(MessageList, { feed, shown: feed, onRetry() {} })
  see(
    'Partition 1: There is no leader.',
    'without decoding No registry.',
    'hold back 2 offsets',
    'Waiting for messages',
  )
})
