import assert from 'node:assert/strict'

const COMPLAINT = /\b(ERROR|WARN)\b|Warning:/

const splitLines = (text: string): string[] =>
  text
    .split('\n')
    .map(line => line.trim().replace(/ +/g, ' '))
    .filter(line => line !== '')

/**
 * Compares the output of a command with the output that a page shows, apart from spacing. In the page, `…` stands for
 * any text in a line, or alone for any lines. `<name>` stands for a word; the result has these words by name.
 */
export function matchOutput(output: string, shown: string): Record<string, string> {
  const lines = splitLines(shown).map(line => {
    if (line === '…') return '(?:.*\n)*'
    const literal = line.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
    return `${literal.replaceAll('…', '.*').replace(/<\w+>/g, '(?$&\\w+)')}\n`
  })
  const match = new RegExp(`^${lines.join('')}$`).exec([...splitLines(output), ''].join('\n'))
  assert.ok(match !== null, `the page shows:\n${shown}\nbut the command printed:\n${output}`)
  return { ...match.groups }
}

/** Fails if the output has an error or a warning, which would make a new user doubt that the step worked. */
export function assertNoComplaint(output: string): void {
  assert.ok(!COMPLAINT.test(output), `the command printed an error or a warning:\n${output}`)
}
