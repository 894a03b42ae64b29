/** Makes sure that a mirror reads only the cluster that it began with. */

import type { Client } from '../../kafka-client/client.js'
import {
  type ClusterIdentity,
  compareClusters,
  findOtherCluster,
  nameOtherCluster,
  reachOneCluster,
  readIdentity,
} from '../../kafka-client/cluster-identity.js'
import { Failure, isOutage, Status, usage } from '../../kafka-client/failure.js'
import type { MirrorSession } from './session.js'
import { listMirrors } from './status.js'
import type { MirrorState } from './target/state.js'
import { StateReader } from './target/state-log.js'
import type { MirrorJob } from './types.js'

/** What the state of a mirror tells about its source. The state must have an origin. */
export function sourceIdentityOf({ values, topics }: MirrorState): ClusterIdentity {
  const { clusterId, traits, startedMs } = values.origin!
  const topicIds = [...topics.values()].flatMap(({ sourceId }) => sourceId ?? [])
  return { clusterId, traits, topicIds, existedMs: startedMs }
}

export async function expectTwoClusters(source: Client, target: Client): Promise<void> {
  if (await reachOneCluster(source, target)) throw usage('the source and the target are the same cluster')
}

/** Identifies the source at the start of a job. Rejects if the mirror's state belongs to another source. */
export async function identifySource({ name, source }: MirrorJob, state: MirrorState | null): Promise<ClusterIdentity> {
  if (!state?.values.origin) return readIdentity(source.client)
  const known = sourceIdentityOf(state)
  const other = await findOtherCluster(source.client, known)
  if (other === null) return known
  throw new Failure(
    `mirror '${name}' follows cluster ${known.clusterId} (${state.values.origin.settings.source}), but this source is ` +
      `cluster ${nameOtherCluster(known, other)}. Give a second mirror its own --name`,
  )
}

/** Rejects, as for an outage, if another cluster has taken the address of the source. */
export async function expectSource({ job, target }: MirrorSession, seen?: ClusterIdentity): Promise<void> {
  const { client } = job.source
  const known = sourceIdentityOf(target.state)
  const other = await findOtherCluster(client, known, seen)
  if (other === null) return
  throw new Failure(
    `another cluster (${nameOtherCluster(known, other)}) answers at ${client.address}`,
    Status.UNREACHABLE,
  )
}

/**
 * Chooses the label with which a new mirror marks its schemas in the target, or undefined for the id of the source. A
 * mirror deletes the schemas with its label that its source lacks, so two sources with one id need different labels.
 */
export async function chooseSchemaLabel(job: MirrorJob, source: ClusterIdentity): Promise<string | undefined> {
  let isIdTaken = false
  for (const name of await listMirrors(job.target)) {
    if (name === job.name) continue
    const state = await new StateReader(job.target, name).catchUp().catch(error => {
      if (isOutage(error) || !(error instanceof Failure)) throw error
    })
    const origin = state?.values.origin
    if (!state || !origin || origin.clusterId !== source.clusterId) continue
    const verdict = compareClusters(sourceIdentityOf(state), source)
    const hasSameAddress = origin.settings.source === job.settings.source
    if (verdict === 'same' || (verdict === 'unknown' && hasSameAddress)) return origin.schemaLabel
    isIdTaken = true
  }
  return isIdTaken ? `${source.clusterId}/${job.name}` : undefined
}
