import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import type { Decoding } from '#src/services/console/api/messages/types.js'
import { Button, Checkbox, type Params, Select, setParams, TextField, useParams } from '../../ui/index.js'
import { FilterField } from './filter-field.js'
import { FIRST_PAGE } from './query.js'
import { chooseZone, formatTimeInput, offsetText, parseTimeInput, useZone } from './times.js'

const HOUR_MS = 3_600_000
const STARTS = { newest: 'Newest', oldest: 'Oldest', time: 'A time', offset: 'An offset' }
const SCOPES = { all: 'Everything', key: 'Key', value: 'Value', headers: 'Headers' }
const ZONES = { local: 'Local', utc: 'UTC' }
const DECODINGS: Readonly<Record<Exclude<Decoding, 'hex'>, string>> = {
  auto: 'Detect',
  schema: 'Schema',
  json: 'JSON',
  text: 'Text',
  bytes: 'Bytes',
  base64: 'Base64',
  short: 'Short',
  integer: 'Integer',
  long: 'Long',
  float: 'Float',
  double: 'Double',
  uuid: 'UUID',
}

export function optionsOf<T extends string>(labels: Readonly<Record<T, string>>) {
  return Object.entries<string>(labels).map(([value, label]) => ({ value: value as T, label }))
}

/** The fields that the user has edited without pressing Search, as URL parameters. */
let unapplied: Params = {}

/**
 * Returns the URL changes that apply what the user has typed into the search, filter and start fields. Every control
 * that loads or exports messages adds them to its own, so that the results belong to what the fields show.
 */
export function typedParams(): Params {
  return Object.keys(unapplied).length > 0 ? { ...FIRST_PAGE, ...unapplied } : {}
}

/** Holds an input's unsubmitted text. Resets it whenever `applied`, the value in the URL, changes. */
function useDraft(applied: string) {
  const [value, onChange] = useState(applied)
  useLayoutEffect(() => onChange(applied), [applied])
  return { value, onChange, isEdited: value !== applied }
}

/** Holds the unsubmitted text of the search, filter and start fields. `apply` writes all three to the URL. */
function useDrafts() {
  const params = useParams()
  const zone = useZone()
  const isTime = params.get('from') === 'time'
  const search = useDraft(params.get('search') ?? '')
  const filter = useDraft(params.get('filter') ?? '')
  const at = useDraft(isTime ? formatTimeInput(Number(params.get('at')), zone) : (params.get('at') ?? ''))
  const typed = {
    ...(search.isEdited && { search: search.value || null }),
    ...(filter.value.trim() !== (params.get('filter') ?? '') && { filter: filter.value.trim() || null }),
    ...(at.isEdited && at.value !== '' && { at: isTime ? parseTimeInput(at.value, zone) : at.value }),
  }
  useLayoutEffect(() => {
    unapplied = typed
    return () => {
      unapplied = {}
    }
  })
  const apply = (changes: Params) => setParams({ ...FIRST_PAGE, ...typed, ...changes }, { push: true })
  return { search, filter, at, apply }
}

interface FiltersProps {
  partitionCount: number
  /** The field paths for the filter's autocompletion. */
  paths: readonly string[]
  /** The server's error message if the current filter is invalid. */
  filterProblem: string | undefined
  onSubmit(): void
  /** The message list's status and buttons. They are rendered on the same line as the settings. */
  children: ComponentChildren
}

