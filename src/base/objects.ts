/** Whether a value is an object with named members, as in JSON. Null and arrays are not. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/**
 * Returns a proxy of `target` whose methods are overridden by those in `own`. The proxy can forward only methods, so
 * `target` must have no other members.
 */
export function withMethods<T extends object>(target: T, own: Partial<T>): T {
  return new Proxy(target, {
    get: (_, name) =>
      Reflect.get(own, name) ?? (Reflect.get(target, name) as (() => unknown) | undefined)?.bind(target),
  })
}
