import { pbkdf2Sync, randomUUID } from 'node:crypto'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { CreateAcls, type CreateAclsRequest } from '#protocol/messages/create-acls.js'
import { ConfigError, OperationError } from '../base/errors.js'
import { batches } from '../base/lists.js'
import type { Broker } from '../broker/create-broker.js'
import { ACLS_WITHOUT_AUTHORIZER, STANDARD_AUTHORIZER } from '../config/authorizer.js'
import { jaasString } from '../config/java-text.js'
import type { ConfigMap } from '../config/layers.js'
import { USER_RECORDS_MAX } from '../controller/command.js'
import { SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS, textSalt } from '../metadata/scram-keys.js'
import { wallTime } from '../runtime/node/real-time.js'
import type { CertificateAuthority } from '../security/tls/certificate-authority.js'
import { parseAclRules, principalOfUser } from '../tools/apply/file/acl-rules.js'
import type { Definition } from '../tools/apply/file/definition.js'
import { type BrokerOptions, optionTexts } from './option-texts.js'
import type { ClientCertificate, EmbeddedTls, SecurityOptions } from './security-options.js'

/** The listener and the user with which the nodes of a secured cluster connect to each other. */
const NODE_LISTENER = 'NODES'
const NODE_USER = 'ottla-node'
const CERTIFICATE_DAYS = 365
/** Options that are refused together with `tls`, `users` or `acls`: a custom listener could bypass security. */
const LISTENER_OPTIONS = ['listeners', 'listener.security.protocol.map', 'controller.listener.names']

/** Turns the arguments `tls`, `users`, `acls` and `superUsers` into Kafka's options and metadata. */
export class EmbeddedSecurity implements EmbeddedTls {
  readonly #hasTls: boolean
  readonly #isRestored: boolean
  readonly #users: readonly (readonly [name: string, password: string])[] | null
  readonly #acls: CreateAclsRequest['creations']
  /** The users who need no ACLs; null if the authorizer is off. */
  readonly #superUsers: readonly string[] | null
  #authority: CertificateAuthority | null = null
  #options: Readonly<Record<string, string>> = {}

  /** Throws TypeError for invalid arguments. */
  constructor({ tls = false, users, acls, superUsers, restore }: SecurityOptions & { readonly restore?: unknown }) {
    if (typeof tls !== 'boolean') throw new TypeError('tls: allowed is true or false; own certificates go into options')
    const isName = (name: unknown): boolean => typeof name === 'string' && /^[^;]+$/.test(name)
    if (superUsers !== undefined && !(Array.isArray(superUsers) && superUsers.every(isName))) {
      throw new TypeError('superUsers: allowed is a list of names without ";"')
    }
    this.#hasTls = tls
    this.#isRestored = restore !== undefined
    this.#users = users === undefined ? null : checkedUsers(users)
    this.#acls = parseAclRules(acls ?? [])
    this.#superUsers = superUsers ?? (acls === undefined ? null : [])
  }