export function Filters({ partitionCount, paths, filterProblem, onSubmit, children }: FiltersProps) {
  const params = useParams()
  const drafts = useDrafts()
  const [showsAll, setShowsAll] = useState(false)
  const submit = (event: Event) => {
    event.preventDefault()
    drafts.apply({})
    onSubmit()
  }
  /** Returns the props of the search or filter field. Clearing the field takes effect without a submit. */
  const field = (name: 'search' | 'filter') => ({
    value: drafts[name].value,
    onChange: (text: string) => {
      drafts[name].onChange(text)
      if (text === '' && params.has(name)) drafts.apply({ [name]: null })
    },
  })
  return (
    <>
      <form class="message-search" aria-label="Filters" onSubmit={submit}>
        <TextField type="search" label="Search" hidesLabel placeholder="Search for text" {...field('search')} />
        <FilterField paths={paths} problem={filterProblem} {...field('filter')} />
        <Button type="submit" icon="search">
          Search
        </Button>
        <Button icon="configs" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
          Options
        </Button>
      </form>
      <div class="message-bar">
        <form class={showsAll ? 'message-settings all' : 'message-settings'} aria-label="Options" onSubmit={submit}>
          <Start {...drafts} />
          <Settings partitionCount={partitionCount} apply={drafts.apply} />
        </form>
        {children}
      </div>
    </>
  )
}

/** Hides an unset setting until the user presses "Options". With `isMain`, it is hidden only on phones. */
function Setting({ isSet, isMain, children }: { isSet: boolean; isMain?: boolean; children: ComponentChildren }) {
  return <div class={`message-setting ${isSet ? 'set' : isMain ? 'main' : ''}`}>{children}</div>
}

function Start({ at: { value, onChange }, apply }: ReturnType<typeof useDrafts>) {
  const from = useParams().get('from') ?? 'newest'
  const zone = useZone()
  const startAt = (next: string) => {
    const hourAgo = Math.floor((Date.now() - HOUR_MS) / 1000) * 1000
    apply({ from: next !== 'newest' && next, at: next === 'time' ? hourAgo : next === 'offset' && 0, live: null })
  }
  const input = { value, onChange, required: true, hidesLabel: true }
  return (
    <>
      <Setting isMain isSet={from !== 'newest'}>
        <Select label="Start from" options={optionsOf(STARTS)} value={from} onChange={startAt} />
      </Setting>
      {(from === 'time' || from === 'offset') && (
        <Setting isSet>
          {from === 'offset' ? (
            <TextField type="number" label="Offset" min={0} {...input} />
          ) : (
            <TextField
              type="datetime-local"
              label={zone === 'utc' ? 'Time in UTC' : 'Local time'}
              hint={offsetText(parseTimeInput(value, zone) || Date.now(), zone)}
              step={1}
              {...input}
            />
          )}
          <Button type="submit" isSmall>
            Go
          </Button>
        </Setting>
      )}
    </>
  )
}

function Settings({ partitionCount, apply }: { partitionCount: number; apply(changes: Params): void }) {
  const params = useParams()
  const zone = useZone()
  /** Renders a select for the URL parameter `name`. The first option is the default. */
  const choice = (label: string, name: string, options: ReturnType<typeof optionsOf<string>>, set = apply) => (
    <Setting isMain={name === 'partition'} isSet={params.has(name)}>
      <Select
        label={label}
        options={options}
        value={params.get(name) ?? options[0]!.value}
        onChange={value => set({ [name]: value !== options[0]!.value && value })}
      />
    </Setting>
  )
  const decode = (changes: Params) => setParams({ ...typedParams(), ...changes })
  const numbers = Array.from({ length: partitionCount }, (_, partition) => String(partition))
  const partitions = [...new Set(['All', ...numbers, params.get('partition') ?? 'All'])]
  const partitionOptions = partitions.map(value => ({ value, label: value }))
  return (
    <>
      {choice('Partition', 'partition', partitionOptions)}
      {choice('Search in', 'in', optionsOf(SCOPES))}
      {choice('Key as', 'keyAs', optionsOf(DECODINGS), decode)}
      {choice('Value as', 'valueAs', optionsOf(DECODINGS), decode)}
      {/* This setting can stay hidden, because each timestamp shows its zone. */}
      <Setting isSet={false}>
        <Select label="Time zone" options={optionsOf(ZONES)} value={zone} onChange={chooseZone} />
      </Setting>
      <Setting isSet={params.has('uncommitted')}>
        <Checkbox
          label="Aborted and open transactions"
          value={params.has('uncommitted')}
          onChange={uncommitted => apply({ uncommitted })}
        />
      </Setting>
    </>
  )
}
