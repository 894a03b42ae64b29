import type { ConfigMap } from '../layers.js'

/** An option that keeps tiered storage from working. The message is printed after the option's name. */
export class UnusableOption extends Error {
  readonly option: string

  constructor(option: string, message: string) {
    super(message)
    this.option = option
  }
}

/** Reads the options under a plugin's prefix, and tracks which were read so that the rest can be reported. */
export class PluginOptions {
  readonly prefix: string
  readonly #all: ConfigMap
  readonly #asked = new Set<string>()

  constructor(all: ConfigMap, prefix: string) {
    this.#all = all
    this.prefix = prefix
  }

  /** The full names of the options that are set but were never read. */
  get unused(): string[] {
    return [...this.#all.keys()].filter(name => name.startsWith(this.prefix) && !this.#asked.has(name))
  }

  text(name: string): string | undefined {
    this.#asked.add(this.prefix + name)
    return this.#all.get(this.prefix + name)?.trim() || undefined
  }

  required(name: string): string {
    return this.text(name) ?? this.refuse(name, 'must be set')
  }

  boolean(name: string): boolean | undefined {
    const text = this.text(name)?.toLowerCase()
    if (text === undefined) return undefined
    return text === 'true' || (text !== 'false' && this.refuse(name, 'must be true or false'))
  }

  integer(name: string, min: number, max = Number.POSITIVE_INFINITY): number | undefined {
    const text = this.text(name)
    if (text === undefined) return undefined
    if (/^[+-]?\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text)
    return this.refuse(
      name,
      `must be a whole number ${Number.isFinite(max) ? `from ${min} to ${max}` : `of at least ${min}`}`,
    )
  }

  refuse(name: string, reason: string): never {
    throw new UnusableOption(this.prefix + name, reason)
  }
}
