/** Manages a command's throttles and its claim, a marker that lets one command at a time move replicas. */

import { ErrorCode } from '#protocol/errors.js'
import { allFinished } from '../../base/concurrency.js'
import { groupBy, unique } from '../../base/lists.js'
import { type ConfigMap, EMPTY_CONFIG } from '../../config/layers.js'
import { registeredBrokers } from '../../kafka-client/admin/registrations.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, hasCode } from '../../kafka-client/failure.js'
import { nameOf, type TopicPartition, topicNames } from '../../kafka-client/partitions.js'
import {
  claimChanges,
  claimOf,
  claimValue,
  isUsersRate,
  LIST_OPTIONS,
  listChanges,
  RATE_OPTIONS,
  rateChanges,
  type ThrottledMove,
  throttledPartitions,
  unlistChanges,
} from '../../planner/throttles.js'
import { createNodeRandom } from '../../runtime/node/random.js'
import { nodesText } from '../../runtime/text.js'
import { isReassigning } from './move-state.js'
import { readOptions, settleOptions } from './options.js'
import { readLayout, startSurvey } from './read-layout.js'

const DENIALS = [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.TOPIC_AUTHORIZATION_FAILED]

type Note = (sentence: string) => void

export class Claim {
  readonly #client: Client
  readonly #bytesPerSecond: number | null
  readonly #note: Note
  readonly #value = claimValue(createNodeRandom().below(1e9))
  /** The name of the cluster option that holds our claim. Undefined without permission or an unused option. */
  #option: string | undefined
  #cluster: ConfigMap = EMPTY_CONFIG
  readonly #limited = new Set<number>()
  /** The throttled partitions of each topic, joined into a string to detect changes. */
  #listed = new Map<string, string>()
  #inherited: ReadonlySet<string> = new Set()

  constructor(client: Client, bytesPerSecond: number | null, note: Note) {
    this.#client = client
    this.#bytesPerSecond = bytesPerSecond
    this.#note = note
  }

