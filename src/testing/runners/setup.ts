/** Registers a function with a test runner. */
export type Hook = (run: () => Promise<void>, timeoutMs: number) => void

export interface Hooks {
  readonly beforeAll: Hook
  readonly afterAll: Hook
}

/** The timeout of the hooks. The runners' defaults are too short for a large seed on a busy machine. */
const HOOK_TIMEOUT_MS = 60_000

/** The methods whose results are copied with `inOwnRealm`. Other methods return handles, which must stay the same. */
const DATA_METHODS: readonly PropertyKey[] = ['produce', 'records', 'groupStable', 'evict', 'offsets', 'trace']

/**
 * Starts a broker or cluster before the tests and closes it after them. The instance does not exist until `beforeAll`
 * runs, so this returns a proxy for it. `name` is the caller's name for error messages, such as 'setupBroker'.
 */
export function setup<Instance extends { close(): Promise<void> }>(
  name: string,
  { beforeAll, afterAll }: Hooks,
  start: () => Promise<Instance>,
): Instance {
  let starting: Promise<Instance> | undefined
  let instance: Instance | undefined
  let problem = 'has not started yet. Use it in a test, or in a hook that is declared after it'
  beforeAll(async () => {
    try {
      starting = start()
      instance = await starting
    } catch (error) {
      // Remember the error for later uses of the proxy: Jest runs the other hooks even if this one fails.
      problem = `failed: ${(error as Error).message}`
      throw error
    }
  }, HOOK_TIMEOUT_MS)
  afterAll(async () => {
    // Wait for the start, which may still run if `beforeAll` timed out. That hook has already reported any error.
    const started = await starting?.catch(() => undefined)
    if (started === undefined) return
    // Drop the references so that the broker can be freed. A test worker keeps the proxy of every file it has run.
    starting = undefined
    instance = undefined
    problem = 'was closed after the tests of its block'
    await started.close()
  }, HOOK_TIMEOUT_MS)

  const get = (_: unknown, key: string | symbol): unknown => {
    if (instance === undefined) {
      // Do not throw for `then` and symbols, which `await` and formatters read from any value.
      if (key === 'then' || typeof key === 'symbol') return undefined
      throw new Error(`cannot read "${key}": ${name}() ${problem}`)
    }
    const value: unknown = Reflect.get(instance, key)
    if (typeof value !== 'function') return value
    const method = value.bind(instance)
    return DATA_METHODS.includes(key) ? (...args: unknown[]) => inOwnRealm(method(...args)) : method
  }
  return new Proxy<Instance>({} as Instance, {
    get,
    has: (_, key) => instance !== undefined && key in instance,
    ownKeys: () => Reflect.ownKeys(instance ?? {}),
    getOwnPropertyDescriptor: (target, key) =>
      Object.hasOwn(instance ?? {}, key)
        ? { value: get(target, key), enumerable: true, configurable: true }
        : undefined,
  })
}

/**
 * Deep-copies a value, or a promise's result, into the test's JavaScript realm. The broker runs outside the test
 * sandbox, so its arrays and objects have different prototypes and would fail `toStrictEqual`.
 */
export function inOwnRealm(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Object || ArrayBuffer.isView(value)) return value
  if (Array.isArray(value)) return Array.from(value, inOwnRealm)
  if (typeof Reflect.get(value, 'then') === 'function') return Promise.resolve(value).then(inOwnRealm)
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, inOwnRealm(field)]))
}
