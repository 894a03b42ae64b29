import assert from 'node:assert/strict'
import type {
  CommitCommand,
  GroupCommand,
  GroupOperation,
  GroupResponses,
} from '#src/coordinator/group/group-commands.js'
import type { GroupConfig } from '#src/coordinator/group/group-config.js'
import { GroupMachine } from '#src/coordinator/group/group-machine.js'
import type { GroupEffect } from '#src/coordinator/group/group-turn.js'
import { decodeGroupRecord, type GroupRecord } from '#src/coordinator/group/records.js'
import type { StreamsGroup } from '#src/coordinator/group/streams/group.js'
import { heartbeat } from '#src/coordinator/group/streams/heartbeat.js'
import { type HeartbeatRequest, requestError } from '#src/coordinator/group/streams/request.js'
import { streamsRules } from '#src/coordinator/group/streams/rules.js'
import { listTasks } from '#src/coordinator/group/streams/tasks.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
import type { Ticket } from '#src/runtime/machine.js'
import { internal, joining, subtopology } from '../../../../support/streams-topologies.js'
import { TestCluster } from '../test-cluster.js'

export const STATEFUL = [subtopology('0', ['in'], { stateChangelogTopics: [internal('log')] })]

const UNCHANGED = {
  ...{ groupId: 'app', endpointInformationEpoch: 0, rebalanceTimeoutMs: -1, shutdownApplication: false },
  ...{ instanceId: null, rackId: null, topology: null, processId: null, userEndpoint: null, clientTags: null },
  ...{ activeTasks: null, standbyTasks: null, warmupTasks: null, taskOffsets: null, taskEndOffsets: null },
}

/** Has the topics of STATEFUL with four partitions, and assigns at once. The options are `group.streams.*`. */
export function streamsCluster(options: Readonly<Record<string, string | number>> = {}): TestCluster {
  const all = Object.entries({ 'initial.rebalance.delay.ms': 0, 'assignment.interval.ms': 0, ...options })
  const cluster = new TestCluster(Object.fromEntries(all.map(([name, value]) => [`group.streams.${name}`, value])))
  for (const name of ['in', 'log']) cluster.setTopic(name, 4)
  return cluster
}

/** A group machine with its log, for the group 'app'. Refused requests throw their ApiError. */
export class StreamsShard {
  readonly cluster: TestCluster
  readonly budget: StateBudget
  readonly machine: GroupMachine
  readonly batches: (readonly GroupRecord[])[] = []
  readonly client = { clientId: 'test', clientHost: '/host', apiVersion: 1, connectionId: 1 }
  #now = 0

  constructor(cluster = streamsCluster(), log: readonly GroupRecord[] = [], bytesMax = Infinity) {
    this.cluster = cluster
    this.budget = new StateBudget(bytesMax)
    const config = { offsetsRetentionCheckIntervalMs: 600_000 } as GroupConfig
    this.machine = new GroupMachine(config, { batchBytesMax: 1e6 }, this.budget.open(), cluster.view)
    this.#perform([{ type: 'append', records: log, atomic: true }])
    this.#perform(this.machine.step({ type: 'loaded', wallTimeMs: this.#wallTimeMs }, 0))
  }

  get group(): StreamsGroup {
    return this.machine.groups.get('app') as StreamsGroup
  }

  get #wallTimeMs(): number {
    return 1.75e12 + this.#now
  }

  reloaded(): StreamsShard {
    return new StreamsShard(this.cluster, this.batches.flat())
  }

  advance(ms: number): void {
    this.#now += ms
    while (this.machine.deadline <= this.#now) {
      this.#perform(this.machine.step({ type: 'tick', wallTimeMs: this.#wallTimeMs }, this.#now))
    }
  }

  command(command: GroupCommand) {
    const event = { type: 'command', ticket: 1 as Ticket, command, wallTimeMs: this.#wallTimeMs } as const
    return this.#perform(this.machine.step(event, this.#now))
  }

  run<Result>(operation: GroupOperation<Result>): Result {
    const outcome = this.command({ type: 'run', operation }) as GroupResponses['run']
    if ('error' in outcome) throw outcome.error
    return outcome.result as Result
  }

  /** By default with the member's current epoch. */
  beat(memberId: string, fields: object = {}) {
    const memberEpoch = this.group?.members.get(memberId)?.current?.epoch ?? 1
    const request: HeartbeatRequest = { ...UNCHANGED, memberId, memberEpoch, ...fields }
    const error = requestError(request)
    if (error !== null) throw error
    return this.run(turn => heartbeat(turn, request, this.client)).response
  }

  join(memberId: string, fields: object = {}) {
    return this.beat(memberId, { ...joining(STATEFUL), processId: memberId, ...fields })
  }

  /** A heartbeat that reports the assigned tasks. */
  confirm(memberId: string) {
    return this.beat(memberId, listTasks(this.group.members.get(memberId)!.current.assigned))
  }

  settle(): void {
    for (let round = 0; round < 5; round++) for (const memberId of this.group.members.keys()) this.confirm(memberId)
    assert.equal(this.group.state, 'Stable')
  }

  activeOf(memberId: string): number[] {
    return [...(this.group.members.get(memberId)!.current.assigned.active.get('0') ?? [])]
  }

  commitError(memberId: string, generationId: number, partition: number, more: object = {}): number {
    const command = { type: 'commit', memberId, generationId, groupInstanceId: null, knowsMemberEpochs: true, ...more }
    const verdict = this.run(turn => streamsRules.admitCommit(turn, this.group, command as CommitCommand))
    return typeof verdict === 'number' ? verdict : verdict('in', '', partition)
  }

  #perform(effects: readonly GroupEffect[]) {
    for (const effect of effects) {
      if (effect.type !== 'append') continue
      this.batches.push(effect.records)
      for (const { key, value } of effect.isReplayed ? [] : effect.records) {
        this.machine.replay(decodeGroupRecord(key, value)!, { offset: this.batches.length, producerId: -1 })
      }
    }
    return effects.find(effect => effect.type === 'response')?.response
  }
}
