import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { ScanStep } from '#src/services/console/api/messages/types.js'
import { api, url } from '../../ui/index.js'
import type { Query } from './query.js'

/** Messages that use ids as names have new paths without end. */
const PATHS_MAX = 500
const SAMPLE_SIZE = 20

export function joinedPaths(first: readonly string[] = [], second: readonly string[] = []): readonly string[] {
  return [...new Set([...first, ...second])].slice(0, PATHS_MAX)
}

/**
 * The paths of all fields that the view has seen in this topic. A search without a result shows none, just when the
 * user needs them to correct it, so `needsSample` takes them from the newest messages.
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
      // The list reports why the topic cannot be read.
      () => {},
    )
    return () => run.abort()
  }, [isWanted, topic, keyAs, valueAs])
  return known.current
}
