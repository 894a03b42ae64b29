import { useLayoutEffect, useState } from 'preact/hooks'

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

/** Reads a value from localStorage. Returns null if it is missing or the browser forbids access. */
export function recall(name: string): string | null {
  try {
    return localStorage.getItem(`ottla.${name}`)
  } catch {
    return null
  }
}

export function remember(name: string, value: string | null): void {
  try {
    if (value === null) localStorage.removeItem(`ottla.${name}`)
    else localStorage.setItem(`ottla.${name}`, value)
  } catch {
    // The browser may forbid localStorage. The setting is then lost when the page closes.
  }
}
