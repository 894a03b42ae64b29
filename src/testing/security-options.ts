import type { AclRule } from '../tools/apply/file/acl-types.js'

/** Turns on TLS, SASL and ACLs. By default there is no encryption, and every client may do everything. */
export interface SecurityOptions {
  /** Encrypts all connections with TLS, using a new certificate authority. Clients must trust the broker's `ca`. */
  readonly tls?: boolean
  /** Passwords by user name. Clients must authenticate with PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. */
  readonly users?: Readonly<Record<string, string>>
  /** Turns the authorizer on: clients may do only what these rules allow. */
  readonly acls?: readonly AclRule[]
  /** Users who may do everything. Also turns the authorizer on. */
  readonly superUsers?: readonly string[]
}

export const SECURITY_ARGUMENTS: Readonly<Record<keyof SecurityOptions, true>> = {
  tls: true,
  users: true,
  acls: true,
  superUsers: true,
}

/** A certificate and its private key, as PEM text. */
export interface ClientCertificate {
  readonly cert: string
  readonly key: string
}

/** The certificates that clients need if the broker was started with `tls: true`. */
export interface EmbeddedTls {
  /** The certificate that clients must trust, as PEM text; '' without `tls`. */
  readonly ca: string
  /**
   * Issues a client certificate for this user. Requires `tls`. If `users` is set, the principal comes from SASL and not
   * from the certificate.
   */
  clientCertificate(user: string): ClientCertificate
}
