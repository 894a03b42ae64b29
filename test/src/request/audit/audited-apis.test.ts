import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { test } from 'node:test'
import { brokerHandlers } from '#src/handlers/broker.js'
import { controllerHandlers } from '#src/handlers/controller.js'
import { auditedApis } from '#src/request/audit/audited-apis.js'
import type { TaggedAction } from '#src/request/audit/request-audit.js'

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
  const manual = readFileSync('docs/operate/audit-log.md', 'utf8')
  const audited = auditedApis()
  for (const { api } of [...brokerHandlers, ...controllerHandlers]) {
    const isExempt = READING.test(api.name) || exempt.includes(api.name)
    assert.equal(audited.has(api.key), !isExempt, `classify ${api.name} here or in src/request/audit/audited-apis.ts`)
    assert.equal(manual.includes(`\`${api.name}\``), !isExempt, `${api.name} in the manual`)
  }
})

/** For each private tagged field: its actions in the audit log, or the reason why it has none. */
const PRIVATE_TAGS: Record<string, readonly TaggedAction[] | 'reads' | 'between nodes' | 'only refuses'> = {
  SCRUB_REQUEST_TAG: ['Scrub', 'GiveUpDamaged'],
  'write-copies.ts TAG': ['WriteCopies'],
  COPY_FENCE_TAG: 'only refuses',
  FOREIGN_NODES_TAG: 'reads',
  FOUNDING_TAG: 'reads',
  HEALTH_TAG: 'reads',
  LAST_EPOCH_TAG: 'reads',
  NO_EFFECT_TAG: 'reads',
  REPORT_TAG: 'reads',
  SCOPE_TAG: 'reads',
  SCRUB_STATUS_TAG: 'reads',
  SET_ASIDE_TAG: 'reads',
  TIER_TAG: 'reads',
  TRAFFIC_TAG: 'reads',
  UNCLEANABLE_TAG: 'reads',
  ANSWER_TAG: 'between nodes',
  DELETION_NOTES_TAG: 'between nodes',
  HAND_OVER_TAG: 'between nodes',
  HISTORY_TAG: 'between nodes',
  LOG_ENDS_TAG: 'between nodes',
  BUSY_TAG: 'between nodes',
  HEALTH_REPORT_TAG: 'between nodes',
  PROBE_ANSWER_TAG: 'between nodes',
  PROBE_TAG: 'between nodes',
  QUESTION_TAG: 'between nodes',
}

/** Finds the fields that a file defines with a helper, in a schema, or by number for a codec of its own. */
function findPrivateTags(path: string): string[] {
  const text = readFileSync(path, 'utf8')
  return [
    ...[...text.matchAll(/(?:(\w+) =\s+)?\bprivate(?:Message)?Tag[<(]/g)].map(([, name]) => name ?? path),
    ...[...text.matchAll(/\.tagged\(([A-Z]\w*|[\d_]{3,})/g)].map(([, tag]) => `${basename(path)} ${tag}`),
    ...[...text.matchAll(/(\w+_TAG) = [\d_]{3,}/g)].map(([, name]) => name!),
  ]
}

test('every private tagged field is either audited and in the manual, or known not to be administrative', () => {
  const found = ['protocol', 'src']
    .flatMap(folder => readdirSync(folder, { recursive: true }).map(name => `${folder}/${name}`))
    .filter(path => path.endsWith('.ts') && basename(path) !== 'private-tag.ts')
    .flatMap(path => [...new Set(findPrivateTags(path))])
  assert.deepEqual(found.sort(), Object.keys(PRIVATE_TAGS).sort())

  const manual = readFileSync('docs/operate/audit-log.md', 'utf8')
  for (const action of Object.values(PRIVATE_TAGS).filter(Array.isArray).flat()) {
    assert.ok(manual.includes(`\`${action}\``), `${action} in the manual`)
  }
})
