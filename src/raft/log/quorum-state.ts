/**
 * The file `quorum-state` next to the metadata log: one line of JSON with the epoch, the leader and the vote of this
 * node. Version 0 belongs to kraft.version 0, version 1 to kraft.version 1.
 */
import { ZERO_UUID } from '#protocol/schema.js'
import type { Disk } from '#storage/disk.js'
import { replicaKey, type VoterSet } from '../../metadata/voters.js'
import type { ElectionState } from '../machine/log-queries.js'

export const quorumStateName = 'quorum-state'

/** A file of the metadata log is unusable. The message names the file and the remedy. */
export class MetadataStartError extends Error {
  override readonly name = 'MetadataStartError'
}

/** The content of the file, byte for byte as Kafka writes it. */
export function encodeQuorumState(state: ElectionState, kraftVersion: number, voters: VoterSet): string {
  const { leaderId, epoch: leaderEpoch, voted } = state
  const votedId = voted?.id ?? -1
  if (kraftVersion > 0) {
    const votedDirectoryId = voted?.directoryId ?? ZERO_UUID
    return JSON.stringify({ leaderId, leaderEpoch, votedId, votedDirectoryId, data_version: 1 })
  }
  const currentVoters = voters.map(voter => ({ voterId: voter.key.id }))
  return JSON.stringify({
    clusterId: '',
    leaderId,
    leaderEpoch,
    votedId,
    appliedOffset: 0,
    currentVoters,
    data_version: 0,
  })
}

/** Reads the file; null if it is missing. Throws MetadataStartError if it is invalid. */
export function readQuorumState(disk: Disk, directory: string): ElectionState | null {
  const path = `${directory}/${quorumStateName}`
  if (!disk.exists(path)) return null

  const text = disk.readFile(path).toString('utf8')
  const refuse = (what: string): MetadataStartError =>
    new MetadataStartError(
      `${path}: ${what}. The file contains the vote of this node, which must not be lost. Restore it from a backup. Delete ` +
        'it only if this node is the only voter, or if you stop all voters and delete it on each of them.',
    )

  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    throw refuse(`'${text.slice(0, 80)}' is not JSON`)
  }
  if (typeof value !== 'object' || value === null) throw refuse('it is not a JSON object')

  const fields = value as Record<string, unknown>
  const version = fields.data_version
  if (version !== 0 && version !== 1)
    throw refuse(`unknown data_version ${JSON.stringify(version)}; supported are 0 and 1`)

  const integer = (name: string, least: number): number => {
    const field = fields[name]
    if (!Number.isInteger(field) || (field as number) < least || (field as number) > 0x7fffffff) {
      throw refuse(`invalid ${name}: ${JSON.stringify(field)}`)
    }
    return field as number
  }

  const epoch = integer('leaderEpoch', 0)
  const leaderId = integer('leaderId', -1)
  const votedId = integer('votedId', -1)
  const directoryId = version === 1 ? fields.votedDirectoryId : ZERO_UUID
  if (typeof directoryId !== 'string' || !/^[A-Za-z0-9_-]{22}$/.test(directoryId)) {
    throw refuse(`invalid votedDirectoryId: ${JSON.stringify(directoryId)}`)
  }
  return { epoch, leaderId, voted: votedId === -1 ? null : replicaKey(votedId, directoryId) }
}
