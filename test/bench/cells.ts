/** Tables in Markdown. */

export type Cells = readonly (string | number)[]

export function formatLine(cells: Cells): string {
  return `| ${cells.join(' | ')} |`
}

/** Empties the first cell of each row that has the same name as the row above it. */
export function omitRepeatedNames(table: string): string {
  const lines = table.split('\n')
  const names = lines.map(line => /^\| .+? \|/.exec(line)?.[0])
  return lines
    .map((line, at) =>
      names[at] !== undefined && names[at] === names[at - 1] ? line.replace(names[at], '|  |') : line,
    )
    .join('\n')
}

export function formatCells(header: Cells, rows: readonly Cells[]): string {
  return [formatLine(header), `|${'---|'.repeat(header.length)}`, ...rows.map(formatLine)].join('\n')
}
