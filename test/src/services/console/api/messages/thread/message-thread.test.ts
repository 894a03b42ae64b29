import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { MessageThread } from '#src/services/console/api/messages/thread/message-thread.js'
import { clientFor } from '../../../../../../support/clients/kafka-client.js'
import { keepingLogger } from '../../../../../../support/quiet-logger.js'

const kafka = await startBroker({ records: { words: ['one'] } })
const client = await clientFor({ after }, kafka.brokers[0]!)
after(() => kafka.close())
const context = { client, registry: null, signal: new AbortController().signal, emit: async () => {} }
const built = (path: string) => new URL(`../../../../../../../${path}`, import.meta.url)
const scriptOf = (source: string) => new URL(`data:text/javascript,${encodeURIComponent(source)}`)

for (const [name, script] of [
  ['the thread', built('src/services/console/api/messages/thread/messages-worker.js')],
  ['the thread of the bundle', built('bundle/messages-worker.cjs')],
  ['the event loop, if no thread starts,', built('absent.js')],
] as const) {
  test(`${name} runs tasks, and their errors keep their status`, async t => {
    const thread = new MessageThread(script)
    const parse = t.mock.method(JSON, 'parse')
    const value = { format: 'json', text: `"${name}"` } as const
    const { offset } = await thread.run('produce', { topic: 'words', value }, context)
    const ranHere = parse.mock.calls.some(({ arguments: [text] }) => text === value.text)
    assert.equal(ranHere, script.pathname.endsWith('absent.js'))
    const { messages } = await thread.run('scan', { topic: 'words', filter: `offset == ${offset}` }, context)
    assert.equal(messages[0]!.value!.text, value.text)
    await assert.rejects(thread.run('scan', { topic: 'absent' }, context), { name: 'HttpError', status: 404 })
    await assert.rejects(thread.run('scan', { topic: 'a b' }, context), { name: 'Failure', code: 17 })
    const aborted = { ...context, signal: AbortSignal.abort() }
    await assert.rejects(thread.run('scan', { topic: 'words' }, aborted), { name: 'AbortError' })
  })
}

test('a task whose thread dies fails, and is not repeated, because it may have written a message', async () => {
  const thread = new MessageThread(
    scriptOf(`import { parentPort as port } from 'node:worker_threads'
      port.on('message', ({ id, name }) => name === 'ping' ? port.postMessage({ id, result: null }) : process.exit(1))`),
  )
  const before = await kafka.records('words')
  for (const text of ['first', 'second']) {
    const sent = thread.run('produce', { topic: 'words', value: { format: 'text', text } }, context)
    await assert.rejects(sent, { status: 503, message: /may have been written/ })
  }
  assert.deepEqual(await kafka.records('words'), before)
})

test('the thread serves all consoles, and ends with the last one', async () => {
  const thread = new MessageThread(
    scriptOf(`import { parentPort as port, threadId } from 'node:worker_threads'
      port.on('message', ({ id, args }) => args[2] !== 'hang' && port.postMessage({ id, result: threadId }))`),
  )
  const [first, last] = [new AbortController(), new AbortController()]
  for (const { signal } of [first, last]) thread.keepUntil(signal, keepingLogger())
  const threadId = await thread.run('topicFormats', 'a', context)
  const hanging = thread.run('topicFormats', 'hang', context)
  first.abort()
  assert.equal(await thread.run('topicFormats', 'a', context), threadId)
  last.abort()
  await assert.rejects(hanging, { status: 503 })
})

test('a thread that cannot start is logged once, with the cause', async t => {
  const [thread, logger, end] = [new MessageThread(built('absent.js')), keepingLogger(), new AbortController()]
  t.after(() => end.abort())
  thread.keepUntil(end.signal, logger)
  for (let i = 0; i < 2; i++) await thread.run('scan', { topic: 'words' }, context)
  assert.equal(logger.lines.length, 1)
  assert.match(logger.lines[0]!.message, /worker thread cannot start/)
  assert.match(String((logger.lines[0]!.fields as { err: unknown }).err), /absent\.js/)
})
