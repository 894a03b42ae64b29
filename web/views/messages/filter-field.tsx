import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { Icon, RequestError } from '../../ui/index.js'
import { QUOTED } from './conditions.js'
import { FilterHelp } from './filter-help.js'

const OFFERED_MAX = 8
const VARIABLES = ['key', 'value', 'headers', 'timestamp', 'partition', 'offset']

/** Returns the server's message if `error` reports an invalid filter, otherwise undefined. */
export function filterProblemOf(error: unknown): string | undefined {
  if (!(error instanceof RequestError) || error.status !== 400) return undefined
  return /^filter: (.*)/s.exec(error.message)?.[1]
}

/** Returns the partial name at the end of `text`, for autocompletion. Null where no name can be completed. */
function wordBefore(text: string): string | null {
  if (/["']/.test(text.replace(QUOTED, ''))) return null
  return /(?:^|[^\w.\])])([a-z_][\w.]*)$/i.exec(text)?.[1] ?? (/(^|&&|\|\||!)\s*$/.test(text) ? '' : null)
}

/** Lists the completions of `word`: first the paths that start with it, then the paths that contain it. */
function offersFor(word: string | null, paths: readonly string[]): string[] {
  if (word === null) return []
  const all = [...new Set([...paths, ...VARIABLES])]
  const wanted = word.toLowerCase()
  const found = all.filter(path => path !== word && path.toLowerCase().includes(wanted))
  const rank = (path: string) => Number(!path.startsWith(word))
  return found.toSorted((a, b) => rank(a) - rank(b)).slice(0, OFFERED_MAX)
}

interface FilterFieldProps {
  value: string
  onChange(text: string): void
  paths: readonly string[]
  problem: string | undefined
}

/** Autocompletion for the filter. Typing or the down arrow opens the list, and Enter accepts the selected item. */
function useOffers({ value, onChange, paths }: FilterFieldProps) {
  const input = useRef<HTMLInputElement>(null)
  const [open, setOpen] = useState<{ readonly caret: number; readonly active: number } | null>(null)
  const nextCaret = useRef<number | null>(null)
  useLayoutEffect(() => {
    if (nextCaret.current !== null) input.current!.setSelectionRange(nextCaret.current, nextCaret.current)
    nextCaret.current = null
  })
  const word = open && wordBefore(value.slice(0, open.caret))
  const offers = offersFor(word, paths)
  const show = (active: number) => setOpen({ caret: input.current!.selectionStart ?? 0, active })
  const close = () => setOpen(null)
  const accept = (path: string) => {
    const start = value.slice(0, open!.caret - word!.length) + path
    nextCaret.current = start.length
    onChange(start + value.slice(open!.caret).replace(/^[\w.]+/, ''))
    close()
  }
  const active = open?.active ?? -1
  const onKeyDown = (event: KeyboardEvent) => {
    const { key } = event
    if (key === 'ArrowDown') show(active + 1 < offers.length ? active + 1 : 0)
    else if (key === 'ArrowUp' && offers.length > 0) show(active > 0 ? active - 1 : offers.length - 1)
    else if (key === 'Enter' && offers[active] !== undefined) accept(offers[active])
    else if (key === 'Escape' && offers.length > 0) close()
    else return void (/^(Enter|Arrow|Home|End)/.test(key) && close())
    event.preventDefault()
  }
  const onInput = () => {
    onChange(input.current!.value)
    if (input.current!.value === '') close()
    else show(-1)
  }
  const onClick = () => (value === '' ? show(-1) : close())
  return { offers, active, accept, control: { ref: input, onKeyDown, onInput, onClick, onBlur: close } }
}

export function FilterField(props: FilterFieldProps) {
  const { value, problem } = props
  const id = useId()
  const { offers, active, accept, control } = useOffers(props)
  const choose = (event: Event, path: string) => {
    // Prevent the click on a suggestion from taking the focus away from the input.
    event.preventDefault()
    accept(path)
  }
  return (
    <>
      <div class="field filter-field">
        <Icon name="filter" />
        <input
          type="text"
          role="combobox"
          aria-label="Filter"
          aria-autocomplete="list"
          aria-expanded={offers.length > 0}
          aria-controls={`${id}-offers`}
          aria-activedescendant={offers[active] && `${id}-${active}`}
          aria-invalid={problem !== undefined}
          aria-describedby={problem && `${id}-problem`}
          placeholder="Filter, such as value.total > 100"
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          value={value}
          {...control}
        />
        <FilterHelp />
        <div
          class="filter-offers mono"
          id={`${id}-offers`}
          role="listbox"
          aria-label="Fields"
          hidden={offers.length === 0}
        >
          {offers.map((path, at) => (
            <div
              key={path}
              id={`${id}-${at}`}
              role="option"
              tabIndex={-1}
              aria-selected={at === active}
              onMouseDown={event => choose(event, path)}
            >
              {path}
            </div>
          ))}
        </div>
      </div>
      {problem && (
        <p class="filter-problem bad" id={`${id}-problem`} role="alert">
          {problem}
        </p>
      )}
    </>
  )
}
