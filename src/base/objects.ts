/** Whether a value is an object with named members, as in JSON. Null and arrays are not. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Returns a view of `target` in which the methods of `own` replace its own. All other members must be methods too. */
export function withMethods<T extends object>(target: T, own: Partial<T>): T {
  return new Proxy(target, {
    get: (_, name) =>
      Reflect.get(own, name) ?? (Reflect.get(target, name) as (() => unknown) | undefined)?.bind(target),
  })
}
