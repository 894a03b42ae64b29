/** Saves an entry's old value in `before` at its first change in a step. Saves null for a new entry. */
export function noteBefore<Key, Entry>(before: Map<Key, Entry | null>, table: ReadonlyMap<Key, Entry>, key: Key): void {
  if (!before.has(key)) before.set(key, table.get(key) ?? null)
}
