import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { brokerHandlers } from '#src/handlers/broker.js'
import { controllerHandlers } from '#src/handlers/controller.js'
import { auditedApis } from '#src/request/audit/audited-apis.js'

const READING = /^(Describe|List)|Describe$|^(ApiVersions|OffsetFetch|OffsetForLeaderEpoch)$/
/** These APIs may create topics automatically. The controller audits that as CreateTopics. */
const CREATING = 'Metadata FindCoordinator StreamsGroupHeartbeat'
const OF_APPLICATIONS = `Produce Fetch ShareFetch ShareAcknowledge SaslHandshake SaslAuthenticate JoinGroup SyncGroup Heartbeat
  ConsumerGroupHeartbeat ShareGroupHeartbeat StreamsGroupTopologyDescriptionUpdate AddPartitionsToTxn AddOffsetsToTxn
  TxnOffsetCommit EndTxn GetTelemetrySubscriptions PushTelemetry`
const OF_NODES = `Envelope Vote BeginQuorumEpoch EndQuorumEpoch FetchSnapshot UpdateRaftVoter BrokerRegistration BrokerHeartbeat
  ControllerRegistration AlterPartition AllocateProducerIds AssignReplicasToDirs InitializeShareGroupState
  ReadShareGroupState ReadShareGroupStateSummary WriteShareGroupState DeleteShareGroupState`

test('every API is either audited and in the manual, or known not to be administrative', () => {
  const exempt = [CREATING, OF_APPLICATIONS, OF_NODES].join(' ').split(/\s+/)
  const manual = readFileSync('docs/operate/acls.md', 'utf8')
  const audited = auditedApis()
  for (const { api } of [...brokerHandlers, ...controllerHandlers]) {
    const isExempt = READING.test(api.name) || exempt.includes(api.name)
    assert.equal(audited.has(api.key), !isExempt, `classify ${api.name} here or in src/request/audit/audited-apis.ts`)
    assert.equal(manual.includes(`\`${api.name}\``), !isExempt, `${api.name} in the manual`)
  }
})
