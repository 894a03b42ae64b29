import { setMaxListeners } from 'node:events'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { DIRECTORY_HEALTH_TAG } from '#protocol/ottla/log-dir-tags.js'
import { NODE_LOGINS_TAG, type NodeLoginsReport } from '#protocol/ottla/node-logins-tag.js'
import { OPEN_QUESTION_TAG } from '#protocol/ottla/open-directories-tag.js'
import { joinTags } from '#protocol/ottla/private-tag.js'
import { SCRUB_REQUEST_TAG, SCRUB_STATUS_TAG } from '#protocol/ottla/scrub-tag.js'
import { ascending, batches, sortedBy, unique } from '../../base/lists.js'
import type { ConfigMap } from '../../config/layers.js'
import { majorityOf } from '../../kafka-client/admin/quorum.js'
import { BROKER_LOGINS_REQUEST, CONTROLLER_LOGINS_REQUEST } from '../../kafka-client/admin/registrations.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import { Client, SECURITY_HINT } from '../../kafka-client/client.js'
import { identityOf, isOtherCluster } from '../../kafka-client/cluster-identity.js'
import { Failure } from '../../kafka-client/failure.js'
import { UnsupportedVersionError } from '../../peers/versioned-peer.js'
import { type Address, addressText, isLoopback } from '../../runtime/host-addresses.js'
import { createNodeNetwork } from '../../runtime/node/network.js'
import { keepProcessAlive, startTimer } from '../../runtime/node/real-time.js'
import type { Millis, Network } from '../../runtime/ports.js'
import { abridged, counted, nodesText } from '../../runtime/text.js'
import { type AbsentNode, absenceFindings, findAbsentNodes, followersOf } from './absent-nodes.js'
import { type ExaminedAccess, examineAccess } from './access.js'
import { ineffectiveDenyFindings } from './acls.js'
import type { VisitedBroker } from './advertised.js'
import { findPlannable, withPossibleAlternatives } from './alternatives.js'
import { examineBackups } from './backups.js'
import { balanceFindings } from './balance.js'
import { brokerOptionFindings, ignoredSettingFindings, overriddenSettingFindings } from './broker-options.js'
import { groupByCause } from './causes.js'
import { type Claim, doubt, limit, type Note } from './claims.js'
import { CLIENT_ID, type ExaminedClient, type Visit } from './client.js'
import { clientOptionFindings } from './client-options.js'
import { configLayers } from './configs.js'
import { type BrokerLink, connect } from './connect.js'
import { examineCopies } from './copies.js'
import { examineIntegrity, wipeFindings } from './damage.js'
import { diskFindings, isNearlyFull } from './disks.js'
import {
  type CheckResult,
  CheckSkipped,
  type DoctorReport,
  type Examined,
  type Finding,
  isError,
  newError,
  titleOfCheck,
} from './finding.js'
import { examineOffsets } from './group-offsets.js'
import { protocolOf } from './handshake.js'
import { interBrokerNotes } from './inter-broker.js'
import { lockoutFindings, refusalFinding, unlistedVoterFindings } from './lockouts.js'
import { examineControllerDirectories } from './open-directories.js'
import { controllerOptions, hasAuthentication, mayAllowAnyone, openListenerFindings } from './open-listeners.js'
import {
  isAdministrator,
  isBlocked,
  type PartitionState,
  partitionFindings,
  type ReplicaOverview,
  readReplicaOverview,
  transactionFindings,
  withoutDead,
} from './partitions.js'
import {
  classifyVoters,
  clockFindings,
  type ExaminedQuorum,
  examineLinks,
  historyFindings,
  mayBeVoter,
  noController,
  readQuorum,
  voterFindings,
  withVoters,
} from './quorum.js'
import {
  awaitSickBroker,
  chooseHealthyLink,
  connectToAll,
  delayedDemotionFindings,
  demotionFinding,
  demotionKnownTo,
  SICK_WAIT_MS,
  visitAll,
} from './sick-brokers.js'
import { examineGroups } from './stuck-groups.js'
import { summarize } from './summary.js'
import { examineTiering, isTieringOff } from './tiering.js'

