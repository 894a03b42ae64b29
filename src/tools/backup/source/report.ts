const SENTENCES_MAX = 100

/** Collects the problems and notes that a backup prints and stores in its manifest. */
export class BackupReport {
  readonly #problems = new Set<string>()
  readonly #notes = new Set<string>()

  get problems(): string[] {
    return limited(this.#problems)
  }

  get notes(): string[] {
    return limited(this.#notes)
  }

  /** Reports data that is missing from the backup, or not proven to be consistent. */
  problem(sentence: string): void {
    this.#problems.add(sentence)
  }

  note(sentence: string): void {
    this.#notes.add(sentence)
  }
}

function limited(sentences: ReadonlySet<string>): string[] {
  const more = sentences.size - SENTENCES_MAX
  return more > 0 ? [...[...sentences].slice(0, SENTENCES_MAX), `There are ${more} more.`] : [...sentences]
}
