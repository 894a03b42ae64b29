import type { Hook } from './setup.js'

/** The part of jest-circus's internal state that lists the hooks of the current `describe` block. */
interface CircusState {
  readonly currentDescribeBlock?: { readonly hooks?: { readonly fn?: unknown }[] }
}

/**
 * Returns an `afterAll` whose hook runs after those that are declared later in its block, as in Vitest. Jest would
 * close the broker first, and a consumer that disconnects afterwards retries until its hook times out.
 *
 * Jest has no API for this order. If its state looks different than expected, the hook keeps its place.
 */
export function runningLast(afterAll: Hook): Hook {
  return (run, timeoutMs) => {
    afterAll(run, timeoutMs)
    const key = Object.getOwnPropertySymbols(globalThis).find(symbol => symbol.description === 'JEST_STATE_SYMBOL')
    const state: CircusState | undefined = key && Reflect.get(globalThis, key)
    const hooks = state?.currentDescribeBlock?.hooks
    if (!Array.isArray(hooks)) return
    const own = hooks.find(hook => hook.fn === run)
    if (own === undefined) return
    hooks.push = (...later) => {
      hooks.splice(hooks.indexOf(own), 0, ...later)
      return hooks.length
    }
  }
}
