import { requestCodec } from '#protocol/codec.js'
import { ErrorCode } from '#protocol/errors.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Reader } from '#protocol/reader.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'
import type { Peer } from '#src/peers/peer.js'
import type { SeededRandom } from '../support/random.js'
import { until } from '../support/wait.js'
import { CONVERSATIONS, type Scene } from './group-requests.js'
import { connectClient, TOPIC } from './steady-client.js'

const NUMBERS = [0, 1, 2, 4, 5, -1, -2, -3, 127, 2 ** 31 - 1, -(2 ** 31), Number.MAX_SAFE_INTEGER]
const TEXTS = ['', ' ', '__proto__', '(', 'a:b', '\u0000\n😀', 'x'.repeat(32_767), 'A'.repeat(22), TOPIC]
/** Conversations use the same few groups for this many rounds, so they meet what the earlier ones left. */
const ROUNDS_A_GROUP = 40
/** Enough for a success of each API. */
const COVERING_ROUNDS = 500

/**
 * Damaged frames rarely get past the checks of ids and epochs. So this client holds real conversations with groups, and
 * changes single values in its requests. Each request must get a response, and each API must succeed at least once.
 * Returns the failures.
 */
export async function fuzzGroups(port: number, random: SeededRandom, rounds: number): Promise<string[]> {
  const peer = await connectClient(port)
  const successes = new Map<string, number>()
  let last = ''
  async function ask<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    valid: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    const version = Math.max(api.versions.from, api.versions.to - random.below(2))
    const changed = random.below(3) === 0 ? (change(random, valid) as Encodable<Q>) : valid
    const request = isWellFormed(api, version, changed) ? changed : valid
    last = `${api.name} v${version} ${JSON.stringify(request).replace(/x{100,}/g, 'x…')}`
    const response = await peer.send(api, version, request)
    const isSuccess = !/[eE]rrorCode":[^0]/.test(JSON.stringify(response))
    successes.set(api.name, (successes.get(api.name) ?? 0) + Number(isSuccess))
    return response
  }
  try {
    const { topicId } = (await peer.send(Metadata, 12, { topics: [{ name: TOPIC }] })).topics[0]!
    await awaitCoordinator(peer, 0, 'group')
    await awaitCoordinator(peer, 2, `group:${topicId}:0`)
    const kinds = Object.keys(CONVERSATIONS)
    for (let round = 0; round < rounds; round++) {
      const kind = random.pick(kinds)
      const groupId = `${random.below(8) === 0 ? random.pick(kinds) : kind}${Math.floor(round / ROUNDS_A_GROUP)}`
      const scene: Scene = { random, topicName: TOPIC, topicId, groupId, memberId: `member${random.below(3)}`, ask }
      await CONVERSATIONS[kind]!(scene)
    }
  } catch (error) {
    return [`${String(error)} after ${last}`]
  } finally {
    peer.close()
  }
  console.log(`${rounds} conversations; successes: ${[...successes].map(entry => entry.join(' ')).join(', ')}`)
  if (rounds < COVERING_ROUNDS) return []
  return [...successes].filter(([, count]) => count === 0).map(([name]) => `${name} never succeeded`)
}

async function awaitCoordinator(peer: Peer, keyType: number, key: string): Promise<void> {
  const find = async () => (await peer.send(FindCoordinator, 6, { keyType, coordinatorKeys: [key] })).coordinators[0]!
  await awaitSuccess(`find the coordinator of ${key}`, find)
}

/** Resolves when a restarted broker has loaded its groups. */
export async function awaitGroups(port: number): Promise<void> {
  const peer = await connectClient(port)
  await awaitSuccess('list the groups', () => peer.send(ListGroups, 0, {})).finally(() => peer.close())
}

async function awaitSuccess(what: string, ask: () => Promise<{ readonly errorCode: number }>): Promise<void> {
  await until(ask, ({ errorCode }) => errorCode === ErrorCode.NONE, { what: `a way to ${what}`, pause: 20 })
}

/** A copy with one other value somewhere in it. */
function change(random: SeededRandom, value: unknown): unknown {
  if (typeof value === 'number') return random.pick([value - 1, value + 1, ...NUMBERS])
  if (typeof value === 'boolean') return !value
  if (typeof value === 'string' || value === null) return random.pick([null, random.uuid(), ...TEXTS])
  if (value instanceof Uint8Array) return random.bytes(random.below(100))
  if (Array.isArray(value)) {
    if (value.length === 0 || random.below(5) === 0) return random.pick([null, [], [...value, ...value]])
    const at = random.below(value.length)
    return value.map((item, index) => (index === at ? change(random, item) : item))
  }
  // A long wait is no error, and would only stop this client.
  const fields = Object.entries(value as object).filter(([name]) => name !== 'maxWaitMs')
  const nested = fields.filter(([, field]) => typeof field === 'object' && Object.keys(field ?? {}).length > 0)
  const [name, field] = random.pick(nested.length > 0 && random.below(2) === 0 ? nested : fields)
  return { ...(value as object), [name]: change(random, field) }
}

/** Whether all values fit the types of their fields. */
function isWellFormed<Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number, request: Encodable<Q>) {
  try {
    const writer = new Writer()
    requestCodec(api, version).write(writer, request)
    requestCodec(api, version).read(new Reader(writer.toBuffer()))
    return true
  } catch {
    return false
  }
}
