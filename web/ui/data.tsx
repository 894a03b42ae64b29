import type { ComponentChildren } from 'preact'
import { useCallback, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { RequestError } from './api.js'
import { Loading } from './layout.js'
import { ErrorNotice, Notice } from './notice.js'
import { isTemporary, Poller } from './poller.js'
import { SharedState, useStore } from './store.js'

export interface Resource<T> {
  /** The latest response, or undefined before the first. A temporary error does not clear it. */
  readonly data: T | undefined
  readonly error: RequestError | undefined
  /** No response for this path has arrived yet. */
  readonly isLoading: boolean
  reload(): void
}

interface DataOptions {
  readonly pollMs?: number
  /** When `path` changes, keep returning the old data until the new response arrives. */
  readonly keepsPrevious?: boolean
}

const pollers = new Set<Poller<unknown>>()
/** The pollers whose refresh is overdue. */
const overdue = new SharedState<readonly Poller<unknown>[]>([])

function setOverdue(poller: Poller<unknown>, isOverdue: boolean): void {
  if (overdue.value.includes(poller) === isOverdue) return
  overdue.set(isOverdue ? [...overdue.value, poller] : overdue.value.filter(other => other !== poller))
}

/** Warns while any data of the page waits for an overdue refresh. A frozen server causes no error for a minute. */
export function StaleNotice() {
  if (useStore(overdue).length === 0) return null
  return (
    <div class="stale">
      <Notice tone="warning" title="This page may be out of date">
        Refreshing its data takes much longer than usual. The console's server or the cluster may not be responding.
      </Notice>
    </div>
  )
}

/** Reloads all data on the page. A Dialog does so after its action. */
export function refreshAll(): void {
  for (const poller of pollers) void poller.request()
}

/** Loads `path` with a GET request, and retries after temporary errors. Sends nothing while `path` is null. */
export function useData<T>(path: string | null, { pollMs, keepsPrevious = false }: DataOptions = {}): Resource<T> {
  const [state, setState] = useState<{ path?: string; data?: T; error?: RequestError }>({})
  const active = useRef<Poller<T>>(null)
  useLayoutEffect(() => {
    if (path === null) return
    const poller: Poller<T> = new Poller<T>({
      path,
      pollMs,
      onOverdue: () => setOverdue(poller, true),
      onData: data => {
        setOverdue(poller, false)
        setState({ path, data })
      },
      onError: error => {
        // Keep the warning until the server responds, because not every view shows errors.
        if (error.status !== 0) setOverdue(poller, false)
        setState(old => ({ path, error, data: old.path === path && isTemporary(error) ? old.data : undefined }))
      },
    })
    active.current = poller
    pollers.add(poller)
    void poller.request()
    return () => {
      active.current = null
      pollers.delete(poller)
      poller.stop()
      setOverdue(poller, false)
    }
  }, [path, pollMs])
  const isCurrent = state.path === path
  return {
    data: isCurrent || keepsPrevious ? state.data : undefined,
    error: isCurrent ? state.error : undefined,
    isLoading: path !== null && !isCurrent,
    reload: useCallback(() => void active.current?.request(), []),
  }
}

/** Renders `children` with the data of a resource. Shows a placeholder while it loads, and any error. */
export function Loaded<T>({ of, children }: { of: Resource<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, reload } = of
  if (data === undefined) return error === undefined ? <Loading /> : <ErrorNotice error={error} onRetry={reload} />
  return (
    <>
      {error !== undefined && (
        <Notice tone="warning" title="This may be out of date. Trying again…">
          {error.message}
        </Notice>
      )}
      {children(data)}
    </>
  )
}
