/** Ottla stores its own facts in a registration as flags: supported features whose only level is 0. */
import type { SupportedFeature } from '../image.js'

export type Registered = { readonly features: readonly SupportedFeature[] } | undefined

export function flagFeature(name: string): SupportedFeature {
  return { name, minSupportedVersion: 0, maxSupportedVersion: 0 }
}

export function hasFeature(node: Registered, feature: SupportedFeature): boolean {
  return node?.features.some(({ name }) => name === feature.name) === true
}

/** Returns the rest of each feature name that begins with `prefix`. */
export function listSuffixes(node: Registered, prefix: string): string[] {
  return (node?.features ?? []).flatMap(({ name }) => (name.startsWith(prefix) ? [name.slice(prefix.length)] : []))
}
