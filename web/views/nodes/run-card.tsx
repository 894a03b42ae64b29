import type { BalanceRun, BalanceTask, CancelOutcome, RunStatus } from '#src/services/console/api/nodes/types.js'
import {
  api,
  Card,
  Dialog,
  DialogButton,
  Facts,
  formatBytes,
  formatDuration,
  formatNumber,
  Notice,
  notify,
  Progress,
  useData,
} from '../../ui/index.js'
import { placeName, TaskButton } from './task-dialog.js'

function titleOf(task: BalanceTask): string {
  if (task.kind === 'drain') return `Draining ${placeName(task)}`
  return task.kind === 'leaders' ? 'Balancing the leaders' : 'Balancing the cluster'
}

/** Shows the latest balance or drain run. Renders nothing if the user lacks the permission to see it. */
export function RunCard() {
  const { data, error } = useData<RunStatus>('/api/nodes/run', { pollMs: 1000 })
  if (data === undefined) return null
  const { run, hasOtherRun } = data
  if (run?.state === 'running') return <Running run={run} problem={error?.message} />
  if (run?.state === 'stopped') {
    const actions = (
      <div class="row run-actions">
        <TaskButton task={run.task} pace={run} isSmall>
          Continue
        </TaskButton>
        <CancelButton />
      </div>
    )
    return (
      <Notice tone="warning" title={`${titleOf(run.task)} has stopped`}>
        <p class="sentence">{run.reason}</p>
        <Notes of={run} />
        {actions}
      </Notice>
    )
  }
  if (hasOtherRun) {
    return (
      <Notice tone="warning" title="A run is not finished">
        A balance or drain has left replication throttles on the cluster. It was interrupted, or it is still running in
        a command or in another console. To continue an interrupted run, press Balance or Drain again.
        <div class="row run-actions">
          <CancelButton />
        </div>
      </Notice>
    )
  }
  if (run === null) return null
  const isDone = run.state === 'done'
  return (
    <Notice tone={isDone ? 'good' : 'info'} title={`${titleOf(run.task)} ${isDone ? 'is done' : 'was cancelled'}`}>
      <Notes of={run} />
    </Notice>
  )
}

function Notes({ of: { notes } }: { of: BalanceRun }) {
  return (
    <>
      {notes.map(note => (
        <p key={note} class="hint">
          {note}
        </p>
      ))}
    </>
  )
}

function Running({ run, problem }: { run: BalanceRun; problem: string | undefined }) {
  const { task, progress, throttle, user } = run
  const { doneMoves = 0, totalMoves = 0, copiedBytes = 0, totalBytes = 0, remainingMs = null } = progress ?? {}
  return (
    <Card title={titleOf(task)} actions={<CancelButton />}>
      <div class="stack">
        {problem && (
          <Notice tone="warning" title="This may be out of date. Trying again…">
            {problem}
          </Notice>
        )}
        <Progress
          label="Progress of the run"
          value={totalBytes > 0 ? copiedBytes / totalBytes : doneMoves / (totalMoves || 1)}
        />
        <Facts
          of={{
            Partitions: progress ? `${formatNumber(doneMoves)} of ${formatNumber(totalMoves)}` : 'Planning…',
            Copied: `${formatBytes(copiedBytes)} of ${formatBytes(totalBytes)}`,
            'Time left':
              remainingMs === null ? 'Not known yet' : `About ${formatDuration(Math.ceil(remainingMs / 1000) * 1000)}`,
            Throttle: throttle === null ? 'None' : `${formatBytes(throttle)}/s`,
            'Started by': user ?? undefined,
          }}
        />
        <Notes of={run} />
      </div>
    </Card>
  )
}

function CancelButton() {
  const cancel = async () => {
    for (const note of (await api<CancelOutcome>('POST', '/api/nodes/run/cancel', {})).notes) notify(note, 'info')
  }
  const dialog = (close: () => void) => (
    <Dialog title="Cancel the run" submitLabel="Stop moving" isDestructive onSubmit={cancel} onClose={close}>
      <p>
        This cancels all moves in progress, and removes the throttles of the run. Finished moves are not undone. A
        cordoned broker stays cordoned.
      </p>
    </Dialog>
  )
  return (
    <DialogButton writes isSmall dialog={dialog}>
      Cancel the run
    </DialogButton>
  )
}
