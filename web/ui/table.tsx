import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'
import { Button, TextField } from './form.js'
import { formatNumber, NONE } from './format.js'
import { Icon } from './icon.js'
import { visibleName } from './invisible.js'
import { Card, Empty } from './layout.js'
import { setParams, useParams } from './router.js'

type Value = string | number | bigint | null | undefined

export interface Column<Row> {
  readonly title: string
  /** Returns the value by which the column sorts. The table's filter also searches it if it is a string. */
  value?(row: Row): Value
  /** Returns the address to which the cell links. */
  link?(row: Row): string
  /** Formats the result of `value`, such as a size or a duration. */
  format?(value: Value): string
  /** Renders the cell. By default, the cell shows the result of `value`. */
  cell?(row: Row): ComponentChildren
  /** Right-aligns the column and adds thousands separators. The first click on its title sorts descending. */
  readonly isNumeric?: boolean
  /** Lets long names wrap at any character, so that they do not push the other columns out of view. */
  readonly hasNames?: boolean
  /** Hides the column on phones. */
  readonly isOptional?: boolean
  /** Marks a column of buttons. It is right-aligned, and its title is hidden except from screen readers. */
  readonly isActions?: boolean
}

interface TableProps<Row> {
  /** The name for screen readers, such as "Topics". */
  label: string
  rows: readonly Row[]
  columns: readonly Column<Row>[]
  rowKey(row: Row): string | number
  /** Shows a filter field with this label. */
  filterLabel?: string
  /** The default sort column: its title in lower case, prefixed with "-" for descending order. */
  sort?: string
  pageSize?: number
  /** A prefix for the URL parameters filter, sort and page. Needed if a page has several tables. */
  prefix?: string
  /** Extra controls, shown next to the filter field. */
  toolbar?: ComponentChildren
  /** Shown if there are no rows. */
  empty?: ComponentChildren
  isSelected?(row: Row): boolean
}

const collator = new Intl.Collator('en', { numeric: true })

function filtered<Row>(rows: readonly Row[], columns: readonly Column<Row>[], filter: string): readonly Row[] {
  const words = filter.toLowerCase().match(/\S+/g)
  if (words === null) return rows
  return rows.filter(row => {
    const values = columns.map(column => column.value?.(row))
    const text = values
      .filter(value => typeof value === 'string')
      .join(' ')
      .toLowerCase()
    return words.every(word => text.includes(word))
  })
}

/** Sorts the rows by the column that `sort` names. Rows without a value come last in both directions. */
function sorted<Row>(rows: readonly Row[], columns: readonly Column<Row>[], sort: string): readonly Row[] {
  const read = columns.find(({ title }) => title.toLowerCase() === sort.replace(/^-/, ''))?.value
  if (read === undefined) return rows
  const sign = sort.startsWith('-') ? -1 : 1
  return rows.toSorted((rowA, rowB) => {
    const a = read(rowA) ?? null
    const b = read(rowB) ?? null
    if (a === null || b === null) return Number(a === null) - Number(b === null)
    if (typeof a === 'string' || typeof b === 'string') return sign * collator.compare(String(a), String(b))
    return sign * (Number(a > b) - Number(a < b))
  })
}

function classOf<Row>({ isNumeric, hasNames, isOptional, isActions }: Column<Row>): string {
  const classes = [isNumeric && 'numeric', hasNames && 'names', isOptional && 'optional', isActions && 'actions']
  return classes.filter(Boolean).join(' ')
}

function cellOf<Row>(column: Column<Row>, row: Row): ComponentChildren {
  if (column.cell) return column.cell(row)
  const read = column.value?.(row)
  const value = column.hasNames && typeof read === 'string' ? visibleName(read) : read
  if (column.link) return <a href={column.link(row)}>{value}</a>
  if (column.format) return column.format(value)
  return column.isNumeric ? formatNumber(value) : (value ?? NONE)
}

