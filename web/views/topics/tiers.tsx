/** The columns, figures and notices about tiered storage. */
import { useState } from 'preact/hooks'
import type { TieringSupport } from '#src/services/console/api/cluster/types.js'
import type { PartitionRow, TierTotals, TopicChange, TopicDetail } from '#src/services/console/api/topics/types.js'
import {
  api,
  type Column,
  Dialog,
  formatBytes,
  formatDuration,
  Notice,
  notify,
  Stat,
  TextField,
  useData,
} from '../../ui/index.js'

export const REMOTE: Column<{ tiers?: TierTotals }> = {
  title: 'Remote',
  isNumeric: true,
  isOptional: true,
  value: row => row.tiers?.remoteBytes,
  format: formatBytes,
}

export const TIER_OFFSETS: readonly Column<PartitionRow>[] = [
  { title: 'Local from', isNumeric: true, isOptional: true, value: row => row.tiers?.localStart ?? null },
  { title: 'Uploaded to', isNumeric: true, isOptional: true, value: row => row.tiers?.uploadedEnd ?? null },
]

/** Whether to offer tiered storage. If the user may not read the broker configs, offer it and let the broker decide. */
export function useMayTier(): boolean {
  const { data } = useData<TieringSupport>('/api/cluster/tiering')
  return data !== undefined && data.hasObjectStore !== false
}

export function TierStats({ remoteBytes, localBytes, waitingBytes, waitingMs }: TierTotals) {
  return (
    <>
      <Stat label="In the object store" value={formatBytes(remoteBytes)} />
      <Stat label="On local disks" value={formatBytes(localBytes)} />
      <Stat
        label="Waiting for upload"
        value={formatBytes(waitingBytes)}
        hint={waitingMs !== null && waitingMs >= 1000 && `for ${formatDuration(waitingMs)}`}
      />
    </>
  )
}

export function TierFailure({ failure }: TierTotals) {
  if (failure === null) return null
  return (
    <Notice tone="warning" title="An upload or deletion has failed. Local segments stay until they are uploaded.">
      {failure}
    </Notice>
  )
}

export function TierDialog({ detail: { id, topic }, onClose }: { detail: TopicDetail; onClose(): void }) {
  const [localRetention, setLocalRetention] = useState('1h')
  const tier = async () => {
    await api<TopicChange>('POST', '/api/topic/tiering', { topic: topic.name, id, localRetention })
    notify(`${topic.name} is tiered.`, 'good')
  }
  return (
    <Dialog title="Turn on tiering" submitLabel="Turn on" onSubmit={tier} onClose={onClose}>
      <p>
        Closed segments of <strong>{topic.name}</strong> move to the object store, and consumers read them as before.
        The topic's retention stays the same, and applies to local and remote data together.
      </p>
      <TextField
        label="Local retention"
        required
        hint="What stays on local disks: a time such as 1h, or a size such as 10GiB for each partition."
        value={localRetention}
        onChange={setLocalRetention}
      />
      <Notice tone="warning">
        Turning tiered storage off again deletes the messages that are only in the object store.
      </Notice>
    </Dialog>
  )
}
