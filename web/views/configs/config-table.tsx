import { useState } from 'preact/hooks'
import type { ConfigListing, ConfigOption, ConfigType } from '#src/services/console/api/configs/types.js'
import {
  Badge,
  Button,
  Checkbox,
  type Column,
  Dialog,
  Empty,
  Gaps,
  Loaded,
  Table,
  url,
  urlWith,
  useData,
  useParam,
} from '../../ui/index.js'
import { EditDialog, OptionFacts, ResetDialog } from './option-dialogs.js'
import { sourceText, Value } from './setting.js'

/** Which dialog is open. `edit: null` is the Add dialog, for unlisted options such as per-listener ones. */
type Action = { readonly edit: ConfigOption | null } | { readonly reset: ConfigOption }

export function ConfigTable(resource: { type: ConfigType; name: string }) {
  const { type, name } = resource
  const listing = useData<ConfigListing>(url('/api/configs', { type, name }), { pollMs: 10_000 })
  const [show, setShow] = useParam('show', 'all')
  const [selected, select] = useParam('option')
  const [action, setAction] = useState<Action | null>(null)
  const dialog = { resource: { type, name }, onClose: () => setAction(null) }
  const rank = ({ source }: ConfigOption) => (source === type ? 0 : source === 'default' ? 2 : 1)
  const described = listing.data?.options.find(option => option.name === selected)
  const toolbar = (
    <>
      <Checkbox label="Hide built-in values" value={show === 'set'} onChange={isOn => setShow(isOn ? 'set' : 'all')} />
      {(type === 'broker' || type === 'cluster') && (
        <Button writes icon="plus" onClick={() => setAction({ edit: null })}>
          Add config
        </Button>
      )}
    </>
  )
  return (
    <Loaded of={listing}>
      {({ options, gaps }) => (
        <>
          <Gaps gaps={gaps} />
          <Table
            label="Configs"
            filterLabel="Filter configs"
            toolbar={toolbar}
            columns={columnsOf(type, setAction)}
            rowKey={row => row.name}
            rows={options.filter(row => show !== 'set' || row.source !== 'default').sort((a, b) => rank(a) - rank(b))}
            empty={<Empty title="All configs have their default values" />}
          />
          {described && (
            <Dialog title={described.name} onClose={() => select('')}>
              <OptionFacts option={described} />
            </Dialog>
          )}
          {action && 'edit' in action && <EditDialog {...dialog} option={action.edit} />}
          {action && 'reset' in action && <ResetDialog {...dialog} option={action.reset} />}
        </>
      )}
    </Loaded>
  )
}

function columnsOf(type: ConfigType, start: (action: Action) => void): Column<ConfigOption>[] {
  const toneOf = (source: string) => (source === type ? 'good' : source === 'default' ? 'neutral' : 'info')
  const nameCell = ({ name, description }: ConfigOption) => (
    <>
      <a href={urlWith({ option: name })} aria-label={name}>
        {name.split(/(?=\.)/).map(part => [<wbr key={part} />, part])}
      </a>
      <div class="optional">
        <div class="hint truncate">{description}</div>
      </div>
    </>
  )
  const valueCell = (row: ConfigOption) => (
    <div class="option-value">
      <Value of={row} isSecret={row.sensitive} />
      {row.warning && (
        <div>
          <Badge tone={row.source === 'default' ? 'neutral' : 'warning'}>{row.warning.kind}</Badge>
        </div>
      )}
      {row.source !== 'default' && row.overridden[0] && row.overridden[0].value !== row.value && !row.sensitive && (
        <div class="hint optional">
          overrides {row.overridden[0].name !== row.name && `${row.overridden[0].name} `}
          <Value of={row.overridden[0]} isSecret={false} />
        </div>
      )}
    </div>
  )
  // Ignore `isReadOnly` for options set on this resource: brokers report even editable listener options as read-only.
  const actionsCell = (row: ConfigOption) =>
    row.isReadOnly && row.source !== type ? (
      <span class="hint">read-only</span>
    ) : (
      <div class="row-buttons">
        {row.source === type && (
          <Button writes isSmall aria-label={`Reset ${row.name}`} onClick={() => start({ reset: row })}>
            Reset
          </Button>
        )}
        <Button writes isSmall aria-label={`Edit ${row.name}`} onClick={() => start({ edit: row })}>
          Edit
        </Button>
      </div>
    )
  return [
    { title: 'Config', value: row => row.name, cell: nameCell },
    { title: 'Value', value: row => row.value, cell: valueCell },
    {
      title: 'Source',
      value: row => sourceText(row.source),
      cell: ({ source }) => <Badge tone={toneOf(source)}>{sourceText(source)}</Badge>,
      isOptional: true,
    },
    { title: 'Actions', cell: actionsCell, isActions: true },
  ]
}
