import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type ControlledShutdownParts,
  closeWithoutLeaders,
  waitForControlledShutdown,
  waitForOtherBrokers,
} from '#src/broker/controlled-shutdown.js'
import type { MetadataDelta } from '#src/metadata/delta.js'
import type { MetadataImage } from '#src/metadata/image.js'
import type { Millis } from '#src/runtime/ports.js'
import type { ServerConnection } from '#src/server/connection.js'
import { VirtualClock } from '../../support/virtual-clock.js'

interface BrokerState {
  readonly id: number
  readonly inControlledShutdown: boolean
  readonly fenced: boolean
}

function world(others: readonly BrokerState[] = []) {
  const clock = new VirtualClock()
  const state = { hasController: true, isQuorumGone: false, brokers: others }
  const parts: ControlledShutdownParts = {
    nodeId: 1,
    clock,
    image: () =>
      ({ cluster: { brokers: new Map(state.brokers.map(one => [one.id, one])) } }) as unknown as MetadataImage,
    hasController: () => state.hasController,
    isQuorumGone: () => state.isQuorumGone,
  }
  const began = clock.now()
  /** How long it took, ms; null: it is not over yet. */
  const timed = (over: Promise<void>): { readonly tookMs: () => Millis | null } => {
    let tookMs: Millis | null = null
    void over.then(() => {
      tookMs = clock.now() - began
    })
    return { tookMs: () => tookMs }
  }
  return { clock, state, parts, timed }
}

const never = new Promise<void>(() => {})

test('controlled shutdown is waited for while a controller may exist', async () => {
  const { clock, parts, timed } = world()
  let release = (): void => {}
  const { tookMs } = timed(waitForControlledShutdown(parts, new Promise<void>(resolve => void (release = resolve))))
  await clock.advance(4000)
  assert.equal(tookMs(), null)
  release()
  await clock.settle()
  assert.equal(tookMs(), 4000)
  assert.equal(clock.timerCount, 0)
})

test('controlled shutdown waits for an election, but gives up without a controller', async () => {
  const { clock, state, parts, timed } = world()
  state.hasController = false
  const { tookMs } = timed(waitForControlledShutdown(parts, never))
  await clock.advance(900)
  state.hasController = true
  await clock.advance(2100)
  assert.equal(tookMs(), null)
  state.hasController = false
  await clock.advance(2000)
  assert.ok(tookMs()! >= 4000 && tookMs()! <= 4100, `${tookMs()}`)
})

test('controlled shutdown gives up if most voters are gone, even if this node still knows a controller', async () => {
  const { clock, state, parts, timed } = world()
  state.isQuorumGone = true
  const { tookMs } = timed(waitForControlledShutdown(parts, never))
  await clock.advance(200)
  assert.equal(tookMs(), null)
  await clock.advance(100)
  assert.ok(tookMs()! <= 300, `${tookMs()}`)
})

test('a stopping controller waits until other stopping brokers have completed controlled shutdown', async () => {
  const leaving = { id: 2, inControlledShutdown: true, fenced: false }
  const { clock, state, parts, timed } = world([
    { id: 1, inControlledShutdown: true, fenced: false },
    leaving,
    { id: 3, inControlledShutdown: true, fenced: true },
    { id: 4, inControlledShutdown: false, fenced: false },
  ])
  const { tookMs } = timed(waitForOtherBrokers(parts))
  await clock.advance(100)
  assert.equal(tookMs(), null)
  state.brokers = [{ ...leaving, fenced: true }]
  await clock.advance(10)
  assert.equal(tookMs(), 110)
})

test('a stopping controller does not wait without a quorum, and not longer than the timeout', async () => {
  const leaving = { id: 2, inControlledShutdown: true, fenced: false }
  for (const [lost, tookMs] of [
    [{ hasController: false }, 0],
    [{ isQuorumGone: true }, 0],
    [{}, 2000],
  ] as const) {
    const { clock, state, parts, timed } = world([leaving])
    Object.assign(state, lost)
    const over = timed(waitForOtherBrokers(parts))
    await clock.advance(5000)
    assert.equal(over.tookMs(), tookMs)
    assert.equal(clock.timerCount, 0)
  }
})

const ACTIVE = { inControlledShutdown: false, fenced: false }
const STOPPING = { inControlledShutdown: true, fenced: false }
const FENCED = { inControlledShutdown: false, fenced: true }

/** Publishes these brokers, and returns what has happened to a producer, and to a member that waits in JoinGroup. */
function publish(isLeaving: boolean, states: readonly Omit<BrokerState, 'id'>[]) {
  const outcome = { producer: 'open', member: 'open' }
  const connection = (name: keyof typeof outcome, redirects: object[]) =>
    ({
      redirects: new Set(redirects),
      close: () => (outcome[name] = 'closed at once'),
      closeAfterResponses: () => (outcome[name] = 'closed after its responses'),
    }) as unknown as ServerConnection
  const closeListeners = async (kind: string, end?: (one: ServerConnection) => void) => {
    assert.equal(kind, 'broker')
    for (const one of [connection('producer', []), connection('member', [{}])]) end!(one)
  }
  const brokers = new Map(states.map((state, id) => [id, state]))
  const image = { cluster: { brokers, broker: (id: number) => brokers.get(id) } } as unknown as MetadataImage
  closeWithoutLeaders({ closeListeners }, () => isLeaving).onMetadata({} as MetadataDelta, image)
  return outcome
}

test('when no broker is left to lead, a stopping broker answers producers, but not the members of groups', () => {
  const outcome = publish(true, [STOPPING, STOPPING, FENCED])
  assert.deepEqual(outcome, { producer: 'closed after its responses', member: 'closed at once' })
})

test('a stopping broker keeps its clients while it can send them to another broker', () => {
  assert.deepEqual(publish(true, [STOPPING, ACTIVE]), { producer: 'open', member: 'open' })
})

test('a fenced broker that does not stop keeps its listeners', () => {
  assert.deepEqual(publish(false, [FENCED]), { producer: 'open', member: 'open' })
})
