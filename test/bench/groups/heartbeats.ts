/** The CPU time that the members of stable consumer groups cost. */

import { setTimeout as sleep } from 'node:timers/promises'
import { times } from '../../compat/assignors/cases.js'
import type { Running } from '../brokers.js'
import { awaitMembers, closeAll, isStable, Member, pauseAll, startEvenly } from './member.js'
import { connectToCoordinator, createTopic } from './requests.js'
import type { Prepared } from './turns.js'

const GROUPS = 100
const GROUP_SIZE = 100
/** Fewer than members, to stay below usual limits for open files. */
const CONNECTIONS = 1000
const JOIN_PERIOD_MS = 2000
const RUN_IN_MS = 500

/** Measures the percentage of one core. */
export async function prepareHeartbeats(broker: Running): Promise<Prepared> {
  const topic = await createTopic(broker, 'heartbeats', GROUP_SIZE)
  const peers = await connectToCoordinator(broker, 'heartbeats-0', CONNECTIONS)
  const members = times(
    GROUPS * GROUP_SIZE,
    index =>
      new Member(peers[index % CONNECTIONS]!, { type: 'consumer', groupId: `heartbeats-${index % GROUPS}`, topic }),
  )
  const groups = times(GROUPS, group => members.filter((_, index) => index % GROUPS === group))
  const heartbeats = () => members.reduce((sum, member) => sum + member.heartbeats, 0)
  startEvenly(members, JOIN_PERIOD_MS)
  await awaitMembers('stable groups', () => groups.every(isStable))
  return {
    warmUp: () => pauseAll(members),
    async measure() {
      const { intervalMs } = members[0]!
      startEvenly(members, intervalMs)
      await sleep(RUN_IN_MS)
      const before = { cpu: broker.cpuSeconds(), heartbeats: heartbeats() }
      await sleep(intervalMs)
      // Per heartbeat, so that a broker gains nothing by responding late.
      const cpuMs = (1000 * (broker.cpuSeconds() - before.cpu)) / (heartbeats() - before.heartbeats)
      await pauseAll(members)
      return (100 * cpuMs * members.length) / intervalMs
    },
    close: () => closeAll(members),
  }
}
