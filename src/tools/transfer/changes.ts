import { entryOf } from '../../base/lists.js'

/** Collects a restore's adjustments. Resources with the same adjustment share one line of the report. */
export class Changes {
  readonly #names = new Map<string, Map<string, string[]>>()

  /** Records an adjustment. `kind` is a singular noun such as 'topic'. */
  add(kind: string, name: string, change: string): void {
    const ofKind = entryOf(this.#names, kind, () => new Map<string, string[]>())
    entryOf(ofKind, change, () => []).push(name)
  }

  get lines(): string[] {
    return [...this.#names].flatMap(([kind, ofKind]) =>
      [...ofKind].map(([change, names]) => `${kind}${names.length > 1 ? 's' : ''} ${names.join(', ')}: ${change}`),
    )
  }
}
