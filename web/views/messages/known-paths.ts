import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { ScanStep } from '#src/services/console/api/messages/types.js'
import { api, url } from '../../ui/index.js'
import type { Query } from './query.js'

/** Limits the known field paths, which would grow forever if messages use ids as field names. */
const PATHS_MAX = 500
const SAMPLE_SIZE = 20

export function joinedPaths(first: readonly string[] = [], second: readonly string[] = []): readonly string[] {
  return [...new Set([...first, ...second])].slice(0, PATHS_MAX)
}

/**
 * Collects the field paths of all messages shown so far, for autocompletion. A search without results yields no paths,
 * so with `needsSample` they are read from the newest messages instead.
 */
export function useKnownPaths({ topic, selection }: Query, shown: ScanStep['paths'], needsSample: boolean) {
  const { keyAs, valueAs } = selection
  const [sampled, setSampled] = useState<ScanStep['paths']>()
  const known = useRef<readonly string[]>([])
  known.current = useMemo(() => joinedPaths(known.current, joinedPaths(shown, sampled)), [shown, sampled])
  const isWanted = needsSample && known.current.length === 0
  useEffect(() => {
    if (!isWanted) return
    const run = new AbortController()
    const request = { keyAs, valueAs, direction: 'older', limit: SAMPLE_SIZE }
    api<ScanStep>('POST', url('/api/messages/scan', { topic }), request, run.signal).then(
      step => setSampled(step.paths),
      // Ignore errors, because the message list already shows why the topic cannot be read.
      () => {},
    )
    return () => run.abort()
  }, [isWanted, topic, keyAs, valueAs])
  return known.current
}
