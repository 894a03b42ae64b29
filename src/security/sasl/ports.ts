import type { Disk } from '#storage/disk.js'
import type { SystemProperties } from '../../config/system-properties.js'
import type { Clock, Logger, Random, Web } from '../../runtime/ports.js'

/** The I/O that SASL logins depend on. Nonces come from node:crypto instead of `random`, which may be seeded. */
export interface SaslPorts {
  readonly clock: Clock
  readonly random: Random
  readonly disk: Disk
  readonly logger: Logger
  readonly web: Web
  /** Java's system properties (-Dname=value), such as java.security.auth.login.config. */
  readonly systemProperties: SystemProperties
}