  get #isUsed(): boolean {
    return this.#hasTls || this.#users !== null || this.#superUsers !== null
  }

  /** The security protocol for clients. It is also the name of their listener. */
  get #clientProtocol(): string {
    return `${this.#users === null ? '' : 'SASL_'}${this.#hasTls ? 'SSL' : 'PLAINTEXT'}`
  }

  /** Generates the certificates and the password with which nodes log in to each other. Call it first. */
  async prepare(): Promise<void> {
    if (!this.#isUsed) return
    const password = randomUUID()
    const users = [[NODE_USER, password], ...(this.#users ?? [])].map(
      ([name, secret]) => `${jaasString(`user_${name}`)}=${jaasString(secret!)}`,
    )
    const module = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
    const jaas = `${module} username="${NODE_USER}" password="${password}" ${users.join(' ')};`
    const client = this.#clientProtocol
    const own = this.#hasTls ? 'SASL_SSL' : 'SASL_PLAINTEXT'
    const options: Record<string, string> = {
      'listener.security.protocol.map': `${client}:${client},${NODE_LISTENER}:${own},CONTROLLER:${own}`,
      'inter.broker.listener.name': NODE_LISTENER,
      'http.login.listener.name': client,
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      'sasl.mechanism.controller.protocol': 'PLAIN',
    }
    for (const name of [client, NODE_LISTENER, 'CONTROLLER']) {
      if (name === client && !client.startsWith('SASL')) continue
      options[`listener.name.${name.toLowerCase()}.plain.sasl.jaas.config`] = jaas
      if (name === client) continue
      options[`listener.name.${name.toLowerCase()}.sasl.enabled.mechanisms`] = 'PLAIN'
      // A user's ssl.client.auth is meant for the clients' listener.
      if (this.#hasTls) options[`listener.name.${name.toLowerCase()}.ssl.client.auth`] = 'none'
    }
    if (this.#superUsers !== null) options['authorizer.class.name'] = STANDARD_AUTHORIZER
    this.#options = this.#hasTls ? { ...options, ...(await this.#tlsOptions()) } : options
  }

  async #tlsOptions(): Promise<Record<string, string>> {
    const { CertificateAuthority } = await import('../security/tls/certificate-authority.js')
    const validity = { now: wallTime(), days: CERTIFICATE_DAYS }
    this.#authority = CertificateAuthority.create(validity)
    const { key, chain } = this.#authority.issue({
      name: 'localhost',
      hosts: ['localhost', '127.0.0.1', '::1'],
      ...validity,
    })
    return {
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.key': key,
      'ssl.keystore.certificate.chain': chain,
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.certificates': this.ca,
      ...(this.#users === null ? { 'ssl.client.auth': 'requested' } : {}),
      'ssl.principal.mapping.rules': 'RULE:^CN=(.*)$/$1/,DEFAULT',
    }
  }

  get ca(): string {
    return this.#authority?.certificate ?? ''
  }

  clientCertificate(user: string): ClientCertificate {
    if (this.#authority === null) throw new OperationError('clientCertificate needs the argument tls: true')
    const { certificate, key } = this.#authority.issue({ name: user, now: wallTime(), days: CERTIFICATE_DAYS })
    return { cert: certificate, key }
  }

  /** Returns a broker's entries for the option `listeners`. The listener for clients comes first. */
  brokerListeners(host: string, port: number): string {
    return `${this.#clientProtocol}://${host}:${port}${this.#isUsed ? `,${NODE_LISTENER}://${host}:0` : ''}`
  }

  isForClients(listenerName: string): boolean {
    return !this.#isUsed || listenerName !== NODE_LISTENER
  }

  /** Returns the security options of a node, overridden by the user's `options`. */
  optionsWith(options: BrokerOptions | undefined, isBroker = true): ConfigMap {
    const given = new Map(optionTexts(options))
    const misplaced = ['tls', 'ssl', 'sasl', 'users'].find(name => !['false', ''].includes(given.get(name) ?? ''))
    if (misplaced !== undefined) {
      throw new TypeError(`options: ${misplaced} is no broker config; pass tls and users beside options`)
    }
    // A test that asks for no security wants the records of a backup, whatever ACLs came with them.
    if (!this.#isUsed) return this.#isRestored ? new Map([[ACLS_WITHOUT_AUTHORIZER, 'true'], ...given]) : given
    const conflict = LISTENER_OPTIONS.find(name => given.has(name))
    if (conflict !== undefined)
      throw new ConfigError(`options: ${conflict} cannot be combined with tls, users, acls or superUsers`)
    const superUsers = [NODE_USER, ...(this.#superUsers ?? [])]
      .map(principalOfUser)
      .concat(given.get('super.users') ?? [])
    // Omit the client listener's configs on a controller-only node. It has no such listener, and would warn about them.
    const ofClients = `listener.name.${this.#clientProtocol.toLowerCase()}.`
    const own = Object.entries(this.#options).filter(([name]) => isBroker || !name.startsWith(ofClients))
    const all = new Map([...own, ...given])
    return all.has('authorizer.class.name') ? all.set('super.users', superUsers.join(';')) : all
  }

  /** Stores SCRAM credentials and ACLs. Resolves when all of these running nodes have them. */
  async store(nodes: readonly Broker[]): Promise<void> {
    if (this.#users === null && this.#acls.length === 0) return
    const first = nodes[0]!
    for (const { type: mechanism, hash, bytes } of SCRAM_MECHANISMS) {
      const all = (this.#users ?? []).map(([name, password]) => {
        const salt = textSalt(randomUUID())
        const saltedPassword = pbkdf2Sync(password, salt, SCRAM_ITERATIONS_MIN, bytes, hash)
        return { name, mechanism, iterations: SCRAM_ITERATIONS_MIN, salt, saltedPassword }
      })
      for (const upsertions of batches(all, USER_RECORDS_MAX)) {
        expectSuccess('users', await first.callController(AlterUserScramCredentials, { deletions: [], upsertions }))
      }
    }
    for (const creations of batches(this.#acls, USER_RECORDS_MAX))
      expectSuccess('acls', await first.callController(CreateAcls, { creations }))
    await Promise.all(nodes.map(node => node.catchUp()))
  }
}

function checkedUsers(users: Readonly<Record<string, string>>): [string, string][] {
  if (typeof users !== 'object' || users === null || Symbol.iterator in users) {
    throw new TypeError("users: allowed is an object with passwords, such as { alice: 'secret' }")
  }
  for (const [name, password] of Object.entries(users)) {
    if (name === '' || name === NODE_USER) throw new TypeError(`users: the name '${name}' is not allowed`)
    if (typeof password !== 'string' || password === '') throw new TypeError(`users: ${name} needs a password`)
  }
  return Object.entries(users)
}

interface Results {
  readonly results: readonly { readonly errorCode: number; readonly errorMessage: string | null }[]
}

function expectSuccess(argument: string, { results }: Results): void {
  const failed = results.find(({ errorCode }) => errorCode !== ErrorCode.NONE)
  if (failed !== undefined) throw new Error(`${argument}: ${failed.errorMessage ?? errorName(failed.errorCode)}`)
}

/** Turns on the authorizer for a seed with ACLs, and SASL for its users, unless the test has its own authorizer. */
export function securityFor(
  seed: Definition,
  given: SecurityOptions,
  ...options: (BrokerOptions | undefined)[]
): SecurityOptions {
  const hasAuthorizer =
    (given.acls ?? given.superUsers) !== undefined ||
    options.some(some => some?.['authorizer.class.name'] !== undefined)
  if (seed.acls.length === 0 || hasAuthorizer) return given
  return { ...given, acls: [], ...(seed.users.length > 0 && { users: given.users ?? {} }) }
}
