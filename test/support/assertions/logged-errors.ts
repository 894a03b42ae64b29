import assert from 'node:assert/strict'

/** Fails if any of these log lines is an error, and shows those lines. */
export function assertNoErrors(lines: readonly { readonly level: string }[]): void {
  const errors = lines.filter(({ level }) => level === 'error')
  assert.deepEqual(errors, [])
}
