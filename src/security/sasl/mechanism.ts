import type { Disk } from '#storage/disk.js'
import type { SystemProperties } from '../../config/system-properties.js'
import type { ScramCredential } from '../../metadata/image.js'
import type { Clock, Logger, Millis, Random, Web } from '../../runtime/ports.js'
import type { Principal } from '../principal.js'

/** The server's response to one message of a login. */
export type LoginStep =
  /** The client must send another message. */
  | {
      readonly kind: 'challenge'
      readonly bytes: Buffer
      /** If the challenge reports an error, the reason to log. Many clients disconnect before the 'failure' step. */
      readonly refusal?: string
    }
  | {
      readonly kind: 'success'
      readonly bytes: Buffer
      readonly principal: Principal
      /** When the credential expires, in wall time; null if it does not. */
      readonly expiresAt: Millis | null
      /** Tells why the stored credential of this login has ended since, or returns null if it has not. */
      readonly findRevocation?: () => string | null
      /** The hash of a PLAIN password. It tells later whether changed configs would accept the same login. */
      readonly passwordDigest?: Buffer
    }
  | {
      readonly kind: 'failure'
      /** The error message for the client, or null to send Kafka's general message about invalid credentials. */
      readonly message: string | null
      /** The reason that is logged. It may name the user, but must not contain a secret. */
      readonly reason: string
    }

/** The server's side of one login. It does not throw for any input. */
export interface ServerLogin {
  step(message: Buffer): LoginStep | Promise<LoginStep>
  /** Whether a user exists, with this password if one is given. Only PLAIN, whose configs list its users, has this. */
  hasUser?(name: string, passwordDigest?: Buffer): boolean
}

/** The PLAIN login with which another node is connected. `nodeId` is null for Kafka's nodes. */
export interface PeerLogin {
  readonly nodeId: number | null
  readonly listenerName: string
  readonly user: string
  readonly passwordDigest: Buffer
}

/** The mechanisms of one listener. */
export interface ListenerMechanisms {
  /** `sasl.enabled.mechanisms`. */
  readonly names: readonly string[]
  /** Starts a login with a mechanism, which must be one of `names`. */
  begin(mechanism: string): ServerLogin
  /** `connections.max.reauth.ms` of this mechanism; 0 if sessions do not expire. */
  sessionMsMax(mechanism: string): Millis
  /** Tells why the current configs no longer admit a user who has logged in, or returns null if they do. */
  findRevocation(mechanism: string, user: string): string | null
}

/**
 * The revocation of a login that this node checked against its own disk, if the cluster has another credential for that
 * user. The password may still be the same, because each `ottla format` draws its own salt.
 */
export const OUTDATED_CREDENTIAL = "the SCRAM credential on this node's disk differs from the cluster's"

/** The client's side of one login. */
export interface ClientLogin {
  /**
   * Answers the server's latest message, which is null on the first call. Resolves with the message to send, or with
   * null when the login is complete. Rejects if the server's message is invalid.
   */
  step(challenge: Buffer | null): Promise<Buffer | null>
}

/** The client side of a SASL mechanism, with its credentials. */
export interface ClientMechanism {
  readonly name: string
  /** A hint for the error message of a failed login. It replaces the advice to check the user and password. */
  readonly loginAdvice?: string
  /** The user name, if the mechanism logs in with a name and a password. */
  readonly user?: string
  /** Whether a SCRAM credential accepts the password. Only the SCRAM login of a user has this method. */
  matches?(credential: Omit<ScramCredential, 'serverKey'>): Promise<boolean>
  /** The mechanisms that the listener of the latest login accepts. Only the SCRAM login of a user has this method. */
  offered?(): readonly string[]
  /** Starts a login. `host` is the server name that the client has connected to, and `offered` its mechanisms. */
  begin(host?: string, offered?: readonly string[]): ClientLogin
}

/** The SASL settings are invalid. The message names the option and the remedy, and contains no secret. */
export class SaslConfigError extends Error {
  override readonly name = 'SaslConfigError'
}

/** The I/O that SASL logins depend on. Never use `random` for nonces: it may be seeded. Use node:crypto. */
export interface SaslPorts {
  readonly clock: Clock
  readonly random: Random
  readonly disk: Disk
  readonly logger: Logger
  readonly web: Web
  /** Java's system properties (-Dname=value), such as java.security.auth.login.config. */
  readonly systemProperties: SystemProperties
}
