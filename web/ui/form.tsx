import type { ButtonHTMLAttributes, ComponentChildren } from 'preact'
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { Icon, type IconName } from './icon.js'
import { watchSize } from './layout.js'
import { ErrorNotice, InView, notify } from './notice.js'
import { useSession } from './session.js'

/** Limits the suggestions shown, because browsers become slow with thousands of them. */
const SUGGESTIONS_MAX = 50
/** A longer text is no name, and is not repeated below its field. */
const REPEATED_LENGTH_MAX = 300
const TEXT_FIELDS = ':is(textarea, input:not([type=checkbox], [type=radio])):enabled'

export interface ButtonProps extends Omit<ButtonHTMLAttributes<HTMLButtonElement>, 'role'> {
  kind?: 'primary' | 'danger' | 'quiet'
  icon?: IconName
  isSmall?: boolean
  /** The button changes the cluster, so a read-only console does not show it. */
  writes?: boolean
}

export function Button({ kind, icon, isSmall, writes, children, ...rest }: ButtonProps) {
  const session = useSession()
  if (writes && session.isReadOnly) return null
  return (
    <button type="button" class={`button ${kind ?? ''} ${isSmall ? 'small' : ''}`} {...rest}>
      {icon && <Icon name={icon} />}
      {children}
    </button>
  )
}

/** A small button with only an icon. `label` is its name for screen readers, and by default its tooltip. */
export function IconButton({ label, ...rest }: ButtonProps & { icon: IconName; label: string }) {
  return <Button kind="quiet" isSmall aria-label={label} title={label} {...rest} />
}

/** Copies text. Hidden on plain HTTP pages other than localhost, where browsers offer no clipboard. */
export function CopyButton({ text, label = 'Copy' }: { text: string; label?: string }) {
  if (!isSecureContext) return null
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => notify('Copied.'),
      () => notify('The browser does not allow copying.', 'bad'),
    )
  return <IconButton icon="copy" label={label} onClick={copy} />
}

interface FieldProps<T> {
  label: string
  value: T
  onChange(value: T, event: Event): void
  hint?: ComponentChildren
  /** Hides the label, except from screen readers. */
  hidesLabel?: boolean
  required?: boolean
  disabled?: boolean
}

/** Returns the attributes for a field's input element, and a function that wraps it with the label and hint. */
function useField<Props extends FieldProps<string>>({ label, hint, hidesLabel, onChange, ...rest }: Props) {
  const id = useId()
  const onInput = (event: Event) => onChange((event.currentTarget as HTMLInputElement).value, event)
  const labelled = (control: ComponentChildren) => (
    <div class="field">
      <label for={id} class={hidesLabel ? 'visually-hidden' : undefined}>
        {label}
      </label>
      {control}
      {hint && (
        <div class="hint" id={`${id}-hint`}>
          {hint}
        </div>
      )}
    </div>
  )
  return [{ ...rest, id, onInput, 'aria-describedby': hint ? `${id}-hint` : undefined }, labelled] as const
}

interface TextFieldProps extends FieldProps<string> {
  type?: 'text' | 'number' | 'password' | 'search' | 'datetime-local'
  placeholder?: string
  pattern?: string
  autocomplete?: string
  min?: number
  max?: number
  step?: number | 'any'
  /** Values for autocompletion. Only those that contain the typed text are offered. */
  suggestions?: readonly string[]
}

/** Returns a reference for an input element, and whether `text` is wider than that element. */
function useOverflow(text: string) {
  const input = useRef<HTMLInputElement>(null)
  const [overflows, setOverflows] = useState(false)
  useLayoutEffect(() => {
    const element = input.current!
    return watchSize(element, () => setOverflows(element.scrollWidth > element.clientWidth))
  }, [text])
  return [input, overflows] as const
}