/** The fraction of the total timeout that one step may take. The rest leaves time to diagnose a failure. */
const STEP_SHARE = 1 / 6
/** How long to watch suspect consumers, in steps. By default that is 6 s, and consumers commit every 5 s. */
const WATCH_STEPS = 1.2
const WATCH_MS_MAX: Millis = 60_000
const BROKERS_AT_ONCE = 64
/** The findings that the address of a dead node causes. */
const SILENCES: readonly Finding['id'][] = ['unknown-host', 'connection-refused', 'unreachable', 'no-response']
/** Above this many partitions, the checks of balance and transactions are skipped. */
const PARTITIONS_MAX = 10_000
/** The claims of the first line that lack their evidence if a check is skipped. */
const CLAIMS_OF_CHECKS: Readonly<Record<string, readonly Claim[]>> = {
  disks: ['data', 'stop'],
  integrity: ['data'],
  options: ['data'],
  quorum: ['data', 'stop'],
  access: ['write', 'read', 'data'],
  offsets: ['data'],
  tiering: ['read', 'data'],
}

/** Examines a cluster with read-only requests. Finishes within the timeout and closes its connections. */
export async function examine(
  addresses: readonly Address[],
  client: ExaminedClient,
  timeoutMs: Millis,
): Promise<DoctorReport> {
  client.signal?.throwIfAborted()
  const end = new AbortController()
  setMaxListeners(0, end.signal)
  const abort = () => end.abort()
  client.signal?.addEventListener('abort', abort)
  const visit = { ...client, stepMs: Math.ceil(timeoutMs * STEP_SHARE), signal: end.signal }
  const examination = new Examination(visit)
  const cancel = startTimer(timeoutMs, abort)
  const release = keepProcessAlive()
  const expired = new Promise<never>((_, reject) => {
    end.signal.addEventListener('abort', () => reject(new Error(`the time of ${timeoutMs} ms is over`)))
  })
  const steps: Readonly<Record<string, () => Promise<string>>> = {
    connection: () => examination.connection(addresses),
    brokers: () => examination.brokers(),
    disks: () => examination.disks(),
    partitions: () => examination.partitions(),
    integrity: () => examination.integrity(),
    options: () => examination.options(),
    quorum: () => examination.quorum(),
    clock: async () => examination.clock(),
    access: () => examination.access(),
    offsets: () => examination.offsets(),
    balance: () => examination.balance(),
    transactions: () => examination.transactions(),
    tiering: () => examination.tiering(),
    backups: () => examination.backups(),
    copies: () => examination.copies(),
    groups: () => examination.groups(),
  }
  const checks: CheckResult[] = []
  const findings: Finding[] = []
  for (const [name, step] of Object.entries(steps)) {
    let detail = ''
    let isSkipped = false
    try {
      detail = await Promise.race([expired, step()])
    } catch (error) {
      detail = (error as Error).message
      isSkipped = error instanceof CheckSkipped || error instanceof UnsupportedVersionError
      const reason = `the check of the ${titleOfCheck(name)} was skipped (${detail.replace(/\.$/, '')})`
      if (isSkipped) examination.notes.push(...doubt(CLAIMS_OF_CHECKS[name] ?? [], reason))
      else examination.findings.push(incomplete(name, detail))
    }
    const found = examination.findings.splice(0)
    const worst = (found.find(isError) ?? found[0])?.severity
    checks.push({ name, status: worst ?? (isSkipped ? 'skipped' : 'ok'), detail })
    findings.push(...found)
    if (!examination.isConnected || end.signal.aborted) break
  }
  const plannable = await examination.plannable(findings, expired).catch(({ message }: Error) => {
    // The findings stand without the advice that needs a plan, but the reader must know that some is missing.
    checks.push({ name: 'advice', status: 'skipped', detail: `cannot tell whether replicas can be moved: ${message}` })
    return []
  })
  cancel()
  release()
  client.signal?.removeEventListener('abort', abort)
  end.abort()

  const grouped = groupByCause(withPossibleAlternatives(findings, examination.hasController, plannable))
  const summary = summarize(examination.state(), grouped.causes, findings)
  return { ok: !findings.some(isError), summary, causes: grouped.causes, checks, findings: grouped.findings }
}

function incomplete(name: string, reason: string): Finding {
  return newError('incomplete', {
    problem: `The check of the ${titleOfCheck(name)} did not finish: ${reason}.`,
    fix: "Read the node's log. For a large or slow cluster, run `ottla doctor` with a longer --timeout.",
    dependsOn: ['quorum'],
  })
}

function isUnreached({ link, findings }: VisitedBroker): boolean {
  return link === null || findings.some(isError)
}

