/**
 * A browser tab belongs to the cluster that it saw first. Each request names that cluster, and the server refuses the
 * request if it serves another one. The tab then sends nothing more until it is reloaded.
 */
import { SharedState } from './store.js'

/** A field is absent until the tab has learned it. The name comes first, because the id needs a sign-in. */
interface ClusterIdentity {
  readonly name?: string | null
  readonly id?: string | null
  /** Only the server compares these. It refuses the request for them if they belong to another cluster. */
  readonly traits?: Readonly<Record<string, string | number | null>>
}

export const tabCluster = new SharedState<ClusterIdentity>({})
/** True once the tab has learned that its address leads to another cluster. */
export const hasClusterChanged = new SharedState(false)

/** Binds the tab to the cluster that a response names, or notes that the tab already belongs to another one. */
export function noteCluster(seen: ClusterIdentity): void {
  const { name = seen.name, id = seen.id } = tabCluster.value
  const traits = seen.traits ? { ...tabCluster.value.traits, ...seen.traits } : tabCluster.value.traits
  if (name !== seen.name || (seen.id && id !== seen.id)) hasClusterChanged.set(true)
  else tabCluster.set({ name, id: id ?? undefined, ...(traits && { traits }) })
}

/** Returns the value of the request header `ottla-cluster`. */
export function describeTabCluster(): string {
  const { name, id, traits = {} } = tabCluster.value
  const fields = new URLSearchParams({ ...(name !== undefined && { name: name ?? '' }), ...(id && { id }) })
  for (const [trait, value] of Object.entries(traits)) if (value !== null) fields.set(trait, String(value))
  return String(fields)
}
