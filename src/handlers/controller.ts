/** The APIs of controller listeners. */

import { alterIncrementally, alterLegacy } from '../config/alter.js'
import type { ServicesOf } from '../request/api-table.js'
import { addRaftVoter } from './add-raft-voter.js'
import { allocateProducerIds } from './allocate-producer-ids.js'
import { alterClientQuotas } from './alter-client-quotas.js'
import { alterConfigs } from './alter-configs.js'
import { alterPartition } from './alter-partition.js'
import { alterPartitionReassignments } from './alter-partition-reassignments.js'
import { alterUserScramCredentials } from './alter-user-scram-credentials.js'
import { apiVersions } from './api-versions.js'
import { assignReplicasToDirs } from './assign-replicas-to-dirs.js'
import { beginQuorumEpoch } from './begin-quorum-epoch.js'
import { brokerHeartbeat } from './broker-heartbeat.js'
import { brokerRegistration } from './broker-registration.js'
import { controllerRegistration } from './controller-registration.js'
import { createAcls } from './create-acls.js'
import { createDelegationToken } from './create-delegation-token.js'
import { createPartitions } from './create-partitions.js'
import { createTopics } from './create-topics.js'
import { deleteAcls } from './delete-acls.js'
import { deleteTopics } from './delete-topics.js'
import { describeAcls } from './describe-acls.js'
import { describeCluster } from './describe-cluster.js'
import { describeConfigs } from './describe-configs.js'
import { describeDelegationToken } from './describe-delegation-token.js'
import { describeQuorum } from './describe-quorum.js'
import { describeUserScramCredentials } from './describe-user-scram-credentials.js'
import { electLeaders } from './elect-leaders.js'
import { endQuorumEpoch } from './end-quorum-epoch.js'
import { envelope } from './envelope.js'
import { expireDelegationToken } from './expire-delegation-token.js'
import { fetchMetadataLog } from './fetch-metadata-log.js'
import { fetchSnapshot } from './fetch-snapshot.js'
import { incrementalAlterConfigs } from './incremental-alter-configs.js'
import { listPartitionReassignments } from './list-partition-reassignments.js'
import { removeRaftVoter } from './remove-raft-voter.js'
import { renewDelegationToken } from './renew-delegation-token.js'
import { saslAuthenticate } from './sasl-authenticate.js'
import { saslHandshake } from './sasl-handshake.js'
import { withCheckedOptions } from './support/checked-options.js'
import { unregisterBroker } from './unregister-broker.js'
import { unregisterController } from './unregister-controller.js'
import { updateFeatures } from './update-features.js'
import { updateRaftVoter } from './update-raft-voter.js'
import { vote } from './vote.js'

export const controllerHandlers = [
  fetchMetadataLog,
  saslHandshake,
  saslAuthenticate,
  apiVersions,
  createTopics,
  deleteTopics,
  describeAcls,
  createAcls,
  deleteAcls,
  describeConfigs,
  withCheckedOptions(alterConfigs, alterLegacy),
  createPartitions,
  electLeaders,
  withCheckedOptions(incrementalAlterConfigs, alterIncrementally),
  alterPartitionReassignments,
  listPartitionReassignments,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
  describeDelegationToken,
  createDelegationToken,
  renewDelegationToken,
  expireDelegationToken,
  vote,
  beginQuorumEpoch,
  endQuorumEpoch,
  describeQuorum,
  alterPartition,
  updateFeatures,
  envelope,
  fetchSnapshot,
  describeCluster,
  brokerRegistration,
  brokerHeartbeat,
  unregisterBroker,
  allocateProducerIds,
  controllerRegistration,
  assignReplicasToDirs,
  addRaftVoter,
  removeRaftVoter,
  updateRaftVoter,
  unregisterController,
] as const

export type ControllerServices = ServicesOf<typeof controllerHandlers>