/** Runs the checks, one per method. Each adds findings, stores data for later checks, and returns a summary. */
class Examination {
  readonly findings: Finding[] = []
  readonly notes: Note[] = []
  readonly #visit: Visit
  readonly #brokers: VisitedBroker[] = []
  readonly #options = new Map<number, ConfigMap>()
  #bootstrap: BrokerLink | null = null
  #overview: ReplicaOverview | null = null
  /** The partitions of the overview, corrected for dead nodes. */
  #partitions: readonly PartitionState[] = []
  #absent: readonly AbsentNode[] = []
  #quorum: ExaminedQuorum | null = null
  /** Why there is no `#quorum`: no controller responds, or the request was refused. */
  #quorumProblem: Finding | Error | null = null
  /** The id of the broker that the controller has demoted as sick. */
  #demoted: number | undefined
  /** Whether the cluster has enough brokers for a demotion, and all of them run Ottla. */
  #canDemote = false
  #hasDisks = false
  #ottlaBrokers: readonly number[] = []
  #access: ExaminedAccess | null = null
  #withOfflineDisk: readonly number[] = []
  /** Qualifies counts, because brokers silently omit what the user may not see. Empty for administrators. */
  #scope = ' that you may see'

  constructor(visit: Visit) {
    this.#visit = visit
  }

  get isConnected(): boolean {
    return this.#bootstrap !== null
  }

  get hasController(): boolean {
    return this.#quorumProblem === null || this.#quorumProblem instanceof Error
  }

