import type { ComponentChildren } from 'preact'
import { IconButton, setParams, useParams } from '../../ui/index.js'
import type { ChosenColumns } from './columns.js'
import { buildCondition, formatPath, narrowed } from './conditions.js'
import { typedParams } from './filters.js'
import type { JsonPath } from './json-text.js'
import { FIRST_PAGE } from './query.js'

interface FieldActionsProps {
  root: 'key' | 'value' | 'headers'
  steps: JsonPath
  /** The JSON text of the field's value. Undefined for an object or a list. */
  json: string | undefined
  columns: ChosenColumns
  /** Extra buttons, shown before the filter button. */
  children?: ComponentChildren
}

/** The filter and column buttons of a field. A whole key or value gets no column button: it is always a column. */
export function FieldActions({ root, steps, json, columns, children }: FieldActionsProps) {
  const applied = useParams().get('filter')
  const path = formatPath(root, steps)
  const condition = buildCondition(root, steps, json)
  const narrow = () => {
    // On a small screen the open message hides the list, so close the message to show the filtered results.
    const hidesList = document.querySelector<HTMLElement>('.message-list')!.offsetParent === null
    const { filter = applied, ...typed } = typedParams()
    setParams(
      {
        ...typed,
        ...FIRST_PAGE,
        filter: narrowed(String(filter ?? ''), condition!),
        ...(hidesList && { message: null }),
      },
      { push: true },
    )
  }
  return (
    <span class="field-actions">
      {children}
      {condition !== undefined && (
        <IconButton icon="filter" title="Filter by this value" label={`Filter by ${path}`} onClick={narrow} />
      )}
      {steps.length > 0 && (
        <IconButton
          icon="columns"
          title="Show as a column"
          label={`Column for ${path}`}
          aria-pressed={columns.paths.includes(path)}
          onClick={() => columns.toggle(path)}
        />
      )}
    </span>
  )
}
