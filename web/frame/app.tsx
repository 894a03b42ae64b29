import type { ClusterInfo } from '#src/services/console/api/cluster/types.js'
import { CLUSTER_PATH, SESSION_PATH } from '../ui/api.js'
import { ClusterContext } from '../ui/cluster.js'
import { StaleNotice } from '../ui/data.js'
import { Button, ErrorNotice, Notice, Page, useData } from '../ui/index.js'
import { Toasts } from '../ui/notice.js'
import { usePath } from '../ui/router.js'
import { credentials, SessionContext, type SessionInfo } from '../ui/session.js'
import { useStore } from '../ui/store.js'
import { hasClusterChanged, tabCluster } from '../ui/tab-cluster.js'
import { AreaView, areaAt } from './areas.js'
import { Login } from './login.js'
import { Sidebar } from './sidebar.js'

/** Signing in or out discards all components, so that no data of the previous user remains. */
export function App() {
  const { key, hasExpired } = useStore(credentials)
  if (useStore(hasClusterChanged)) return <OtherCluster />
  return <Frame key={`${key} ${hasExpired}`} hasExpired={hasExpired} />
}

/** Replaces all views and dialogs, so that the data of two clusters is never mixed. */
function OtherCluster() {
  const { name, id } = tabCluster.value
  const known = [name, id && `id ${id}`].filter(Boolean).join(', ') || 'without a name'
  return (
    <main class="entrance">
      <Page title="The cluster has changed">
        <Notice tone="bad">
          This tab was opened for the cluster <strong>{known}</strong>. Its address now leads to a cluster with another
          name or id. This tab has changed nothing there.
        </Notice>
        <Button onClick={() => location.reload()}>Reload</Button>
      </Page>
    </main>
  )
}

function Frame({ hasExpired }: { hasExpired: boolean }) {
  const { data: session, error, reload } = useData<SessionInfo>(SESSION_PATH)
  if (session === undefined) {
    if (error === undefined) return <p class="splash">Ottla</p>
    return (
      <main class="entrance">
        <Page title="The console is not available">
          <ErrorNotice error={error} onRetry={reload} />
        </Page>
      </main>
    )
  }
  return (
    <SessionContext.Provider value={session}>
      {session.login === 'none' || session.isLoggedIn ? <SignedIn /> : <Login hasExpired={hasExpired} />}
    </SessionContext.Provider>
  )
}

function SignedIn() {
  const area = areaAt(usePath())
  // Poll, because an upgrade changes the version, and a failover can put another cluster behind the same address.
  const { data: cluster } = useData<ClusterInfo>(CLUSTER_PATH, { pollMs: 15_000 })
  return (
    <ClusterContext.Provider value={cluster}>
      <div class="frame">
        <Sidebar current={area} />
        <main>
          <StaleNotice />
          <AreaView key={area.path} area={area} />
          <Toasts />
        </main>
      </div>
    </ClusterContext.Provider>
  )
}
