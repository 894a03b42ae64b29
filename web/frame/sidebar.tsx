import { useState } from 'preact/hooks'
import { SESSION_PATH } from '../ui/api.js'
import { useCluster } from '../ui/cluster.js'
import { api, Badge, Button, Icon, useSession } from '../ui/index.js'
import { focusHeading } from '../ui/layout.js'
import { setKey } from '../ui/session.js'
import { useStore } from '../ui/store.js'
import { switchTheme, theme } from '../ui/theme.js'
import { AREAS, type Area } from './areas.js'

/** Signs out without waiting for the server. If the request fails, the server's session expires by its timeout. */
function logOut(): void {
  api('DELETE', SESSION_PATH).catch(() => {})
  setKey(null)
}

/** The main navigation. On a phone, it becomes a top bar with a menu. */
export function Sidebar({ current }: { current: Area }) {
  const { login, user, nodeId, isReadOnly } = useSession()
  const [isOpen, setOpen] = useState(false)
  const isDark = useStore(theme) === 'dark'
  return (
    <header class={isOpen ? 'sidebar open' : 'sidebar'}>
      <button type="button" class="button skip" onClick={focusHeading}>
        Skip to content
      </button>
      <div class="sidebar-head">
        <span class="brand">Ottla</span>
        {nodeId !== null && (
          <span class="hint" title="The broker that serves this console">
            Broker {nodeId}
          </span>
        )}
        <Button
          kind="quiet"
          icon={isOpen ? 'close' : 'menu'}
          aria-label="Menu"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        />
      </div>
      <Cluster />
      <nav aria-label="Main">
        {AREAS.map(area => (
          <a
            key={area.path}
            href={area.path}
            aria-current={area === current ? 'page' : undefined}
            onClick={() => setOpen(false)}
          >
            <Icon name={area.icon} />
            {area.title}
          </a>
        ))}
      </nav>
      <div class="sidebar-foot">
        {isReadOnly && <Badge tone="info">Read-only</Badge>}
        {user && <span class="hint">Signed in as {user}</span>}
        <Button kind="quiet" icon="theme" onClick={switchTheme}>
          {isDark ? 'Light theme' : 'Dark theme'}
        </Button>
        {login !== 'none' && (
          <Button kind="quiet" icon="logout" onClick={logOut}>
            Sign out
          </Button>
        )}
      </div>
    </header>
  )
}

function Cluster() {
  const { name, id, version } = useCluster()
  return (
    <section class="cluster" aria-label="Cluster">
      {name === null ? <span>Cluster id</span> : <strong>{name}</strong>}
      <span class={id === null ? undefined : 'mono'} title="Cluster id">
        {id ?? 'Id unknown'}
      </span>
      <span>{version ?? 'Version unknown'}</span>
    </section>
  )
}
