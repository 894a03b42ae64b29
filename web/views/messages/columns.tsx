/** The fields that the list shows as columns. They are in the URL, and the browser remembers them for each topic. */
import { useLayoutEffect, useState } from 'preact/hooks'
import {
  api,
  Button,
  Checkbox,
  Dialog,
  DialogButton,
  notify,
  setParams,
  TextField,
  url,
  useParams,
} from '../../ui/index.js'
import { recall, remember } from '../../ui/store.js'
import { QUOTED } from './conditions.js'

const COLUMNS_MAX = 12
const TOPICS_MAX = 100
const TOO_MANY = `The list can show ${COLUMNS_MAX} fields at most.`
/** Matches one path in a comma-separated list. A comma inside quotes is part of the path. */
const PATH = new RegExp(`(?:${QUOTED.source}|[^,])+`, 'g')

export interface ChosenColumns {
  readonly paths: readonly string[]
  set(paths: readonly string[]): void
  toggle(path: string): void
}

/** Reads the saved columns from localStorage: one line "TOPIC PATH,PATH" per topic, most recent first. */
function rememberedLines(): string[] {
  return recall('columns')?.split('\n') ?? []
}

export function useColumns(topic: string): ChosenColumns {
  const inUrl = useParams().get('columns')
  const isOwn = (line: string) => line.startsWith(`${topic} `)
  const remembered = () =>
    rememberedLines()
      .find(isOwn)
      ?.slice(topic.length + 1) ?? ''
  const text = inUrl ?? remembered()
  // Copy the saved columns into the URL, so that a shared link shows the same columns.
  useLayoutEffect(() => {
    if (inUrl === null && text !== '') setParams({ columns: text })
  }, [inUrl, text])
  const paths = [...new Set(text.match(PATH)?.map(path => path.trim()))]
  const set = (chosen: readonly string[]) => {
    const own = chosen.length > 0 ? [`${topic} ${chosen.join()}`] : []
    remember('columns', [...own, ...rememberedLines().filter(line => !isOwn(line))].slice(0, TOPICS_MAX).join('\n'))
    setParams({ columns: chosen.join() || null })
  }
  const toggle = (path: string) => {
    const next = toggled(paths, path)
    if (next.length > Math.max(COLUMNS_MAX, paths.length)) notify(TOO_MANY, 'warning')
    else set(next)
  }
  return { paths, set, toggle }
}

function toggled(paths: readonly string[], path: string): readonly string[] {
  return paths.includes(path) ? paths.filter(other => other !== path) : [...paths, path]
}

interface ColumnsProps {
  topic: string
  columns: ChosenColumns
  /** The field paths that the dialog offers as columns. */
  known: readonly string[]
}

export function ColumnsButton(props: ColumnsProps) {
  return (
    <DialogButton isSmall icon="columns" dialog={close => <ColumnsDialog {...props} onClose={close} />}>
      Columns
    </DialogButton>
  )
}

function ColumnsDialog({ topic, columns, known, onClose }: ColumnsProps & { onClose(): void }) {
  const [chosen, setChosen] = useState(columns.paths)
  const [typed, setTyped] = useState('')
  const wanted = typed.trim()
  const all = [...new Set([...columns.paths, ...known])]
  const offered = all.filter(path => path.toLowerCase().includes(wanted.toLowerCase()))
  const choose = (path: string) => {
    setChosen(toggled(chosen, path))
    setTyped('')
  }
  const apply = async () => {
    const typedPath = offered.length === 1 && !/^(key|value|headers)\b/.test(wanted) ? offered[0]! : wanted
    const paths = [...new Set(wanted === '' ? chosen : [...chosen, typedPath])]
    if (paths.length > COLUMNS_MAX) throw new Error(TOO_MANY)
    // Let the server validate a typed path, by scanning one message with it.
    if (wanted !== '') await api('POST', url('/api/messages/scan', { topic }), { columns: paths, limit: 1 })
    columns.set(paths)
  }
  const clear = chosen.length > 0 && <Button onClick={() => setChosen([])}>Clear</Button>
  return (
    <Dialog title="Columns" submitLabel="Apply" onSubmit={apply} onClose={onClose} actions={clear}>
      <TextField
        label="Field"
        placeholder="value.customer.id"
        hint="Find a field below, or type the path of another one."
        value={typed}
        onChange={setTyped}
      />
      <fieldset class="column-choices mono" aria-label="Fields">
        {offered.map(path => (
          <Checkbox key={path} label={path} value={chosen.includes(path)} onChange={() => choose(path)} />
        ))}
        {offered.length === 0 && <p class="hint">The messages so far have no such field.</p>}
      </fieldset>
    </Dialog>
  )
}
