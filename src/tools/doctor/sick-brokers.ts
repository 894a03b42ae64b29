/** Reports the broker that the controller has demoted, and keeps that broker from delaying or misleading the doctor. */
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { groupBy, sortedBy } from '../../base/lists.js'
import type { ConfigLayers } from '../../broker/overridden-settings.js'
import { type BrokerOptionName, brokerOptions } from '../../config/options.js'
import { DEMOTION_REQUEST, describedDemotion, prevailingDemotion } from '../../kafka-client/admin/brokers.js'
import {
  DEMOTION_OPTION,
  type Demotion,
  describeEvidence,
  KAFKA_TIMEOUTS,
  parseDemotion,
  peersIn,
  SICK_TIMEOUT_OPTION,
} from '../../metadata/demotion.js'
import { type Address, addressText } from '../../runtime/host-addresses.js'
import { withTimeout } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { durationText, nodesText } from '../../runtime/text.js'
import { type VisitedBroker, visitBroker } from './advertised.js'
import type { Visit } from './client.js'
import { type BrokerLink, connect } from './connect.js'
import { type Finding, firstFew, newWarning, sentenceStart, subjectsOfNode } from './finding.js'

/** How long to wait for a broker that is known to be sick. A few full timeouts would use up the examination's time. */
export const SICK_WAIT_MS: Millis = 1000

/** Awaits the response of a demoted broker. Resolves with null if it fails or is late. */
export function awaitSickBroker<T>(response: Promise<T>): Promise<T | null> {
  return withTimeout(SICK_WAIT_MS, response).catch(() => null)
}

export function demotionKnownTo(brokers: readonly VisitedBroker[]): Demotion | null {
  const readable = brokers.flatMap(({ options }) => options ?? [])
  return prevailingDemotion(readable.map(options => parseDemotion(options.get(DEMOTION_OPTION))))
}

/** Connects to the bootstrap addresses. Gives up early on an address that may belong to a demoted broker. */
export function connectToAll(addresses: readonly Address[], visit: Visit): Promise<(BrokerLink | Finding)[]> {
  const attempts = addresses.map(address => connect(address, visit))
  if (attempts.length === 1) return Promise.all(attempts)

  return awaitAll(attempts, {
    async suspectsOf(link) {
      if ('problem' in link) return []
      const demotion = describedDemotion(await link.peer.send(DescribeConfigs, 1, DEMOTION_REQUEST))
      if (demotion === null) return []
      // The metadata omits the address of a fenced broker, so rule out the healthy ones.
      const healthy = link.metadata.brokers.filter(({ nodeId }) => nodeId !== demotion.brokerId).map(addressText)
      return addresses.flatMap((address, index) => (healthy.includes(addressText(address)) ? [] : index))
    },
    fallback: index =>
      newWarning('no-response', {
        problem: `${addressText(addresses[index]!)} does not respond within ${SICK_WAIT_MS} ms.`,
        fix: 'This may be the address of the sick node. Repair that node first.',
      }),
  })
}

/** Visits brokers, and gives up early on one that another reports as demoted. A failed visit has an `error`. */
export function visitAll(brokers: BrokerLink['metadata']['brokers'], bootstrap: BrokerLink, visit: Visit) {
  const unreached = (index: number) => ({
    nodeId: brokers[index]!.nodeId,
    link: null,
    options: null,
    findings: [],
    isSilent: true,
  })
  const attempts = brokers.map((broker, index) =>
    visitBroker(broker, bootstrap, visit).catch((error: Error) => ({ ...unreached(index), error })),
  )
  return awaitAll<VisitedBroker & { readonly error?: Error }>(attempts, {
    async suspectsOf(visited) {
      const demoted = demotionKnownTo([visited])?.brokerId
      return brokers.flatMap(({ nodeId }, index) => (nodeId === demoted ? index : []))
    },
    fallback: index => ({ ...unreached(index), error: new Error(`node ${brokers[index]!.nodeId} does not respond`) }),
  })
}

interface Suspicion<T> {
  /** The indexes of the attempts that, according to this result, wait for a sick broker. */
  suspectsOf(result: T): Promise<readonly number[]>
  /** The result of an attempt that was given up. */
  fallback(index: number): T
}

/** Like Promise.all, but waits only briefly for an attempt once another result has named it as a suspect. */
function awaitAll<T>(attempts: readonly Promise<T>[], { suspectsOf, fallback }: Suspicion<T>): Promise<T[]> {
  const suspect: (() => void)[] = []
  const results = attempts.map((attempt, index) => {
    const suspected = new Promise<void>(resolve => suspect.push(resolve))
    return Promise.race([attempt, suspected.then(async () => (await awaitSickBroker(attempt)) ?? fallback(index))])
  })
  const raiseSuspicions = async (attempt: Promise<T>) => {
    for (const index of await suspectsOf(await attempt)) suspect[index]!()
  }
  void Promise.allSettled(attempts.map(raiseSuspicions))
  return Promise.all(results)
}

