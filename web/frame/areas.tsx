import type { ComponentType } from 'preact'
import { useErrorBoundary, useLayoutEffect, useState } from 'preact/hooks'
import type { IconName } from '../ui/icon.js'
import { ErrorNotice, Loading, Page } from '../ui/index.js'

export interface Area {
  /** The URL path. It must also be listed in PAGE_PATHS in src/services/console/assets.ts. */
  readonly path: string
  readonly title: string
  readonly icon: IconName
  load(): Promise<{ View: ComponentType }>
}

export const AREAS: readonly Area[] = [
  { path: '/', title: 'Health', icon: 'health', load: () => import('../views/health/index.js') },
  { path: '/topics', title: 'Topics', icon: 'topics', load: () => import('../views/topics/index.js') },
  { path: '/messages', title: 'Messages', icon: 'messages', load: () => import('../views/messages/index.js') },
  { path: '/groups', title: 'Groups', icon: 'groups', load: () => import('../views/groups/index.js') },
  {
    path: '/transactions',
    title: 'Transactions',
    icon: 'transactions',
    load: () => import('../views/transactions/index.js'),
  },
  { path: '/schemas', title: 'Schemas', icon: 'schemas', load: () => import('../views/schemas/index.js') },
  { path: '/configs', title: 'Configs', icon: 'configs', load: () => import('../views/configs/index.js') },
  { path: '/access', title: 'Access', icon: 'access', load: () => import('../views/access/index.js') },
  { path: '/nodes', title: 'Nodes', icon: 'nodes', load: () => import('../views/nodes/index.js') },
  { path: '/timeline', title: 'Timeline', icon: 'timeline', load: () => import('../views/timeline/index.js') },
]

export function areaAt(path: string): Area {
  return AREAS.find(area => area.path === path.replace(/\/$/, '')) ?? AREAS[0]!
}

/** Starts to load the script of an area before it is shown. AreaView reports a failure. */
export function preloadArea(path: string): void {
  areaAt(path)
    .load()
    .catch(() => {})
}

/** Loads the script of an area and shows its view. The navigation keeps working if either fails. */
export function AreaView({ area }: { area: Area }) {
  const [{ View, failure }, setState] = useState<{ View?: ComponentType; failure?: string }>({})
  const [thrown] = useErrorBoundary(error => reportError(error))
  useLayoutEffect(() => {
    area
      .load()
      .then(setState, () => setState({ failure: 'Cannot load this page. The server is down or was upgraded.' }))
  }, [area])
  if (thrown || failure) {
    return (
      <Page title={area.title}>
        <ErrorNotice error={thrown ?? failure} onRetry={() => location.reload()} />
      </Page>
    )
  }
  return View ? <View /> : <Loading />
}
