import assert from 'node:assert/strict'
import { test } from 'node:test'
import { HostAddresses } from '#src/runtime/host-addresses.js'
import { VirtualClock } from '../../support/virtual-clock.js'

function rig() {
  const clock = new VirtualClock()
  const lookups: { resolve(addresses: string[]): void; reject(error: Error): void }[] = []
  const names = new HostAddresses(clock, () => new Promise((resolve, reject) => lookups.push({ resolve, reject })))
  /** Starts an attempt to connect, which records what happens to it. */
  const ask = (host = 'peer') => {
    const attempt = { events: [] as string[], isOpen: true }
    const note = (event: string) => attempt.events.push(event)
    names.of(host, { isWaiting: () => attempt.isOpen, abort: () => note('aborted') }).then(
      addresses => note(addresses.join()),
      error => note(error.code),
    )
    return attempt
  }
  /** Ends the latest lookup with addresses, or with the code of an error. */
  const answer = (result: string[] | string): Promise<void> => {
    if (typeof result === 'string') lookups.at(-1)!.reject(Object.assign(new Error(result), { code: result }))
    else lookups.at(-1)!.resolve(result)
    return clock.settle()
  }
  const learn = (addresses: string[], host?: string): Promise<void> => {
    ask(host)
    return answer(addresses)
  }
  return { clock, lookups, ask, answer, learn }
}

test('attempts share one lookup of a name, and other names do not wait for it', async () => {
  const { clock, lookups, ask, answer } = rig()
  const attempts = [ask(), ask()]
  await clock.advance(10_000)
  attempts.push(ask())
  const other = ask('other')
  await answer(['2'])
  assert.deepEqual([lookups.length, other.events, attempts[0]!.events], [2, ['2'], []])
  lookups.pop()
  await answer('EAI_AGAIN')
  for (const { events } of attempts) assert.deepEqual(events, ['EAI_AGAIN'])
})

test('a changed address is used at once if the name service is quick', async () => {
  const { ask, answer, learn } = rig()
  await learn(['1'])
  const { events } = ask()
  await answer(['2', '3'])
  assert.deepEqual(events, ['2,3'])
})

test('the last good addresses are used while a lookup is slow, and when it fails', async () => {
  const { clock, lookups, ask, answer, learn } = rig()
  await learn(['1', '2'])
  const first = ask()
  await clock.advance(100)
  const second = ask()
  await clock.advance(0)
  assert.deepEqual([first.events, second.events, lookups.length], [['1,2'], ['1,2'], 2])
  await answer('EAI_AGAIN')
  const third = ask()
  await answer('EAI_AGAIN')
  assert.deepEqual([first.events, third.events], [['1,2'], ['1,2']])
})

test('an attempt that still waits for old addresses is aborted', async () => {
  const outcomes: [string[] | string, string[]][] = [
    [['2'], ['1', 'aborted']],
    ['ENOTFOUND', ['1', 'aborted']],
    [['2', '1'], ['1']],
  ]
  for (const [result, expected] of outcomes) {
    const { clock, ask, answer, learn } = rig()
    await learn(['1'])
    const [waiting, connected] = [ask(), ask()]
    await clock.advance(100)
    connected.isOpen = false
    await answer(result)
    assert.deepEqual([waiting.events, connected.events], [expected, ['1']])
  }
})

test('a failed lookup is repeated for as long as an attempt waits', async () => {
  const { clock, lookups, ask, answer, learn } = rig()
  await learn(['1'])
  const waiting = ask()
  await answer('EAI_AGAIN')
  await clock.advance(500)
  await answer(['2'])
  assert.deepEqual([waiting.events, lookups.length], [['1', 'aborted'], 3])
  ask().isOpen = false
  await answer('EAI_AGAIN')
  await clock.advance(10_000)
  assert.deepEqual([lookups.length, clock.timerCount], [4, 0])
})

test('addresses are forgotten if the name no longer exists, or after 1,024 other names', async () => {
  const { ask, answer, learn, clock } = rig()
  const eventsAfter = async (host: string, code: string): Promise<string[]> => {
    const { events } = ask(host)
    await answer(code)
    return events
  }
  await learn(['1'])
  assert.deepEqual(await eventsAfter('peer', 'ENOTFOUND'), ['ENOTFOUND'])
  assert.deepEqual(await eventsAfter('peer', 'EAI_AGAIN'), ['EAI_AGAIN'])
  for (let index = 0; index <= 1024; index++) await learn(['1'], `host-${index}`)
  assert.deepEqual(await eventsAfter('host-1', 'EAI_AGAIN'), ['1'])
  assert.deepEqual(await eventsAfter('host-0', 'EAI_AGAIN'), ['EAI_AGAIN'])
  await clock.settle()
})
