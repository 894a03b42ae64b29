import { useEffect, useState } from 'preact/hooks'
import type { ExportFormat, ExportProgress, ScanRequest } from '#src/services/console/api/messages/types.js'
import {
  addressOf,
  api,
  Button,
  Dialog,
  DialogButton,
  ErrorNotice,
  formatBytes,
  formatCount,
  formatNumber,
  get,
  Notice,
  Progress,
  Select,
  setParams,
  url,
} from '../../ui/index.js'
import { typedParams } from './filters.js'

const POLL_MS = 300

interface ExportProps {
  topic: string
  /** The search whose results are exported. */
  request: ScanRequest
}

export function ExportButton(props: ExportProps) {
  const search = () => setParams(typedParams(), { push: true })
  return (
    <DialogButton isSmall icon="download" onOpen={search} dialog={close => <ExportDialog {...props} onClose={close} />}>
      Export
    </DialogButton>
  )
}

type Choice = ExportFormat | 'columns'

const OPTIONS: readonly { value: Choice; label: string }[] = [
  { value: 'jsonl', label: 'JSON Lines' },
  { value: 'csv', label: 'CSV, whole messages' },
  { value: 'columns', label: 'CSV, chosen columns' },
]

const HINTS: Record<Choice, string> = {
  jsonl: 'One message in each line. The command ottla produce writes them back with the same bytes.',
  csv: 'For spreadsheets. The command ottla produce reads this file too.',
  columns: 'For spreadsheets: the position and time of each message, and the fields that the list shows.',
}

function ExportDialog({ topic, request, onClose }: ExportProps & { onClose(): void }) {
  const [choice, setChoice] = useState<Choice>('jsonl')
  const [ticket, setTicket] = useState<string | null>(null)
  if (ticket !== null) return <Download ticket={ticket} onClose={onClose} />
  const { columns = [], ...search } = request
  const start = async () => {
    const body =
      choice === 'columns'
        ? { ...search, format: 'csv', columns: [...new Set(['partition', 'offset', 'timestamp', 'key', ...columns])] }
        : { ...search, format: choice }
    const started = await api<{ ticket: string }>('POST', url('/api/messages/exports', { topic }), body)
    const href = addressOf(url('/api/messages/download', started))
    Object.assign(document.createElement('a'), { href, download: '' }).click()
    setTicket(started.ticket)
    return false
  }
  const options = OPTIONS.filter(({ value }) => value !== 'columns' || columns.length > 0)
  return (
    <Dialog title="Export messages" submitLabel="Download" onSubmit={start} onClose={onClose}>
      <p>
        The file has all messages {search.search || search.filter ? 'that match' : 'of this view'}, on all pages. It
        lists the messages partition by partition, oldest first.
      </p>
      <Select<Choice> label="File format" options={options} value={choice} onChange={setChoice} hint={HINTS[choice]} />
    </Dialog>
  )
}

/** Shows the progress of an export. Closing this dialog does not stop the download. */
function Download({ ticket, onClose }: { ticket: string; onClose(): void }) {
  const path = url('/api/messages/exports', { ticket })
  const [progress, setProgress] = useState<ExportProgress | null>(null)
  const [error, setError] = useState<unknown>()
  const isActive = error === undefined && progress?.state !== 'done' && progress?.state !== 'failed'
  useEffect(() => {
    if (!isActive) return
    const end = new AbortController()
    const ask = () => get<ExportProgress>(path, end.signal).then(setProgress, e => end.signal.aborted || setError(e))
    const timer = setTimeout(ask, progress === null ? 0 : POLL_MS)
    return () => {
      clearTimeout(timer)
      end.abort()
    }
  }, [progress, isActive])
  const cancel = isActive && <Button onClick={() => api('DELETE', path).catch(setError)}>Stop export</Button>
  return (
    <Dialog title="Export messages" onClose={onClose} actions={cancel}>
      {isActive && <Progress label="Export" value={progress?.scanned ?? 0} max={progress?.total || 1} />}
      <p role="status">{progress && summaryOf(progress)}</p>
      {progress && <Remarks {...progress} />}
      {error !== undefined && (
        <>
          <ErrorNotice error={error} />
          <p>The progress is not known. The downloads of your browser show whether the file is complete.</p>
        </>
      )}
    </Dialog>
  )
}

function summaryOf({ state, written, bytes, scanned, total }: ExportProgress): string {
  const found = `${formatCount(written, 'message')} (${formatBytes(bytes)})`
  if (state === 'done') return `Exported ${found}.`
  if (state === 'waiting') return 'Waiting for the browser to start the download.'
  return `Read ${formatNumber(scanned)} of ${formatCount(total, 'offset')}, and found ${found}.`
}

function Remarks({ error, undecided, problem, deleted, heldBack }: ExportProgress) {
  const warnings = [
    undecided && `The filter could not evaluate ${formatCount(undecided.count, 'message')}: ${undecided.reason}`,
    problem && `Some messages could not be decoded. ${problem}`,
    deleted > 0 && `${formatCount(deleted, 'offset')} had been deleted when the export reached them.`,
    heldBack > 0 && `An open transaction hides ${formatCount(heldBack, 'offset')}.`,
  ]
  return (
    <>
      {error && (
        <Notice tone="bad" title="The export is not complete">
          {error}
        </Notice>
      )}
      {warnings.map(
        text =>
          text && (
            <Notice key={text} tone="warning">
              {text}
            </Notice>
          ),
      )}
    </>
  )
}