/**
 * Chooses a broker with current metadata, if the bootstrap broker may lack it: some broker is demoted, or answers
 * although most brokers know it as fenced. Otherwise returns null.
 */
export function chooseHealthyLink(brokers: readonly VisitedBroker[], demotion: Demotion | null): BrokerLink | null {
  const reached = brokers.filter(({ link }) => link !== null)
  const listings = reached.map(({ link }) => new Set(link!.metadata.brokers.map(({ nodeId }) => nodeId)))
  const isListed = (id: number) => 2 * listings.filter(ids => ids.has(id)).length > listings.length
  const healthy = reached.filter(({ nodeId }) => nodeId !== demotion?.brokerId && isListed(nodeId))
  if (demotion === null && healthy.length === reached.length) return null
  // The other end of a broken link may not reach the controller either.
  const involved = demotion === null ? [] : peersIn(demotion)
  return sortedBy(healthy, ({ nodeId }) => Number(involved.includes(nodeId)))[0]?.link ?? null
}

export function demotionFinding(demotion: Demotion, state: 'responding' | 'silent' | 'fenced'): Finding {
  const { brokerId, holdMs, evidence, diskMs } = demotion
  const peers = peersIn(demotion)
  const isOwnDisk = evidence.some(({ from, to }) => from === to)
  const mayBeLink = peers.length === 1 && !isOwnDisk && state !== 'silent'
  const subject = `Node ${brokerId}${mayBeLink ? `, or its link to node ${peers[0]},` : ''}`
  const now = { responding: '', silent: ' It does not answer the doctor either.', fenced: ' It is also fenced.' }[state]

  const disks = `the disks and the CPU load of node ${brokerId}`
  const otherEnd = mayBeLink ? `node ${peers[0]}` : 'the other nodes'
  const network = `the network and firewalls between node ${brokerId} and ${otherEnd}`
  const suspectsDisk = isOwnDisk || (diskMs > 0 && evidence.every(({ kind }) => kind === 'lag'))
  const places = suspectsDisk ? [disks, network] : [network, disks]
  const effect =
    'it has left the ISRs that can spare it. If the fault lasts, it hands over each leadership that can move without loss'
  const healthy = holdMs === 0 ? 'is healthy' : `has been healthy for ${durationText(holdMs)}`
  const look = state === 'responding' ? 'Read the log' : 'Check the machine and the process'
  const evidenceText = sentenceStart(firstFew(describeEvidence(demotion, 'node')).join('; '))
  return newWarning('broker-sick', {
    problem: `${subject} is sick. ${evidenceText}. The controller has demoted node ${brokerId}: ${effect}.${now}`,
    fix:
      `Check ${places.join(', then ')}. ${look} of node ${brokerId}, and keep the other nodes running. ` +
      `Node ${brokerId} is readmitted when it ${healthy}.`,
    explains: subjectsOfNode(brokerId),
    // The node may have died, or its disk may have stalled.
    dependsOn: [`replicas on ${brokerId}`],
    asConsequence: '',
  })
}

/** Reports Kafka's timeouts where they delay demotions, which a user who has copied them may not expect. */
export function* delayedDemotionFindings(brokers: readonly ConfigLayers[]): Generator<Finding> {
  const defaultOf = (name: BrokerOptionName) => Number(brokerOptions[name].defaultText)
  const usualMs = defaultOf(SICK_TIMEOUT_OPTION)
  const delays = brokers.flatMap(({ nodeId, staticConfig, clusterConfig, brokerConfig }) => {
    const configs = new Map([...staticConfig, ...clusterConfig, ...brokerConfig])
    const isChanged = (name: BrokerOptionName) => configs.has(name) && Number(configs.get(name)) !== defaultOf(name)
    if (isChanged(SICK_TIMEOUT_OPTION)) return []
    const names = KAFKA_TIMEOUTS.filter(name => isChanged(name) && Number(configs.get(name)) > usualMs)
    return names.map(name => ({ nodeId, setting: `${name}=${configs.get(name)}` }))
  })
  for (const [setting, same] of groupBy(delays, ({ setting }) => setting)) {
    yield newWarning('demotion-delayed', {
      problem:
        `${setting} is set on ${nodesText(same.map(({ nodeId }) => nodeId))}, so a sick broker may hold up writes for ` +
        `that long instead of ${durationText(usualMs)}.`,
      fix: 'If you do not need this value, remove it. To keep only the timeouts of Kafka, turn demotion off:',
      commands: [`ottla configs set --cluster ${SICK_TIMEOUT_OPTION}=0`],
    })
  }
}
