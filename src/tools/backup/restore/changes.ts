import { entryOf } from '../../../base/lists.js'

/** The same change of many topics or groups makes one line, which names all of them. */
export class Changes {
  readonly #names = new Map<string, Map<string, string[]>>()

  /** `kind` is a noun in the singular. */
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
