/** Tables in Markdown. */

export type Cells = readonly (string | number)[]

export function formatLine(cells: Cells): string {
  return `| ${cells.join(' | ')} |`
}

export function formatCells(header: Cells, rows: readonly Cells[]): string {
  return [formatLine(header), `|${'---|'.repeat(header.length)}`, ...rows.map(formatLine)].join('\n')
}
