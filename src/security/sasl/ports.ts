import type { Disk } from '#storage/disk.js'
import type { SystemProperties } from '../../config/system-properties.js'
import type { Clock, Logger, Random, Web } from '../../runtime/ports.js'

/** What logins use of the outside world. Nonces come from node:crypto, because `Random` may be seeded. */
export interface SaslPorts {
  readonly clock: Clock
  readonly random: Random
  readonly disk: Disk
  readonly logger: Logger
  readonly web: Web
  /** Java's system properties (-Dname=value), such as java.security.auth.login.config. */
  readonly systemProperties: SystemProperties
}
