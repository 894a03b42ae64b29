import type { SuiteContext } from '../../harness/checks.js'
import type { Kind } from '../../harness/node.js'
import type { Client } from './clients.js'
import type { JavaTools } from './java-tools.js'

/** What all parts of the suite share. */
export interface SecurityContext extends SuiteContext {
  /** The kind of the tested nodes. */
  readonly kind: Kind
  readonly tools: JavaTools
  readonly libraries: readonly Client[]
  /** The libraries and the Java tools. */
  readonly clients: readonly Client[]
}
