import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import {
  CREDENTIAL_CHECK_TAG,
  type CredentialChange,
  type Lockout,
  type NodeLoginsReport,
} from '#protocol/ottla/node-logins-tag.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import type { MetadataImage } from '../../metadata/image.js'
import { SCRAM_ITERATIONS_MAX, SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { needsLogin, ROTATION_GUIDE } from '../../security/node-login.js'
import { quoted } from '../../security/sasl/login-steps.js'
import type { PeerLogin } from '../../security/sasl/mechanism.js'
import type { RevokedLogins } from '../../server/revoked-logins.js'
import type { NodePermissions } from './node-permissions.js'
import type { OwnRequests } from './own-requests.js'
import type { NodeSecurity, OwnLogin } from './security.js'

/** How long a change of credentials waits for the other brokers. One that does not answer has no objection. */
const CHECK_MS: Millis = 2000

export interface NodeLoginsParts {
  readonly node: BrokerConfig['node']
  readonly security: NodeSecurity
  readonly revoked: RevokedLogins
  readonly permissions: NodePermissions
  readonly image: () => MetadataImage
  readonly brokers: Pick<OwnRequests, 'call'>
  readonly clock: Clock
  readonly logger: Logger
}

type ScramLogin = OwnLogin & { readonly user: string; readonly type: number }

/**
 * Watches the credentials with which this node logs in to other nodes. Open connections outlive a change of these, so
 * the node seems healthy until it restarts. This class objects to such a change beforehand, and reports it afterwards.
 */
export class NodeLogins implements MetadataSubscriber {
  readonly name = 'logins'
  readonly #parts: NodeLoginsParts
  /** The problems that are logged and still apply. */
  #logged: readonly string[] = []
  #checks = 0

  constructor(parts: NodeLoginsParts) {
    this.#parts = parts
  }

  onMetadata(delta: MetadataDelta): void {
    const { refusedNodes } = this.#parts.security
    for (const [id, { before, after }] of delta.brokers) {
      if (after === null || after.epoch !== before?.epoch) refusedNodes.forget(id)
    }
    for (const id of delta.controllers.keys()) refusedNodes.forget(id)

    if (delta.scramChanged || delta.delegationTokensChanged) this.onCredentials()
    else if (delta.brokers.size + delta.controllers.size > 0) void this.#logLockouts()
  }

  /** Acts on a change of the stored credentials or of the SASL configs. */
  onCredentials(): void {
    this.#parts.revoked.close()
    void this.#logLockouts()
  }

  async report(): Promise<NodeLoginsReport> {
    const { node, security } = this.#parts
    const peers = { interBroker: this.#isNeeded({ peer: 'interBroker' }), controller: this.#hasPeers }
    const ofStores = (security.tls?.findRestartProblems(peers) ?? []).map(({ listenerName, problem }) => ({
      problem: `The TLS stores of listener ${listenerName} are unusable: ${problem}.`,
      fix: 'Correct the key store or the trust store, or put the previous files back. The node reloads them without a restart.',
    }))
    return {
      nodeId: node.nodeId,
      logins: this.#scramLogins.map(({ user, mechanism }) => ({ user, mechanism: mechanism.name })),
      lockouts: [...(await this.#findStalePasswords()), ...ofStores],
      refusals: [...security.refusedNodes.list(), ...this.#parts.permissions.findDenied()],
      unlistedVoters: this.#parts.permissions.findUnlistedVoters(),
    }
  }

  async findLockouts(changes: readonly CredentialChange[], asksBrokers: boolean): Promise<CredentialChange[]> {
    const { revoked, image } = this.#parts
    // Connections also reveal the users of nodes that cannot be asked, such as Kafka's nodes and other controllers.
    const inUse = changes.filter(({ user, mechanism, iterations }) => {
      if (iterations !== 0 || image().scram.credential(mechanism, user) === undefined) return false
      return revoked.isUsedByNode(user, SCRAM_MECHANISMS.find(({ type }) => type === mechanism)!.name)
    })
    const ofOthers = asksBrokers ? this.#askBrokers(changes) : []
    return [...inUse, ...(await this.findOwnLockouts(changes)), ...(await ofOthers)]
  }

  /** Any client can claim to be a node, so a single node believes none. */
  listPeerLogins(): PeerLogin[] {
    return this.#hasPeers ? this.#parts.revoked.listPlainLoginsOfNodes() : []
  }

  /** A password that is wrong already needs no protection. So a change that was forced once can be repeated. */
  async findOwnLockouts(changes: readonly CredentialChange[]): Promise<CredentialChange[]> {
    const found: CredentialChange[] = []
    for (const login of this.#hasPeers ? this.#scramLogins : []) {
      // The controller refuses a user who appears twice, so only the first change can matter.
      const change = changes.find(({ user, mechanism }) => user === login.user && mechanism === login.type)
      if (change === undefined || !(await this.#isStored(login))) continue
      const isValid = change.iterations >= SCRAM_ITERATIONS_MIN && change.iterations <= SCRAM_ITERATIONS_MAX
      if (change.iterations === 0 || (isValid && !(await login.mechanism.matches!(change)))) found.push(change)
    }
    return found
  }

  /** Each node may have a user of its own, and during a rotation some nodes still have the old one. */
  async #askBrokers(changes: readonly CredentialChange[]): Promise<CredentialChange[]> {
    const { node, image, brokers, clock } = this.#parts
    if (!node.roles.broker || this.#scramLogins.length === 0) return []
    const existing = changes.filter(({ user, mechanism }) => image().scram.credential(mechanism, user) !== undefined)
    if (existing.length === 0) return []

    const request = { includeClusterAuthorizedOperations: false, ...CREDENTIAL_CHECK_TAG.write({ changes: existing }) }
    const found: CredentialChange[] = []
    const others = [...image().cluster.brokers.values()].filter(({ id, fenced }) => id !== node.nodeId && !fenced)
    const asked = others.map(async ({ id }) => {
      const response = await brokers.call(id, DescribeCluster, request)
      found.push(...(CREDENTIAL_CHECK_TAG.read(response)?.changes ?? []))
    })
    await pauseUntil(clock, clock.now() + CHECK_MS, Promise.allSettled(asked))
    return [...found]
  }

  async #findStalePasswords(): Promise<Lockout[]> {
    const { image } = this.#parts
    const byProblem = new Map<string, Lockout>()
    for (const login of image().offset < 0 ? [] : this.#scramLogins) {
      if (!this.#isNeeded(login) || (await this.#isStored(login))) continue
      const { user, type, mechanism } = login
      const state = image().scram.credential(type, user) === undefined ? 'does not exist' : 'has another password now'
      const problem = `The login to other nodes fails, because the ${mechanism.name} user ${quoted(user)} ${state}.`
      const fix =
        'Store the configured password again with `ottla users set`, or put valid credentials into ' +
        `sasl.jaas.config before the next restart. See ${ROTATION_GUIDE}.`
      byProblem.set(problem, { problem, fix })
    }
    return [...byProblem.values()]
  }

  async #logLockouts(): Promise<void> {
    if (this.#logged.length === 0 && this.#scramLogins.length === 0) return
    const check = ++this.#checks
    const lockouts = await this.#findStalePasswords()
    // Deriving keys takes time, in which the credentials may have changed again.
    if (check !== this.#checks) return
    const { logger } = this.#parts
    for (const { problem, fix } of lockouts) {
      if (!this.#logged.includes(problem)) logger.error({}, `this node cannot open new connections. ${problem} ${fix}`)
    }
    if (lockouts.length === 0 && this.#logged.length > 0) logger.info({}, "this node's SCRAM password is valid again")
    this.#logged = lockouts.map(({ problem }) => problem)
  }

  async #isStored({ user, type, mechanism }: ScramLogin): Promise<boolean> {
    const stored = this.#parts.image().scram.credential(type, user)
    return stored !== undefined && (await mechanism.matches!(stored).catch(() => false))
  }

  get #scramLogins(): ScramLogin[] {
    return this.#parts.security.ownLogins.flatMap(login => {
      const { name, user } = login.mechanism
      const scram = SCRAM_MECHANISMS.find(one => one.name === name)
      return scram === undefined || user === undefined ? [] : { ...login, user, type: scram.type }
    })
  }

  #isNeeded({ peer }: Pick<OwnLogin, 'peer'>): boolean {
    return needsLogin(this.#parts.node, this.#parts.image().cluster, peer)
  }

  get #hasPeers(): boolean {
    return this.#isNeeded({ peer: 'controller' }) || this.#isNeeded({ peer: 'interBroker' })
  }
}
