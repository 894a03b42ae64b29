/** Selects the checks for the short form of a suite. A mistake in a selection throws, so that it cannot pass unseen. */

/** Whether the name contains one of the texts. Without texts, every name matches. */
export function matchesAny(name: string, texts: readonly string[]): boolean {
  return texts.length === 0 || texts.some(text => name.includes(text))
}

/** Throws if a text is in none of the names, for example after a check was renamed. */
export function requireMatches(checks: readonly { readonly name: string }[], texts: readonly string[]): void {
  const unused = texts.find(text => !checks.some(({ name }) => name.includes(text)))
  if (unused !== undefined) throw new Error(`no check has "${unused}" in its name`)
}

/** Returns the first item and each nth after it. `every` may be the value of the flag `--every`. */
export function takeEvery<Item>(items: readonly Item[], every: number | string = 1): Item[] {
  const n = Number(every)
  if (!Number.isInteger(n) || n < 1) throw new Error(`--every ${every}: expected a positive whole number`)
  return items.filter((_, index) => index % n === 0)
}
