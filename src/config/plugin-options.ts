import type { ConfigMap } from './layers.js'

/** An option with which tiered storage cannot work. The message completes "NAME …". */
export class UnusableOption extends Error {
  readonly option: string

  constructor(option: string, message: string) {
    super(message)
    this.option = option
  }
}

/** The options with the prefix of one of Kafka's plugins. It notes which of them were asked for. */
export class PluginOptions {
  readonly prefix: string
  readonly #all: ConfigMap
  readonly #asked = new Set<string>()

  constructor(all: ConfigMap, prefix: string) {
    this.#all = all
    this.prefix = prefix
  }

  /** The full names of the options that are set and that nothing has asked for. */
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