/** A field of one line. A text that does not fit is repeated below it, because long names differ at their end. */
export function TextField({ suggestions, type = 'text', ...props }: TextFieldProps) {
  const [control, labelled] = useField(props)
  const [input, overflows] = useOverflow(props.value)
  const list = suggestions && `${control.id}-list`
  const typed = props.value.toLowerCase()
  const offered = suggestions?.filter(text => text.toLowerCase().includes(typed)).slice(0, SUGGESTIONS_MAX)
  return labelled(
    <>
      <input
        type={type as 'text'}
        ref={input}
        list={list}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        {...control}
      />
      {overflows && type === 'text' && props.value.length <= REPEATED_LENGTH_MAX && (
        <div class="hint whole-text" aria-hidden="true">
          {props.value}
        </div>
      )}
      {offered && (
        <datalist id={list}>
          {offered.map(text => (
            <option key={text} value={text} />
          ))}
        </datalist>
      )}
    </>,
  )
}

interface TextAreaProps extends FieldProps<string> {
  rows?: number
  placeholder?: string
  /** For text that rarely has line breaks: Enter goes to the next field, and only Shift+Enter adds a line. */
  isLine?: boolean
}

export function TextArea({ isLine, ...props }: TextAreaProps) {
  const [control, labelled] = useField(props)
  const enterkeyhint = isLine ? 'next' : undefined
  return labelled(
    <textarea rows={6} autocapitalize="off" spellcheck={false} enterkeyhint={enterkeyhint} {...control} />,
  )
}

interface SelectProps<T> extends FieldProps<T> {
  options: readonly (T | { readonly value: T; readonly label: string })[]
}

export function Select<T extends string>({ options, ...props }: SelectProps<T>) {
  const [control, labelled] = useField<FieldProps<string>>(props)
  const choices = options.map(option => (typeof option === 'string' ? { value: option, label: option } : option))
  return labelled(
    <select {...control}>
      {choices.map(({ value, label }) => (
        <option key={value} value={value}>
          {label}
        </option>
      ))}
    </select>,
  )
}

export function Checkbox({ label, hidesLabel, value, onChange, ...rest }: Omit<FieldProps<boolean>, 'hint'>) {
  return (
    <label class="checkbox">
      <input
        type="checkbox"
        checked={value}
        onChange={event => onChange(event.currentTarget.checked, event)}
        {...rest}
      />
      <span class={hidesLabel ? 'visually-hidden' : undefined}>{label}</span>
    </label>
  )
}

export interface FormProps {
  submitLabel: string
  /** Called on submit. The form is busy until the returned promise settles, and shows the error if it rejects. */
  onSubmit(): unknown
  canSubmit?: boolean
  isDestructive?: boolean
  /** Lets Enter submit from any field, for a form that is complete after its first. */
  submitsEarly?: boolean
  /** Extra buttons, shown before the submit button. */
  actions?: ComponentChildren
  children?: ComponentChildren
}

/** Makes Enter go to the next text field, if there is one. Browsers would submit the unfinished form. */
function advanceOnEnter(event: KeyboardEvent): void {
  const field = event.target as HTMLElement
  if (event.key !== 'Enter' || event.isComposing) return
  if (!field.matches(event.shiftKey ? 'input, select' : 'input, select, [enterkeyhint=next]')) return
  const controls = [...(event.currentTarget as HTMLFormElement).elements]
  const next = controls.slice(controls.indexOf(field) + 1).find(control => control.matches(TEXT_FIELDS))
  if (next === undefined) return
  event.preventDefault()
  ;(next as HTMLElement).focus()
}

export function Form(props: FormProps) {
  const { submitLabel, onSubmit, canSubmit = true, isDestructive, submitsEarly, actions, children } = props
  const [{ isBusy, error }, setState] = useState<{ isBusy?: boolean; error?: unknown }>({})
  const submit = async (event: Event) => {
    event.preventDefault()
    event.stopPropagation()
    if (isBusy || !canSubmit) return
    setState({ isBusy: true })
    try {
      await onSubmit()
      setState({})
    } catch (thrown) {
      setState({ error: thrown })
    }
  }
  return (
    <form class="stack" method="post" onSubmit={submit} onKeyDown={submitsEarly ? undefined : advanceOnEnter}>
      {children}
      {error !== undefined && (
        <InView key={error}>
          <ErrorNotice error={error} />
        </InView>
      )}
      <div class="row form-actions">
        {actions}
        <Button type="submit" kind={isDestructive ? 'danger' : 'primary'} disabled={!canSubmit} aria-disabled={isBusy}>
          {submitLabel}
        </Button>
      </div>
    </form>
  )
}
