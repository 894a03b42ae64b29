/**
 * Runs in which the features meet: tiered storage, several directories, moves between them, automatic balancing, queued
 * disks, transactions and the stall drill. They have few partitions and slow clients, so that they cost no more than
 * other runs.
 */
import { drawBalance } from './balance-plan.js'
import { drawIo } from './io-plan.js'
import type { Plan, Wanted } from './plan.js'

/** The remainders of the seeds that are combined by default, divided by 16. */
const COMBINED_SEEDS = [2, 3, 7, 11]
/** The only node besides the three voters. It goes during the faults, and is filled when it returns. */
const LAST_NODE = 4
/** Options that save requests. */
const OPTIONS = Object.entries({
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'remote.log.manager.task.interval.ms': '1000',
  'metadata.max.idle.interval.ms': '0',
  'replica.fetch.wait.max.ms': '1000',
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '1000',
  'auto.balance.node.timeout.ms': '1000',
  'auto.balance.parallel.moves': '10',
})

/** A choice by hand that rules out one of the features leaves each seed with its separate plan. */
export function isCombined(seed: number, wanted: Wanted): boolean {
  const { nodes, directories, transactions, groups, io, drill, balance, tiered } = wanted
  if (balance !== null) return balance && tiered === true
  const hasCluster = (nodes ?? 3) === 3 && directories !== 1 && io !== 'no' && io !== 'inline'
  const hasFeatures = ![transactions, drill, tiered].includes(false) && !groups?.length
  return hasCluster && hasFeatures && COMBINED_SEEDS.includes(seed % 16)
}

/** The choices for a plan with all features except for balancing, which `combine` adds. */
export function combinedChoices(seed: number, wanted: Wanted): Wanted {
  return {
    ...wanted,
    nodes: 3,
    directories: wanted.directories ?? (seed % 5 === 0 ? 3 : 2),
    transactions: wanted.transactions ?? true,
    groups: [],
    balance: false,
    isSmall: true,
    tiered: true,
  }
}

export function combine(seed: number, plan: Plan, wanted: Wanted): Plan {
  const { name: topic, partitions, replicationFactor } = plan.topics[0]!
  const drawn = drawBalance(seed)
  const lateNodes = drawn.lateNodes.filter(id => id <= LAST_NODE)
  const balance = { ...drawn, topic, partitions, replicationFactor, lastNode: LAST_NODE, lateNodes, isBrief: true }
  const options = new Map([...plan.options, ...balance.options, ...OPTIONS])
  options.delete('controller.quorum.auto.join.enable')
  const io = drawIo(seed, LAST_NODE, wanted.io, wanted.drill ?? true)
  const queuedAt = wanted.io === 'mixed' ? seed % plan.nodes : -1
  return {
    ...plan,
    balance,
    options,
    initialVoters: null,
    safetyMs: Math.min(plan.safetyMs, 12_000),
    // The node that goes for good is the one lost disk of these runs.
    faults: new Map([...plan.faults].filter(([fault]) => fault !== 'replace a disk')),
    io: io && { ...io, nodes: io.nodes.map((node, at) => (at === queuedAt ? { ...node, mode: 'queued' } : node)) },
    // Each partition keeps its first producer.
    producers: plan.producers
      .filter((one, at, all) => all[at - 1]?.topic !== one.topic || all[at - 1]?.partition !== one.partition)
      .map(one => ({ ...one, pauseMs: 1500, inFlightMax: Math.min(one.inFlightMax, 2) })),
    // The usual administrator would never let the balancer move.
    hasAdmin: false,
  }
}
