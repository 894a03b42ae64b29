import type { Tab } from './tab.js'
import type { Defer, Target } from './target.js'

/** Each file in areas/ exports `checks(suite: ConsoleSuite): Promise<void>`. */
export interface ConsoleSuite extends Target {
  /** Runs the body with a new tab, and reports the result. */
  check(name: string, body: (tab: Tab) => Promise<void>): Promise<void>
  /** For brokers and clients of the area: the function is called after its last check. */
  readonly defer: Defer
}
