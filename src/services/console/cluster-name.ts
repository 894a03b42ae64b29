import { usage } from '../../kafka-client/failure.js'

export const CLUSTER_NAME_LENGTH_MAX = 64
/** Line breaks and invisible characters, with which two different names could look alike. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u

/** Trims a cluster name from the config or flag `source`. Returns null if it is empty, and throws if it is invalid. */
export function parseClusterName(text: string | null | undefined, source: string): string | null {
  const name = text?.trim() ?? ''
  if ([...name].length > CLUSTER_NAME_LENGTH_MAX) {
    throw usage(`${source}: the name may have at most ${CLUSTER_NAME_LENGTH_MAX} characters`)
  }
  if (INVISIBLE.test(name)) throw usage(`${source}: the name must not contain line breaks or invisible characters`)
  return name || null
}
