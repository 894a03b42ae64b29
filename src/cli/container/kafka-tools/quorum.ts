/** kafka-metadata-quorum describe. */
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { endpointText } from '../../../kafka-client/admin/controllers.js'
import { parseQuorum, QUORUM_REQUEST } from '../../../kafka-client/admin/quorum.js'
import type { Client } from '../../../kafka-client/client.js'
import { usage } from '../../../kafka-client/failure.js'
import { printable } from '../../../runtime/text.js'
import { describeCluster } from './cluster.js'
import { aligned, type Tool } from './tool.js'

type Quorum = ReturnType<typeof parseQuorum>

const LABEL_WIDTH = 24

export const kafkaMetadataQuorum: Tool = {
  options: { flags: ['status', 'replication', 'human-readable'], values: ['bootstrap-controller'] },
  supported: 'describe --status and describe --replication',
  instead: 'ottla cluster quorum',
  taskOf: args => {
    args.expectOperands('describe')
    const isStatus = args.action('status', 'replication') === 'status'
    if (isStatus && args.has('human-readable')) throw usage('--human-readable needs --replication')
    const run = async (client: Client): Promise<string[]> => {
      const quorum = await client.retrying(async () => parseQuorum(await client.toAny(DescribeQuorum, QUORUM_REQUEST)))
      if (!isStatus) return replicationLines(quorum, args.has('human-readable'))
      return statusLines(quorum, (await describeCluster(client, args)).clusterId)
    }
    return { run }
  },
}

function statusLines({ leader, epoch, highWatermark, end, time, replicas }: Quorum, clusterId: string): string[] {
  const voters = replicas.filter(({ member }) => member.isVoter)
  const last = voters.reduce((found, voter) => (voter.logEndOffset < found.logEndOffset ? voter : found))
  const lagMs = last.lastCaughtUpTimestamp < 0 ? -1 : Math.max(time - last.lastCaughtUpTimestamp, 0)
  const status = {
    ClusterId: clusterId,
    LeaderId: leader,
    LeaderEpoch: epoch,
    HighWatermark: highWatermark,
    MaxFollowerLag: end - last.logEndOffset,
    MaxFollowerLagTimeMs: last.isLeader ? 0 : lagMs,
    CurrentVoters: listOf(voters),
    CurrentObservers: listOf(replicas.filter(({ member }) => !member.isVoter)),
  }
  return Object.entries(status).map(([label, value]) => printable(`${`${label}:`.padEnd(LABEL_WIDTH)}${value}`))
}

function listOf(replicas: Quorum['replicas']): string {
  const entries = replicas.map(({ member: { node, directoryId, endpoints } }) => [
    `"id": ${node}`,
    ...(directoryId === null ? [] : [`"directoryId": "${directoryId}"`]),
    ...(endpoints.length === 0 ? [] : [`"endpoints": [${endpoints.map(one => `"${endpointText(one)}"`).join(', ')}]`]),
  ])
  return `[${entries.map(fields => `{${fields.join(', ')}}`).join(', ')}]`
}

function replicationLines({ end, time, replicas }: Quorum, isRelative: boolean): string[] {
  const timeOf = (ms: number) => (isRelative && ms >= 0 ? `${Math.max(time - ms, 0)} ms ago` : ms)
  const rows = replicas
    .toSorted((left, right) => Number(right.isLeader) - Number(left.isLeader))
    .map(({ member, isLeader, logEndOffset, lastFetchTimestamp, lastCaughtUpTimestamp }) => [
      member.node,
      member.directoryId ?? ZERO_UUID,
      logEndOffset,
      end - logEndOffset,
      timeOf(lastFetchTimestamp),
      timeOf(lastCaughtUpTimestamp),
      isLeader ? 'Leader' : member.isVoter ? 'Follower' : 'Observer',
    ])
  const titles = 'NodeId DirectoryId LogEndOffset Lag LastFetchTimestamp LastCaughtUpTimestamp Status'.split(' ')
  return aligned([titles, ...rows], [], '\t').map(line => `${line}\t`)
}
