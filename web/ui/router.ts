/**
 * Client-side routing. The URL path selects a view, such as /topics, and the query holds everything else. Resource
 * names stay out of the path, because a group or subject may be called "..", which browsers remove from paths.
 */
import { options } from 'preact'
import { addressOf, PATH_PREFIX } from './path-prefix.js'
import { SharedState, useStore } from './store.js'

/** URL query parameters. A parameter whose value is null, undefined or false is omitted. */
export type Params = Readonly<Record<string, string | number | boolean | null | undefined>>

const current = new SharedState(new URL(location.href))

/** Builds a URL with a query, for links and API calls: url('/api/topic', { topic }). */
export function url(path: string, params: Params = {}): string {
  const given = Object.entries(params).filter(([, value]) => value !== null && value !== undefined && value !== false)
  const query = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString()
  return query === '' ? path : `${path}?${query}`
}

/** The current URL with some parameters changed. */
export function urlWith(changes: Params): string {
  return url(pathOf(current.value), { ...Object.fromEntries(current.value.searchParams), ...changes })
}

export function navigate(to: string, { replace = false } = {}): void {
  const target = new URL(addressOf(to), location.href)
  if (replace || target.href === location.href) history.replaceState(null, '', target)
  else history.pushState(null, '', target)
  current.set(target)
}

/** Changes parameters of the current URL. Adds an entry to the browser's history only if `push` is set. */
export function setParams(changes: Params, { push = false } = {}): void {
  navigate(urlWith(changes), { replace: !push })
}

/** The path within the console, without the prefix of a reverse proxy. */
export function pathOf({ pathname }: { readonly pathname: string }): string {
  return pathname.slice(PATH_PREFIX.length)
}

export function usePath(): string {
  return pathOf(useStore(current))
}

export function useParams(): URLSearchParams {
  return useStore(current).searchParams
}

/** Like useState, but in the URL. The default value is left out of the URL. */
export function useParam(name: string, byDefault = ''): [string, (value: string) => void] {
  return [useParams().get(name) ?? byDefault, value => setParams({ [name]: value === byDefault ? null : value })]
}

/** Intercepts clicks on links within the console, so that they navigate without reloading the page. */
export function startRouter(): void {
  if (PATH_PREFIX !== '') keepLinksBelowPrefix()
  addEventListener('popstate', () => current.set(new URL(location.href)))
  addEventListener('click', event => {
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return
    const link = (event.target as Element).closest<HTMLAnchorElement>(
      'a:is([href^="/"], [href^="./"]):not([download], [target])',
    )
    if (link === null) return
    event.preventDefault()
    navigate(link.href)
  })
}

/** Installs a Preact hook that adapts all rendered links, so that views need not know about the prefix. */
function keepLinksBelowPrefix(): void {
  const previous = options.vnode
  options.vnode = vnode => {
    const props = vnode.props as { href?: unknown }
    if (vnode.type === 'a' && typeof props.href === 'string') props.href = addressOf(props.href)
    previous?.(vnode)
  }
}

/** Builds the URLs for links between views. */
export const links = {
  topic: (topic: string) => url('/topics', { topic }),
  messages: (topic: string, more: Params = {}) => url('/messages', { topic, ...more }),
  group: (group: string) => url('/groups', { group }),
  subject: (subject: string, more: Params = {}) => url('/schemas', { subject, ...more }),
  configs: (type: string, name: string | number) => url('/configs', { type, name }),
  node: (node: number) => url('/nodes', { node }),
  timeline: (client: string) => url('/timeline', { client }),
}
