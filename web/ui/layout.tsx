import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { useCluster } from './cluster.js'
import { Icon } from './icon.js'
import { visible } from './invisible.js'

export type Tone = 'neutral' | 'info' | 'good' | 'warning' | 'bad'

interface Parent {
  children?: ComponentChildren
}

interface PageProps extends Parent {
  title: string
  description?: ComponentChildren
  /** A link back to the parent list. */
  back?: { readonly label: string; readonly href: string }
  /** If set, the back link, the title, these tabs and the actions share one line. */
  tabs?: ComponentChildren
  actions?: ComponentChildren
}

let isFirstPage = true

/** The root of a view. A new title counts as a new page: it scrolls to the top and takes the focus. */
export function Page({ title, description, back, tabs, actions, children }: PageProps) {
  const { name, id, version } = useCluster()
  // The cluster's name comes first, because a browser shows only the beginning of a tab's title.
  const tabTitle = [name, title, id, version ?? 'Ottla'].filter(Boolean).join(' · ')
  useLayoutEffect(() => {
    document.title = visible(tabTitle)
  }, [tabTitle])
  useLayoutEffect(() => {
    if (!isFirstPage && !document.activeElement?.matches('input, select, textarea')) {
      scrollTo(0, 0)
      focusHeading()
    }
    isFirstPage = false
  }, [title])
  return (
    <div class="page">
      <div class={tabs ? 'page-head has-tabs' : 'page-head'}>
        <div class="page-title">
          {back && (
            <a class="back" href={back.href}>
              <Icon name="left" />
              <span>{back.label}</span>
            </a>
          )}
          <h1 tabIndex={-1}>{title}</h1>
          {description && <div class="muted">{description}</div>}
        </div>
        {tabs}
        {actions && <div class="row page-actions">{actions}</div>}
      </div>
      {children}
    </div>
  )
}

/** A box with an optional heading. A Table inside it extends to the edges of the box. */
export function Card({
  title,
  actions,
  children,
}: Parent & { title?: ComponentChildren; actions?: ComponentChildren }) {
  return (
    <section class="card">
      {(title || actions) && (
        <div class="card-head">
          {title && <h2>{title}</h2>}
          {actions && <div class="row">{actions}</div>}
        </div>
      )}
      {children}
    </section>
  )
}

/** Lays out Stat components in a row. */
export function Stats({ children }: Parent) {
  return <dl class="stats">{children}</dl>
}

export function Stat(props: { label: string; value: ComponentChildren; hint?: ComponentChildren; tone?: Tone }) {
  return (
    <div class="stat">
      <dt>{props.label}</dt>
      <dd class={`stat-value ${props.tone ?? ''}`}>{props.value}</dd>
      {props.hint && <dd class="hint">{props.hint}</dd>}
    </div>
  )
}

/** Labels with their values. Undefined values are left out. */
export function Facts({ of }: { of: Readonly<Record<string, ComponentChildren>> }) {
  const facts = Object.entries(of).filter(([, value]) => value !== undefined)
  return (
    <dl class="facts">
      {facts.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

export function Badge({ tone = 'neutral', children }: Parent & { tone?: Tone }) {
  return <span class={`badge ${tone}`}>{children}</span>
}

export function Progress({ label, value, max = 1 }: { label: string; value: number; max?: number }) {
  return <progress aria-label={label} value={value} max={max} />
}

export function Empty({ title, children }: Parent & { title: string }) {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children && <div>{children}</div>}
    </div>
  )
}

export function Loading({ label = 'Loading…' }: { label?: string }) {
  return (
    <p class="loading" role="status">
      {label}
    </p>
  )
}

/** Focuses the heading, so that screen readers announce the page and the Tab key continues in its content. */
export function focusHeading(): void {
  document.querySelector<HTMLElement>('h1')?.focus({ preventScroll: true })
}

/** Focuses an element again, or the heading if the element is gone. */
export function restoreFocus(element: Element | null): void {
  if (element instanceof HTMLElement && element.isConnected && element !== document.body) element.focus()
  else focusHeading()
}

/** Calls `measure` now, and whenever the size of the element changes. Returns the function that stops watching. */
export function watchSize(element: Element, measure: () => void): () => void {
  // Measure in the next frame: browsers report an error if the callback itself resizes the observed element.
  const observer = new ResizeObserver(() => requestAnimationFrame(measure))
  observer.observe(element)
  measure()
  return () => observer.disconnect()
}
