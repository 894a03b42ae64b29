import { useLayoutEffect, useState } from 'preact/hooks'
import { PATH_PREFIX } from './path-prefix.js'

/** An observable value that components share. `useStore` renders a component again when the value changes. */
export class SharedState<T> {
  #value: T
  readonly #listeners = new Set<() => void>()

  constructor(value: T) {
    this.#value = value
  }

  get value(): T {
    return this.#value
  }

  set(value: T): void {
    this.#value = value
    for (const listener of [...this.#listeners]) listener()
  }

  /** Returns the function that unsubscribes. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }
}

export function useStore<T>(store: SharedState<T>): T {
  const [, setSeen] = useState(store.value)
  useLayoutEffect(() => {
    setSeen(store.value)
    return store.subscribe(() => setSeen(store.value))
  }, [store])
  return store.value
}

/** Consoles under different prefixes of one host share its localStorage, but must not mix up their sessions. */
const storageKey = (name: string) => `ottla${PATH_PREFIX}.${name}`

/** Reads a value from localStorage. Returns null if it is missing or the browser forbids access. */
export function recall(name: string): string | null {
  try {
    return localStorage.getItem(storageKey(name))
  } catch {
    return null
  }
}

export function remember(name: string, value: string | null): void {
  try {
    if (value === null) localStorage.removeItem(storageKey(name))
    else localStorage.setItem(storageKey(name), value)
  } catch {
    // The browser may forbid localStorage. The setting is then lost when the page closes.
  }
}
