import type { Millis } from '../../runtime/ports.js'
import type { Principal } from '../principal.js'

/** The server's response to one message of a login. */
export type LoginStep =
  /** The client must send another message. */
  | {
      readonly kind: 'challenge'
      readonly bytes: Buffer
      /** Set if the challenge reports an error: the reason for the log. Many clients hang up instead of answering. */
      readonly refusal?: string
    }
  | {
      readonly kind: 'success'
      readonly bytes: Buffer
      readonly principal: Principal
      /** When the credential expires, in wall time; null if it does not. */
      readonly expiresAt: Millis | null
    }
  | {
      readonly kind: 'failure'
      /** For the client, in Kafka's words; null for Kafka's general message about invalid credentials. */
      readonly message: string | null
      /** For the log. It may name the user, but no secret. */
      readonly reason: string
    }

/** The server's side of one login. It does not throw for any input. */
export interface ServerLogin {
  step(message: Buffer): LoginStep | Promise<LoginStep>
}

/** The mechanisms of one listener. */
export interface ListenerMechanisms {
  /** `sasl.enabled.mechanisms`. */
  readonly names: readonly string[]
  /** `mechanism` is one of `names`. */
  begin(mechanism: string): ServerLogin
  /** `connections.max.reauth.ms` of this mechanism; 0 if sessions do not expire. */
  sessionMsMax(mechanism: string): Millis
}

/** The client's side of one login. */
export interface ClientLogin {
  /**
   * Takes the server's last message, or null at first. Resolves with the next message, or with null when the login is
   * complete. Rejects if the server's message is invalid.
   */
  step(challenge: Buffer | null): Promise<Buffer | null>
}

/** How this node logs in at others. */
export interface ClientMechanism {
  readonly name: string
  /** What to check after a failed login, if that is not a user and a password. */
  readonly loginAdvice?: string
  /** `host` is the name of the server, as the client has dialled it. */
  begin(host?: string): ClientLogin
}
