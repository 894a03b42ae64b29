import type { ComponentProps } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { EmptyingPreview, TopicChange, TopicDetail, TopicRow } from '#src/services/console/api/topics/types.js'
import {
  api,
  Dialog,
  ErrorNotice,
  formatCount,
  Loading,
  links,
  Notice,
  navigate,
  notify,
  TextArea,
  TextField,
  url,
} from '../../ui/index.js'

interface ChangeProps {
  detail: TopicDetail
  onClose(): void
}

function report({ warning }: TopicChange, success: string): void {
  notify(warning ?? success, warning === null ? 'good' : 'warning')
}

export function CreateDialog({ onClose }: { onClose(): void }) {
  const [name, setName] = useState('')
  const [partitions, setPartitions] = useState('')
  const [replicas, setReplicas] = useState('')
  const [configs, setConfigs] = useState('')
  const create = async () => {
    const topic = name.trim()
    const countOf = (text: string) => (text === '' ? undefined : Number(text))
    const body = { topic, partitions: countOf(partitions), replicationFactor: countOf(replicas), configs }
    report(await api<TopicChange>('POST', '/api/topics', body), `Created ${topic}.`)
    navigate(links.topic(topic))
  }
  const count = { type: 'number', min: 1, placeholder: 'Cluster default' } as const
  return (
    <Dialog title="Create topic" submitLabel="Create" submitsEarly onSubmit={create} onClose={onClose}>
      <TextField
        label="Name"
        required
        hint="Letters, digits, dots, hyphens and underscores."
        value={name}
        onChange={setName}
      />
      <div class="fields">
        <TextField label="Partitions" {...count} value={partitions} onChange={setPartitions} />
        <TextField label="Replication factor" {...count} value={replicas} onChange={setReplicas} />
      </div>
      <TextArea
        label="Topic configs"
        rows={3}
        hint="Optional. One on each line, such as cleanup.policy=compact."
        value={configs}
        onChange={setConfigs}
      />
    </Dialog>
  )
}

export function PartitionsDialog({ detail: { id, topic }, onClose }: ChangeProps) {
  const [total, setTotal] = useState(String(topic.partitions + 1))
  const add = async () => {
    const partitions = Number(total)
    const change = await api<TopicChange>('PATCH', '/api/topic', { topic: topic.name, id, partitions })
    report(change, `${topic.name} has ${formatCount(partitions, 'partition')}.`)
  }
  return (
    <Dialog title="Add partitions" submitLabel="Add partitions" onSubmit={add} onClose={onClose}>
      <TextField
        label="New total"
        type="number"
        required
        min={topic.partitions + 1}
        hint={`${topic.name} has ${formatCount(topic.partitions, 'partition')} now.`}
        value={total}
        onChange={setTotal}
      />
      <Notice tone="warning">
        New messages may go to a different partition than older messages with the same key. Partitions cannot be
        removed.
      </Notice>
    </Dialog>
  )
}

/** A dialog that destroys messages. The user must first type the name of the topic. */
function ConfirmedDialog({ topic, children, ...dialog }: ComponentProps<typeof Dialog> & { topic: TopicRow }) {
  const [typed, setTyped] = useState('')
  return (
    <Dialog {...dialog} isDestructive canSubmit={typed.trim() === topic.name}>
      {children}
      <TextField label="Type the topic name to confirm" value={typed} onChange={setTyped} />
    </Dialog>
  )
}

export function EmptyDialog({ detail: { id, topic, groups }, onClose }: ChangeProps) {
  // The preview is loaded only once, so that the user deletes exactly the messages to which they have agreed.
  const [{ preview, error }, setLoaded] = useState<{ preview?: EmptyingPreview; error?: unknown }>({})
  useEffect(() => {
    api<EmptyingPreview>('GET', url('/api/topic/empty', { topic: topic.name, id })).then(
      preview => setLoaded({ preview }),
      error => setLoaded({ error }),
    )
  }, [])
  if (preview === undefined || preview.deleted === 0) {
    return (
      <Dialog key="refused" title="Empty topic" onClose={onClose}>
        {error !== undefined ? <ErrorNotice error={error} /> : preview === undefined && <Loading />}
        {preview && <p>There are no messages that can be deleted.</p>}
        {preview && <KeptNotice {...preview} />}
      </Dialog>
    )
  }
  const messages = formatCount(preview.deleted, 'message')
  const empty = async () => {
    report(await api<TopicChange>('POST', '/api/topic/empty', preview.plan), `Deleted ${messages} of ${topic.name}.`)
  }
  return (
    <ConfirmedDialog topic={topic} title="Empty topic" submitLabel="Empty" onSubmit={empty} onClose={onClose}>
      <p>
        This deletes {messages} of <strong>{topic.name}</strong>. It cannot be undone. The topic, its configs and
        messages that arrive from now on stay.
      </p>
      <LastCopyNotice topic={topic} />
      <KeptNotice {...preview} />
      {groups.some(({ mayHaveUnread }) => mayHaveUnread) && (
        <Notice tone="warning">Some groups have not read all of these messages, and will never get them.</Notice>
      )}
    </ConfirmedDialog>
  )
}

function LastCopyNotice({ topic: { copy } }: { topic: TopicRow }) {
  if (!copy?.mirror) return null
  return (
    <Notice tone="warning" title="This may be the last copy">
      This topic is mirrored from another cluster. If the source has lost or deleted its messages, the mirror cannot
      copy them again. Check this first with <code>ottla mirror status --name {copy.mirror}</code>.
    </Notice>
  )
}

function KeptNotice({ kept }: EmptyingPreview) {
  if (kept === 0) return null
  return (
    <Notice tone="warning">
      Open transactions prevent the deletion of {formatCount(kept, 'message')}. Empty the topic again after the
      transactions have ended.
    </Notice>
  )
}

export function DeleteDialog({ detail: { id, topic, groups }, onClose }: ChangeProps) {
  const remove = async () => {
    report(await api<TopicChange>('DELETE', url('/api/topic', { topic: topic.name, id })), `Deleted ${topic.name}.`)
    navigate('/topics', { replace: true })
  }
  const committed = groups.filter(({ hasOffsets }) => hasOffsets).length
  const messages = topic.messages === null ? 'all its messages' : formatCount(topic.messages, 'message')
  return (
    <ConfirmedDialog topic={topic} title="Delete topic" submitLabel="Delete" onSubmit={remove} onClose={onClose}>
      <p>
        This deletes <strong>{topic.name}</strong> with {messages}
        {committed > 0 && ` and the committed offsets of ${formatCount(committed, 'group')}`}. It cannot be undone.
      </p>
      <LastCopyNotice topic={topic} />
    </ConfirmedDialog>
  )
}
