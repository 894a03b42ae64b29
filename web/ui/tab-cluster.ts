/**
 * A browser tab belongs to the cluster that it saw first. Each request names that cluster, and the server refuses the
 * request if it serves another one. The tab then sends nothing more until it is reloaded.
 */
import { SharedState } from './store.js'

/** A field is absent until the tab has learned it. The name comes first, because the id needs a sign-in. */
interface ClusterIdentity {
  readonly name?: string | null
  readonly id?: string | null
}

export const tabCluster = new SharedState<ClusterIdentity>({})
/** True once the tab has learned that its address leads to another cluster. */
export const hasClusterChanged = new SharedState(false)

/** Binds the tab to the cluster that a response names, or notes that the tab already belongs to another one. */
export function noteCluster(seen: ClusterIdentity): void {
  const { name = seen.name, id = seen.id } = tabCluster.value
  if (name !== seen.name || (seen.id && id !== seen.id)) hasClusterChanged.set(true)
  else tabCluster.set({ name, id: id ?? undefined })
}

/** Returns the value of the request header `ottla-cluster`. */
export function describeTabCluster(): string {
  const { name, id } = tabCluster.value
  return String(new URLSearchParams({ ...(name !== undefined && { name: name ?? '' }), ...(id && { id }) }))
}
