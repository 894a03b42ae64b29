import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { ClusterInfo } from '#src/services/console/api/cluster/types.js'
import { SessionContext } from './session.js'

/** Undefined until the user has signed in and the server has responded. */
export const ClusterContext = createContext<ClusterInfo | undefined>(undefined)

/** Identifies the cluster that the console shows. A field is null if it is not known. */
export function useCluster() {
  const name = useContext(SessionContext)?.clusterName ?? null
  const { id = null, ottlaVersion = null, metadataVersion = null } = useContext(ClusterContext) ?? {}
  // Kafka's protocol has no software version, so `ottla console` can only show the cluster's metadata.version.
  const version = ottlaVersion ? `Ottla ${ottlaVersion}` : metadataVersion && `Metadata version ${metadataVersion}`
  return { name, id, version }
}