  /** Writes the claim, and adopts the throttles of an earlier command. That command stops if it still runs. */
  async take(): Promise<void> {
    await this.#ifAllowed(async () => {
      await settleClaim(this.#client, this.#value)
      this.#cluster = await clusterRates(this.#client)
      this.#option = RATE_OPTIONS.find(name => !isUsersRate(this.#cluster.get(name)))
      const left = [...(await throttledByTopic(this.#client))]
      this.#listed = new Map(left.map(([topic]) => [topic, 'unknown']))
      this.#inherited = new Set(left.flatMap(([topic, all]) => all.map(partition => nameOf({ topic, partition }))))
    })
  }

  /** Whether an earlier command has throttled the move of this partition. */
  hasInherited(move: ThrottledMove): boolean {
    return this.#inherited.has(nameOf(move))
  }

  async check(): Promise<'held' | 'cancelled' | 'replaced'> {
    if (this.#option === undefined) return 'held'
    const cluster = await clusterRates(this.#client)
    const claim = claimOf(cluster)
    if (claim !== null) return claim === this.#value ? 'held' : 'replaced'
    if (!isUsersRate(cluster.get(this.#option))) return 'cancelled'
    await this.take()
    return 'held'
  }

  /** Throttles exactly these moves. `nodes` lists the running nodes, which get the rate limit. */
  async throttle(nodes: readonly number[], moves: readonly ThrottledMove[]): Promise<void> {
    if (moves.length > 0) await this.limit(nodes)
    const wanted = groupBy(moves, ({ topic }) => topic)
    const listed = new Map([...wanted].map(([topic, some]) => [topic, some.map(nameOf).join()]))
    const all = unique([...listed.keys(), ...this.#listed.keys()])
    const changed = all.filter(topic => listed.get(topic) !== this.#listed.get(topic))
    // Invalidate the cached lists first, so that the next call retries these topics if this change fails.
    for (const topic of changed) this.#listed.set(topic, 'unknown')
    await this.#ifAllowed(() => settleLists(this.#client, changed, wanted))
    this.#listed = listed
  }

  /** Sets the throttle rate on any of the nodes that lack it. */
  async limit(nodes: readonly number[]): Promise<void> {
    const missing = nodes.filter(id => !this.#limited.has(id))
    if (missing.length === 0) return
    await this.#ifAllowed(async () => {
      const { settled, overridden } = await settleRates(this.#client, missing, this.#cluster, this.#bytesPerSecond)
      for (const id of settled) this.#limited.add(id)
      if (overridden.length === 0) return
      const rates = 'A throttle that was set by hand stays in force'
      this.#note(`${rates} on ${nodesText(overridden)}. To see it: ottla configs list --broker ${overridden[0]}`)
    })
  }

  async release(): Promise<void> {
    await this.#ifAllowed(async () => {
      const reached = await removeThrottles(this.#client)
      if (this.#bytesPerSecond !== null) noteUnreached([...this.#limited], reached, this.#note)
    })
  }

  /** Runs `work`, which changes options. Ignores authorization errors if the user asked for no throttle. */
  async #ifAllowed(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (!hasCode(error, ...DENIALS)) throw error
      if (this.#bytesPerSecond === null) return
      throw new Failure(`${(error as Error).message} A throttle needs AlterConfigs; --throttle none does without.`)
    }
  }
}

/** Whether a command is moving replicas, or was interrupted while it did. */
export async function isClaimed(client: Client): Promise<boolean> {
  return claimOf((await clusterRates(client).catch(unlessDenied)) ?? EMPTY_CONFIG) !== null
}

/** Ignores an authorization error, and rethrows any other. */
export function unlessDenied(error: unknown): undefined {
  if (!hasCode(error, ...DENIALS)) throw error
}

/** Writes the claim to the cluster. Null removes it, which makes a running command stop. */
export function settleClaim(client: Client, claim: string | null): Promise<void> {
  return settleOptions(client, 'cluster', [''], RATE_OPTIONS, own => claimChanges(own, claim))
}

/** Removes the throttles set by commands, then the claim. Returns the nodes that responded. */
export async function removeThrottles(client: Client): Promise<number[]> {
  await settleLists(client, [...(await throttledByTopic(client)).keys()], new Map())
  const settled = await removeRates(client)
  await settleClaim(client, null)
  return settled
}

/**
 * Removes the throttles that commands have set for these moves, which have just been cancelled. The rates and the claim
 * go with the last throttled move. A command that still runs then stops, as it does when any of its moves is cancelled.
 */
export async function releaseThrottlesOf(client: Client, ended: readonly TopicPartition[], note: Note): Promise<void> {
  const throttled = await throttledByTopic(client)
  const isThrottled = ({ topic, partition }: TopicPartition) => throttled.get(topic)?.includes(partition) === true
  const released = groupBy(ended.filter(isThrottled), ({ topic }) => topic)
  if (released.size === 0) return

  // Moves between directories are in no list, and need only the rates.
  const endedNames = new Set(ended.map(nameOf))
  const areRatesNeeded = (await readLayout(client)).partitions.some(
    one =>
      one.stored.some(({ isFuture }) => isFuture) ||
      (isReassigning(one) && isThrottled(one) && !endedNames.has(nameOf(one))),
  )
  if (!areRatesNeeded) return endCommand(client, note)
  await settleOptions(client, 'topic', [...released.keys()], LIST_OPTIONS, (own, topic) =>
    unlistChanges('command', own, new Set(released.get(topic)!.map(({ partition }) => partition))),
  )
}

/** Removes the throttles of a command whose moves were cancelled, and names the nodes that could not be reached. */
export async function endCommand(client: Client, note: Note): Promise<void> {
  const reached = await removeThrottles(client)
  const registered = (await registeredBrokers(client)).map(({ brokerId }) => brokerId)
  noteUnreached(registered, reached, note)
}

function noteUnreached(nodes: readonly number[], reached: readonly number[], note: Note): void {
  const unreached = nodes.filter(id => !reached.includes(id))
  if (unreached.length === 0) return
  note(
    `Cannot reach ${nodesText(unreached)}, so the controller removes any throttle there. ` +
      'If the controllers run Apache Kafka, run this later instead: ottla cluster cancel',
  )
}

/** Removes the throttle rates set by commands from all running nodes. Returns the nodes that responded. */
export async function removeRates(client: Client): Promise<number[]> {
  const nodes = (await client.metadata([])).brokers.map(({ nodeId }) => nodeId)
  return (await settleRates(client, nodes, EMPTY_CONFIG, null)).settled
}

async function clusterRates(client: Client): Promise<ConfigMap> {
  return (await readOptions(client, 'cluster', [''], RATE_OPTIONS)).get('')!.own
}

async function throttledByTopic(client: Client): Promise<Map<string, number[]>> {
  const options = await readOptions(client, 'topic', await topicNames(client), LIST_OPTIONS)
  const all = [...options].map(([topic, { own }]): [string, number[]] => [
    topic,
    [...throttledPartitions('command', own)],
  ])
  return new Map(all.filter(([, partitions]) => partitions.length > 0))
}

function settleLists(client: Client, topics: readonly string[], moves: ReadonlyMap<string, readonly ThrottledMove[]>) {
  const changesOf = (own: ConfigMap, topic: string) => listChanges('command', own, moves.get(topic) ?? [])
  return settleOptions(client, 'topic', topics, LIST_OPTIONS, changesOf)
}

/** Sets or removes the throttle rate. Returns the nodes that responded, and those with a user-set rate. */
async function settleRates(client: Client, nodes: readonly number[], cluster: ConfigMap, rate: number | null) {
  const survey = startSurvey(client)
  const settled: number[] = []
  const overridden = new Set<number>()
  await allFinished(
    nodes.map(async id => {
      const work = settleOptions(client, 'node', [String(id)], RATE_OPTIONS, node => {
        const changes = rateChanges('command', { node, cluster }, rate)
        const isUsers = (name: string) => isUsersRate(node.get(name) ?? cluster.get(name))
        if (changes.length === 0 && RATE_OPTIONS.some(isUsers)) overridden.add(id)
        return changes
      })
      if ((await survey.wait(work, `Node ${id} does not respond.`)) !== null) settled.push(id)
    }),
  )
  return { settled, overridden: nodes.filter(id => overridden.has(id)) }
}
