import { useState } from 'preact/hooks'
import type { ConfigOption, ConfigOutcome, ConfigType } from '#src/services/console/api/configs/types.js'
import { api, Badge, Checkbox, Dialog, Facts, InView, Notice, notify, TextArea, TextField } from '../../ui/index.js'
import { inUnits, sourceText, unitHint, Value } from './setting.js'

/** The options with PEM text. Their values have several lines, which a password field would join. */
const PEM_OPTION = /ssl\.(keystore\.key|keystore\.certificate\.chain|truststore\.certificates)$/

interface Props<Option> {
  resource: { readonly type: ConfigType; readonly name: string }
  option: Option
  onClose(): void
}

export function OptionFacts({ option }: { option: ConfigOption }) {
  const [current, ...overridden] = [option, ...option.overridden].map(setting => (
    <div key={`${setting.source} ${setting.name}`}>
      {setting.name !== option.name && <code>{setting.name}=</code>}
      <Value of={setting} isSecret={option.sensitive} /> <Badge>{sourceText(setting.source)}</Badge>
    </div>
  ))
  return (
    <>
      {option.description && <p class="muted">{option.description}</p>}
      {option.warning && <Notice tone="warning" title={option.warning.text} />}
      <Facts of={{ Current: current, Overrides: overridden.length > 0 ? overridden : undefined }} />
    </>
  )
}

/** Submits a config change. If the server says that it may delete records, asks the user to confirm that change. */
function useChange(resource: Props<unknown>['resource'], option: string, value: string | null, isNew = false) {
  const change = JSON.stringify([option, value])
  const [heldBack, setHeldBack] = useState('')
  const [agreed, setAgreed] = useState('')
  const [warning, setWarning] = useState<string>()
  const isDestructive = heldBack === change
  const mayDeleteRecords = agreed === change
  const onSubmit = async () => {
    const { isChanged, warning: consequence } = await api<ConfigOutcome>('POST', '/api/configs', {
      ...resource,
      option,
      value,
      mayDeleteRecords,
      isNew,
    })
    if (!isChanged) setHeldBack(change)
    else if (consequence) notify(`Saved. ${consequence}`, 'warning')
    else notify(`${value === null ? 'Reset' : 'Changed'} ${option}.`)
    setWarning(consequence)
    return isChanged
  }
  const question = isDestructive && (
    <InView>
      <Notice tone="warning" title="This change may delete messages, which cannot be undone.">
        {warning && <p>{warning}</p>}
        <Checkbox
          label="Change it anyway"
          required
          value={mayDeleteRecords}
          onChange={isOn => setAgreed(isOn ? change : '')}
        />
      </Notice>
    </InView>
  )
  return [{ onSubmit, isDestructive }, question] as const
}

export function EditDialog({ resource, option, onClose }: Props<ConfigOption | null>) {
  const [name, setName] = useState(option?.name ?? '')
  // Saving an untouched value would turn an inherited value into an override, or undo another user's change.
  const [typed, setValue] = useState<string | null>(null)
  const value = typed ?? option?.value ?? ''
  const [form, question] = useChange(resource, option?.name ?? name.trim(), value, !option)
  const isSecret = option?.sensitive ?? /password|secret|jaas|\.key$/i.test(name)
  const field = { label: 'Value', value, onChange: setValue }
  return (
    <Dialog title={option?.name ?? 'Add config'} canSubmit={!option || typed !== null} {...form} onClose={onClose}>
      {option ? (
        <OptionFacts option={option} />
      ) : (
        <TextField
          label="Name"
          required
          hint="Brokers accept any name, so check its spelling."
          value={name}
          onChange={setName}
        />
      )}
      {PEM_OPTION.test(name.trim()) ? (
        <div class="secret-lines">
          <TextArea {...field} required hint="In PEM format. It is never shown again." />
        </div>
      ) : isSecret ? (
        <TextField {...field} required type="password" autocomplete="new-password" hint="It is never shown again." />
      ) : option?.value?.includes('\n') ? (
        <TextArea {...field} />
      ) : (
        <TextField {...field} hint={inUnits(name, value) ?? unitHint(name)} />
      )}
      {question}
    </Dialog>
  )
}

export function ResetDialog({ resource, option, onClose }: Props<ConfigOption>) {
  const [form, question] = useChange(resource, option.name, null)
  return (
    <Dialog title={`Reset ${option.name}`} submitLabel="Reset" {...form} onClose={onClose}>
      <OptionFacts option={option} />
      <p>
        This removes the current value. Then the{' '}
        {option.overridden.length > 0 ? 'next value in order of precedence' : 'default value'} applies.
      </p>
      {question}
    </Dialog>
  )
}
