/**
 * What the controller remembers about the earlier log directories of a broker; `controller/recovery/wipe.ts` has the
 * rules. Each directory is a feature with level 0 in the broker's registration.
 */

import type { SupportedFeature } from '../image.js'
import { flagFeature, listSuffixes, type Registered } from './flag-features.js'

/** The cluster config with the wall time of the last wipe. It stays until the data returns, or a person unsets it. */
export const WIPED_OPTION = 'brokers.wiped.ms'

/** The prefixes of the feature names, which end with a directory id. */
const PREFIXES = {
  /** The broker has come back with none of its directories, and this was one of them. */
  missing: 'ottla.directory.missing:',
  /** The cluster has begun again without this directory, so its logs have another history than their partitions. */
  wiped: 'ottla.directory.wiped:',
} as const

export type EarlierDirectories = Readonly<Record<keyof typeof PREFIXES, readonly string[]>>

export function earlierDirectoriesOf(broker: Registered): EarlierDirectories {
  return { missing: listSuffixes(broker, PREFIXES.missing), wiped: listSuffixes(broker, PREFIXES.wiped) }
}

/** Returns the features of a broker, with these earlier directories instead of those that it has. */
export function withEarlierDirectories(
  { features }: NonNullable<Registered>,
  earlier: EarlierDirectories,
): SupportedFeature[] {
  const names = [...earlier.missing.map(id => PREFIXES.missing + id), ...earlier.wiped.map(id => PREFIXES.wiped + id)]
  return [
    ...features.filter(({ name }) => !Object.values(PREFIXES).some(prefix => name.startsWith(prefix))),
    ...names.map(flagFeature),
  ]
}
