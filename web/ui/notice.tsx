import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { messageOf, RequestError } from './api.js'
import { Icon } from './icon.js'
import type { Tone } from './layout.js'
import { SharedState, useStore } from './store.js'

const TOAST_MS = 6000
const TOASTS_MAX = 3
const ERROR_TITLES: Readonly<Record<number, string>> = { 0: 'No connection', 403: 'Not allowed', 404: 'Not found' }

type NoticeTone = Exclude<Tone, 'neutral'>

interface NoticeProps {
  tone?: NoticeTone
  title?: ComponentChildren
  action?: ComponentChildren
  children?: ComponentChildren
}

export function Notice({ tone = 'info', title, action, children }: NoticeProps) {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <Icon name={tone} />
      <div class="notice-text">
        {title && <strong>{title}</strong>}
        {children && <div>{children}</div>}
      </div>
      {action}
    </div>
  )
}

export function ErrorNotice({ error, onRetry }: { error: unknown; onRetry?: () => void }) {
  const retry = onRetry && (
    <button type="button" class="button small" onClick={onRetry}>
      Try again
    </button>
  )
  return (
    <Notice tone="bad" title={error instanceof RequestError ? ERROR_TITLES[error.status] : undefined} action={retry}>
      {messageOf(error)}
    </Notice>
  )
}

/** Scrolls to the response to a click when it appears, because it may be outside of a small window. */
export function InView({ children }: { children: ComponentChildren }) {
  const element = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => void element.current!.scrollIntoView?.({ block: 'nearest' }), [])
  return <div ref={element}>{children}</div>
}

const toasts = new SharedState<readonly { readonly text: string; readonly tone: NoticeTone }[]>([])

/** Shows the result of an action for a few seconds. */
export function notify(text: string, tone: NoticeTone = 'good'): void {
  const toast = { text, tone }
  toasts.set([...toasts.value, toast].slice(-TOASTS_MAX))
  setTimeout(() => toasts.set(toasts.value.filter(other => other !== toast)), TOAST_MS)
}

export function Toasts() {
  return (
    <div class="toasts" aria-live="polite">
      {useStore(toasts).map(toast => (
        <div key={toast} class={`notice ${toast.tone}`}>
          <Icon name={toast.tone} />
          <div class="notice-text">{toast.text}</div>
        </div>
      ))}
    </div>
  )
}

/** Says why some data of a view is missing. */
export function Gaps({ gaps }: { gaps: readonly string[] }) {
  return gaps.length === 0 ? null : <Notice title="Some data is missing">{gaps.join(' ')}</Notice>
}
