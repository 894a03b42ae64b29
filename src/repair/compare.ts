import type { Answer } from '#protocol/ottla/peer-tag.js'
import type { DigestedRange } from '#storage/integrity/examine.js'
import { findLineageId } from '../metadata/registration/integrity-feature.js'
import type { Partition } from '../replication/partition/partition.js'
import { isComparable } from './answers.js'
import { askPeer } from './ask-peer.js'
import type { SourceParts } from './sources.js'

/**
 * The result of comparing a range of this replica with the other in-sync replicas:
 *
 * - fine: no other replica contradicts this one, or at least one other replica agrees with it;
 * - wrong: another replica has records that this one lacks, or two others agree with each other but not with this one;
 * - undecided: every replica has different batches, so there is no majority;
 * - unanswered: none of the other replicas has answered.
 */
export type Verdict = 'fine' | 'wrong' | 'undecided' | 'unanswered'

/**
 * Checks whether the other in-sync replicas have the same batches as we do in a range of offsets, by comparing digests.
 * Our batches must have passed the local checks. Usually we need to ask only one replica.
 */
export async function compareRange(parts: SourceParts, partition: Partition, own: DigestedRange): Promise<Verdict> {
  const { nodeId, peers, image } = parts
  const { fromOffset, toOffset } = own
  const place = { topicId: partition.topic.id, partition: partition.index, leaderEpoch: partition.leaderEpoch }
  const question = { action: 'digest', ...place, fromOffset, toOffset }
  const others = partition.isr.filter(id => id !== nodeId && findLineageId(image()?.cluster.broker(id)) !== null)
  // Ask the replica with the next higher node id first. With three replicas, 1 asks 2, 2 asks 3, and 3 asks 1, so every
  // pair is compared.
  const dissenters: Answer[] = []
  const silent = new Set<number>()
  for (const id of [...others.filter(id => id > nodeId).sort(), ...others.filter(id => id < nodeId).sort()]) {
    if (!isComparable(partition, question, nodeId)) return 'fine'
    const theirs = await askPeer(peers, id, question, () => silent.add(id))
    if (theirs?.kind !== 'intact' || !isComparable(partition, question, nodeId)) continue
    const isWhole = theirs.nextOffset === toOffset
    const isSame = isWhole && theirs.digest === own.digest
    // If the range has no gaps, one replica with the same digest is enough. If it has gaps, ask all replicas, because
    // the matching replica may lack the same records as we do.
    if (isSame && own.offsetCount === toOffset - fromOffset) return 'fine'
    if (theirs.offsetCount > own.offsetCount && theirs.offsetCount === theirs.nextOffset - fromOffset) return 'wrong'
    if (isSame || !isWhole || theirs.offsetCount < own.offsetCount) continue
    if (dissenters.some(({ digest }) => digest === theirs.digest)) return 'wrong'
    dissenters.push(theirs)
  }
  if (others.length === 0) return 'fine'
  return silent.size === others.length ? 'unanswered' : dissenters.length === others.length ? 'undecided' : 'fine'
}
