import { withBarriers } from '../../ask/barriers.js'
import { ask, type Step } from '../../ask/step.js'
import {
  copiedAgainSteps,
  copyDisabledSteps,
  copyLagSteps,
  deleteRecordsSteps,
  expirySteps,
  quotaSteps,
  switchSteps,
} from './changes.js'
import { optionSteps } from './options.js'
import { combinedSteps, epochSteps, followerSteps, plainSteps, transactionSteps } from './reads.js'
import { shareGroupSteps } from './share-groups.js'
import { FOLLOWER, QUIET, repeatStep, Time, Topic, timeOf } from './topic.js'

const FEATURES = ['metadata', 'kraft', 'transaction', 'group', 'eligible.leader.replicas', 'share', 'streams']

function registerFollower(): Step[] {
  const registration = {
    brokerId: FOLLOWER,
    clusterId: '$cluster',
    incarnationId: 'AAAAAAAAAAAAAAAAAAACAA',
    // The broker stays fenced, so nobody connects to it.
    listeners: [{ name: 'PLAINTEXT', host: 'localhost', port: '$port', securityProtocol: 0 }],
    features: FEATURES.map(name => ({ name: `${name}.version`, minSupportedVersion: 0, maxSupportedVersion: 99 })),
    rack: null,
    logDirs: ['AAAAAAAAAAAAAAAAAAADAA'],
  }
  const save = { cluster: '/clusterId', port: '/brokers/0/port' }
  return [
    repeatStep(ask('DescribeCluster', 0, {}, { save }), '/brokers/0/brokerId', 1),
    repeatStep(
      ask('BrokerRegistration', 4, registration, { controller: true, ignore: ['brokerEpoch'] }),
      '/errorCode',
      0,
    ),
  ]
}

/** Reads both tiers of a topic on brokers that have just started. */
function reopened(topic: Topic): Step[] {
  const about = `${topic.name} after a start`
  const request = { isolationLevel: 1 }
  return [
    ...topic.find(),
    topic.untilCopied(),
    ...topic.offsets(about),
    ...topic.segments.map(({ base }) => topic.fetch(base + 1, { about, request })),
    topic.listOffsets(timeOf(topic.base(3) + 1), { about }),
    ...[0, 1, 3].map(epoch => topic.endOfEpoch(epoch)),
  ]
}

/** The steps before a restart of both brokers, those after it, and steps that only read the final state. */
export function script(): Readonly<Record<'first' | 'restarted' | 'final', Step[]>> {
  const plain = new Topic('plain')
  const epochs = new Topic('epochs')
  const transactions = new Topic('transactions')
  const trimmed = new Topic('trimmed')
  const bySize = new Topic('by-size')
  const switched = new Topic('switched')
  const kept = [plain, epochs, transactions, trimmed, bySize, switched]
  const first = [
    ...registerFollower(),
    ...optionSteps(),
    ...plainSteps(plain),
    ...epochSteps(epochs),
    ...combinedSteps(plain, epochs),
    ...followerSteps(new Topic('followed')),
    ...transactionSteps(transactions),
    ...shareGroupSteps(),
    ...deleteRecordsSteps(trimmed),
    ...expirySteps(bySize),
    ...copyLagSteps(),
    ...copyDisabledSteps(),
    ...switchSteps(switched),
    ...copiedAgainSteps(),
    ...quotaSteps(),
    QUIET,
  ]
  const restarted = [
    ...kept.flatMap(reopened),
    ...epochs.fillUntil(7),
    epochs.untilCopied(),
    ...epochs.keepLocalFrom(7),
    ...plain.alter({ 'retention.bytes': plain.bytesFrom(1) }),
    plain.untilOffset(Time.EARLIEST, plain.base(1)),
    QUIET,
  ]
  return { first: withBarriers(first), restarted: withBarriers(restarted), final: kept.flatMap(reopened) }
}
