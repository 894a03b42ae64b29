import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import { recall, remember, SharedState } from './store.js'

export interface SessionInfo {
  readonly login: 'none' | 'password' | 'token'
  readonly isLoggedIn: boolean
  readonly user: string | null
  readonly hasRegistry: boolean
  /** The id of the node that serves the console. Null for the standalone `ottla console`. */
  readonly nodeId: number | null
  readonly isReadOnly: boolean
  readonly clusterName: string | null
}

/** The session key. It is kept in localStorage, because browsers would send a cookie to every port of the host. */
export const credentials = new SharedState({ key: recall('key'), hasExpired: false })

export const SessionContext = createContext<SessionInfo | null>(null)

export function useSession(): SessionInfo {
  return useContext(SessionContext)!
}

export function setKey(key: string | null, { hasExpired = false } = {}): void {
  remember('key', key)
  credentials.set({ key, hasExpired })
}

/** Applies a login or logout in another browser tab to this tab. */
export function watchOtherTabs(): void {
  addEventListener('storage', () => {
    const key = recall('key')
    if (key !== credentials.value.key) credentials.set({ key, hasExpired: false })
  })
}
