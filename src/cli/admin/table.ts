import { dateOf } from '../../runtime/node/real-time.js'
import { printable } from '../../runtime/text.js'

export { counted, durationText, sizeText } from '../../runtime/text.js'

export type Cell = string | number | null | readonly (string | number)[]
/** The names of the fields of a row that can be shown as they are. */
type CellField<Row> = keyof { [Name in keyof Row as Row[Name] extends Cell ? Name : never]: unknown }
/** Maps each column heading to a field of the rows, or to a function that returns the column's cell for a row. */
export type Columns<Row> = Readonly<Record<string, CellField<Row> | ((row: Row) => Cell)>>

/** The maximum column width. A longer cell is printed in full, but does not widen its column. */
const WIDTH_MAX = 80

/** Formats rows as the lines of a table. Numbers are right-aligned, and an empty cell is shown as '-'. */
export function table<Row>(rows: readonly Row[], columns: Columns<Row>): string[] {
  const texts = Object.entries(columns).map(([heading, source]) => {
    const cells = rows.map(row => (typeof source === 'function' ? source(row) : (row[source] as Cell)))
    const column = [heading, ...cells.map(cellText)]
    const width = column.reduce((most, { length }) => (length > WIDTH_MAX ? most : Math.max(most, length)), 0)
    const isNumeric = cells.some(cell => typeof cell === 'number')
    return column.map(text => (isNumeric ? text.padStart(width) : text.padEnd(width)))
  })
  return texts[0]!.map((_, line) =>
    texts
      .map(column => column[line])
      .join('  ')
      .trimEnd(),
  )
}

function cellText(cell: Cell): string {
  return printable(String(cell ?? '')) || '-'
}

/** Formats a timestamp as an ISO time, or as a number if it is negative or too large for a date. */
export function instantText(timestamp: number): string {
  const date = dateOf(timestamp)
  return timestamp < 0 || Number.isNaN(date.getTime()) ? String(timestamp) : date.toISOString()
}