/** Filters and sorts all rows, and renders one page of them. */
export function Table<Row>(props: TableProps<Row>) {
  const { label, rows, columns, filterLabel, toolbar, pageSize = 50 } = props
  const params = useParams()
  const nameOf = (param: string) => (props.prefix ? `${props.prefix}.${param}` : param)
  const set = (param: string, value: string | null) => setParams({ [nameOf('page')]: null, [nameOf(param)]: value })
  const filter = filterLabel ? (params.get(nameOf('filter')) ?? '') : ''
  const sort = params.get(nameOf('sort')) ?? props.sort ?? ''
  const matches = sorted(filtered(rows, columns, filter), columns, sort)
  const wantedPage = Math.floor(Number(params.get(nameOf('page')))) || 1
  const page = Math.max(1, Math.min(wantedPage, Math.ceil(matches.length / pageSize)))
  const box = useRef<HTMLDivElement>(null)
  const turnTo = (next: number) => {
    set('page', next === 1 ? null : String(next))
    if (box.current!.getBoundingClientRect().top < 0) box.current!.scrollIntoView()
  }
  return (
    <div class="table" ref={box}>
      {(filterLabel || toolbar) && (
        <div class="table-tools">
          {filterLabel && (
            <Filter
              label={filterLabel}
              value={filter}
              count={matches.length}
              onChange={text => set('filter', text || null)}
            />
          )}
          {toolbar}
        </div>
      )}
      {rows.length === 0 && (props.empty ?? <Empty title="Nothing to show" />)}
      {rows.length > 0 && matches.length === 0 && <Empty title="Nothing matches the filter" />}
      {matches.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: a wide table must scroll by keyboard
        <div class="table-scroll" tabIndex={0}>
          <table aria-label={label}>
            <thead>
              <tr>
                {columns.map(column => (
                  <Heading key={column.title} column={column} sort={sort} onSort={next => set('sort', next)} />
                ))}
              </tr>
            </thead>
            <Body {...props} rows={matches.slice((page - 1) * pageSize, page * pageSize)} />
          </table>
        </div>
      )}
      {matches.length > pageSize && <Pager page={page} size={pageSize} count={matches.length} onTurn={turnTo} />}
    </div>
  )
}

/** A table in a Card that has the table's label as its title. */
export function TableCard<Row>(props: TableProps<Row>) {
  return (
    <Card title={props.label}>
      <Table {...props} />
    </Card>
  )
}

function Filter({ count, ...field }: { label: string; value: string; count: number; onChange(text: string): void }) {
  return (
    <>
      <TextField type="search" hidesLabel placeholder={field.label} {...field} />
      <span class="visually-hidden" aria-live="polite">
        {field.value !== '' && `${count} found`}
      </span>
    </>
  )
}

function Heading<Row>({ column, sort, onSort }: { column: Column<Row>; sort: string; onSort(sort: string): void }) {
  const id = column.title.toLowerCase()
  const order = sort === id ? 'ascending' : sort === `-${id}` ? 'descending' : undefined
  const descendsNext = order === undefined ? column.isNumeric : order === 'ascending'
  return (
    <th scope="col" class={classOf(column)} aria-sort={order}>
      {column.value ? (
        <button type="button" onClick={() => onSort(descendsNext ? `-${id}` : id)}>
          {column.title}
          {order && <Icon name={order === 'ascending' ? 'up' : 'down'} />}
        </button>
      ) : (
        <span class={column.isActions ? 'visually-hidden' : undefined}>{column.title}</span>
      )}
    </th>
  )
}

function Body<Row>({ rows, columns, rowKey, isSelected }: TableProps<Row>) {
  return (
    <tbody>
      {rows.map(row => (
        <tr key={rowKey(row)} aria-current={isSelected?.(row) || undefined}>
          {columns.map(column => (
            <td key={column.title} class={classOf(column)}>
              {cellOf(column, row)}
            </td>
          ))}
        </tr>
      ))}
    </tbody>
  )
}

/** The Previous and Next buttons. They use `aria-disabled`, because a `disabled` button loses the focus. */
export function Pager(props: { page: number; size: number; count: number; onTurn(page: number): void }) {
  const { page, size, count, onTurn } = props
  const last = Math.min(count, page * size)
  return (
    <div class="table-pager">
      <span aria-live="polite">
        {formatNumber((page - 1) * size + 1)}–{formatNumber(last)} of {formatNumber(count)}
      </span>
      <Button isSmall aria-disabled={page === 1} onClick={() => page > 1 && onTurn(page - 1)}>
        Previous
      </Button>
      <Button isSmall aria-disabled={last === count} onClick={() => last < count && onTurn(page + 1)}>
        Next
      </Button>
    </div>
  )
}
