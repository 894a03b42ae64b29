/**
 * What checks and findings contribute to the first line of a report. That line claims that clients can write, that they
 * can read, that no data is at risk, and that a node may stop. A claim holds only if its checks have run and left no
 * note that denies or doubts it.
 */

export type Claim = 'write' | 'read' | 'data' | 'stop'

export type Note =
  /** The claim is false for these topics. */
  | {
      readonly kind: 'refused'
      readonly claim: 'write' | 'read'
      readonly topics: readonly string[]
      /** Where in those topics, if not in all their partitions. */
      readonly places?: readonly string[]
      readonly lacksAcl: boolean
    }
  /** A `doubt` says why the evidence for a claim is missing. A `limit` narrows a claim that holds. Both are clauses. */
  | { readonly kind: 'doubt' | 'limit'; readonly claim: Claim; readonly text: string }

export function refused(claim: 'write' | 'read', topics: readonly string[], lacksAcl = false): Note[] {
  return topics.length === 0 ? [] : [{ kind: 'refused', claim, topics, lacksAcl }]
}

export function doubt(claims: readonly Claim[], text: string): Note[] {
  return claims.map(claim => ({ kind: 'doubt', claim, text }))
}

export function limit(claim: Claim, text: string): Note[] {
  return [{ kind: 'limit', claim, text }]
}

export function textsOf(notes: readonly Note[], kind: 'doubt' | 'limit', claim: Claim): string[] {
  return notes.flatMap(note => (note.kind === kind && note.claim === claim ? note.text : []))
}
