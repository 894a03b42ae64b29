import { type Problem, textOf } from '#src/tools/transfer/report.js'

/** Returns the sentences that a user sees for these problems. */
export const textsOf = (problems: readonly Problem[]): string[] => problems.map(textOf)

export const problemsWith = (...texts: string[]): Problem[] => texts.map(text => ({ kind: 'other', text }))