  /** The demoted node, unless it has died. */
  get #sick(): number | undefined {
    return this.#absent.some(({ id, state }) => id === this.#demoted && state === 'down') ? undefined : this.#demoted
  }

  /** The nodes that do not follow the active controller. */
  get #silent(): number[] {
    return this.#absent.filter(({ state }) => state !== 'starting').map(({ id }) => id)
  }

  /** Whether the cluster has an authorizer. Without one, every user is an administrator. */
  get #hasAcls(): boolean {
    return this.#scope !== '' || [...this.#options.values()].some(options => options.get('authorizer.class.name'))
  }

  /** Returns the facts for the report's summary. */
  state(): Parameters<typeof summarize>[0] {
    if (this.#overview === null) return this.isConnected ? 'unknown' : 'unreachable'
    const absent = this.#absent.map(({ id }) => id)
    const working = this.#quorum === null ? [] : classifyVoters(this.#quorum, this.#silent).working
    const brokers = this.#overview.brokers.map(({ nodeId }) => nodeId).filter(id => !absent.includes(id))
    const voters = this.#quorum?.voters.map(({ replicaId: node }) => ({ node, isCaughtUp: working.includes(node) }))
    return {
      partitions: this.#partitions,
      running: ascending(unique([...brokers, ...working])),
      unreached: this.#brokers.filter(isUnreached).map(({ nodeId }) => nodeId),
      hasAbsentNode: absent.length > 0 || voters?.some(({ isCaughtUp }) => !isCaughtUp) === true,
      demoted: this.#sick,
      voters: this.hasController ? (voters ?? null) : 'lost',
      isRestricted: this.#access?.mayMissTopics ?? this.#scope !== '',
      hasAcls: this.#hasAcls,
      topics: this.#access?.topics ?? null,
      notes: this.notes,
    }
  }

  /** Lists the findings for whose alternatives the cluster has a plan. */
  async plannable(findings: readonly Finding[], expired: Promise<never>): Promise<Finding[]> {
    const needsPlan = findings.some(({ alternative }) => typeof alternative?.needs === 'object')
    if (!needsPlan || this.#quorum === null || this.#partitions.length > PARTITIONS_MAX) return []
    this.#visit.signal.throwIfAborted()
    return await Promise.race([
      expired,
      this.#withClient(client => findPlannable(client, findings, this.#visit.signal)),
    ])
  }

  async connection(addresses: readonly Address[]): Promise<string> {
    const results = await connectToAll(addresses, this.#visit)
    const links = results.filter(result => 'peer' in result)
    const [first] = links
    // A failed address is only a warning if another one works, because a client needs just one.
    const severity = first === undefined ? 'error' : 'warning'
    for (const result of results) {
      if (!('problem' in result)) continue
      const dependsOn = SILENCES.includes(result.id) ? (['a bootstrap address'] as const) : result.dependsOn
      this.findings.push({ ...result, severity, ...(dependsOn && { dependsOn }) })
    }
    if (first === undefined) return abridged(addresses.map(addressText))
    this.#bootstrap = first
    const { clusterId } = first.metadata
    const same = links.filter(({ metadata }) => !isOtherCluster(identityOf(first.metadata), identityOf(metadata)))
    if (same.length < links.length) {
      const targets = links.map(link => `${addressText(link)} to ${link.metadata.clusterId}`)
      this.findings.push(
        newError('client-options', {
          problem: `The addresses lead to different clusters: ${abridged(targets)}.`,
          fix: 'Name only one cluster in the client, for example:',
          settings: { 'bootstrap.servers': same.map(addressText).join(',') },
        }),
      )
    }
    const { tls, mechanism } = this.#visit.security
    return `${addressText(first)}, ${protocolOf(tls !== null, mechanism !== null)}, cluster ${clusterId}`
  }

  async brokers(): Promise<string> {
    const bootstrap = await this.#link()
    const brokers = sortedBy(bootstrap.metadata.brokers, ({ nodeId }) => nodeId)
    if (brokers.length === 0) {
      this.findings.push(
        newError('no-brokers', {
          problem: `${addressText(bootstrap)} names no broker for its listener.`,
          fix: 'If the brokers are not starting or fenced, they do not advertise this listener. Set on each:',
          settings: { 'advertised.listeners': '<listener>://<host>:<port>,<other listeners>' },
        }),
      )
    }
    for (const some of batches(brokers, BROKERS_AT_ONCE)) {
      const visited = await visitAll(some, bootstrap, this.#visit)
      this.#demoted = demotionKnownTo([...this.#brokers, ...visited])?.brokerId
      for (const broker of visited) {
        if (broker.error === undefined || broker.nodeId === this.#demoted) this.#keep(broker)
        else this.findings.push(incomplete('brokers', broker.error.message))
      }
      this.#visit.signal.throwIfAborted()
    }
    this.#examineDemotion()
    this.findings.push(...wipeFindings(this.#anyOptions(), this.#visit.wallTime()))
    const unreached = this.#brokers.filter(({ link }) => link === null).map(({ nodeId }) => nodeId)
    if (unreached.length > 0) this.notes.push(...doubt(['data'], `it has no connection to ${nodesText(unreached)}`))
    return abridged(brokers.map(broker => `${broker.nodeId} at ${addressText(broker)}`)) || 'none'
  }

  #keep(broker: VisitedBroker): void {
    this.#brokers.push(broker)
    // The silence of a sick broker is no sign of a wrong address.
    const isExplained = ({ id }: Finding) => id === 'advertised-unreachable' && broker.nodeId === this.#demoted
    this.findings.push(...broker.findings.filter(finding => !isExplained(finding)))
    // A demoted broker may have missed changes of the dynamic configs.
    if (broker.options !== null && broker.nodeId !== this.#demoted) this.#options.set(broker.nodeId, broker.options)
  }

  /** Reports a demoted broker, and makes the later checks ask a healthy one. */
  #examineDemotion(): void {
    const demotion = demotionKnownTo(this.#brokers)
    this.#bootstrap = chooseHealthyLink(this.#brokers, demotion) ?? this.#bootstrap!
    if (demotion === null) return
    const isFenced = !this.#bootstrap.metadata.brokers.some(({ nodeId }) => nodeId === demotion.brokerId)
    const responds = this.#brokers.some(({ nodeId, link }) => nodeId === demotion.brokerId && link !== null)
    this.findings.push(demotionFinding(demotion, isFenced ? 'fenced' : responds ? 'responding' : 'silent'))
  }

  async disks(): Promise<string> {
    const request = { topics: [], ...joinTags(DIRECTORY_HEALTH_TAG.request, OPEN_QUESTION_TAG.write({ voters: [] })) }
    const responses = await this.#askBrokers(async ({ peer }) => {
      const response = await peer.send(DescribeLogDirs, 1, request)
      // The sizes of all replicas make a large response, so ask for them only to explain a full disk.
      return response.results.some(isNearlyFull)
        ? peer.send(DescribeLogDirs, 1, { ...request, topics: null })
        : response
    })
    if (responses.length === 0) throw new CheckSkipped('no broker was reached')
    for (const [nodeId, response] of responses) this.findings.push(...diskFindings(nodeId, response))
    this.#hasDisks = true
    this.#withOfflineDisk = responses.flatMap(([id, { results }]) =>
      results.some(({ errorCode }) => errorCode !== 0) ? id : [],
    )
    this.#canDemote = responses.length >= 3 && responses.every(([, response]) => DIRECTORY_HEALTH_TAG.isIn(response))
    return `log directories of ${counted(responses.length, 'broker')}`
  }

  async partitions(): Promise<string> {
    if (await isAdministrator(await this.#link())) this.#scope = ''
    await this.#readQuorum()
    const overview = await readReplicaOverview(await this.#link(), this.hasController)
    this.#absent = await this.#findAbsent(overview)
    const dead = this.#absent.filter(({ state }) => state === 'down').map(({ id }) => id)
    const partitions = withoutDead(overview.partitions, dead, this.hasController)
    this.#overview = overview
    this.#partitions = partitions

    const refused = await this.#examineLogins()
    const unexplained = this.#absent.filter(({ id }) => id !== this.#sick && !refused.includes(id))
    this.findings.push(...absenceFindings(unexplained, overview, id => mayBeVoter(id, this.#anyOptions())))
    const down = this.#absent.map(({ id }) => id)
    this.findings.push(
      ...partitionFindings({ ...overview, down, partitions, withOfflineDisk: this.#withOfflineDisk }, this.#sick),
    )
    const topics = new Set(partitions.map(({ topic }) => topic))
    return `${counted(partitions.length, 'partition')} in ${counted(topics.size, 'topic')}${this.#scope}`
  }

  /** Reports the nodes that are locked out. Returns the ids of those whose absence that explains. */
  async #examineLogins(): Promise<number[]> {
    // A node that is locked out would not come back, so no node may stop without these reports.
    const noteFailure = (error: Error) => {
      if (!(error instanceof UnsupportedVersionError)) this.notes.push(...doubt(['stop'], error.message))
      return undefined
    }
    const ask = ({ peer }: BrokerLink) => peer.send(DescribeCluster, 0, BROKER_LOGINS_REQUEST).catch(noteFailure)
    const responses = await this.#askBrokers(ask)
    const reports: NodeLoginsReport[] = responses.flatMap(([, response]) => NODE_LOGINS_TAG.read(response) ?? [])
    const quorum = this.#quorum
    // Only Ottla reports, so ask an active controller that is no broker only if the brokers have reported.
    if (quorum !== null && reports.length > 0 && !reports.some(({ nodeId }) => nodeId === quorum.leaderId)) {
      const { peer } = await this.#link()
      const response = await peer.send(DescribeQuorum, 0, CONTROLLER_LOGINS_REQUEST).catch(noteFailure)
      reports.push(...[NODE_LOGINS_TAG.read(response) ?? []].flat())
    }

    const voters = quorum?.voters.map(({ replicaId }) => replicaId) ?? []
    const working = quorum === null ? [] : classifyVoters(quorum, this.#silent).working
    const missing = unique([...this.#absent.map(({ id }) => id), ...voters.filter(id => !working.includes(id))])
    const refused = missing.filter(id => {
      const finding = refusalFinding(id, reports, mayBeVoter(id, this.#anyOptions()))
      if (finding !== null) this.findings.push(finding)
      return finding !== null
    })
    this.findings.push(...lockoutFindings(reports), ...unlistedVoterFindings(reports))
    return refused
  }

  /** Finds the absent nodes. That takes a moment, in which the quorum may turn out to be lost. */
  async #findAbsent(overview: ReplicaOverview): Promise<AbsentNode[]> {
    if (overview.down.length === 0 && !this.#brokers.some(({ isSilent }) => isSilent)) return []
    let following = this.#quorum && (await followersOf(await this.#link()))
    if (this.#quorum !== null && following === null) {
      // The active controller has resigned meanwhile.
      this.#quorum = null
      await this.#readQuorum()
      following = this.#quorum && (await followersOf(await this.#link()))
    }
    // A controller that has lost its majority goes on answering for a few seconds, but can change nothing.
    const voters = this.#quorum?.voters.map(({ replicaId }) => replicaId) ?? []
    const running = voters.filter(id => following?.includes(id) ?? true)
    if (this.#quorum !== null && running.length < majorityOf(voters.length)) {
      this.#quorumProblem = noController(`only ${running.length} of ${voters.length} voters run`)
      this.#quorum = null
    }
    const quorum = this.hasController ? this.#quorum : 'lost'
    if (quorum === 'lost') following = []
    return await findAbsentNodes({ overview, brokers: this.#brokers, quorum, following }, this.#visit)
  }

  async integrity(): Promise<string> {
    if (!this.#hasDisks) throw new CheckSkipped('needs the check of the disks')
    const request = { topics: [], ...SCRUB_REQUEST_TAG.write({ action: 'status', ranges: [], unreachable: [] }) }
    const responses = await this.#askBrokers(({ peer }) => peer.send(DescribeLogDirs, 1, request))
    if (responses.length === 0) throw new CheckSkipped('no broker was reached')
    const statuses = new Map(responses.map(([nodeId, response]) => [nodeId, SCRUB_STATUS_TAG.read(response)]))
    this.#ottlaBrokers = [...statuses].flatMap(([id, status]) => (status === null ? [] : id))
    const { detail, findings } = examineIntegrity(statuses, this.#visit.wallTime())
    this.findings.push(...findings)
    const unknown = this.#brokers.map(({ nodeId }) => nodeId).filter(id => !this.#ottlaBrokers.includes(id))
    if (unknown.length > 0) this.notes.push(...doubt(['data'], `it has no report on damage from ${nodesText(unknown)}`))
    const missed = this.#brokers.map(({ nodeId }) => nodeId).filter(id => !statuses.has(id))
    return missed.length === 0 ? detail : `${detail}; no response from ${nodesText(missed)}`
  }

  async options(): Promise<string> {
    const { peer } = await this.#link()
    const software = { clientSoftwareName: 'ottla', clientSoftwareVersion: '1' }
    const { apiKeys } = await peer.send(ApiVersions, 0, software)
    // ApiVersions reports features from version 3 on.
    const version = Math.min(apiKeys.find(({ apiKey }) => apiKey === ApiVersions.key)?.maxVersion ?? 0, 3)
    const { finalizedFeatures } = await peer.send(ApiVersions, version, software)
    const features = finalizedFeatures.filter(each => each.maxVersionLevel > 0).map(({ name }) => name)
    this.findings.push(...clientOptionFindings(this.#visit.options, this.#anyOptions(), features))
    const readable = this.#brokers.filter(({ nodeId }) => this.#options.has(nodeId))
    const layers = (await this.#askBrokers(configLayers, readable)).map(([, ofBroker]) => ofBroker)
    this.findings.push(...overriddenSettingFindings(layers))
    if (this.#canDemote) this.findings.push(...delayedDemotionFindings(layers))
    this.findings.push(...ignoredSettingFindings(layers.flatMap(({ ofListeners }) => ofListeners)))
    const unknown = await this.#examineListeners()
    if (this.#overview === null) throw new CheckSkipped('needs the check of the partitions')
    this.findings.push(...brokerOptionFindings(this.#options, this.#overview))
    if (this.#options.size === 0)
      throw new CheckSkipped('needs a broker, and the permission DescribeConfigs on the cluster')
    this.findings.push(...(await this.#withClient(client => ineffectiveDenyFindings(client, this.#anyOptions()))))
    const detail = `checked the configs of the client and ${counted(this.#options.size, 'broker')}`
    return unknown.length === 0 ? detail : `${detail}; cannot read the listeners of ${nodesText(unknown)}`
  }

  /** Looks for listeners that bypass authentication. Returns the dedicated controllers about which it cannot tell. */
  async #examineListeners(): Promise<number[]> {
    if (!hasAuthentication(this.#options)) return []
    const nodes = new Map(this.#options)
    const others = (this.#quorum?.addresses ?? []).filter(({ nodeId }) => !nodes.has(nodeId))
    // The loopback address of a remote cluster's controller would lead to this machine.
    const asked = others.filter(({ host }) => !isLoopback(host) || isLoopback(this.#bootstrap!.ip))
    const read = await Promise.all(asked.map(one => controllerOptions(one, this.#anyOptions(), this.#visit)))
    for (const [at, options] of read.entries()) if (options !== null) nodes.set(asked[at]!.nodeId, options)
    this.findings.push(...(await openListenerFindings(nodes, () => this.#withClient(mayAllowAnyone))))
    return others.map(({ nodeId }) => nodeId).filter(id => !nodes.has(id))
  }

  /** Reads the quorum once. The check of the partitions needs it to tell whether the metadata is current. */
  async #readQuorum(): Promise<void> {
    if (this.#quorum !== null || this.#quorumProblem !== null) return
    const quorum = await readQuorum(await this.#link(), this.#visit).catch((error: Error) => error)
    if (quorum instanceof Error || 'problem' in quorum) this.#quorumProblem = quorum
    else this.#quorum = quorum
  }

  async quorum(): Promise<string> {
    await this.#readQuorum()
    if (this.#quorumProblem instanceof Error) throw this.#quorumProblem
    if (this.#quorumProblem !== null) this.findings.push(withVoters(this.#quorumProblem, this.#anyOptions()))
    const quorum = this.#quorum
    if (quorum === null) return 'no active controller'
    this.findings.push(...historyFindings(quorum.foreignNodes ?? []))
    this.findings.push(...voterFindings(quorum, this.#silent))
    // The test of the links would wait seconds for a demoted broker.
    const testsLinks = quorum.voters.length > 1 && this.#demoted === undefined
    if (testsLinks) this.findings.push(...(await examineLinks(await this.#link())))
    // The check of the disks has covered the voters that are also brokers.
    const isBroker = (id: number) => this.#brokers.some(({ nodeId }) => nodeId === id)
    const others = classifyVoters(quorum, this.#silent).working.filter(id => !isBroker(id) && id !== this.#demoted)
    if (others.length > 0) this.findings.push(...(await examineControllerDirectories(await this.#link(), others)))
    return `${counted(quorum.voters.length, 'voter')}, node ${quorum.leaderId} is the active controller`
  }

  clock(): string {
    if (this.#quorum === null) throw new CheckSkipped('needs the check of the quorum')
    this.findings.push(...clockFindings(this.#quorum, this.#anyOptions()))
    return `${Math.round(Math.abs(this.#quorum.aheadMs) / 1000)} s from that of node ${this.#quorum.leaderId}`
  }

  async access(): Promise<string> {
    if (this.#overview === null) throw new CheckSkipped('needs the check of the partitions')
    const reached = this.#brokers.filter(one => !isUnreached(one) && one.nodeId !== this.#sick).map(one => one.nodeId)
    // The metadata keeps a dead follower in its ISRs for some seconds, and writes wait for it meanwhile.
    const missing = unique(this.#overview.partitions.flatMap(({ isr }) => isr)).filter(id => !reached.includes(id))
    if (missing.length > 0)
      this.notes.push(...limit('write', `writes with acks=all may wait for ${nodesText(missing)}`))
    const serving = this.#brokers.filter(({ nodeId }) => reached.includes(nodeId))
    this.notes.push(...(await interBrokerNotes(serving, this.#visit)))
    const hasClockError = this.#quorum !== null && [...clockFindings(this.#quorum, this.#anyOptions())].some(isError)
    const { mechanism, tls } = this.#visit.security
    const facts = {
      properties: this.#visit.options,
      user: mechanism === null && tls === null ? 'ANONYMOUS' : mechanism?.user,
      reached,
      brokers: this.#options,
      ottlaBrokers: this.#ottlaBrokers,
      aheadMs: hasClockError ? 0 : (this.#quorum?.aheadMs ?? 0),
      hasAcls: this.#hasAcls,
      isAdministrator: this.#scope === '',
    }
    this.#access = await this.#withClient(client => examineAccess(client, facts))
    return this.#collect(this.#access) + this.#scope
  }

  async offsets(): Promise<string> {
    this.#expectAllPartitions()
    if (this.#brokers.some(isUnreached)) throw new CheckSkipped('needs all brokers')
    const { stepMs, wallTime } = this.#visit
    const waitMs = this.#sick === undefined ? stepMs : SICK_WAIT_MS
    const check = (client: Client) => examineOffsets(new Survey(client, waitMs), wallTime(), this.#scope)
    return this.#collect(await this.#withClient(check))
  }

  async balance(): Promise<string> {
    if (!this.#hasDisks || this.#quorum === null) throw new CheckSkipped('needs the checks of the disks and the quorum')
    const { down, partitions } = this.#overviewFor('ottla cluster balance --dry-run')
    if (partitions.some(({ replicas }) => replicas.some(id => down.includes(id))))
      throw new CheckSkipped('a node is down')
    this.findings.push(...(await this.#withClient(client => balanceFindings(client, this.#visit.signal))))
    return `load and throttles of ${counted(this.#brokers.length, 'broker')}`
  }

  async transactions(): Promise<string> {
    const { partitions } = this.#overviewFor('ottla transactions hanging')
    if (partitions.length > 0) this.findings.push(...(await this.#withClient(transactionFindings)))
    const checked = counted(partitions.filter(({ leader }) => leader !== null).length, 'partition')
    return `looked for hanging transactions in ${checked}${this.#scope}`
  }

  async tiering(): Promise<string> {
    if (isTieringOff(this.#options)) return 'off'
    return await this.#examineWith(client => examineTiering(client, this.#options, this.#scope))
  }

  backups(): Promise<string> {
    return this.#examineWith(client => examineBackups(client, this.#visit.wallTime(), this.#scope))
  }

  copies(): Promise<string> {
    return this.#examineWith(client => examineCopies(client, this.#visit.wallTime(), this.#scope))
  }

  async groups(): Promise<string> {
    // A consumer that waits for the cluster, or cannot commit, is not to blame.
    this.#expectAllPartitions()
    const watchMs = Math.min(this.#visit.stepMs * WATCH_STEPS, WATCH_MS_MAX)
    return await this.#examineWith(client => examineGroups(client, this.#visit.wallTime(), watchMs, this.#scope))
  }

  async #examineWith(check: (client: Client) => Promise<Examined>): Promise<string> {
    this.#expectAllBrokers()
    return this.#collect(await this.#withClient(check))
  }

  #collect({ detail, findings, notes = [] }: Examined): string {
    this.findings.push(...findings)
    this.notes.push(...notes)
    return detail
  }

  #expectAllPartitions(): void {
    if (this.#overview === null) throw new CheckSkipped('needs the check of the partitions')
    if (this.#partitions.some(one => one.leader === null || isBlocked(one)))
      throw new CheckSkipped('needs all partitions')
  }

  #expectAllBrokers(): void {
    if (this.#sick !== undefined) throw new CheckSkipped(`node ${this.#sick} is sick`)
    if (this.#brokers.some(isUnreached)) throw new CheckSkipped('needs all brokers')
  }

  #overviewFor(command: string): ReplicaOverview {
    if (this.#overview === null) throw new CheckSkipped('needs the check of the partitions')
    this.#expectAllBrokers()
    if (this.#overview.partitions.length <= PARTITIONS_MAX) return this.#overview
    throw new CheckSkipped(`more than ${PARTITIONS_MAX} partitions; run ${command}`)
  }

  /** Runs a check with a full `Client`, which connects to the IP addresses that have worked so far. */
  async #withClient<T>(check: (client: Client) => Promise<T>): Promise<T> {
    const { security, clientId = CLIENT_ID, network = createNodeNetwork(), stepMs, signal } = this.#visit
    const links = [this.#bootstrap!, ...this.#brokers.flatMap(({ link }) => link ?? [])]
    const ips = new Map(links.map(link => [addressText(link), link.ip]))
    const connect: Network['connect'] = to => network.connect({ ...to, host: ips.get(addressText(to)) ?? to.host })
    const settings = { bootstrap: [this.#bootstrap!], security, clientId, timeoutMs: stepMs }
    const client = new Client({ ...settings, network: { ...network, connect } }, () => {})
    const close = () => client.close()
    signal.addEventListener('abort', close)
    try {
      return await check(client)
    } catch (error) {
      // Skip the check if a request fails, as for a missing permission or API. Other checks report failed brokers.
      // The advice on TLS and SASL is wrong here, because these settings have worked.
      throw error instanceof Failure ? new CheckSkipped(error.message.replace(SECURITY_HINT, '')) : error
    } finally {
      signal.removeEventListener('abort', close)
      close()
    }
  }

  #anyOptions(): ConfigMap {
    return this.#options.values().next().value ?? new Map()
  }

  /**
   * Asks the brokers that have a connection, and returns pairs of node id and response. Reconnects where the timeout of
   * an earlier check has closed the connection. Leaves out a demoted broker that does not respond soon.
   */
  async #askBrokers<T>(ask: (link: BrokerLink, nodeId: number) => Promise<T>, brokers = this.#brokers) {
    const askOne = async ({ nodeId, link: old }: VisitedBroker) => {
      const link = old?.peer.isClosed ? await connect(old, this.#visit) : old
      return link === null || 'problem' in link ? null : ([nodeId, await ask(link, nodeId)] as const)
    }
    const responses = brokers.map(one => (one.nodeId === this.#demoted ? awaitSickBroker(askOne(one)) : askOne(one)))
    return (await Promise.all(responses)).filter(response => response !== null)
  }

  /** Returns the bootstrap connection, and reconnects if a timeout has closed it. */
  async #link(): Promise<BrokerLink> {
    const link = this.#bootstrap!.peer.isClosed ? await connect(this.#bootstrap!, this.#visit) : this.#bootstrap!
    if ('problem' in link) throw new Error(link.problem.replace(/\.$/, ''))
    this.#bootstrap = link
    return link
  }
}
