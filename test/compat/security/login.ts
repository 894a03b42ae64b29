import type { Mechanism } from '../jaas.js'
import type { NodeGroup } from '../node-group.js'
import { passwordOf } from './plan.js'

/** Where and how a client connects. It always uses TLS. */
export interface Login {
  readonly bootstrap: string
  /** The path of the certificate of the CA. */
  readonly ca: string
  /** The path of the client's files from `ottla certificates`, without `.pem`, `.crt` or `.key`. */
  readonly certificate?: string
  readonly mechanism?: Mechanism
  readonly user?: string
  readonly password?: string
  /** `user` and `password` are the id and the HMAC of a delegation token. */
  readonly isDelegated?: boolean
  /** A token for OAUTHBEARER. */
  readonly token?: string
  /** Where the Java client gets such a token. */
  readonly tokenUrl?: string
}

/** Returns the login of a user with the correct password. */
export function loginOf(nodes: NodeGroup, user: string, mechanism: Mechanism = 'SCRAM-SHA-256'): Login {
  return { bootstrap: nodes.bootstrap('USERS'), ca: nodes.ca, mechanism, user, password: passwordOf(user) }
}
